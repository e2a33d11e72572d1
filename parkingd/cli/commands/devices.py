"""`devices`, with its actions `apply`, `export` and `test`."""

import re
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Final

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.client.answers import DeviceChangeList, DeviceFile, EndpointList, EndpointRow
from parkingd.client.errors import Error
from parkingd.client.records import answer_to, as_document
from parkingd.core.toml_text import toml_pair
from parkingd.errors import UsageError
from parkingd.formats.documents.printable import printable
from parkingd.formats.lists.source_file import read_text
from parkingd.formats.toml_reader import read_toml
from parkingd.protocol.values.limits import DEVICE_FILE_BYTES_MAX

_PEM: Final = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


def devices(session: Session) -> int:
    """Run the action."""
    actions = {None: _show, "apply": _apply, "export": _export, "test": _test}
    return actions[session.args.action](session)


def _show(session: Session) -> int:
    return session.emit(session.call("devices", {}))


def _apply(session: Session) -> int:
    given = session.args
    file = with_ca_files(
        read_text(given.subject, DEVICE_FILE_BYTES_MAX), Path(given.subject).parent
    )
    args = {"file": file, "dry_run": given.dry_run, "reason": given.reason}
    if (given.yes or _has_person(session)) and not given.dry_run:
        preview = answer_to(
            DeviceChangeList, session.call_batch, "devices_apply", args | {"dry_run": True}
        )
        if removed := preview.removed:
            if not (given.yes or _may_remove(session, removed)):
                hint = "to keep them, edit the file that `parkingd-ctl devices export` prints"
                session.note("declined", "nothing was changed", session.with_target(hint))
                return EXIT_NO
            args["remove"] = True
    answer = answer_to(DeviceChangeList, session.call_batch, "devices_apply", args)
    if session.wants_json:
        return session.emit(as_document(answer))
    if session.output == "table":
        lines = (f"{it.change} {it.device}: {it.what}" for it in answer.items)
        session.write(map(printable, lines))
        session.warn(answer.warnings)
    else:
        session.emit(as_document(answer))
    if not answer.items:
        session.note("unchanged", "nothing changes: the car park has these devices already")
    elif given.dry_run:
        session.note("dry_run", "nothing was changed, because of --dry-run")
    return EXIT_DONE


def _has_person(session: Session) -> bool:
    """Whether somebody can be asked. That needs a terminal on all three standard streams."""
    streams = (sys.stdin, session.out, session.err)
    return session.output == "table" and all(it is not None and it.isatty() for it in streams)


def _may_remove(session: Session, names: Sequence[str]) -> bool:
    session.close()  # The answer may take longer than an idle connection lasts.
    session.write(["The file lacks these devices:", *(f"  {printable(it)}" for it in names)])
    print("Remove them from the car park? [y/N] ", end="", file=session.out, flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _export(session: Session) -> int:
    answer = answer_to(DeviceFile, session.call, "devices_export")
    if session.wants_json:
        return session.emit(as_document(answer))
    session.write(answer.file.splitlines())
    return EXIT_DONE


def _test(session: Session) -> int:
    """Run `devices test`. Returns `EXIT_NO` if some node could not query the barrier's relay, or
    found it on without a pulse."""
    answer = answer_to(
        EndpointList, session.call, "device_check", {"gate": int(session.args.subject)}
    )
    session.show(as_document(answer))
    if not session.wants_json:
        _propose_fingerprint(session, answer.items)
    return EXIT_DONE if all(it.state == "ok" for it in answer.items) else EXIT_NO


def _propose_fingerprint(session: Session, rows: Sequence[EndpointRow]) -> None:
    offers = offered_certificates(rows)
    if len(offers) > 1:
        session.warn(["the nodes see different certificates: check who has the relay's address"])
    if len(offers) != 1:
        return
    try:
        export = answer_to(DeviceFile, session.call_batch, "devices_export")
    except Error:
        return
    gate = str(int(session.args.subject))
    barrier = read_toml(export.file).get("gates", {}).get(gate, {}).get("barrier", {})
    if barrier.keys() & {"host", "url"}:
        session.out.flush()
        what = f"if this certificate is your relay's, write this line in [gates.{gate}]"
        session.note(
            "fingerprint", f"{what}, add the password if there is one, and apply the file:"
        )
        print(pinned_line(barrier, *offers.pop()), file=session.err)


def with_ca_files(file: str, folder: Path) -> str:
    """The text of a device file, with each name of a CA file replaced by its certificates. This
    command reads those files, because no client may make a node read a file. Raises UsageError."""
    try:
        document = read_toml(file)
    except UsageError:
        return file  # The node says what is wrong with it.
    try:
        barriers = (it.get("barrier", {}) for it in document.get("gates", {}).values())
        tables = (*barriers, *document.get("signs", {}).values(), document.get("mqtt", {}))
        named = [it for it in tables if it.get("ca") and not re.search(r"-----|\n", it["ca"])]
        for table in named:
            path = str(folder / Path(table["ca"]).expanduser())
            table["ca"] = "\n".join(_PEM.findall(read_text(path, DEVICE_FILE_BYTES_MAX)))
            if not table["ca"]:
                raise UsageError(f"{path} has no certificate", "give a file in the PEM format")
        lines = (f"{toml_pair(key, value)}\n" for key, value in document.items())
        return "".join(lines) if named else file
    except ValueError, TypeError, AttributeError, RuntimeError:
        return file  # The node says which value is invalid.


def offered_certificates(rows: Iterable[EndpointRow]) -> set[tuple[str, str]]:
    """The ports and fingerprints in the reports about a relay."""
    offers = (it.remark.values for it in rows if it.remark)
    return {(str(it["port"]), str(it["fingerprint"])) for it in offers if "fingerprint" in it}


def pinned_line(barrier: dict[str, Any], port: str, fingerprint: str) -> str:
    """The TOML line of a barrier that uses this port, and trusts this certificate."""
    from parkingd.core.lot.endpoint_tables import TLS_KEYS  # noqa: PLC0415 - slow to load
    from parkingd.core.lot.relay_tables import HTTPS_PORT  # noqa: PLC0415

    table = {key: value for key, value in barrier.items() if key not in TLS_KEYS}
    key, scheme = ("url", "https://") if "url" in table else ("host", "")
    suffix = "" if int(port) == HTTPS_PORT else f":{port}"
    address = r"^(?:\w+://)?(\[.*?\]|[^:/?]+)(?::\d+)?"
    table[key] = re.sub(address, rf"{scheme}\1{suffix}", table[key])
    return toml_pair("barrier", table | {"fingerprint": fingerprint})
