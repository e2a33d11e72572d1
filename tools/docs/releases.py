"""The table of the releases and their commits, for the page about upgrading."""

from tests.system.upgrade.release import COMMITS


def table() -> str:
    """One row for each release, the newest first."""
    rows = (f"| {version} | `{commit}` |" for version, commit in reversed(COMMITS.items()))
    return "\n".join(("| Release | Commit |", "|---|---|", *rows))
