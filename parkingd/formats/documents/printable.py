"""Escapes control characters, so that text from a user stays text in any output."""


def printable(text: str) -> str:
    """The text with every character that is not printable escaped."""
    if text.isprintable():
        return text
    return "".join(
        letter if letter.isprintable() else letter.encode("unicode_escape").decode("ascii")
        for letter in text
    )
