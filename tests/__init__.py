"""The tests and the simulator: see docs/internals/testing.md."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
"""The root of the repository."""

# An installed program has its bytecode. Without it, each process that a test or a benchmark starts
# would compile the whole program, and the figures would include that time and memory.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
