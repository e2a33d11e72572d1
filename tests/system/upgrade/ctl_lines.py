"""Runs many commands in one process, with the parkingd-ctl that this interpreter imports.

Starting Python for each of a hundred commands would take a minute. A line of standard input is the
JSON array of the words of one command; a line of standard output is the JSON array of its exit
status, its output and its errors.
"""

import io
import json
import sys
from contextlib import redirect_stderr, redirect_stdout

from parkingd.cli.ctl import main

for line in sys.stdin:
    out, err = io.StringIO(), io.StringIO()
    with redirect_stdout(out), redirect_stderr(err):
        status = main(json.loads(line))
    print(json.dumps([status, out.getvalue(), err.getvalue()]), flush=True)
