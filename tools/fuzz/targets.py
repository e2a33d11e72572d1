"""The fuzz targets by name."""

from typing import Final

from tools.fuzz import cameras, control, etcd, http, secrets, wire

TARGETS: Final = {
    "http": http.CONNECTION,
    "arguments": http.ARGUMENTS,
    "camera-body": cameras.BODY,
    "camera-message": cameras.MESSAGE,
    "zmtp": control.ZMTP,
    "control": control.FRAME,
    "invitation": secrets.INVITATION,
    "certificate": secrets.CERTIFICATE,
    "wire": wire.WIRE,
    "etcd": etcd.ETCD,
}
