"""Discovery on the local network by multicast DNS and DNS-SD (RFC 6762, RFC 6763).

The source announces this daemon and queries for others. It repeats the query every few seconds
while a member is missing, because a switch may boot later than the computers, and at long intervals
otherwise. When the local addresses or network adapters change, the source opens new sockets,
announces the new addresses and queries again.

All queries and responses are multicast: the daemons of one machine share port 5353, and a unicast
response would reach one of them at random.

Invariants: announcements are untrusted. Only a bounded number is kept, every TXT field is validated
before use, and non-unicast addresses are dropped. A node with a different cluster or cookie is
proposed as a mismatch and logged once. If multicast does not work, the daemon keeps running:
the source reports a `LookUp` with the reason, and retries.

This is the only module that imports zeroconf; it is imported only when mDNS is on.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import replace
from typing import Final

from zeroconf import DNSQuestionType, Error, ServiceStateChange, Zeroconf
from zeroconf.asyncio import AsyncServiceBrowser, AsyncServiceInfo, AsyncZeroconf

from parkingd.peers.discovery.addresses import (
    LOOPBACK,
    OwnNetwork,
    dialable,
    nearest_first,
    with_zone_name,
)
from parkingd.peers.discovery.announcement import Announcement
from parkingd.protocol.api.facts import Candidate, Finding, LinkFailure, LookUp
from parkingd.protocol.values.addresses import Address, is_loopback
from parkingd.protocol.values.limits import CANDIDATES_MAX

SERVICE_TYPE: Final = "_parkingd._tcp.local."

FIRST_ROUND_S: Final = 0.6
"""How long the start waits for responses. Responses to the first query arrive within 0.3 s. If it
is lost, the second follows after 1 s."""
CHECK_S: Final = 1.0
"""How often the source checks whether the local network has changed or a query is due."""
MISSING_ROUND_S: Final = 15.0
"""The length of a query round while a member is missing. A round has four queries, after 0, 1, 5
and 14 s, so a node that becomes reachable is found within 9 s. Half the length would double the
queries; twice the length could take 16 s to find the node."""
ROUND_S: Final = 300.0
"""The length of a query round when no member is missing. Two groups of nodes that have never been
in contact, and whose announcements were lost, find each other after this time."""
READY_WAIT_S: Final = 1.0
STOP_WAIT_S: Final = 1.0
RESOLVE_WAIT_MS: Final = 3_000
RESOLVING_MAX: Final = 16
"""The maximum number of concurrent queries for the missing records of announcements."""
SILENCE_WAIT_S: Final = 5.0
"""If a daemon does not receive its own announcement within this time, it reports mDNS blocked."""
ADDRESSES_PER_SERVICE_MAX: Final = 4
LOGGED_MAX: Final = 64
"""The maximum number of other clusters that are logged. More than this indicates an attack."""

_log = logging.getLogger("parkingd.discovery.mdns")


class MdnsSource:
    """Announces this daemon and proposes the addresses of those that announce themselves."""

    name: Final = "mdns"

    def __init__(
        self,
        own: Announcement,
        network: Callable[[], OwnNetwork],
        needs_discovery: Callable[[], bool] = lambda: False,
        advertised: str | None = None,
    ) -> None:
        """``network`` returns the current addresses and adapters of this machine. ``advertised``
        is an IP address to announce in place of those addresses."""
        self._advertised = advertised
        self._failure: LookUp | None = None
        self.malformed = 0
        """The number of announcements that were dropped as invalid."""
        self.ignored = 0
        """The number of announcements that were dropped because too many are tracked."""
        self._own = own
        self._network = network
        self._is_anybody_missing = needs_discovery
        self._bound_network = network()
        """The network for which the sockets were opened."""
        self._services: dict[str, tuple[Candidate, ...]] = {}
        """The candidates of each instance name; empty while the instance is being resolved."""
        self._logged: set[tuple[str, LinkFailure]] = set()
        self._found: Callable[[Finding], None] = _discard
        self._zeroconf: AsyncZeroconf | None = None
        self._browser: AsyncServiceBrowser | None = None
        self._round_began_s = 0.0
        self._watching: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        """The tasks that use the current sockets."""
        self._resolving = asyncio.Semaphore(RESOLVING_MAX)
        self._own_received = asyncio.Event()

    @property
    def tracked(self) -> int:
        """The number of tracked announcements, at most `limits.CANDIDATES_MAX`."""
        return len(self._services)

    # --- start, change, stop -------------------------------------------------------------

    async def start(self, found: Callable[[Finding], None]) -> None:
        """Query for other daemons, announce this one, and wait 0.6 s for responses."""
        self._found = found
        self._watching = asyncio.get_running_loop().create_task(self._watch(), name="mdns watch")
        await self._open()
        if self._zeroconf is not None:
            await asyncio.sleep(FIRST_ROUND_S)

    async def stop(self) -> None:
        """Send the mDNS goodbye and close the sockets, within 1 s."""
        self._found = _discard
        watching, self._watching = self._watching, None
        if watching is not None:
            watching.cancel()
            await asyncio.wait({watching}, timeout=STOP_WAIT_S / 4)
        await self._close()

    async def _watch(self) -> None:
        """Reopen the sockets when the network has changed, and query again when a round is due."""
        loop = asyncio.get_running_loop()
        while True:
            await asyncio.sleep(CHECK_S)
            zeroconf = self._zeroconf
            is_urgent = zeroconf is None or self._is_anybody_missing()
            round_s = MISSING_ROUND_S if is_urgent else ROUND_S
            is_due = loop.time() - self._round_began_s >= round_s
            if self._network() != self._bound_network or (zeroconf is None and is_due):
                await self._close()
                for name in list(self._services):
                    self._replace(name, None)
                await self._open()
            elif zeroconf is not None and is_due:
                await self._query(zeroconf)

    async def _open(self) -> None:
        """Open sockets on the local networks. A failure is reported."""
        self._round_began_s = asyncio.get_running_loop().time()
        self._bound_network = self._network()
        self._own_received.clear()
        interfaces = mdns_interfaces(self._bound_network.addresses)
        try:
            zeroconf = AsyncZeroconf(interfaces=list(interfaces))
            self._zeroconf = zeroconf
            await zeroconf.zeroconf.async_wait_for_start(READY_WAIT_S)
        except (OSError, RuntimeError, Error) as error:  # RuntimeError: an interface went away
            self._fail("off", f"multicast DNS cannot start on UDP port 5353: {_reason(error)}")
            await self._close()
            return
        if self._zeroconf is not zeroconf:
            return  # The source was stopped meanwhile.
        self._clear_failure()
        await self._query(zeroconf)
        if self._own.port:  # A daemon that does not listen yet only queries.
            self._spawn(self._announce(zeroconf, interfaces), "mdns announce")

    async def _query(self, zeroconf: AsyncZeroconf) -> None:
        """Start a query round: each new browser sends four queries."""
        self._round_began_s = asyncio.get_running_loop().time()
        browser, self._browser = self._browser, None
        if browser is not None:
            await browser.async_cancel()
        if self._zeroconf is zeroconf:
            self._browser = AsyncServiceBrowser(
                zeroconf.zeroconf,
                SERVICE_TYPE,
                handlers=[self._changed],
                question_type=DNSQuestionType.QM,
            )

    async def _close(self) -> None:
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=STOP_WAIT_S / 4)
        zeroconf, self._zeroconf = self._zeroconf, None
        browser, self._browser = self._browser, None
        if zeroconf is None:
            return
        try:
            async with asyncio.timeout(STOP_WAIT_S / 2):
                if browser is not None:
                    await browser.async_cancel()
                await zeroconf.async_close()
        except (TimeoutError, OSError, Error) as error:
            _log.debug("mdns_goodbye_failed", extra={"values": {"reason": _reason(error)}})

    def _fail(self, state: str, reason: str) -> None:
        """Report that multicast DNS does not work, and log the reason when it is new."""
        failure = LookUp(self.name, SERVICE_TYPE.removesuffix("."), state, reason)
        if failure != self._failure:
            _log.warning(f"mdns_{state}", extra={"values": {"reason": reason}})
        self._failure = failure
        self._found(failure)

    def _clear_failure(self) -> None:
        if self._failure is not None:
            self._found(replace(self._failure, gone=True))
            self._failure = None

    # --- this node's announcement---------------------------------------------------------

    async def _announce(self, zeroconf: AsyncZeroconf, interfaces: Sequence[str]) -> None:
        own = self._own
        hosts = self._bound_network.addresses if self._advertised is None else (self._advertised,)
        service = AsyncServiceInfo(
            SERVICE_TYPE,
            f"{own.instance}.{SERVICE_TYPE}",
            port=own.port,
            properties=own.text(),
            server=f"{own.instance}.local.",
            parsed_addresses=[host.partition("%")[0] for host in hosts],
        )
        try:
            # The name is unique by construction, so the 1.2 s of conflict probing are skipped.
            announced = await zeroconf.async_register_service(service, cooperating_responders=True)
            await announced
        except (OSError, Error) as error:
            self._fail(
                "not_announced", f"multicast DNS cannot announce this node: {_reason(error)}"
            )
            return
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(SILENCE_WAIT_S):
                await self._own_received.wait()
        if not self._own_received.is_set():
            where = ", ".join(interfaces)
            what = f"multicast is not looped back on {where}: is UDP port 5353 blocked?"
            self._fail("blocked", what)
            await self._own_received.wait()
            self._clear_failure()

    # --- the announcements of others -----------------------------------------------------

    def _changed(
        self,
        zeroconf: Zeroconf,
        service_type: str,
        name: str,
        state_change: ServiceStateChange,
    ) -> None:
        """The browser's callback, run in the event loop. Added and Updated are handled alike."""
        if state_change is ServiceStateChange.Removed:
            self._replace(name, None)
            return
        if name not in self._services and len(self._services) >= CANDIDATES_MAX:
            self.ignored += 1
            if self.ignored == 1:
                _log.warning("mdns_too_many", extra={"values": {"kept": CANDIDATES_MAX}})
            return
        try:
            service = AsyncServiceInfo(service_type, name)
        except Error:
            self.malformed += 1
            return
        if service.load_from_cache(zeroconf):
            self._on_resolved(service)
        elif name not in self._services:
            self._services[name] = ()
            self._spawn(self._resolve(zeroconf, service), "mdns resolve")

    async def _resolve(self, zeroconf: Zeroconf, service: AsyncServiceInfo) -> None:
        """Query for the records that did not arrive with the announcement."""
        try:
            async with self._resolving:
                is_resolved = await service.async_request(
                    zeroconf, RESOLVE_WAIT_MS, DNSQuestionType.QM
                )
        except (OSError, Error) as error:
            is_resolved = False
            _log.debug("mdns_resolve_failed", extra={"values": {"reason": _reason(error)}})
        if self._services.get(service.name) != ():
            return  # The service was withdrawn, or its records arrived unsolicited.
        if is_resolved:
            self._on_resolved(service)
        else:
            del self._services[service.name]

    def _on_resolved(self, service: AsyncServiceInfo) -> None:
        """Process an announcement whose records are complete."""
        peer = Announcement.from_text_untrusted(service.properties)
        if peer is None or service.port != peer.port:
            self.malformed += 1
            _log.debug("mdns_malformed", extra={"values": {"instance": service.name[:64]}})
            self._replace(service.name, None)
            return
        if (peer.replica, peer.incarnation) == (self._own.replica, self._own.incarnation):
            self._own_received.set()
            self._replace(service.name, None)
            return
        mismatch: LinkFailure | None = None
        if peer.cluster != self._own.cluster:
            mismatch = LinkFailure.OTHER_CLUSTER
        elif peer.fingerprint != self._own.fingerprint:
            mismatch = LinkFailure.OTHER_COOKIE
        hosts = filter(self._is_worth_dialling, service.parsed_scoped_addresses())
        nearest = nearest_first(map(with_zone_name, hosts), self._bound_network.addresses)
        self._replace(
            service.name,
            tuple(
                Candidate(Address(host, peer.port), self.name, peer.name, mismatch)
                for host in nearest[:ADDRESSES_PER_SERVICE_MAX]
            ),
        )
        if mismatch is not None:
            self._log_mismatch(peer, mismatch)

    def _is_worth_dialling(self, host: str) -> bool:
        """Whether to propose this announced address. A loopback address is of use only to a daemon
        that has no other address itself."""
        is_on_loopback = all(map(is_loopback, self._bound_network.addresses))
        return dialable(host) and (is_on_loopback or not is_loopback(host))

    def _replace(self, service_name: str, candidates: tuple[Candidate, ...] | None) -> None:
        """Propose an instance's new candidates, and withdraw old ones that no instance has."""
        before = self._services.pop(service_name, ())
        if candidates:
            self._services[service_name] = candidates
        if before:
            still = {kept.address for others in self._services.values() for kept in others}
            for old in before:
                if old.address not in still:
                    gone = Candidate(old.address, self.name, old.name, old.mismatch, gone=True)
                    self._found(gone)
        for new in candidates or ():
            if new not in before:
                self._found(new)

    def _log_mismatch(self, peer: Announcement, mismatch: LinkFailure) -> None:
        key = (peer.cluster, mismatch)
        if key in self._logged or len(self._logged) >= LOGGED_MAX:
            return
        self._logged.add(key)
        _log.info(
            f"mdns_{mismatch.value}",
            extra={"values": {"cluster": peer.cluster, "peer": peer.name}},
        )

    def _spawn(self, work: Coroutine[object, object, None], name: str) -> None:
        task = asyncio.get_running_loop().create_task(work, name=name)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


def mdns_interfaces(addresses: Sequence[str]) -> tuple[str, ...]:
    """The local addresses on which to run mDNS; loopback only if there is no other."""
    return tuple(host for host in addresses if not is_loopback(host)) or (LOOPBACK,)


def _reason(error: BaseException) -> str:
    strerror = getattr(error, "strerror", None)
    return strerror or str(error) or type(error).__name__


def _discard(_: Finding) -> None:
    """The callback before the start and after the stop: it discards the result."""
