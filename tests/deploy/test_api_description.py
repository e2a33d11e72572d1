"""The HTTP API against its OpenAPI document, by a tool that makes requests from such documents."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from parkingd.protocol.api.commands import OPERATOR
from tests.daemon.harness import Cluster
from tests.daemon.test_api import AIMED, TOKENS, address, tokens

CHECKS = (
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_schema_conformance",
    "missing_required_header",
    "unsupported_method",
    "allow_header_conformance",
    "ignored_auth",
)
"""Not that every valid request succeeds, because a key that was used before is refused; nor that
every other one fails, because a number is taken for a text of digits."""


def test_every_path_keeps_to_the_document(tmp_path: Path) -> None:
    with Cluster(tmp_path) as cluster:
        gary = cluster.start("gary", "--api", 0, "--api-tokens", tokens(cluster))
        host, port = address(gary)
        words = (
            f"run http://{host}:{port}/v1/openapi.json --exclude-path /v1/events --no-color"
            f" {' '.join(f'--exclude-path /v1/{verb}' for verb in AIMED)}"
            f" --checks {','.join(CHECKS)} --max-examples 20 --generation-deterministic"
        )
        token = f"Authorization: Bearer {TOKENS[OPERATOR]}"
        done = subprocess.run(
            [sys.executable, "-m", "schemathesis.cli", *words.split(), "-H", token],
            cwd=tmp_path,
            capture_output=True,
            text=True,
            timeout=100,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        gary.stop()
