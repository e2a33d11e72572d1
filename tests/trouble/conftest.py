"""The cluster fixtures of `tests/daemon`, for the fault tests."""

from __future__ import annotations

from tests.daemon.conftest import _trio, cluster, shared_cluster, trio

__all__ = ["_trio", "cluster", "shared_cluster", "trio"]
