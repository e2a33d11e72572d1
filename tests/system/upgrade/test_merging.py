"""Two separately founded lots, one of a release and one of this version, merge."""

import pytest

from tests.support.harness import COMMAND, Cluster
from tests.support.polling import until
from tests.system.net.lab import served_once, whole
from tests.system.trouble.cable import Cable
from tests.system.upgrade.release import PREVIOUS, Release

pytestmark = pytest.mark.parametrize("release", [PREVIOUS], indirect=True)

GATES = 4


@pytest.mark.parametrize("is_older_old", [True, False], ids=["old-is-older", "old-is-younger"])
def test_a_lot_of_the_release_merges_with_a_lot_of_this_version(
    is_older_old: bool, cluster: Cluster, release: Release
) -> None:
    """Cars inside either lot stay inside, and cars that left their own lot stay out."""
    commands = (release.daemon, COMMAND) if is_older_old else (COMMAND, release.daemon)
    with Cable() as cable:
        cable.cut()
        older = cluster.start("older", *cable.first, apart=True, command=commands[0])
        younger = cluster.start("younger", *cable.second, apart=True, command=commands[1])
        both = [older, younger]
        inside = []
        for daemon in both:
            plates = [f"{daemon.name.upper()}{number}" for number in range(10)]
            for plate in plates:
                daemon.read("track", plate, 1)
            daemon.read("exit", plates[0], 2)
            inside += plates[1:]

        cable.heal()
        whole(both)
        for daemon in both:
            until(lambda daemon=daemon: daemon.plates() == inside, f"{daemon} has all")
        for daemon in both:
            daemon.read("track", f"AFTER{daemon.name.upper()}", 1)
        served_once(both, GATES)
        whole(both)
        assert older.plates() == younger.plates() == ["AFTEROLDER", "AFTERYOUNGER", *inside]
