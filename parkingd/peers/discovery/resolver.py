"""A DNS client that resolves the SRV records of a service and the addresses of their targets.

`look_up` queries once, over UDP, and over TCP if the response is truncated. It returns the targets
in order, each with its addresses or its error. It blocks, and is meant for a thread of its own,
where it runs a small event loop: a name server may send 64 KiB that take dnspython eight seconds to
parse (3,000 records with names of 126 labels), and the daemon's loop must send heartbeats
meanwhile. Every lookup rereads resolv.conf, because the network may have changed.

The search domains of resolv.conf complete a name without a final dot; a Kubernetes pod finds its
namespace and its cluster domain there. The name is tried as written first, whatever ``ndots`` says,
so no wildcard or failure in a search domain can hide a fully qualified name. A short name, with a
single domain label such as ``_gossip._tcp.parkingd``, is tried in the search domains first, even
with a final dot.

Invariants: whatever a name server sends or fails to send, the result is a value and never an
exception. Timeouts use the monotonic clock, because dnspython uses the wall clock. Only the targets
that are used are resolved, and only a few at a time.

This is the only module that imports dnspython; it is imported only when SRV records are used.

Source: RFC 2782 (SRV); RFC 1035 section 4.2 (UDP and TCP).
"""

import asyncio
import contextlib
import io
import random
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import dns.asyncresolver
import dns.exception
import dns.inet
import dns.message
import dns.name
import dns.rdatatype
import dns.resolver

from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX

LIFETIME_S: Final = 3.0
"""The timeout of one query, over all servers and both transports. With less, a busy server counts
as down. With more, a daemon whose name server is down founds its lot that much later."""
ATTEMPT_S: Final = 1.0
"""The timeout for one server. Three servers are tried within `LIFETIME_S`, so a query succeeds even
if the first server is down."""
SLACK_S: Final = 1.0
"""Added to the outer timeout, because dnspython checks its lifetime only between attempts."""
ROUND_S: Final = 5.0
"""The timeout for the SRV records and the addresses of all their targets."""
CONCURRENT_TARGETS_MAX: Final = 16
"""The number of targets resolved concurrently. 256 targets take 0.35 s with a nearby server."""
SEARCH_DOMAINS_MAX: Final = 6
"""The maximum number of search domains that are tried. Kubernetes lists three search domains,
followed by those of the host."""
TEXT_LENGTH_MAX: Final = 300
"""The maximum length of an error description. A name of 255 bytes may need four characters per byte
when it is escaped."""

RESOLV_CONF: Final = Path("/etc/resolv.conf")

_ABSENT: Final = ("nxdomain", "empty")
"""The states that mean that the name server responded and has no such service."""
_ADDRESS_KINDS: Final = (dns.rdatatype.A, dns.rdatatype.AAAA)


@dataclass(frozen=True, slots=True)
class DnsFailure:
    """A query that returned nothing usable."""

    question: str
    state: str
    """The state that `discover` shows."""
    detail: str


@dataclass(frozen=True, slots=True)
class SrvTarget:
    """The target of one SRV record."""

    host: str
    port: int
    found: tuple[str, ...] | DnsFailure
    """The target's IP addresses (at least one, untrusted), or the reason why there are none."""


@dataclass(frozen=True, slots=True)
class SrvAnswer:
    """The SRV records of a service."""

    targets: tuple[SrvTarget, ...]
    """The targets by priority, then by name; at most `limits.CANDIDATES_MAX`."""
    named: int
    """The number of distinct targets in the response, including unused ones."""
    servers: str
    """The name servers that were queried."""


type _Found = tuple[str, ...] | DnsFailure


def look_up(
    service: str, server: Address | None, resolv_conf: Path = RESOLV_CONF
) -> SrvAnswer | DnsFailure:
    """Resolve the SRV records of ``service`` and the addresses of their targets.

    ``server`` is the name server; None means those of ``resolv_conf``. Blocks for at most
    `ROUND_S`, plus the time to parse a response that has already arrived.
    """
    return asyncio.run(_look_up(service, server, resolv_conf))


async def _look_up(
    service: str, server: Address | None, resolv_conf: Path
) -> SrvAnswer | DnsFailure:
    loop = asyncio.get_running_loop()
    deadline_s = loop.time() + ROUND_S
    try:
        client = _DnsClient(server, resolv_conf)
    except (dns.exception.DNSException, OSError, ValueError) as error:
        detail = f"no usable name server: {error}; specify one with --dns"
        return DnsFailure(service, "no_resolver", _truncated(detail))
    answer = await client.service(service, deadline_s)
    if isinstance(answer, DnsFailure):
        return answer
    ordered = sorted(answer, key=lambda it: (it.priority, _text(it.target.canonicalize()), it.port))
    wanted = list(dict.fromkeys((it.target.canonicalize(), it.port) for it in ordered))
    used = wanted[:CANDIDATES_MAX]
    known = _additional(answer)
    hosts = {host for host, port in used if port and host != dns.name.root and host not in known}
    known |= await client.addresses(hosts, deadline_s - loop.time())
    targets = (SrvTarget(_text(host), port, _found(host, port, known)) for host, port in used)
    return SrvAnswer(tuple(targets), len(wanted), client.servers)


def _additional(answer: dns.resolver.Answer) -> dict[dns.name.Name, _Found]:
    """All addresses in the additional section of the response, by host."""
    found: dict[dns.name.Name, tuple[str, ...]] = {}
    for records in answer.response.additional:
        if records.rdtype in _ADDRESS_KINDS:
            host = records.name.canonicalize()
            found[host] = (*found.get(host, ()), *(record.address for record in records))
    return dict(found)


def _found(host: dns.name.Name, port: int, known: Mapping[dns.name.Name, _Found]) -> _Found:
    question = f"{_text(host)}:{port}"
    if host == dns.name.root:
        return DnsFailure(
            question, "unusable", "a target '.' means that the service is not offered"
        )
    if not port:
        return DnsFailure(question, "unusable", "port 0 is not a valid port")
    return known[host]


def _without_invalid_servers(resolv_conf: Path) -> io.StringIO:
    """Read resolv.conf without the name servers that are no IP address. The C library skips those,
    and dnspython would refuse the file."""
    kept = []
    for line in resolv_conf.read_text(encoding="utf-8").splitlines():
        match line.split():
            case ["nameserver", server, *_] if not dns.inet.is_address(server):
                pass
            case _:
                kept.append(line)
    return io.StringIO("\n".join(kept))


class _DnsClient:
    """Sends queries to the configured name servers."""

    def __init__(self, server: Address | None, resolv_conf: Path) -> None:
        """Raises DNSException, OSError or ValueError if there is no name server."""
        self._resolver = dns.asyncresolver.Resolver(configure=False)
        self._resolver.domain = dns.name.root  # The default is the domain of the host name.
        if server is None:
            self._resolver.read_resolv_conf(_without_invalid_servers(resolv_conf))
            if not self._resolver.search and self._resolver.domain != dns.name.root:
                self._resolver.search = [self._resolver.domain]
        else:
            self._resolver.nameservers = [server.host]
            self._resolver.port = server.port
        self._resolver.timeout = ATTEMPT_S  # Overrides resolv.conf.
        addresses = (Address(str(n), self._resolver.port) for n in self._resolver.nameservers)
        self.servers = _truncated(", ".join(map(str, addresses)))

    async def service(self, service: str, deadline_s: float) -> dns.resolver.Answer | DnsFailure:
        """Query the SRV records under each name of the service, until one has them. Otherwise
        return the first failure, because the service is expected under the first name."""
        written = dns.name.from_text(service)
        first: DnsFailure | None = None
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None) as limit:
                for name in self._names(written, has_final_dot=service.endswith(".")):
                    answer = await self.query(name, dns.rdatatype.SRV)
                    if not isinstance(answer, DnsFailure):
                        return answer
                    first = first or replace(answer, question=service)
                    # A cluster's name server may fail for the name as written, because it has to
                    # forward that query, and still answer for its own domains.
                    if answer.state not in _ABSENT and name != written:
                        break
                    limit.reschedule(deadline_s)
        assert first is not None
        return first

    def _names(self, written: dns.name.Name, *, has_final_dot: bool) -> list[dns.name.Name]:
        """The full names to try, in order."""
        relative = written.relativize(dns.name.root)
        expansions = []
        for domain in self._resolver.search[:SEARCH_DOMAINS_MAX]:
            with contextlib.suppress(dns.name.NameTooLong):
                expansions.append(relative.concatenate(domain))
        domain_labels = [label for label in relative.labels if not label.startswith(b"_")]
        if len(domain_labels) <= 1:
            return [*expansions, written]
        return [written] if has_final_dot else [written, *expansions]

    async def query(
        self, name: dns.name.Name, kind: dns.rdatatype.RdataType
    ) -> dns.resolver.Answer | DnsFailure:
        """Query the records of one type for a full name."""
        timed_out = f"no answer within {LIFETIME_S:.0f} s"
        try:
            async with asyncio.timeout(LIFETIME_S + SLACK_S):
                return await self._resolver.resolve(name, kind, search=False, lifetime=LIFETIME_S)
        except TimeoutError:  # The wall clock was set back during the query.
            return self._failure(name, "timeout", timed_out)
        except dns.resolver.NXDOMAIN:
            detail = f"there is no such name: {_text(name)}"
            return self._failure(name, "nxdomain", detail)
        except dns.resolver.NoAnswer:
            detail = f"the name has no {dns.rdatatype.to_text(kind)} record"
            return self._failure(name, "empty", detail)
        except dns.exception.Timeout as error:
            _, detail = _last_error(error.kwargs.get("errors", ()))
            return self._failure(name, "timeout", f"{timed_out}; {detail}" if detail else timed_out)
        except dns.resolver.NoNameservers as error:
            return self._failure(name, *_last_error(error.kwargs["errors"]))
        except dns.exception.DNSException as error:
            return self._failure(name, "malformed", str(error))

    def _failure(self, name: dns.name.Name, state: str, detail: str) -> DnsFailure:
        return DnsFailure(_text(name), state, _truncated(f"asked {self.servers}: {detail}"))

    async def addresses(
        self, hosts: Collection[dns.name.Name], within_s: float
    ) -> dict[dns.name.Name, _Found]:
        """Resolve the IPv4 and IPv6 addresses of the hosts, in random order to avoid starvation."""
        limit = asyncio.Semaphore(CONCURRENT_TARGETS_MAX)
        order = random.sample(list(hosts), len(hosts))
        tasks = {host: asyncio.create_task(self._addresses(host, limit)) for host in order}
        if tasks:
            await asyncio.wait(tasks.values(), timeout=within_s)
        found: dict[dns.name.Name, _Found] = {}
        for host, task in tasks.items():
            if task.done():
                found[host] = task.result()
            else:
                task.cancel()
                found[host] = self._failure(host, "timeout", f"no answer within {ROUND_S:.0f} s")
        return found

    async def _addresses(self, host: dns.name.Name, limit: asyncio.Semaphore) -> _Found:
        async with limit:
            answers = await asyncio.gather(*(self.query(host, kind) for kind in _ADDRESS_KINDS))
        failures = [answer for answer in answers if isinstance(answer, DnsFailure)]
        found = [
            record.address
            for answer in answers
            if not isinstance(answer, DnsFailure)
            for record in answer
        ]
        if found:
            return tuple(found)
        if all(failure.state == "empty" for failure in failures):
            return self._failure(host, "empty", "the name has neither an A nor an AAAA record")
        return next(failure for failure in failures if failure.state != "empty")


def _last_error(errors: Iterable[dns.resolver.ErrorTuple]) -> tuple[str, str]:
    """The state and the description of the last error that was not a timeout."""
    state, detail = "unreachable", ""
    for _, by_tcp, _, error, _ in errors:
        over = " over TCP" if by_tcp else ""
        match error:
            case str(code):
                state, detail = code.lower(), f"the server returned {code}"
            case dns.exception.Timeout():
                pass
            case OSError():
                state, detail = (
                    "unreachable",
                    f"{error.strerror or str(error) or type(error).__name__}{over}",
                )
            case dns.message.Truncated():
                detail = "the response is too long for UDP, and none arrived over TCP"
            case _:
                detail = str(error) or type(error).__name__
                state, detail = "malformed", f"invalid response{over}: {detail}"
    return state, detail


def _text(name: dns.name.Name) -> str:
    """The name for display: without the final dot, and with unprintable characters escaped."""
    return name.to_text(omit_final_dot=True)


def _truncated(text: str) -> str:
    """The text on one line, truncated to `TEXT_LENGTH_MAX`."""
    line = " ".join(text.split())
    return line if len(line) <= TEXT_LENGTH_MAX else f"{line[: TEXT_LENGTH_MAX - 3]}..."
