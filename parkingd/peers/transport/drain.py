"""Drains one plain ZeroMQ socket from an asyncio loop.

The descriptor of a ZeroMQ socket is edge-triggered: it signals once that *something* happened, and
any call on the socket may consume that signal. Two rules follow. Read until EAGAIN or EVENTS shows
that nothing is left, or schedule another read; and check EVENTS after every send. If either rule is
broken, the socket is never read again. `zmq.asyncio` does the same at 2.5 times the cost.

One turn is limited to `MESSAGES_PER_TURN` messages and `TURN_S`, so that a flood on one socket does
not starve the other sockets or the timers.
"""

import asyncio
from collections.abc import Callable
from typing import Final

import zmq

from parkingd.peers.transport.sockets import Socket, integer_option

MESSAGES_PER_TURN: Final = 256
TURN_S: Final = 0.005

_POLLIN: Final = int(zmq.POLLIN)
"""A plain int, because `&` with an enum flag takes as long as querying the socket."""


class Drain:
    """Owns a socket: reads it and closes it.

    ``on_frames`` receives the frames of one message: at most ``frames_max``, or ``frames_max + 1``
    if there were more (the rest are discarded). An exception from ``on_frames`` is a bug and goes
    to the loop's exception handler.
    """

    __slots__ = (
        "_draining",
        "_fd",
        "_frames_max",
        "_loop",
        "_on_frames",
        "_scheduled",
        "closed",
        "socket",
    )

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        socket: Socket,
        frames_max: int,
        on_frames: Callable[[list[zmq.Frame]], None],
    ) -> None:
        self.socket = socket
        self.closed = False
        self._loop = loop
        self._frames_max = frames_max
        self._on_frames = on_frames
        self._draining = False
        self._scheduled = False
        self._fd = integer_option(socket, zmq.FD)
        loop.add_reader(self._fd, self._read)
        self.schedule_poll()

    def schedule_poll(self) -> None:
        """Call this after every send, connect or bind on the socket, because those calls may
        consume the edge-triggered signal."""
        if not (self._draining or self._scheduled or self.closed):
            self._scheduled = True
            self._loop.call_soon(self._poll)

    def close(self, linger_ms: int = 0) -> None:
        """Close the socket permanently. Idempotent."""
        if not self.closed:
            self.closed = True
            self._loop.remove_reader(self._fd)
            self.socket.close(linger_ms)
            self._on_frames = lambda _: None  # Ends the reference cycle with the owner.

    def _read(self) -> None:
        receive, on_frames, frames_max = self.socket.recv, self._on_frames, self._frames_max
        time, until = self._loop.time, self._loop.time() + TURN_S
        self._draining = True
        try:
            for _ in range(MESSAGES_PER_TURN):
                try:
                    frame = receive(zmq.NOBLOCK, copy=False)
                except zmq.Again:
                    return
                frames = [frame]
                while frame.more:
                    frame = receive(zmq.NOBLOCK, copy=False)
                    if len(frames) <= frames_max:
                        frames.append(frame)
                on_frames(frames)
                if not self._has_more():  # Catching EAGAIN would take twice as long.
                    return
                if time() > until:
                    break
        finally:
            self._draining = False
        self.schedule_poll()

    def _poll(self) -> None:
        self._scheduled = False
        if self._has_more():
            self._read()

    def _has_more(self) -> bool:
        return not self.closed and bool(integer_option(self.socket, zmq.EVENTS) & _POLLIN)
