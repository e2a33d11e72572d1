"""The column names of a list of known plates, in the languages of `column_names`."""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from parkingd.formats.lists.column_names import name_of, names_of, plain, without_filler

_UNTIL: Final = names_of(
    "until valid_until valid_to valid_thru valid_through expires expires_on expiry expiry_date",
    "expiration expiration_date end end_date end_time to_date",
    "to effective_end_date effective_to cancel_time valid_till date_to expires_at expire_date",
    "gültig_bis bis Ablauf Ablaufdatum Enddatum Ende läuft_ab_am",
    "valable_jusqu'au jusqu'au date_de_fin fin expire_le válido_hasta hasta fecha_fin fecha_de_fin",
    "caducidad vencimiento valido_fino_al fino_al scadenza data_fine válido_até até validade",
    "geldig_tot tot einddatum ważny_do data_końca platnost_do platí_do giltig_till gyldig_til",
    "voimassa_asti érvényes valabil_până_la geçerlilik действителен_до до срок дійсний_до",
    "有効期限 结束时间 截止日期 有效期 有效期至 만료일 유효기간",
)
_FROM: Final = names_of(
    "from valid_from start start_date start_time begin begin_date begin_time from_date date_from",
    "effective_date effective_from effective_start_date starts starts_on starts_at",
    "gültig_ab gültig_von ab von Beginn Startdatum valable_à_partir_du date_de_début début",
    "válido_desde desde fecha_inicio fecha_de_inicio valido_dal data_inizio início geldig_vanaf",
    "vanaf begindatum ważny_od platnost_od platí_od giltig_från gyldig_fra действителен_с",
    "開始日 开始时间 生效日期 시작일",
)
_GROUPS: Final = names_of(
    "group group_name category type permit_type tariff list list_name customer_group",
    "Gruppe Kategorie Typ Tarif Liste Kundengruppe groupe catégorie liste grupo categoría lista",
    "gruppo categoria groep categorie grupa kategoria skupina kategorie ryhmä csoport grup",
    "группа категория група グループ 区分 组 组别 類別 그룹 분류",
)
_ACCESS: Final = names_of(
    "access status state list_type permission action allow_deny black_white",
    "access_type permit_status authorization authorisation",
    "Zugang Zutritt Berechtigung accès statut acceso estado accesso stato acesso toegang dostęp",
    "přístup åtkomst adgang доступ статус stan stav tila állapot stare durum 名单类型",
    "状態 状态 상태",
)
_REASONS: Final = names_of(
    "reason note notes comment comments remark remarks description",
    "Grund Notiz Bemerkung Kommentar Anmerkung raison remarque commentaire motivo nota observación",
    "commento osservazioni reden opmerking powód uwagi důvod poznámka",
    "причина примечание комментарий",
    "理由 備考 备注 備註 비고 사유",
)
_DAYS: Final = names_of(
    "days weekdays days_of_week valid_days Tage Wochentage jours días giorni dagen dni дни 曜日"
)
_HOURS: Final = names_of(
    "hours valid_hours time_window Zeiten Zeitfenster heures horaires horas horario orario uren"
)
_PERMITS: Final = names_of(
    "permit permit_id permit_no permit_number shared_permit Ausweisnummer Parkausweis",
    "numéro_de_permis número_de_permiso numero_permesso vergunningsnummer",
)
_TAGS: Final = names_of(
    "tag tag_id tag_uid uid rfid rfid_tag rfid_uid rfid_card card card_id card_uid badge badge_id",
    "fob key_fob epc chip transponder Karte Karten",
)
_FIRST_NAMES: Final = names_of("first_name given_name forename Vorname prénom nombre nome voornaam")
_HOLDERS: Final = names_of(
    "last_name surname family_name Nachname Familienname apellido apellidos cognome achternaam",
    "holder_name full_name name nom naam owner owner_name customer_name customer tenant driver",
    "employee Inhaber Halter Kunde Mieter Fahrer Mitarbeiter titulaire titular company Firma",
)
"""Names of a column with the holder, the most likely first."""
_FIELDS: Final = {
    **dict.fromkeys(_UNTIL, "until"),
    **dict.fromkeys(_FROM, "from"),
    **dict.fromkeys(_GROUPS, "group"),
    **dict.fromkeys(_ACCESS, "access"),
    **dict.fromkeys(_REASONS, "reason"),
    **dict.fromkeys(_DAYS, "days"),
    **dict.fromkeys(_HOURS, "hours"),
    **dict.fromkeys(names_of("zone time_zone Zeitzone fuseau_horaire zona_horaria"), "zone"),
    **dict.fromkeys(_PERMITS, "permit"),
}
_STEMS: Final = {
    "until": names_of(
        "expir valid until end_date Ablauf gültig valable échéance vencim caduc scaden geldig",
        "verval ważn platnost giltig gyldig voimassa érvényes valabil geçerli срок действ",
        "有効 有效 到期 过期 만료 유효",
    ),
    "access": names_of(
        "status статус revoked suspended disabled deleted cancel inactive deactiv terminated",
        "gekündigt storniert",
    ),
    "hours": names_of("schedule Zeitplan"),
}
"""Parts of a name that suggest a decisive field."""
_REMARK: Final = re.compile(r"[(\[\N{FULLWIDTH LEFT PARENTHESIS}]")
_NUMBER: Final = re.compile(
    r"\A(?:second|third|other|alternate|additional|\d(?:(?<=1)st|(?<=2)nd|(?<=3)rd)?)|\d+\Z"
)
"""What the name of a further column adds to that of the first."""


def split_name(name: str) -> tuple[str, str]:
    """A column name, and the remark in brackets after it."""
    bare, remark, *_ = (*_REMARK.split(name, maxsplit=1), "")
    return bare, remark


@lru_cache(maxsize=1_024)
def split_number(name: str) -> tuple[str, str]:
    """The `plain` name without its number, and that number: ``2`` for ``Plate #2`` and for ``Second
    plate``. It is empty if the name has none."""
    letters = plain(name)
    if (found := _NUMBER.search(letters)) is None:
        return letters, ""
    digits = "".join(filter(str.isdecimal, found[0]))
    return _NUMBER.sub("", letters), digits or ("3" if found[0] == "third" else "2")


def is_known_name(name: str) -> bool:
    """Whether a column with this name is recognised, in a list of cars or of known plates."""
    bare = split_name(name)[0]
    stem = split_number(bare)[0]
    is_field = field_of(stem) or names_tags(stem) or stem in ("holder", "name")
    return bool(is_field or name_of(bare) or name_of(stem))


def field_of(name: str) -> str | None:
    """The field that a column with this name holds; None if the name is unknown."""
    return _FIELDS.get(plain(split_name(name)[0]))


def likely_holder(names: Sequence[str]) -> list[str]:
    """Which of these columns seem to name the holder: one, or a first name and a last name."""
    by_plain_name = {plain(name): name for name in names}
    chosen = []
    for known_names in (_FIRST_NAMES, _HOLDERS):
        matches = [by_plain_name[it] for it in known_names if it in by_plain_name]
        if matches:
            chosen.append(matches[0])
    return chosen


def names_tags(name: str) -> bool:
    """Whether a column with this name may have radio tags. In the US, a tag is also a plate."""
    return without_filler(split_name(name)[0]) in _TAGS


def suggested_field(name: str) -> str | None:
    """The field that a column with this unknown name may hold, judged by parts of the name. Only
    fields that decide whether or when a plate may enter are considered."""
    letters = plain(name)
    return next((it for it, stems in _STEMS.items() if any(s in letters for s in stems)), None)
