#!/usr/bin/env python3
"""Mirrors the entries and exits of a car park into the SQLite table `passages`, each of them once.

    TOKEN=... python examples/mirror.py passages.db http://10.0.0.1:9745 http://10.0.0.2:9745

Name every node, and give a token with the role `read`. The script may be killed at any time. Its
rules and their limits are in docs/programs/mirror.md.
"""

import json
import os
import sqlite3
import sys
import time
from http.client import HTTPException
from typing import Any
from urllib.request import Request, urlopen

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


def main() -> None:
    if len(sys.argv) < 3 or "TOKEN" not in os.environ:
        sys.exit("usage: TOKEN=... mirror.py DATABASE URL...")
    db = sqlite3.connect(sys.argv[1])
    db.execute("PRAGMA journal_mode = WAL")  # Readers of the mirror do not block it.
    db.executescript(SCHEMA)
    while True:
        for node in sys.argv[2:]:
            try:
                catch_up(db, node, os.environ["TOKEN"])
            except (OSError, HTTPException) as error:
                print(f"{node}: {error}", file=sys.stderr)
        time.sleep(PAUSE_S)


if __name__ == "__main__":
    main()
