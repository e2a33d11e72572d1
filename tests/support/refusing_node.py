"""A stand-in for the node behind an HTTP service."""

from types import SimpleNamespace

from parkingd.control.calls import NodeCalls
from parkingd.formats.control.control_wire import ReplyPage


def refusing_node(take_frame=lambda _: None):
    """Calls to a node named gary, which passes each request to ``take_frame`` and refuses it."""

    def submit(caller, frame):
        take_frame(frame)
        caller.take(
            ReplyPage(0, True, "Error", "gary", 0, {"code": "overloaded", "reason": "busy"})
        )

    loop = SimpleNamespace(call_soon_threadsafe=lambda work, *args: work(*args))
    server = SimpleNamespace(node="gary", is_closed=False, submit=submit, loop=loop)
    server.abandon = lambda _: None
    return NodeCalls(server)
