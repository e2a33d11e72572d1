"""Loading the cookie and deriving the keys."""

import hashlib
import os
import stat
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import zmq
from zmq.utils import z85

from parkingd.errors import ConfigError
from parkingd.peers.secrets import keys
from parkingd.peers.secrets.keys import COOKIE_BYTES_MAX, Cookie, derive_keys, load_cookie
from parkingd.peers.transport.curve import key_pair
from tests.support.polling import TIMEOUT_S

not_root = pytest.mark.skipif(os.geteuid() == 0, reason="root may write everywhere")


def write(path: Path, content: str | bytes, mode: int = 0o600) -> Path:
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)
    return path


def test_a_given_text_wins_over_a_file_and_a_file_over_the_home_directory(tmp_path: Path) -> None:
    write(tmp_path / ".parkingd.cookie", "home")
    file = write(tmp_path / "file", "file\n")
    assert load_cookie(text=" text ", file=file, home=tmp_path) == Cookie("text", "PARKINGD_COOKIE")
    assert load_cookie(text=None, file=file, home=tmp_path) == Cookie("file", str(file))
    assert load_cookie(text=None, file=None, home=tmp_path).text == "home"


def test_the_first_start_makes_a_cookie_that_later_starts_find(tmp_path: Path) -> None:
    first = load_cookie(text=None, file=None, home=tmp_path)
    made = tmp_path / ".parkingd.cookie"
    assert first.origin == str(made)
    assert first.warnings == ()
    assert len(first.text) == 64
    assert stat.S_IMODE(made.stat().st_mode) == 0o600
    assert os.listdir(tmp_path) == [made.name]
    assert load_cookie(text=None, file=None, home=tmp_path) == first


def test_a_systemd_credential_is_not_reported_as_readable_by_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its mode is 0440: the group bits are the mask of an ACL."""
    file = write(tmp_path / "cookie", "secret", 0o440)
    monkeypatch.setattr(keys, "others_bits", lambda _: stat.S_IRGRP)  # a group that is not ours
    assert load_cookie(text=None, file=file, home=None).warnings
    monkeypatch.setenv("CREDENTIALS_DIRECTORY", str(tmp_path))
    assert load_cookie(text=None, file=file, home=None).warnings == ()


@pytest.mark.slow
def test_the_error_for_a_refused_scrypt_mentions_fips_mode(tmp_path: Path) -> None:
    settings = tmp_path / "openssl.cnf"
    settings.write_text(
        "openssl_conf = begin\n[begin]\nalg_section = algorithms\n"
        "[algorithms]\ndefault_properties = fips=yes\n"
    )
    program = (
        "from parkingd.peers.secrets.keys import derive_keys\n"
        "from parkingd.errors import ConfigError\n"
        "try:\n    derive_keys('secret', 'default')\n"
        "except ConfigError as error:\n    print(error, error.hint)\n"
    )
    environment = os.environ | {"OPENSSL_CONF": str(settings)}
    command = [sys.executable, "-c", program]
    said = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert "refuses scrypt" in said.stdout
    assert "FIPS" in said.stdout


def test_two_homes_get_two_cookies(tmp_path: Path) -> None:
    homes = [tmp_path / "a", tmp_path / "b"]
    for home in homes:
        home.mkdir()
    assert len({load_cookie(text=None, file=None, home=home).text for home in homes}) == 2


def test_concurrent_first_starts_end_with_one_cookie(tmp_path: Path) -> None:
    with ThreadPoolExecutor(16) as pool:
        starts = [pool.submit(load_cookie, text=None, file=None, home=tmp_path) for _ in range(64)]
        assert len({start.result().text for start in starts}) == 1
    assert os.listdir(tmp_path) == [".parkingd.cookie"]


def test_a_daemon_that_loses_the_race_reads_the_cookie_of_the_winner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def overtaken(source: object, target: Path) -> None:
        write(target, "the winner's")
        raise FileExistsError

    monkeypatch.setattr(keys.os, "link", overtaken)
    assert load_cookie(text=None, file=None, home=tmp_path).text == "the winner's"
    assert os.listdir(tmp_path) == [".parkingd.cookie"]


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o660, 0o610])
def test_a_default_cookie_that_others_may_use_is_refused_with_the_remedy(
    tmp_path: Path, mode: int
) -> None:
    file = write(tmp_path / ".parkingd.cookie", "secret", mode)
    with pytest.raises(ConfigError) as caught:
        load_cookie(text=None, file=None, home=tmp_path)
    assert caught.value.hint == f"chmod 600 {file}"
    assert "secret" not in str(caught.value)


@pytest.mark.parametrize("mode", [0o444, 0o644, 0o404, 0o460, 0o602])
def test_a_configured_file_that_others_can_access_causes_only_a_warning(
    tmp_path: Path, mode: int
) -> None:
    file = write(tmp_path / "mounted", "secret", mode)
    cookie = load_cookie(text=None, file=file, home=None)
    assert cookie.text == "secret"
    [warning] = cookie.warnings
    assert f"chmod 600 {file}" in warning
    assert "secret" not in warning


@pytest.mark.parametrize("mode", [0o440, 0o640])
def test_a_configured_file_readable_by_the_process_group_is_accepted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mode: int
) -> None:
    """Kubernetes mounts a Secret as owned by root and readable by the pod's `fsGroup`."""
    file = write(tmp_path / "mounted", "secret", mode)
    assert load_cookie(text=None, file=file, home=None).warnings == ()
    monkeypatch.setattr(keys.os, "getegid", lambda: 65_432)
    monkeypatch.setattr(keys.os, "getgroups", lambda: [65_433, os.stat(file).st_gid])
    assert load_cookie(text=None, file=file, home=None).warnings == ()
    monkeypatch.setattr(keys.os, "getgroups", lambda: [65_433])
    [warning] = load_cookie(text=None, file=file, home=None).warnings
    assert "others can read" in warning


@pytest.mark.parametrize("content", ["", " \n\t "])
def test_an_empty_cookie_is_refused_wherever_it_is(tmp_path: Path, content: str) -> None:
    file = write(tmp_path / ".parkingd.cookie", content)
    for text, named, home in ((content, None, None), (None, file, None), (None, None, tmp_path)):
        with pytest.raises(ConfigError, match="is empty") as caught:
            load_cookie(text=text, file=named, home=home)
        assert caught.value.hint


@pytest.mark.parametrize(
    "content",
    [b"\xfe", b"two\nlines", b"nul\0", b"x" * (COOKIE_BYTES_MAX + 1)],
)
def test_a_file_that_is_not_one_line_of_text_is_refused(tmp_path: Path, content: bytes) -> None:
    file = write(tmp_path / "cookie", content)
    with pytest.raises(ConfigError, match="text"):
        load_cookie(text=None, file=file, home=None)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_a_cookie_is_the_same_however_an_editor_saves_it(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "cookie"
    file.write_bytes("hunter2\r\n".encode(encoding))
    file.chmod(0o600)
    assert load_cookie(text=None, file=file, home=None).text == "hunter2"


def test_a_variable_that_is_not_printable_text_is_refused() -> None:
    with pytest.raises(ConfigError, match="PARKINGD_COOKIE"):
        load_cookie(text=os.fsdecode(b"caf\xe9"), file=None, home=None)


def test_a_missing_file_a_folder_and_a_fifo_are_refused(tmp_path: Path) -> None:
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo, 0o600)
    for file in (tmp_path / "missing", tmp_path, fifo):
        with pytest.raises(ConfigError, match=str(file)):
            load_cookie(text=None, file=file, home=None)


def test_without_a_home_the_error_names_the_variable() -> None:
    with pytest.raises(ConfigError) as caught:
        load_cookie(text=None, file=None, home=None)
    assert "PARKINGD_COOKIE" in caught.value.hint


def test_the_error_names_a_missing_home_directory(tmp_path: Path) -> None:
    home = tmp_path / "nobody"
    with pytest.raises(ConfigError, match=str(home)) as caught:
        load_cookie(text=None, file=None, home=home)
    assert "PARKINGD_COOKIE" in caught.value.hint


@not_root
def test_the_error_names_an_unwritable_home_directory(tmp_path: Path) -> None:
    tmp_path.chmod(0o500)
    with pytest.raises(ConfigError, match=str(tmp_path)):
        load_cookie(text=None, file=None, home=tmp_path)


def test_a_disk_failure_leaves_no_partial_cookie(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(_: int) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(keys.os, "fsync", fail)
    with pytest.raises(ConfigError, match="No space left"):
        load_cookie(text=None, file=None, home=tmp_path)
    assert os.listdir(tmp_path) == []


@pytest.mark.slow
def test_the_key_derivation_matches_the_known_answer() -> None:
    """The expected value was computed independently. A change would split every running cluster."""
    expected = hashlib.scrypt(
        b"correct horse", salt=b"parkingd/1/default", n=32768, r=8, p=1, maxmem=2**26, dklen=32
    )
    pair = derive_keys("  correct horse\n", "default")
    assert pair.secret == expected
    assert z85.decode(pair.secret_z85) == expected
    assert pair.public_z85 == zmq.curve_public(pair.secret_z85)
    assert pair.fingerprint == "d7ffd75ae6a7bb17"


@pytest.mark.slow
def test_another_cookie_or_cluster_gives_other_keys() -> None:
    pairs = [derive_keys("a", "x"), derive_keys("b", "x"), derive_keys("a", "y")]
    assert len({pair.secret for pair in pairs}) == 3
    assert len({pair.fingerprint for pair in pairs}) == 3


def test_secrets_do_not_appear_when_printed() -> None:
    cookie, pair = Cookie("secret text", "here"), key_pair(bytes(range(32)))
    assert "secret text" not in repr(cookie)
    for hidden in (pair.secret, pair.secret_z85, pair.public_z85):
        assert repr(hidden)[2:-1] not in repr(pair)
    assert pair.fingerprint in repr(pair)
    assert pair.fingerprint == hashlib.blake2b(pair.public_z85, digest_size=8).hexdigest()


@pytest.mark.slow
def test_two_processes_that_start_together_share_one_cookie(tmp_path: Path) -> None:
    code = (
        "from parkingd.peers.secrets.keys import load_cookie; "
        "from pathlib import Path; import sys;"
        "print(load_cookie(text=None, file=None, home=Path(sys.argv[1])).text)"
    )
    starts = [
        subprocess.Popen(
            [sys.executable, "-c", code, str(tmp_path)], stdout=subprocess.PIPE, text=True
        )
        for _ in range(2)
    ]
    assert len({start.communicate(timeout=TIMEOUT_S)[0] for start in starts}) == 1
