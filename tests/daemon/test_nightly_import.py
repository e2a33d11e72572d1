"""The nightly import of the guide, typed as it stands there."""

from pathlib import Path

import pytest

from tests import ROOT
from tests.support.harness import Cluster
from tests.support.markdown import blocks_under, words


@pytest.mark.slow
def test_the_nightly_import_keeps_to_its_own_blocks(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text, command = blocks_under(ROOT / "docs/office/tickets.md", "A nightly import")
    text, (_, *arguments) = text.replace("2027", "2090"), words(command.replace("\\\n", ""))
    monkeypatch.chdir(tmp_path)
    gary = cluster.start("gary")

    def import_(content: str) -> tuple[int, dict[str, str]]:
        Path("accounts.csv").write_text(content)
        status = gary.ctl(*arguments).status
        return status, {it["plate"]: it["access"] for it in gary.read("list")["items"]}

    assert import_(text) == (0, {"PQR678": "allow", "STU901": "deny"})
    gary.read("list", "add", "PQR678", "--merge", "--deny")
    paid = text.replace("overdue", "paid")
    assert import_(paid) == (0, {"PQR678": "deny", "STU901": "allow"})
    assert import_(text.replace("Account", "State")) == (2, {"PQR678": "deny", "STU901": "allow"})
    assert import_(paid.replace("STU901", "VWX234")) == (0, {"PQR678": "deny", "VWX234": "allow"})
