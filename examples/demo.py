#!/usr/bin/env python3
"""A day at a car park on the dashboard: `parkingd-ctl demo`, with the same flags.

python examples/demo.py
python examples/demo.py --speed 60 --seconds 600 --kill-every 60
"""

import os
import shutil
import sys

if __name__ == "__main__":
    beside_python = shutil.which("parkingd-ctl", path=os.path.dirname(sys.executable))
    os.execvp(beside_python or "parkingd-ctl", ["parkingd-ctl", "demo", *sys.argv[1:]])
