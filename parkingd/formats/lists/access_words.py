"""The words with which lists allow and deny plates.

A word is compared like a column name (see `column_names`). Some words are ambiguous: ``black`` may
be a colour and ``block`` a building. They count only in a column that is about access.
"""

import re
from enum import Enum
from functools import lru_cache
from itertools import pairwise
from typing import Final

from parkingd.formats.lists.column_names import names_of, plain, words_of


class Access(Enum):
    """What one cell says about its plate."""

    ALLOW = "allow"
    TAUGHT_ALLOW = "taught allow"
    """The car may come in by a word that a flag explains."""
    DENY = "deny"
    TAUGHT_DENY = "taught deny"
    """The car is blocked by a flag's word."""
    IGNORE = "ignore"
    NOTHING = "nothing"
    UNCLEAR = "unclear"
    DOUBTFUL = "doubtful"
    """A text with a word of denial, in a column that the user has chosen as a name or a note."""


DENIALS: Final = frozenset({Access.DENY, Access.TAUGHT_DENY})

_ALLOWED: Final = names_of(
    "allow allowed permitted granted authorized authorised whitelist whitelisted allowlist",
    "erlaubt berechtigt weiße_Liste autorisé liste_blanche permitido autorizado lista_blanca",
    "consentito autorizzato lista_bianca lista_branca toegestaan witte_lijst biała_lista tillåten",
    "tilladt разрешён белый_список 許可 白名单 白名單 允许 허용",
)
_DENIED: Final = names_of(
    "deny denied denylist blocked blocklist blacklist blacklisted banned barred refused forbidden",
    "prohibited not_allowed unauthorized unauthorised no_access no_entry stolen hotlist",
    "not_admit not_allow not_permitted not_authorized not_authorised no_admittance",
    "gesperrt Sperre Sperrliste schwarze_Liste verboten Hausverbot gestohlen refusé interdit",
    "bloqué liste_noire volée denegado bloqueado bloqueada prohibido lista_negra robado vietato",
    "bloccato bloccata negato lista_nera rubato rubata proibido roubado geweigerd geblokkeerd",
    "verboden zwarte_lijst gestolen zablokowany czarna_lista skradziony zakázán blokováno",
    "černá_listina blockerad spärrad svartlista stulen spærret sperret stjålet estetty kielletty",
    "tiltott tiltólista feketelista blocat interzis listă_neagră yasaklı kara_liste",
    "запрещён заблокирован чёрный_список угнан заблоковано чорний_список μαύρη_λίστα",
    "ブラックリスト 拒否 禁止 盗難 黑名单 黑名單 블랙리스트 차단 محظور القائمة_السوداء חסום",
)
_MAYBE_ALLOWED: Final = names_of("white permit frei weiß blanc blanco bianco branco wit 白")
_MAYBE_DENIED: Final = names_of(
    "black block ban refuse reject rejected wanted schwarz noir volé negro nero preto zwart 黑"
)
_IN_FORCE: Final = names_of(
    "active enabled enable valid ok aktiv gültig actif activo attivo ativo actief aktywny активен"
)
"""These words say that a row applies. They do not say whether its list allows or denies."""
YES: Final = names_of("yes y true 1 x ja wahr oui vrai sí sim tak ano kyllä igen da evet да 是 예")
NO: Final = names_of("no n false 0 nein falsch non faux não nee nie ne nej nei ei nem нет 否")

_STEM_LETTERS_MIN: Final = 8
_STEMS: Final = tuple(
    word for word in _DENIED if len(word) >= _STEM_LETTERS_MIN or word[0] >= "\N{HIRAGANA LETTER A}"
)
"""The words that count even inside another word, or in a script without spaces."""
_AFFIXES: Final = re.compile(r"\A(?:is|on|in|ist)|flag\Z")
_NUMBER: Final = re.compile(r"\d+")


def access_of(text: str, *, is_about_access: bool) -> Access:
    """The meaning of a cell. ``is_about_access``: ambiguous words count, too."""
    word = plain(text)
    if word in _DENIED or (is_about_access and word in _MAYBE_DENIED):
        return Access.DENY
    if word in _ALLOWED or (is_about_access and word in _MAYBE_ALLOWED):
        return Access.ALLOW
    return Access.NOTHING if not text or word in _IN_FORCE else Access.UNCLEAR


@lru_cache(maxsize=1_024)
def denial_in(text: str, *, is_about_access: bool = False) -> str | None:
    """The first word of denial anywhere in this text."""
    tokens = words_of(text)
    for word in (*map(" ".join, pairwise(tokens)), *tokens):
        if access_of(word, is_about_access=is_about_access) is Access.DENY:
            return word
    letters = plain(text)
    return next((stem for stem in _STEMS if stem in letters), None)


def codes_of(name: str, remark: str) -> dict[str, Access]:
    """The meanings that a header gives to the cells of its column.

    It may explain numbers, as in ``Group(0 black list, 1 white list)``, or ask a question, as in
    ``blocked`` or ``is_active``.
    """
    legend: dict[str, Access] = {}
    for part in re.split("[,;/|\N{FULLWIDTH COMMA}]", remark):
        if len(numbers := _NUMBER.findall(part)) == 1:
            legend[numbers[0]] = access_of(_NUMBER.sub("", part), is_about_access=True)
    if Access.DENY in legend.values():
        return legend
    for word in filter(None, (plain(name), _AFFIXES.sub("", plain(name)))):
        asked = access_of(word, is_about_access=True)
        if asked is Access.DENY:
            no = Access.ALLOW
            return {"": Access.NOTHING, **dict.fromkeys(YES, asked), **dict.fromkeys(NO, no)}
        if asked is not Access.UNCLEAR and word not in _MAYBE_ALLOWED:
            no = Access.DENY
            return {"": Access.UNCLEAR, **dict.fromkeys(YES, asked), **dict.fromkeys(NO, no)}
    return {}
