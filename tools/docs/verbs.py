"""The reference of verbs, generated from their table."""

from parkingd.carpark.api.arguments import Argument, Choice, Number
from parkingd.carpark.api.commands import VERBS, Verb
from tools.docs.reference import item

_BUNDLES = {
    "PASSAGE": ("passage", "revision"),
    "CAMERA": (
        "guess",
        "camera",
        "is_gone",
        "is_assumed",
        "is_beside",
        "is_broadcast",
        "candidates",
    ),
    "SETTING": ("current", "reason", "request"),
}
"""Optional arguments that occur together. The head of the page describes them."""


def table() -> str:
    """The verbs, grouped by their HTTP method and roles."""
    groups: dict[str, list[str]] = {}
    for verb in sorted(VERBS.values(), key=lambda it: (not it.roles, it.changes, -len(it.roles))):
        http = f"{'POST' if verb.changes else 'GET'}: {', '.join(verb.roles)}"
        groups.setdefault(http if verb.roles else "Control socket only", []).append(_verb(verb))
    return "\n\n".join("\n".join((f"## {title}", "", *groups[title])) for title in groups)


def _verb(verb: Verb) -> str:
    shown = {it.name: _argument(it) for it in verb.arguments}
    for bundle, names in _BUNDLES.items():
        if shown.keys() >= set(names):
            shown = {it: shown[it] for it in shown if it not in names} | {bundle: bundle}
    arguments = f" `{' '.join(shown.values())}`" if shown else ""
    answer = "" if verb.answer == "Change" else f" (`{verb.answer}`)"
    return item(f"**`{verb.name}`**{'†' * verb.needs_quorum}{arguments}: {verb.about}{answer}.")


def _argument(argument: Argument) -> str:
    text = argument.name
    match argument.type:
        case Number(low, high) if argument.name != "gate":
            text += f"={low}..{high}"
        case Choice(words):
            text += f"={'|'.join(words)}"
    return text if argument.is_required else f"[{text}]"
