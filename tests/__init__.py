"""The tests, the simulator and the benchmark: see docs/testing.md."""

import os
import sys

# An installed program has its bytecode. Without it, each process that a test or a benchmark starts
# would compile the whole program, and the figures would include that time and memory.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
