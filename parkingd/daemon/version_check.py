"""Refuses the first start of this version beside a running node that is too old for it.

The two would not admit each other, and each would serve every gate. The check runs before the data
directory is opened, and does not announce this node, so a refusal leaves every node as it was.

Later starts skip the check, once the stored lot has a member of this version's level: a forgotten
old machine must not keep an upgraded car park from starting. The node refuses that machine instead
(`membership.outdated_nodes`).
"""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Iterable
from dataclasses import replace
from typing import Final

from parkingd.config import Config
from parkingd.core.lot.levels import LEVEL_MIN, PREVIOUS_RELEASE
from parkingd.daemon.assembly import OwnEndpoint, make_sources, wire_cluster_name
from parkingd.errors import ConfigError
from parkingd.peers.discovery.addresses import own_network
from parkingd.peers.discovery.search import Search
from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.version_probe import VersionProbe
from parkingd.protocol.api.facts import Candidate, Fact
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.state.stored_lot import is_of_this_version, stored_addresses

LOOK_UP_S: Final = 1.0
"""The longest wait for the names of ``--peer`` and ``--srv``."""
MDNS_S: Final = 0.4
"""The wait for a response to the first multicast query, which arrives within 0.3 s."""
MDNS_UPGRADE_S: Final = 1.6
"""The wait for multicast responses before an older database is upgraded. It includes the second
query, because that start cannot be undone."""


def is_first_start(config: Config) -> bool:
    """Whether this version has yet to open the data directory."""
    return config.data_dir is None or not is_of_this_version(config.data_dir)


async def refuse_outdated_members(config: Config, keys: KeyPair) -> list[Candidate]:
    """Raise ConfigError if a node below `LEVEL_MIN` answers.

    Returns the nodes that were found by multicast DNS. Discovery needs this list to start quickly,
    because those nodes would answer a repeated query only after a second.
    """
    known = [] if config.data_dir is None else stored_addresses(config.data_dir)
    hellos, used_mdns = await collect_hellos(config, keys, known)
    _refuse_outdated(config, hellos)
    if not used_mdns:
        return []
    return [Candidate(address, "mdns", name) for address, (name, _) in hellos.items()]


async def collect_hellos(
    config: Config, keys: KeyPair, known: Iterable[Address]
) -> tuple[dict[Address, tuple[str, Hello]], bool]:
    """Ask the ``known`` addresses and the nodes that discovery finds, without changing them.

    Returns the name and the hello of each node that answers, and whether multicast DNS was needed.
    """
    data_dir = config.data_dir
    is_upgrade = data_dir is not None and (data_dir / DATABASE_FILE).exists()
    cluster = wire_cluster_name(config.cluster, config.admission)
    with contextlib.closing(VersionProbe(keys, cluster, config.name)) as probe:
        for address in known:
            probe.ask(address)
        async with _searching(replace(config, mdns=False), keys, probe) as first_round:
            await asyncio.wait({first_round}, timeout=LOOK_UP_S)
        needs_mdns = config.mdns and not probe.hellos  # One member names all the others.
        if needs_mdns:
            async with _searching(replace(config, peers=(), srv=None), keys, probe):
                with contextlib.suppress(TimeoutError):
                    wait_s = MDNS_UPGRADE_S if is_upgrade else MDNS_S
                    await asyncio.wait_for(probe.is_answered.wait(), wait_s)
    return probe.hellos, needs_mdns


@contextlib.asynccontextmanager
async def _searching(
    config: Config, keys: KeyPair, probe: VersionProbe
) -> AsyncIterator[asyncio.Task[None]]:
    """Probe what discovery finds within this context, and wait for the answers at its end. Yields
    the task of the first round."""

    def on_fact(fact: Fact) -> None:
        if isinstance(fact, Candidate) and fact.mismatch is None and not fact.gone:
            probe.ask(fact.address)

    network = own_network(config.host)
    search = Search(on_fact)
    sources = make_sources(
        config,
        OwnEndpoint(network.addresses, port=0, pub_port=0, replica=0, incarnation=0, keys=keys),
        network=lambda: network,
        is_alone=lambda: True,
        needs_discovery=lambda: True,
    )
    first_round = asyncio.create_task(search.start(list(sources), has_peers=False))
    logging.disable(logging.WARNING)  # The search of the running node logs the same failures.
    try:
        yield first_round
        await probe.wait()
    finally:
        logging.disable(logging.NOTSET)
        first_round.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await first_round
        await search.stop()


def _refuse_outdated(config: Config, hellos: dict[Address, tuple[str, Hello]]) -> None:
    outdated = {
        name: f"{name} at {address} runs version {hello.version}"
        for address, (name, hello) in hellos.items()
        if hello.level < LEVEL_MIN and name != config.name
    }
    if outdated:
        raise ConfigError(
            f"{', '.join(sorted(outdated.values()))}, but this version works only beside "
            f"{PREVIOUS_RELEASE} or later; nothing was changed",
            f"upgrade every node to {PREVIOUS_RELEASE} first, one node and one release at a time; "
            "or stop all older nodes, and then start this version on each: see "
            "docs/operate/upgrading.md",
        )
