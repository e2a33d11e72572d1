"""The presets of relays: for each, the request that pulses and the request that only reads.

A pulse is one request that the device ends by itself, so a node that dies leaves no relay closed.
No preset has a request that switches off, toggles or closes.
"""

from typing import Final

from parkingd.core.lot.devices import HttpCommand, HttpRequest
from parkingd.protocol.api.device_refusals import BarrierFault

WAVESHARE_PULSE_COIL: Final = 0x0200
"""The address of the coil "flash on" of the first relay. Its value is a time."""
WAVESHARE_STEP_MS: Final = 100
WAVESHARE_UNIT: Final = 1


HTTP_PRESETS: Final = {
    "shelly": HttpCommand(
        pulse=HttpRequest("GET", "/rpc/Switch.Set?id={relay}&on=true&toggle_after={s}"),
        pulsed=r'"was_on"\s*:',
        read=HttpRequest("GET", "/rpc/Switch.GetStatus?id={relay}"),
        state=r'"output"\s*:',
        on=r'"output"\s*:\s*true',
    ),
    "shelly1": HttpCommand(
        pulse=HttpRequest("GET", "/relay/{relay}?turn=on&timer={s}"),
        pulsed=r'"ison"\s*:\s*true',
        read=HttpRequest("GET", "/relay/{relay}"),
        state=r'"ison"\s*:',
        on=r'"ison"\s*:\s*true',
    ),
    # `Power On` would leave the relay closed on a device whose PulseTime is not set.
    "tasmota": HttpCommand(
        pulse=HttpRequest("GET", "/cm?cmnd=TimedPower{relay}%20{ms}"),
        pulsed=r'"POWER\d*"\s*:\s*"(?!OFF")',
        read=HttpRequest("GET", "/cm?cmnd=Power{relay}"),
        state=r'"POWER\d*"\s*:',
        on=r'"POWER\d*"\s*:\s*"ON"',
        login="&user={user}&password={password}",
        login_rejected=r"Need user=",
    ),
    "esphome": HttpCommand(
        pulse=HttpRequest("POST", "/switch/{relay}/turn_on"),
        pulsed=r"\A\s*\Z",
        read=HttpRequest("GET", "/switch/{relay}"),
        state=r'"state"\s*:',
        on=r'"state"\s*:\s*"ON"',
    ),
    "axis": HttpCommand(
        pulse=HttpRequest("GET", "/axis-cgi/io/port.cgi?action={relay}%3A%2F{ms}%5C"),
        pulsed=r"\A\s*(OK\s*)?\Z",
        read=HttpRequest("GET", "/axis-cgi/io/port.cgi?checkactive={relay}"),
        state=r"port\d+=",
        on=r"port\d+=active",
    ),
    "hikvision": HttpCommand(
        pulse=HttpRequest(
            "PUT",
            "/ISAPI/Parking/channels/{relay}/barrierGate",
            "<BarrierGate><ctrlMode>open</ctrlMode></BarrierGate>",
        ),
        pulsed=r"<statusCode>\s*[01]\s*</statusCode>",
        read=HttpRequest("GET", "/ISAPI/Parking/channels/{relay}/barrierGate/barrierGateStatus"),
        state=r"<barrierGateStatus",
        on=r"<barrierGateStatus[^>]*>\s*2\s*<",  # The arm is up. 1 is down, and 0 is no signal.
    ),
    # No request for the state of the barrier is known, so the read proves only the login.
    "dahua": HttpCommand(
        pulse=HttpRequest(
            "GET", "/cgi-bin/trafficSnap.cgi?action=openStrobe&channel={relay}&info.openType=Normal"
        ),
        pulsed=r"\A\s*OK\s*\Z",
        read=HttpRequest("GET", "/cgi-bin/magicBox.cgi?action=getDeviceType"),
        state=r"type=",
    ),
}


HINTS: Final = {
    ("tasmota", BarrierFault.NO_ANSWER): "Tasmota needs `SetOption128 1`",
    ("esphome", BarrierFault.REJECTED): "`relay` must be the name of the switch, not its id",
}
"""The usual cause of a fault, by kind."""
