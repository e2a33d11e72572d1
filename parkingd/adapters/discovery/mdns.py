"""Daemons of one network find each other by multicast DNS (RFC 6762, RFC 6763).

How it works. The source announces this daemon and asks which others there are. It asks again every
few seconds while a member is missing, because a switch may start later than the computers, and
rarely for ever. When the own addresses or network adapters change, the source opens new sockets,
announces the new addresses and asks again.

All questions and answers go by multicast: several daemons of one machine share port 5353, and a
unicast answer would reach one of them at random.

Invariants: announcements are untrusted. A bounded number of them is remembered, every text field
is checked before use, and addresses that no machine can have are dropped. A node of another cluster
or cookie is proposed as such and named in the log once. Where multicast does not work, the daemon
runs on: ``problem`` says why, and the source tries again.

This is the only module that imports zeroconf; it is imported only when mDNS is on.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Sequence
from typing import Final

from zeroconf import DNSQuestionType, Error, ServiceStateChange, Zeroconf
from zeroconf.asyncio import AsyncServiceBrowser, AsyncServiceInfo, AsyncZeroconf

from parkingd.adapters.discovery.addresses import (
    LOOPBACK,
    OwnNetwork,
    dialable,
    is_loopback,
    nearest_first,
    with_zone_name,
)
from parkingd.adapters.discovery.announcement import Announcement
from parkingd.protocol.facts import Candidate, LinkFailure
from parkingd.protocol.limits import CANDIDATES_MAX
from parkingd.protocol.wire.messages import Address

SERVICE_TYPE: Final = "_parkingd._tcp.local."

FIRST_ROUND_S: Final = 0.6
"""Answers to the first question come within 0.3 s. If it was lost, the second follows after 1 s."""
LOOK_S: Final = 1.0
"""How often the source looks whether the own network has changed, or a question is due."""
MISSING_ROUND_S: Final = 15.0
"""While a member is missing, the source asks in rounds of this length. A round has four questions,
after 0, 1, 5 and 14 s, so a node that can be reached again is found within 9 s. Half: twice the
questions. Double: it may take 16 s."""
ROUND_S: Final = 300.0
"""The same when no member is missing. Two groups of nodes that never met, and whose announcements
were lost, find each other after this long."""
READY_WAIT_S: Final = 1.0
STOP_WAIT_S: Final = 1.0
RESOLVE_WAIT_MS: Final = 3_000
RESOLVING_MAX: Final = 16
"""Announcements without their records that are asked about at one time."""
SILENCE_WAIT_S: Final = 5.0
"""A daemon that has not heard its own announcement for this long takes multicast for blocked."""
ADDRESSES_PER_SERVICE_MAX: Final = 4
NAMED_MAX: Final = 64
"""Foreign clusters named in the log; more of them are an attack, not a car park."""

_log = logging.getLogger("parkingd.discovery.mdns")


class MdnsSource:
    """Announces this daemon and proposes the addresses of those that announce themselves."""

    name: Final = "mdns"

    def __init__(
        self,
        own: Announcement,
        network: Callable[[], OwnNetwork],
        needs_discovery: Callable[[], bool] = lambda: False,
    ) -> None:
        """``network``: the addresses and adapters of this machine now."""
        self.problem: str | None = None
        self.malformed = 0
        """Announcements that were dropped because of what they said."""
        self.ignored = 0
        """Announcements beyond the number that is remembered."""
        self._own = own
        self._network = network
        self._is_anybody_missing = needs_discovery
        self._used = network()
        """The network for which the sockets were opened."""
        self._services: dict[str, tuple[Candidate, ...]] = {}
        """Instance name -> what was proposed because of it; empty: being asked about."""
        self._named: set[tuple[str, LinkFailure]] = set()
        self._found: Callable[[Candidate], None] = _nobody_listens
        self._zeroconf: AsyncZeroconf | None = None
        self._browser: AsyncServiceBrowser | None = None
        self._round_began_s = 0.0
        self._watching: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        """What goes on over the present sockets."""
        self._resolving = asyncio.Semaphore(RESOLVING_MAX)
        self._own_heard = asyncio.Event()

    @property
    def tracked(self) -> int:
        """Announcements remembered now, at most `limits.CANDIDATES_MAX`."""
        return len(self._services)

    # --- start, change, stop -------------------------------------------------------------

    async def start(self, found: Callable[[Candidate], None]) -> None:
        """Ask which daemons there are, wait 0.6 s for answers, and announce this one meanwhile."""
        self._found = found
        self._watching = asyncio.get_running_loop().create_task(self._watch(), name="mdns watch")
        await self._open()
        if self._zeroconf is not None:
            await asyncio.sleep(FIRST_ROUND_S)

    async def stop(self) -> None:
        """Say goodbye and close, within 1 s."""
        self._found = _nobody_listens
        watching, self._watching = self._watching, None
        if watching is not None:
            watching.cancel()
            await asyncio.wait({watching}, timeout=STOP_WAIT_S / 4)
        await self._close()

    async def _watch(self) -> None:
        """Open new sockets when the network has changed, and ask again when it is time."""
        loop = asyncio.get_running_loop()
        while True:
            await asyncio.sleep(LOOK_S)
            zeroconf = self._zeroconf
            is_urgent = zeroconf is None or self._is_anybody_missing()
            round_s = MISSING_ROUND_S if is_urgent else ROUND_S
            is_due = loop.time() - self._round_began_s >= round_s
            if self._network() != self._used or (zeroconf is None and is_due):
                await self._close()
                for name in list(self._services):
                    self._replace(name, None)
                await self._open()
            elif zeroconf is not None and is_due:
                await self._ask(zeroconf)

    async def _open(self) -> None:
        """Open sockets on the own networks; ``problem`` says why that failed."""
        self._round_began_s = asyncio.get_running_loop().time()
        self._used = self._network()
        self._own_heard.clear()
        interfaces = mdns_interfaces(self._used.addresses)
        try:
            zeroconf = AsyncZeroconf(interfaces=list(interfaces))
            self._zeroconf = zeroconf
            await zeroconf.zeroconf.async_wait_for_start(READY_WAIT_S)
        except (OSError, RuntimeError, Error) as error:  # RuntimeError: an interface went away
            self._fail("mdns_off", "mDNS is off: ", _reason(error))
            await self._close()
            return
        if self._zeroconf is not zeroconf:
            return  # The source was stopped meanwhile.
        self.problem = None
        await self._ask(zeroconf)
        self._spawn(self._announce(zeroconf, interfaces), "mdns announce")

    async def _ask(self, zeroconf: AsyncZeroconf) -> None:
        """Begin a round of questions: each new browser asks four times."""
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

    def _fail(self, event: str, what: str, reason: str) -> None:
        """Set `problem`, and log it when it is new."""
        if self.problem != what + reason:
            _log.warning(event, extra={"values": {"reason": reason}})
        self.problem = what + reason

    # --- the own announcement ------------------------------------------------------------

    async def _announce(self, zeroconf: AsyncZeroconf, interfaces: Sequence[str]) -> None:
        own = self._own
        service = AsyncServiceInfo(
            SERVICE_TYPE,
            f"{own.instance}.{SERVICE_TYPE}",
            port=own.port,
            properties=own.text(),
            server=f"{own.instance}.local.",
            parsed_addresses=[host.partition("%")[0] for host in self._used.addresses],
        )
        try:
            # The name is new by construction: no need to ask for 1.2 s whether it is taken.
            announced = await zeroconf.async_register_service(service, cooperating_responders=True)
            await announced
        except (OSError, Error) as error:
            self._fail("mdns_not_announced", "this node is not announced by mDNS: ", _reason(error))
            return
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(SILENCE_WAIT_S):
                await self._own_heard.wait()
        if not self._own_heard.is_set():
            where = ", ".join(interfaces)
            what = f"nothing sent by multicast comes back on {where}: is UDP port 5353 blocked?"
            self._fail("mdns_blocked", "", what)

    # --- the announcements of others -----------------------------------------------------

    def _changed(
        self,
        zeroconf: Zeroconf,
        service_type: str,
        name: str,
        state_change: ServiceStateChange,
    ) -> None:
        """Called by the browser, in the loop. Added and Updated are one: both bring records."""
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
            self._take(service)
        elif name not in self._services:
            self._services[name] = ()
            self._spawn(self._resolve(zeroconf, service), "mdns resolve")

    async def _resolve(self, zeroconf: Zeroconf, service: AsyncServiceInfo) -> None:
        """Ask for the records that did not come with the announcement."""
        try:
            async with self._resolving:
                answered = await service.async_request(zeroconf, RESOLVE_WAIT_MS)
        except (OSError, Error) as error:
            answered = False
            _log.debug("mdns_resolve_failed", extra={"values": {"reason": _reason(error)}})
        if self._services.get(service.name) != ():
            return  # The service was withdrawn, or its records came by themselves.
        if answered:
            self._take(service)
        else:
            del self._services[service.name]

    def _take(self, service: AsyncServiceInfo) -> None:
        """An announcement with all its records."""
        said = Announcement.from_text_untrusted(service.properties)
        if said is None or service.port != said.port:
            self.malformed += 1
            _log.debug("mdns_malformed", extra={"values": {"instance": service.name[:64]}})
            self._replace(service.name, None)
            return
        if (said.replica, said.incarnation) == (self._own.replica, self._own.incarnation):
            self._own_heard.set()
            self._replace(service.name, None)
            return
        mismatch: LinkFailure | None = None
        if said.cluster != self._own.cluster:
            mismatch = LinkFailure.OTHER_CLUSTER
        elif said.fingerprint != self._own.fingerprint:
            mismatch = LinkFailure.OTHER_COOKIE
        hosts = filter(self._is_worth_dialling, service.parsed_scoped_addresses())
        nearest = nearest_first(map(with_zone_name, hosts), self._used.addresses)
        self._replace(
            service.name,
            tuple(
                Candidate(Address(host, said.port), self.name, said.name, mismatch)
                for host in nearest[:ADDRESSES_PER_SERVICE_MAX]
            ),
        )
        if mismatch is not None:
            self._name_once(said, mismatch)

    def _is_worth_dialling(self, host: str) -> bool:
        """A loopback address is of use only to a daemon that has no other address itself."""
        is_on_loopback = all(map(is_loopback, self._used.addresses))
        return dialable(host) and (is_on_loopback or not is_loopback(host))

    def _replace(self, service_name: str, candidates: tuple[Candidate, ...] | None) -> None:
        """Propose what an instance says now, withdraw what only it said before."""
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

    def _name_once(self, said: Announcement, mismatch: LinkFailure) -> None:
        key = (said.cluster, mismatch)
        if key in self._named or len(self._named) >= NAMED_MAX:
            return
        self._named.add(key)
        _log.info(
            f"mdns_{mismatch.value}",
            extra={"values": {"cluster": said.cluster, "peer": said.name}},
        )

    def _spawn(self, work: Coroutine[object, object, None], name: str) -> None:
        task = asyncio.get_running_loop().create_task(work, name=name)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


def mdns_interfaces(addresses: Sequence[str]) -> tuple[str, ...]:
    """The own addresses on whose networks to speak, loopback only if there is no other."""
    return tuple(host for host in addresses if not is_loopback(host)) or (LOOPBACK,)


def _reason(error: BaseException) -> str:
    strerror = getattr(error, "strerror", None)
    return strerror or str(error) or type(error).__name__


def _nobody_listens(_: Candidate) -> None:
    """Takes what is found before the start and after the stop."""
