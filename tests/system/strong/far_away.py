"""A loopback proxy that adds latency to a member of etcd."""

import socket
import socketserver
import threading
import time
from contextlib import contextmanager, suppress


@contextmanager
def far_away(member, round_trip_s):
    """A URL of this member with ``round_trip_s`` of added latency."""

    def pump(source, target):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(OSError):
            while source.recv(1, socket.MSG_PEEK):
                time.sleep(round_trip_s / 2)
                target.sendall(source.recv(1 << 20))
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def forward(near, *_):
        with socket.create_connection(("127.0.0.1", member.port)) as far:
            back = threading.Thread(target=pump, args=(far, near), daemon=True)
            back.start()
            pump(near, far)
            back.join()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), forward) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
