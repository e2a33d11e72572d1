"""``python -m tools.recording [FILE]``: record the README's trial again, in about a minute.

It needs tmux. The nodes have a temporary home, so they neither join nor change any other trial.
"""

import argparse
import shutil
import sys
from pathlib import Path

from tools.recording import trial
from tools.recording.animation import animated_svg
from tools.recording.terminals import open_terminals

PICTURE = Path(__file__).parents[2] / "docs/images/trial.svg"


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.recording", description=__doc__)
    parser.add_argument("file", nargs="?", type=Path, default=PICTURE, help="default: %(default)s")
    file: Path = parser.parse_args(arguments).file
    if shutil.which("tmux") is None:
        parser.error("tmux is not installed")
    with open_terminals(trial.TERMINALS) as terminals:
        recorder = trial.record(terminals)
    text = animated_svg(recorder.frames, trial.TITLE, "\n".join(recorder.typed))
    file.write_text(text, encoding="utf-8")
    seconds = sum(frame.seconds for frame in recorder.frames)
    print(f"{file}: {seconds:.0f} s, {file.stat().st_size // 1_000} kB")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
