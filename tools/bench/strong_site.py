"""A three-member etcd cluster on loopback, and one lot in each admission mode."""

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from tests.system.strong.etcd import EtcdCluster
from tools.bench.figures import BenchError, Unavailable
from tools.bench.gates import until_shared
from tools.bench.processes import Lot, Node

NAMES: Final = ("ann", "bob", "cid")
MODES: Final = ("local", "strong")

Lots = dict[str, list[Node]]
"""The nodes of each lot, by its admission mode."""


@contextmanager
def etcd_cluster() -> Iterator[EtcdCluster]:
    """Start three members of etcd."""
    if shutil.which("etcd") is None:
        raise Unavailable("etcd is not installed")
    with ExitStack() as stack:
        folder = tempfile.TemporaryDirectory(prefix="pkb", dir=Lot.directory)
        etcd = EtcdCluster(Path(stack.enter_context(folder)), 3)
        try:
            stack.enter_context(etcd)
        except AssertionError as error:
            raise BenchError(f"etcd: {error}") from error
        yield etcd


@contextmanager
def both_modes(*flags: str) -> Iterator[tuple[EtcdCluster, Lots]]:
    """Start etcd and one lot per mode, with balanced gates. ``flags`` go to every node."""
    with etcd_cluster() as etcd, ExitStack() as stack:
        lots: Lots = {}
        for mode in MODES:
            etcd_flags = etcd.flags if mode == "strong" else ()
            lot = stack.enter_context(Lot("--admission", mode, *etcd_flags, *flags))
            lots[mode] = lot.start_all(*NAMES)
        for nodes in lots.values():
            until_shared([node.connect() for node in nodes], NAMES)
        yield etcd, lots
