"""The baseline of the row `lane`: a server that syncs one line for each post, and tells the relay.

``python -m tools.bench.minimal_lane FILE RELAY`` prints its address, and serves until it is killed.
"""

import os
import sys
from http import HTTPStatus
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer


def main(path: str, relay: str) -> None:
    """Serve one request at a time."""
    journal = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            os.write(journal, self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
            os.fsync(journal)
            connection = HTTPConnection(relay)
            connection.request("GET", "/rpc/Switch.Set?id=0&on=true&toggle_after=1")
            connection.getresponse().read()
            connection.close()
            self.send_response_only(HTTPStatus.NO_CONTENT)
            self.end_headers()

    server = HTTPServer(("127.0.0.1", 0), Handler)
    print(f"listening on 127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
