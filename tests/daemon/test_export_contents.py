"""An export carries the whole count, and its plates do not depend on the locale."""

import pytest

pytestmark = pytest.mark.slow


def ctl(cluster, node, *words, **variables):
    return cluster.ctl_process("--control", f"ipc://{node.control}", *words, **variables)


@pytest.mark.parametrize(("count", "form"), [("listed", "csv"), ("likely", "jsonl")])
def test_the_cars_of_a_count_by_hand_count_once_after_any_import(cluster, tmp_path, count, form):
    old, new = cluster.start("ann"), cluster.start("ben", apart=True)
    for words in (f"set count {count}", "track AB1 1", "set inside 5"):
        old.read(*words.split())
    file = tmp_path / f"cars.{form}"
    for node in (old, new, new):
        file.write_text(ctl(cluster, old, "export", "--format", form).out)
        node.read("import", file)
        assert node.read("lot")["inside"] == 5


def test_an_export_in_a_narrow_locale_is_utf_8(cluster):
    node = cluster.start("ann")
    node.read("list", "add", "ЖД1234", "--deny")
    assert "ЖД1234" in ctl(cluster, node, "list", "export", PYTHONIOENCODING="latin-1").out
