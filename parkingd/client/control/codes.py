"""The codes of the failures that a client raises or tells apart, over any transport."""

from typing import Final

CODE_NO_DAEMON: Final = "no_daemon"
CODE_DAEMON_STOPPED: Final = "daemon_stopped"
CODE_NOT_PERMITTED: Final = "not_permitted"
CODE_TIMED_OUT: Final = "timed_out"
CODE_USAGE: Final = "usage"
CODE_NOT_INSIDE: Final = "not_inside"
CODE_NOT_KEPT: Final = "not_kept"
CODE_STORAGE_FAILED: Final = "storage_failed"
CODE_PROTOCOL_VERSION: Final = "protocol_version"
