"""The table of the daemon's settings: key, flag, variable, default and help text of each."""

from __future__ import annotations

import difflib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

DEFAULT: Final = "default"
"""The origin of a value that was not set."""


@dataclass(frozen=True, slots=True)
class Option:
    """One setting, and every way to give it."""

    key: str
    """The name of the setting in the TOML file and in `Config`."""
    flag: str
    environment: str
    metavar: str
    """Empty: the flag takes no value."""
    group: str
    help: str
    default: str
    """A description of the default, for the help."""


NO_BACKUPS: Final = "none"

OPTIONS: Final = (
    Option("name", "--name", "PARKINGD_NAME", "NAME", "Identity",
           "Name of this node, unique in its cluster.",
           "the name stored in --data-dir, else the host name"),
    Option("cluster", "--cluster", "PARKINGD_CLUSTER", "NAME", "Identity",
           "Name of the car park. This node ignores nodes of other clusters.", "default"),
    Option("cookie", "--cookie", "PARKINGD_COOKIE", "TEXT", "Identity",
           "Secret that all nodes of the cluster share. On a command line every user of the "
           "machine can read it, so prefer --cookie-file.", "the cookie file"),
    Option("cookie_file", "--cookie-file", "PARKINGD_COOKIE_FILE", "FILE", "Identity",
           "File that holds the secret.", "~/.parkingd.cookie, created if missing"),
    Option("join", "--join", "PARKINGD_JOIN", "INVITATION", "Identity",
           "The output of `parkingd-ctl invite` on another machine, a file that holds it, or "
           "- to read it from standard input. It contains the cookie (saved for later starts), "
           "the name of the car park and the addresses.", "none"),
    Option("spaces", "--spaces", "PARKINGD_SPACES", "N", "The car park, when it is founded",
           "Number of spaces.", "100"),
    Option("gates", "--gates", "PARKINGD_GATES", "N", "The car park, when it is founded",
           "Number of gates.", "4"),
    Option("admission", "--admission", "PARKINGD_ADMISSION", "MODE",
           "The car park, when it is founded",
           "How cars are admitted. 'local': from this node's own state. 'strong': after an etcd "
           "quorum has agreed; every node needs this and --etcd at each start.", "local"),
    Option("almost_full", "--almost-full", "PARKINGD_ALMOST_FULL", "PERCENT",
           "The car park, when it is founded",
           "Occupancy at which the lot is shown as almost full.", "90"),
    Option("almost_full_clear", "--almost-full-clear", "PARKINGD_ALMOST_FULL_CLEAR", "PERCENT",
           "The car park, when it is founded",
           "Occupancy below which the lot is no longer shown as almost full.",
           "2 less than almost full"),
    Option("full", "--full", "PARKINGD_FULL", "PERCENT", "The car park, when it is founded",
           "Occupancy at which the lot is shown as full. Cars are admitted as long as "
           "there is a space.", "100"),
    Option("full_clear", "--full-clear", "PARKINGD_FULL_CLEAR", "PERCENT",
           "The car park, when it is founded",
           "Occupancy below which the lot is no longer shown as full.", "the same as full"),
    Option("host", "--host", "PARKINGD_HOST", "ADDR", "Network",
           "IP address on which this node listens and which it advertises to other nodes.",
           "listen on all interfaces, advertise the routable addresses"),
    Option("port", "--port", "PARKINGD_PORT", "N", "Network",
           "Port on which this node listens. It uses the next port too. 0 takes any free pair.",
           "the first free pair from 7744"),
    Option("advertise", "--advertise", "PARKINGD_ADVERTISE", "HOST:PORT", "Network",
           "IP address and port at which other nodes reach this one through NAT or a container's "
           "port mapping. The next port must lead to this node's second port. With the value none, "
           "this node only dials out, and no node warns that it cannot be reached.",
           "the address and port on which this node listens"),
    Option("peers", "--peer", "PARKINGD_PEERS", "HOST:PORT", "Network",
           "Another node to connect to. Repeat the flag for several nodes; in the variable "
           "separate them by commas.",
           "none"),
    Option("mdns", "--no-mdns", "PARKINGD_MDNS", "", "Network",
           "Do not announce this node by multicast DNS, and do not discover others with it. "
           "Set the variable to 0 for that.", "announce and discover"),
    Option("srv", "--srv", "PARKINGD_SRV", "NAME", "Network",
           "DNS name whose SRV records list the nodes, such as _gossip._tcp.parking.example.org. "
           "A short one, such as _gossip._tcp.parkingd, is completed with the search domains of "
           "the system.", "none"),
    Option("dns", "--dns", "PARKINGD_DNS", "ADDR[:PORT]", "Network",
           "IP address of the name server for --srv; IPv6 in brackets before a port.",
           "the name servers of the system"),
    Option("etcd", "--etcd", "PARKINGD_ETCD", "URL", "etcd, for --admission strong",
           "Address of etcd, such as http://127.0.0.1:2379. Repeat the flag for several members; "
           "in the variable separate them by commas.", "none"),
    Option("etcd_ca", "--etcd-ca", "PARKINGD_ETCD_CA", "FILE",
           "etcd, for --admission strong",
           "CA certificates that verify etcd's certificate, as a PEM file.",
           "the certificates that the system trusts"),
    Option("etcd_cert", "--etcd-cert", "PARKINGD_ETCD_CERT", "FILE",
           "etcd, for --admission strong",
           "Client certificate of this node, if etcd requires one, as a PEM file.", "none"),
    Option("etcd_cert_key", "--etcd-cert-key", "PARKINGD_ETCD_CERT_KEY", "FILE",
           "etcd, for --admission strong",
           "Private key of that certificate, as a PEM file without a password.",
           "in the certificate file"),
    Option("etcd_user", "--etcd-user", "PARKINGD_ETCD_USER", "NAME",
           "etcd, for --admission strong",
           "User name for etcd. Needs --etcd-password-file.", "none"),
    Option("etcd_password_file", "--etcd-password-file", "PARKINGD_ETCD_PASSWORD_FILE", "FILE",
           "etcd, for --admission strong",
           "File that holds the password of that user.", "none"),
    Option("data_dir", "--data-dir", "PARKINGD_DATA_DIR", "DIR", "Files",
           "Directory of the database.", "$XDG_STATE_HOME/parkingd/<cluster>/<name>"),
    Option("ephemeral", "--ephemeral", "PARKINGD_EPHEMERAL", "", "Files",
           "Keep nothing on disk, for demonstrations. Set the variable to 1 for that.",
           "keep the database"),
    Option("journal_days", "--journal-days", "PARKINGD_JOURNAL_DAYS", "N", "Files",
           "Retention of the journal in days. It records which car came and went, where, when "
           "and why. Plates are personal data, so older events are deleted. The traffic counts "
           "are kept for another 400 days.", "30"),
    Option("backup_dir", "--backup-dir", "PARKINGD_BACKUP_DIR", "DIR", "Files",
           "Directory for a verified backup every day, preferably on another disk. The last seven "
           f"are kept; {NO_BACKUPS} turns them off.",
           f"{NO_BACKUPS}; for a service, /var/lib/parkingd/backups"),
    Option("runtime_dir", "--runtime-dir", "PARKINGD_RUNTIME_DIR", "DIR", "Files",
           "Directory of the control socket, shared by the daemons of this machine.",
           "$XDG_RUNTIME_DIR/parkingd, else a private temporary directory"),
    Option("log_level", "--log-level", "PARKINGD_LOG_LEVEL", "LEVEL", "Output",
           "Minimum log level: debug, info, warning or error.", "info"),
    Option("log_format", "--log-format", "PARKINGD_LOG_FORMAT", "FORMAT", "Output",
           "Log format: text or json.", "text on a terminal, else json"),
    Option("ops", "--ops", "PARKINGD_OPS", "[ADDR:]PORT", "Output",
           "HTTP port for the status page, health checks and metrics, on loopback unless an "
           "address is given. Write an IPv6 address in brackets.", "off"),
    Option("api", "--api", "PARKINGD_API", "[ADDR:]PORT", "HTTP API",
           "HTTP port for cameras, barriers and other programs, on loopback unless an address is "
           "given.", "off"),
    Option("office", "--office", "PARKINGD_OFFICE", "[ADDR:]PORT", "HTTP API",
           "HTTPS port for the attendants' page, on loopback unless an address is given. It makes "
           "its own certificate unless --api-cert is given.", "off"),
    Option("api_tokens", "--api-tokens", "PARKINGD_API_TOKENS", "FILE", "HTTP API",
           "File with tokens for this node alone: a role, a token and perhaps a name on each line. "
           "The roles are read, lane, attendant and operator.",
           "none"),
    Option("api_cert", "--api-cert", "PARKINGD_API_CERT", "FILE", "HTTP API",
           "Certificate for HTTPS, as a PEM file.", "none: plain HTTP"),
    Option("api_cert_key", "--api-cert-key", "PARKINGD_API_CERT_KEY", "FILE", "HTTP API",
           "Private key of the certificate, as a PEM file without a password.",
           "in the certificate file"),
)  # fmt: skip

CAMERAS: Final = "cameras"
"""The key of the file's tables that configure cameras with vendor-specific formats."""
BARRIERS: Final = "barriers"
"""The key of the file's tables that configure relays on this machine."""

BY_KEY: Final = {option.key: option for option in OPTIONS}

FILE_FLAG: Final = "--config"
FILE_VARIABLE: Final = "PARKINGD_CONFIG"

OTHER_VARIABLES: Final = (
    FILE_VARIABLE,
    "PARKINGD_CONTROL",
    "PARKINGD_TIMEOUT",
    "PARKINGD_OUTPUT",
)
"""Known variables that are not settings of the daemon."""


def suggestion(word: str, known: Iterable[str]) -> str:
    """`` (did you mean X?)`` or nothing."""
    close = difflib.get_close_matches(word, list(known), n=1, cutoff=0.7)
    return f" (did you mean {close[0]}?)" if close else ""
