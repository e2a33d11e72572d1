"""The flags of a command that its help page does not show."""

import argparse


def omitted_flags(parser: argparse.ArgumentParser) -> set[str]:
    omitted = (action for action in parser._actions if action.help == argparse.SUPPRESS)
    return {flag for action in omitted for flag in action.option_strings}
