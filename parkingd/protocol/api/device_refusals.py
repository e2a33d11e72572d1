"""Why a node refuses the message of a device, and why a barrier does not confirm a command. A
code keeps its meaning."""

from enum import Enum
from typing import Final

from parkingd.core.remarks import Coded
from parkingd.protocol.wire.reports import Certificate

CAMERA: Final = "camera"
"""A kind of device."""


class Cause(Enum):
    """Why a node refuses the message of a device. Its code is its name in lower case."""

    # fmt: off
    MISSING_TOKEN = ("it sends no token",
        "give it a lane token as the password of basic authentication, or as ?token=TOKEN")
    WRONG_TOKEN = ("its token is wrong",
        "give it a token from `parkingd-ctl token add NAME lane`")
    DIGEST = ("it uses digest authentication",
        "select basic authentication, or add ?token=TOKEN to its URL")
    WRONG_ROLE = ("its token has the wrong role",
        "give it a lane token")
    UNKNOWN_NAME = ("the node has no camera of this name",
        "correct the name in its URL, or add its table")
    WRONG_PATH = ("the path of its URL is wrong",
        "use /v1/gates/N/plates or /v1/cameras/NAME, with no slash or other text after it")
    WRONG_METHOD = ("it does not use POST",
        "select the method POST")
    PLAIN_HTTP = ("it sends plain HTTP to an HTTPS port",
        "use https:// in its URL")
    UNEXPECTED_TLS = ("it sends HTTPS to a plain HTTP port",
        "use http:// in its URL, or give --api-cert to parkingd or `parkingd install`")
    TLS_HANDSHAKE = ("the TLS handshake fails",
        "make it trust the node's certificate, and check its clock and its TLS version")
    BAD_REQUEST = ("its HTTP request is invalid or incomplete",
        "check its network connection and its HTTP settings", True)
    TOO_LARGE = ("its message is too large",
        "make it send fewer or smaller pictures", True)
    NOT_UNDERSTOOD = ("its message is not understood",
        "compare the message with the camera's table", True)
    WRONG_FORMAT = ("its messages do not have the configured format",
        "correct `format` or `only` in the camera's table", True)
    NOT_RECORDED = ("the node could not record its car",
        "check the gate in the camera's table, and `parkingd-ctl status` on that node", True)
    # fmt: on

    def __init__(self, text: str, hint: str, is_about_content: bool = False) -> None:
        """``is_about_content``: the fault is in the content of a message, so the device's
        heartbeats may still be accepted. Only an accepted car then shows that the fault is over."""
        self.code = self.name.lower()
        self.text, self.hint, self.is_about_content = text, hint, is_about_content


CAUSES: Final = {cause.code: cause for cause in Cause}

IGNORED: Final = {
    "filtered": "the message does not meet the conditions of the camera's table",
    "parked": "the camera says that the car is parked, or is not passing",
    "out_of_sight": "the car had left the camera's view",
    "wrong_way": "the car moved against the lane, and was not seen coming",
    "late": "the message came too late to open the barrier",
    "opposite_direction": "the gate had just seen this car in the other direction",
    "standing": "the barrier had already opened for this car, which stayed in view",
    "occupied": "the loop had not been free since its last car",
    "beside_camera": "the camera of this lane counts the cars, and the loop does not",
    "superseded": "a later message about this car had arrived first",
    "passage_ended": "the car had since backed out, or passed a gate again",
    "no_car": "the message has no plate or tag where the camera's format or table expects one",
    "other_camera": "the message is about another camera",
    "resting": "the tag reader or the loop reports that nothing is there",
    "retained": "the broker had stored the message, so it may be of any age",
    "test": "the message is a test",
}
"""Why a valid message is ignored. A code that is also a warning of a response means the same."""


class BarrierFault(Enum):
    """Why a barrier has not confirmed. Its code is its name in lower case."""

    # fmt: off
    UNREACHABLE = ("it cannot be reached",
        "check its power, its cable and its address")
    NO_ANSWER = ("it does not answer",
        "check its network connection, and its `kind`")
    UNAUTHORIZED = ("it refuses the user or the password",
        "give the right ones with `parkingd-ctl devices apply`; after a change in the device, run"
        " `parkingd-ctl devices test GATE`")
    REJECTED = ("it rejects the command",
        "check its `kind`, its `relay` or command, and the rights of its user")
    NEEDS_TLS = ("it accepts only HTTPS",
        "add its `fingerprint`, which `parkingd-ctl devices` shows")
    UNTRUSTED = ("its certificate is not trusted",
        "check its `ca` or its `fingerprint`; `parkingd-ctl devices` shows the present one")
    TOO_LATE = ("the command could not be sent in time",
        "check its network connection, and the load of that node")
    # fmt: on

    def __init__(self, text: str, hint: str) -> None:
        self.code = self.name.lower()
        self.text, self.hint = text, hint


BARRIER_FAULTS: Final = {fault.code: fault for fault in BarrierFault}

_OFFER: Final = "certificate_offer"


def certificate_offer(certificate: Certificate, failure: str = "") -> str:
    """The detail of `NEEDS_TLS` or `UNTRUSTED`, from which clients propose a table. It begins with
    ``failure``, if there is one."""
    port, fingerprint = certificate
    offer = f'port {port} has fingerprint = "{fingerprint}"'
    text = f"{failure}; {offer}" if failure else offer
    return Coded(text, _OFFER, port=port, fingerprint=fingerprint)


def certificate_in(detail: str) -> Certificate | None:
    """The certificate of a `certificate_offer`; None for any other detail."""
    if isinstance(detail, Coded) and detail.code == _OFFER:
        return Certificate(int(detail.values["port"]), str(detail.values["fingerprint"]))
    return None
