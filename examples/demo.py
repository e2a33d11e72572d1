#!/usr/bin/env python3
"""A day at a car park on the dashboard: `parkingd-ctl demo`, with the same flags.

python examples/demo.py
python examples/demo.py --speed 60 --minutes 10 --kill-every 60
"""

from __future__ import annotations

import sys

from parkingd.cli.ctl import main

if __name__ == "__main__":
    sys.exit(main(["demo", *sys.argv[1:]]))
