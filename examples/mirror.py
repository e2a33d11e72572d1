#!/usr/bin/env python3
"""Mirrors the entries and exits of a car park into the SQLite table `passages`, each of them once.

    TOKEN=... python examples/mirror.py --ca ca.crt passages.db \\
        https://10.0.0.1:9746 https://10.0.0.2:9746

Name every node, and give a token with the role `read`. The script may be killed at any time. It
waits for a node that is down, and exits with 1 on a refusal, which waiting would not cure. Its
rules and their limits are in docs/programs/mirror.md.
"""

import argparse
import json
import os
import sqlite3
import ssl
import sys
import time
from contextlib import suppress
from http import HTTPStatus
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.request import (
    HTTPSHandler,
    ProxyHandler,
    Request,
    build_opener,
    install_opener,
    urlopen,
)

Json = dict[str, Any]

PAUSE_S = 1.0
TIMEOUT_S = 5.0
REUSE_S = 24 * 3_600
"""After this time, a request id may name another passage."""
COPIES_S = 600
"""How far apart two nodes may have dated one passage, for a correction to find it."""

DIRECTIONS = {"admitted": "in", "entered": "in", "exited": "out", "unmatched_exit": "out"}
WITHDRAWALS = {"entry_withdrawn": "in", "exit_withdrawn": "out"}

SCHEMA = """
CREATE TABLE IF NOT EXISTS passages (time, direction, gate, plate);
CREATE INDEX IF NOT EXISTS passages_of_plate ON passages (plate);
CREATE TABLE IF NOT EXISTS applied (identity, time, PRIMARY KEY (identity, time));
CREATE TABLE IF NOT EXISTS cursors (node PRIMARY KEY, seq, fingerprint);
"""
SECONDS_AFTER = "(julianday(time) - julianday(:time)) * 86400"


def identity(event: Json) -> str:
    """What the copies of an event have in common on all nodes."""
    kind = DIRECTIONS.get(event["type"], event["type"])
    return f"{kind} {event.get('request') or event['dot']}"


def passage_of(db: sqlite3.Connection, event: Json, direction: str) -> int | None:
    """The row that a withdrawal or a correction is about."""
    distance = f"abs({SECONDS_AFTER} + :after_ms / 1000.0)"
    row = db.execute(
        "SELECT rowid FROM passages WHERE plate IN (:plate, :was) AND gate = :gate"
        f" AND direction = :way AND {distance} < {COPIES_S} ORDER BY {distance}",
        {"was": None, "after_ms": 0, **event, "way": direction},
    ).fetchone()
    return None if row is None else int(row[0])


def apply(db: sqlite3.Connection, event: Json) -> None:
    """Store, withdraw or correct a passage, unless a copy of this event has done so."""
    type_ = event["type"]
    if type_ not in (*DIRECTIONS, *WITHDRAWALS, "corrected") or "plate" not in event:
        return  # An erased event has lost its request id too, so its copies cannot be recognised.
    key = {"identity": identity(event), "time": event["time"]}
    copies = f"applied WHERE identity = :identity AND abs({SECONDS_AFTER}) < {REUSE_S}"
    if db.execute(f"SELECT 1 FROM {copies}", key).fetchone():
        return
    if type_ in DIRECTIONS:
        passage = event["time"], DIRECTIONS[type_], event.get("gate"), event["plate"]
        db.execute("INSERT INTO passages VALUES (?, ?, ?, ?)", passage)
    elif (row := passage_of(db, event, WITHDRAWALS.get(type_, "in"))) is None:
        return  # This node lacks the passage. The journal of another node has both events.
    elif type_ in WITHDRAWALS:
        db.execute("DELETE FROM passages WHERE rowid = ?", (row,))
    else:
        db.execute("UPDATE passages SET plate = ? WHERE rowid = ?", (event["plate"], row))
    db.execute("INSERT INTO applied VALUES (:identity, :time)", key)


def read_journal(node: str, token: str, after: int, limit: int) -> Json:
    """One page of a node's journal."""
    url = f"{node}/v1/journal?after={after}&limit={limit}"
    request = Request(url, headers={"Authorization": f"Bearer {token}"})
    with urlopen(request, timeout=TIMEOUT_S) as response:
        return dict(json.load(response))


def fingerprint(page: Json, event: Json) -> str:
    """What differs if the event's `seq` has come to mean another event."""
    return f"{page['journal']} {event['seq']} {event['time']} {event['type']}"


def catch_up(db: sqlite3.Connection, node: str, token: str) -> None:
    """Apply the events of this node that follow its cursor."""
    cursor = db.execute("SELECT seq, fingerprint FROM cursors WHERE node = ?", (node,)).fetchone()
    after, known = cursor or (1, None)
    page = read_journal(node, token, after - 1, limit=1)
    journal = page["journal"]
    if known not in (fingerprint(page, event) for event in page["items"]):
        after = 0  # A new disk, a restored backup, or another node at this address.
    while after < page["last"]:
        page = read_journal(node, token, after, limit=1_000)
        if page["journal"] != journal or page["next"] <= after:
            return
        with db:  # One transaction, so the cursor is never ahead of the passages.
            for event in page["items"]:
                apply(db, event)
                cursor = node, event["seq"], fingerprint(page, event)
                db.execute("REPLACE INTO cursors VALUES (?, ?, ?)", cursor)
        after = page["next"]


def explain(error: Exception) -> str:
    """The error, with the node's own reason and remedy if it has sent them."""
    if not isinstance(error, HTTPError):
        return str(error)
    text = ""
    with error, suppress(OSError, HTTPException, ValueError, KeyError, TypeError):
        text = error.read().decode()
        text = "{reason}; {hint}".format_map(json.loads(text))
    return text.strip() or str(error)


def is_refusal(error: Exception) -> bool:
    """Whether the same request would fail again. A wrong token is judged by `mirror_all`."""
    if isinstance(error, HTTPError):
        passing = HTTPStatus.UNAUTHORIZED, HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS
        return error.code < HTTPStatus.INTERNAL_SERVER_ERROR and error.code not in passing
    cause = getattr(error, "reason", None)
    return isinstance(cause, ssl.SSLError) and cause.errno == ssl.SSL_ERROR_SSL


def mirror_all(db: sqlite3.Connection, nodes: list[str], token: str) -> None:
    """Catch up with each node once. Exits on a refusal."""
    errors = []
    for node in nodes:
        try:
            catch_up(db, node, token)
        except (OSError, HTTPException) as error:
            print(f"{node}: {explain(error)}", file=sys.stderr)
            errors.append(error)
    # A node with a new disk knows no token until it has joined, so one such node ends nothing.
    is_token_unknown = len(errors) == len(nodes) and any(
        isinstance(it, HTTPError) and it.code == HTTPStatus.UNAUTHORIZED for it in errors
    )
    if is_token_unknown or any(map(is_refusal, errors)):
        sys.exit(1)


def main() -> None:
    parser = argparse.ArgumentParser(usage="TOKEN=... %(prog)s [--ca FILE] DATABASE URL...")
    parser.add_argument("--ca", help="the authority of the nodes; default: those of the system")
    parser.add_argument("database")
    parser.add_argument("nodes", nargs="+")
    given = parser.parse_args()
    if "TOKEN" not in os.environ:
        parser.error("the variable TOKEN is not set")
    try:
        tls = ssl.create_default_context(cafile=given.ca)
    except OSError as error:
        parser.error(f"cannot use {given.ca}: {error.strerror}")
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # It refuses what `openssl req -x509` makes.
    # A proxy from the variable http_proxy would get the token.
    install_opener(build_opener(ProxyHandler({}), HTTPSHandler(context=tls)))
    os.umask(0o077)  # The database has plates.
    db = sqlite3.connect(given.database)
    db.execute("PRAGMA journal_mode = WAL")  # Readers of the mirror do not block it.
    db.executescript(SCHEMA)
    while True:
        mirror_all(db, given.nodes, os.environ["TOKEN"])
        time.sleep(PAUSE_S)


if __name__ == "__main__":
    main()
