"""`parkingd-ctl invite` and `parkingd-ctl join`: how another machine becomes a member."""

import time
from functools import partial
from typing import Final

from parkingd.cli.session.ctl_session import (
    EXIT_DONE,
    EXIT_TIMED_OUT,
    Session,
)
from parkingd.cli.text.times import duration_s
from parkingd.client.answers import Candidate, CandidateList, Invitation, Join, MemberList
from parkingd.client.control.codes import CODE_TIMED_OUT
from parkingd.client.errors import Error
from parkingd.client.records import answer_to, as_document
from parkingd.errors import UsageError
from parkingd.peers.discovery.addresses import is_ip_address, system_lookup
from parkingd.peers.secrets.invitation import for_name, joining_command, peer_address
from parkingd.protocol.values.addresses import Address, host_and_port, is_loopback
from parkingd.protocol.values.limits import INVITATION_S_MAX
from parkingd.system.rundir import SYSTEM_DIR, check_name
from parkingd.system.service import has_service

POLL_S: Final = 0.1


_FINAL_STATES: Final = {
    "other_cookie": (
        "the other node has a different cookie",
        "run `parkingd-ctl invite` here, and restart the other node with the printed command",
    ),
    "other_cluster": (
        "the other node has a different cluster name",
        "start one of the two with the --cluster of the other",
    ),
    "other_admission": (
        "the other node has a different --admission",
        "start both with the same --admission: see docs/operate/strong.md",
    ),
    "protocol_version": (
        "the other node uses a different protocol version",
        "install the same version of parkingd on both",
    ),
    "self": ("that is this node's own address", "give the address of another machine"),
}
"""The `discover` states that end the wait with an error, each with its message and hint."""
_PENDING_STATES: Final = {
    "refused": "connection refused: is parkingd running there, on this port?",
    "timeout": "no response: is there a firewall, or is the address wrong?",
}


def run_invite(session: Session) -> int:
    """Print the command that starts a member on another machine; return the exit status."""
    name, valid_s = session.args.node, _seconds(session.args.valid)
    if name is not None:
        check_name("node", name)
    members = answer_to(MemberList, session.call, "members")
    states = {item.name: item.state for item in members.items}
    if name is None:
        name = _free_name(set(states))
    elif states.get(name) == "alive":
        raise UsageError(f"a node named {name} is already running", "choose another name")
    answer = answer_to(Invitation, session.call, "invite", {"valid_s": valid_s})
    socket = session.socket
    is_service = bool(socket and socket.is_relative_to(SYSTEM_DIR) and has_service())
    invitation = answer.invitation
    command = partial(joining_command, name, answer.cluster, invitation, install=is_service)
    hosts = [host_and_port(address)[0] for address in answer.addresses]
    warnings = (
        [f"this node listens on {', '.join(hosts)} only, so no other machine can reach it"]
        if all(map(is_loopback, hosts))
        else []
    )
    if session.wants_json:
        session.show(
            as_document(answer) | {"name": name, "command": command(), "warnings": warnings}
        )
    else:
        session.write([command(asks=True), for_name(invitation, name)])
        session.warn(warnings)
        until = answer.until.astimezone()
        session.note(
            "secret",
            f"run the first line on the other machine before {until:%Y-%m-%d %H:%M}",
            "paste the second at its prompt, and nowhere else: it contains the cookie",
        )
    return EXIT_DONE


def run_join(session: Session) -> int:
    """Add a peer to the running node and wait until they connect; return the exit status."""
    address = peer_address(session.args.address)
    until_s = time.monotonic() + session.timeout_s
    try:
        is_literal = is_ip_address(address.host)
        hosts = [address.host] if is_literal else system_lookup(address.host, address.port)
    except (OSError, UnicodeError) as error:
        reason = getattr(error, "strerror", None) or "unknown host"
        raise Error("usage", f"cannot resolve {address.host}: {reason}") from None
    response = answer_to(Join, session.call, "join", {"host": address.host, "port": address.port})
    wanted = {str(Address(host, address.port)) for host in hosts}
    best, state = None, "trying"
    while True:
        try:
            found = answer_to(CandidateList, session.call, "discover")
        except Error as error:
            if error.code != CODE_TIMED_OUT:
                raise
            return _report_result(session, response, best, state)
        items = [item for item in found.items if item.address in wanted]
        best = min(items, key=_rank, default=None)
        state = best.state if best is not None else "trying"
        is_timed_out = time.monotonic() + POLL_S >= until_s
        if state == "connected" or state in _FINAL_STATES or is_timed_out:
            return _report_result(session, response, best, state)
        time.sleep(POLL_S)


def _report_result(session: Session, response: Join, found: Candidate | None, state: str) -> int:
    name = found.name if found is not None else None
    if state in _FINAL_STATES:
        raise Error("usage" if state == "self" else state, *_FINAL_STATES[state])
    document: dict[str, object] = as_document(response) | {
        "name": name,
        "state": state,
        "warnings": [],
    }
    if state == "connected":
        session.show(document)
        return EXIT_DONE
    session.show(
        document | {"warnings": [_PENDING_STATES.get(state, "no node has responded there yet")]}
    )
    session.advise("this node keeps trying; see `parkingd-ctl discover`", repeat=False)
    return EXIT_TIMED_OUT


def _rank(item: Candidate) -> int:
    """Order the addresses of one host name: connected first, then pending, then failed."""
    if item.state == "connected":
        return 0
    return 2 if item.state in _FINAL_STATES else 1


def _seconds(text: str) -> int:
    seconds = duration_s(text)
    if not seconds or seconds > INVITATION_S_MAX:
        raise UsageError(f"--valid: {text!r} is not a valid duration", "30m, 2h or 7d; at most 30d")
    return seconds


def _free_name(taken: set[str]) -> str:
    number = len(taken) + 1
    while f"lane-{number}" in taken:
        number += 1
    return f"lane-{number}"
