"""Maps the column names that people and parking systems use to their meaning.

A name is compared without case, accents, spaces and punctuation: ``Entry time``, ``entry_time`` and
``EntryTime`` are one name. A name that is not listed is read word by word, so ``TimeExit`` and
``Exit time (local)`` are known too. A name only suggests a meaning: `car_columns` also looks at the
values.
"""

import re
import unicodedata
from collections.abc import Sequence
from enum import Enum, auto
from functools import lru_cache
from typing import Final, NamedTuple

from parkingd.formats.lists.choices import NO_CHOICES, Choices


def plain(name: str) -> str:
    """The letters and digits of a name, without case and accents."""
    if name.isascii():
        return "".join(filter(str.isalnum, name.lower()))
    split = unicodedata.normalize("NFKD", name.replace("\N{LATIN SMALL LETTER DOTLESS I}", "i"))
    return "".join(letter for letter in split.casefold() if letter.isalnum())


def words_of(text: str) -> list[str]:
    """The words of a text such as ``TimeExit_2``, without digits, normalised by `plain`."""
    return list(map(plain, re.findall(r"[^\W\d_]+", re.sub("(?<=[a-z])(?=[A-Z])", " ", text))))


def names_of(*languages: str) -> dict[str, None]:
    """These names, normalised by `plain`. An underscore stands for a space."""
    return {plain(name): None for names in languages for name in names.split()}


_PLATES: Final = names_of(
    "plate license_plate licence_plate number_plate plate_number plate_no plate_text plate_read",
    "license_plate_number licence_plate_number license_no registration registration_number reg_no",
    "registration_no registration_plate vehicle_registration vehicle_registration_number",
    "vehicle_plate vehicle_number vehicle_no car_plate car_number vrm vrn lpn lp reg license",
    "licence",
    "Kennzeichen Kfz-Kennzeichen Autokennzeichen Fahrzeugkennzeichen amtliches_Kennzeichen",
    "Nummernschild Kontrollschild Autonummer",
    "plaque immatriculation plaque_d'immatriculation numéro_d'immatriculation numéro_de_plaque",
    "matrícula placa placas patente número_de_placa número_de_matrícula placa_do_veículo",
    "targa numero_targa targa_veicolo kenteken kentekennummer nummerplaat",
    "numer_rejestracyjny nr_rejestracyjny rejestracja tablica_rejestracyjna",
    "SPZ RZ registrační_značka EČV EVČ registreringsnummer regnr nummerplade skilt kjennemerke",
    "registreringsskylt rekisterinumero rekisteritunnus rendszám număr_de_înmatriculare",
    "număr_înmatriculare nr_înmatriculare plaka plaka_no registracija registarska_oznaka",
    "госномер гос_номер госзнак номер_авто номер_автомобиля регистрационный_номер ГРЗ",
    "номерний_знак держномер регистрационен_номер πινακίδα αριθμός_κυκλοφορίας",
    "ナンバー ナンバープレート 車番 車両番号 登録番号 车牌 车牌号 车牌号码 車牌 車牌號碼",
    "차량번호 번호판",
    "biển_số biển_số_xe ทะเบียนรถ ป้ายทะเบียน plat_nomor nomor_polisi nopol",
    "차번호 رقم_اللوحة اللوحة מספר_רכב לוחית_רישוי",
)
_PLATE_VARIANTS: Final = names_of(
    "rego regn reg_plate reg_mark registration_mark lic_plate license_tag licence_tag plate_id"
)
_LAST_FILLER: Final = re.compile(r"(?:no|nr|nbr|num|number|nummer)?s?\Z")
_GATES: Final = names_of(
    "gate gate_number gate_no gate_id gate_name lane lane_number lane_no lane_id lane_name barrier",
    "entry_gate entry_lane entrance_gate access_point",
    "Tor Tornummer Tor-Nr Schranke Spur Fahrspur Einfahrtstor Einfahrtsspur Zufahrt",
    "barrière voie portail porte puerta carril barrera portón acceso",
    "varco corsia cancello barriera porta accesso portão cancela via faixa",
    "poort slagboom rijstrook brama szlaban pas brána závora pruh grind bom fil port kørebane",
    "portti puomi kaista kapu sorompó sáv poartă barieră kapı bariyer şerit",
    "ворота шлагбаум полоса πύλη λωρίδα ゲート レーン 闸口 通道 车道 道闸 閘口 게이트 차로 بوابة",
    "שער",
)
_DEVICES: Final = names_of(
    "camera camera_id camera_name device device_id device_name terminal station Kamera Säule",
    "caméra borne cámara telecamera câmera камера カメラ 摄像机 카메라",
)
"""Names of a column with a camera or another device. A device column is the gate if there is no
gate column."""
_ENTRY_TIMES: Final = names_of(
    "entry_time entry_timestamp entry_date_time entered_at entered in_time time_in check_in",
    "check_in_time arrival arrival_time arrived arrived_at since start start_time",
    "Einfahrtszeit Einfahrtzeit Einfahrzeit Einfahrt_am eingefahren Ankunft Ankunftszeit",
    "Parkbeginn Beginn seit heure_d'entrée date_d'entrée arrivée heure_d'arrivée",
    "hora_de_entrada fecha_de_entrada hora_entrada llegada ora_ingresso ora_di_ingresso aankomst",
    "czas_wjazdu čas_vjezdu ankomst tuloaika belépés_ideje giriş_zamanı giriş_saati время_въезда",
    "час_в'їзду 入場時刻 入場日時 入庫時刻 入庫日時 进场时间 入场时间 進場時間 입차시간 입차일시",
    "وقت_الدخول זמן_כניסה",
)
_TIMES: Final = names_of(
    "time timestamp date_time event_time capture_time captured_at detected_at read_time",
    "recorded_at created_at time_of_day hour",
    "Zeit Zeitpunkt Zeitstempel Uhrzeit Datum/Uhrzeit Datum_Zeit heure horodatage date_heure",
    "date_et_heure hora fecha_hora fecha_y_hora ora data_ora data_e_ora data_hora data_e_hora",
    "uur tijd tijdstip tijdstempel datum_tijd godzina czas data_i_godzina čas hodina tid klokken",
    "tidpunkt tidsstempel tidspunkt kello kellonaika aikaleima idő időpont óra ora data_și_ora",
    "saat",
    "tarih_saat время час дата_и_время дата_время ώρα ημερομηνία_ώρα 日時 時刻 時間 时间 일시",
    "시간 시각",
    "وقت שעה thời_gian waktu ts",
)
_DATES: Final = names_of(
    "date day entry_date arrival_date Datum Tag Einfahrtsdatum Einfahrtdatum fecha data dato dag",
    "päivä päivämäärä dátum dată tarih дата ημερομηνία 日付 日期 날짜 تاريخ תאריך",
)
_GATE_OR_TIME: Final = names_of(
    "entry entrance in Einfahrt Eingang entrée entrada entrata ingresso inrit ingang wjazd vjezd",
    "infart indkørsel innkjøring bejárat intrare giriş въезд в'їзд είσοδος 入口 입구 دخول כניסה",
)
_EXIT_TIMES: Final = names_of(
    "exit exit_time exit_timestamp exit_date exit_date_time exited exited_at left left_at out",
    "out_time time_out check_out check_out_time departure departure_time departed_at end end_time",
    "Ausfahrt Ausfahrtszeit Ausfahrtzeit Ausfahrzeit Ausfahrtsdatum Ausfahrt_am ausgefahren Ende",
    "Parkende Abfahrt Abfahrtszeit",
    "sortie heure_de_sortie date_de_sortie départ salida hora_de_salida fecha_de_salida",
    "hora_salida",
    "uscita ora_uscita ora_di_uscita saída hora_de_saída uitrit vertrek wyjazd czas_wyjazdu výjezd",
    "čas_výjezdu utfart udkørsel utkjøring lähtöaika kilépés_ideje ieșire çıkış çıkış_zamanı",
    "çıkış_saati выезд время_выезда виїзд έξοδος 出場時刻 出場日時 出庫時刻 出庫日時 出场时间",
    "出場時間 출차시간",
    "출차일시 وقت_الخروج זמן_יציאה",
)
_REGIONS: Final = names_of(
    "region plate_region country plate_country license_plate_country country_code",
    "plate_country_code vehicle_country registration_country country_of_registration nationality",
    "plate_state license_state licence_state license_plate_state registration_state vehicle_state",
    "state_of_registration issuing_state jurisdiction plate_jurisdiction",
    "Land Zulassungsland Herkunftsland Länderkennung Länderkennzeichen Nationalität",
    "Nationalitätszeichen Unterscheidungszeichen pays pays_d'immatriculation code_pays nationalité",
    "país país_de_matrícula código_de_país nacionalidad paese nazione nazionalità nazione_targa",
    "país_da_matrícula landcode kraj kraj_rejestracji země stát_registrace maa ország țara ülke",
    "страна страна_регистрации країна държава χώρα 国 国名 国家 国家代码 國家 국가 الدولة מדינה",
)
"""The country or the state of a plate. A column that is only called ``state`` may be anything."""
_DIRECTIONS: Final = names_of(
    "direction in_out in/out entry_exit entry/exit travel_direction Richtung Fahrtrichtung Ein/Aus",
    "sens dirección sentido direzione direção richting kierunek směr riktning retning suunta irány",
    "dir io inside is_inside is_parked still_parked present on_site",
    "direcție yön направление напрямок κατεύθυνση 方向 进出 進出 방향 اتجاه כיוון",
)
_EVENTS: Final = names_of(
    "event event_type event_name action action_type movement movement_type activity operation",
    "Ereignis Vorgang Bewegung événement evento acción azione azione_evento gebeurtenis zdarzenie",
    "событие",
)
_STATES: Final = names_of(
    "type status state mode kind Typ statut tipo estado stato статус 状态 状態",
    "active is_active result decision access",
)
_DURATIONS: Final = names_of(
    "duration dwell dwell_time stay_time stay_duration length_of_stay Dauer Parkdauer durée",
    "duración durata",
)
INWARD: Final = names_of(
    "in entry enter entered entering entrance inbound arrival arrived arriving admitted",
    "incoming ingress inside parked present checkin vào masuk",
    "ein rein Einfahrt Einfahrend eingefahren Eingang Zufahrt Ankunft entrée entrada entrata",
    "ingresso inrit ingang binnen wjazd vjezd infart inn ind indkørsel innkjøring sisään belépés",
    "intrare giriş въезд в'їзд είσοδος 入 入場 入庫 入口 进 进场 入场 進場 입차 입구 دخول כניסה",
)
OUTWARD: Final = names_of(
    "out exit exited exiting left leave leaving outbound departure departed departing",
    "outgoing egress outside gone checkout ra keluar",
    "aus raus Ausfahrt Ausfahrend ausgefahren Ausgang Abfahrt sortie salida uscita saída uitrit",
    "uitgang buiten wyjazd výjezd utfart ut ud udkørsel utkjøring ulos kilépés ieșire çıkış выезд",
    "виїзд έξοδος 出 出場 出庫 出口 出场 출차 출구 خروج יציאה",
)
TOTALS: Final = frozenset(
    names_of(
        "total totals subtotal grand_total sum count Summe Gesamt Gesamtsumme Zwischensumme Anzahl",
        "somme totale suma razem celkem summa yhteensä összesen toplam итого всего σύνολο",
        "合計 小計 合计 总计 小计 합계 총계 المجموع סהכ",
    )
)
_UTC: Final = frozenset(("utc", "gmt"))
_FILLERS: Final = _UTC | frozenset(
    names_of(
        "local actual of at on the de d di vehicle car parking session record log transaction",
        "current check checked yyyy yy mm dd hh ss iso ms s unix epoch min minutes hours",
    )
)
"""Words that do not change the meaning of a name."""
_EXIT_STEM: Final = re.compile(
    "exit|egress|checke?d?out|depart(?!ment|ement|amento)|leav|ausfahr|abfahr|sortie|salida|uscita"
    "|saida|wyjazd|выезд|出[场場庫库口]|离场"
)


class Name(Enum):
    """What the name of a column suggests. Of two columns for one field, the earlier name wins."""

    PLATE = auto()
    PLATE_VARIANT = auto()
    """A less certain name for the plate, such as ``Reg Number`` or ``Plates``. It counts only where
    no column has the name `PLATE`."""
    REGION = auto()
    GATE = auto()
    DEVICE = auto()
    ENTRY_TIME = auto()
    TIME = auto()
    DATE = auto()
    GATE_OR_TIME = auto()
    """A name that may mean a gate or a time, such as ``Einfahrt`` or ``entrance``."""
    EXIT_TIME = auto()
    EXIT_GATE = auto()
    EXIT_OTHER = auto()
    """The name mentions an exit, such as ``expected exit``."""
    DURATION = auto()
    DIRECTION = auto()
    EVENT = auto()
    STATE = auto()
    """A name such as ``type`` or ``status``. The column may hold the direction, but often does
    not."""


_NAMES: Final = {
    text: name
    for name, texts in {
        Name.PLATE: _PLATES,
        Name.REGION: _REGIONS,
        Name.GATE: _GATES,
        Name.DEVICE: _DEVICES,
        Name.ENTRY_TIME: _ENTRY_TIMES,
        Name.TIME: _TIMES,
        Name.DATE: _DATES,
        Name.GATE_OR_TIME: _GATE_OR_TIME,
        Name.EXIT_TIME: _EXIT_TIMES,
        Name.DURATION: _DURATIONS,
        Name.DIRECTION: _DIRECTIONS,
        Name.EVENT: _EVENTS,
        Name.STATE: _STATES,
    }.items()
    for text in texts
}


@lru_cache(maxsize=1_024)
def name_of(text: str) -> Name | None:
    """What this name of a column suggests; None if it is not known."""
    words = [word for word in words_of(text) if word not in _FILLERS]
    found = _NAMES.get(plain(text)) or _NAMES.get("".join(words))
    if found is Name.PLATE and plain(text) not in _PLATES and any(map(str.isdecimal, text)):
        return None  # A plate such as REG 123.
    if found is not None:
        return found
    if _is_plate_variant(text):
        return Name.PLATE_VARIANT
    is_entry, is_exit = (any(word in known for word in words) for known in (INWARD, OUTWARD))
    rest = {_NAMES.get(word) for word in words if word not in INWARD and word not in OUTWARD}
    if Name.DIRECTION in rest or (is_entry and is_exit and rest <= {Name.STATE, Name.EVENT}):
        return Name.DIRECTION
    if is_entry != is_exit and rest <= {Name.TIME, Name.DATE}:
        return Name.EXIT_TIME if is_exit else Name.ENTRY_TIME
    if is_entry != is_exit and rest & {Name.GATE, Name.DEVICE}:
        if is_exit:
            return Name.EXIT_GATE
        return Name.DEVICE if len(rest) == 1 else None
    if _EXIT_STEM.search(plain(text)) or ("out" in words and "outof" not in plain(text)):
        return Name.EXIT_OTHER
    return Name.STATE if "." in text and name_of(text.rpartition(".")[2]) is Name.STATE else None


def without_filler(name: str) -> str:
    """The `plain` name without a last word such as ``No.``, and without the ending of a plural."""
    return _LAST_FILLER.sub("", plain(name), count=1)


def _is_plate_variant(name: str) -> bool:
    if any(map(str.isdecimal, name)):
        return False
    stem = without_filler(name)
    has_filler = "#" in name or plain(name) not in (stem, f"{stem}s")
    core = stem.removeprefix("vehicle").removeprefix("car")
    is_known = any(it in _PLATES or it in _PLATE_VARIANTS for it in (stem, core))
    return is_known or (has_filler and f"{stem}number" in _PLATES)


def is_utc(text: str) -> bool:
    """Whether this name says that the times of its column are UTC."""
    return not _UTC.isdisjoint(words_of(text))


def is_total(cell: str) -> bool:
    """Whether a row that begins with this cell is the total below a table, or a heading of one."""
    letters = plain(cell)
    word = plain(cell.replace(":", " ").split(" ")[0]) if cell else ""
    return letters in TOTALS or word in TOTALS


class Columns(NamedTuple):
    """The indexes of the columns that every kind of list has, from 0."""

    plate: int
    region: int | None

    @classmethod
    def of(cls, names: Sequence[str], choices: Choices = NO_CHOICES) -> Columns | None:
        """Find the columns of the plate and the region in this header. None if no name means the
        plate."""
        chosen = choices.fields(names)

        def find(field: str, name: Name) -> int | None:
            found = [index for index in chosen if chosen[index] == field]
            found += [
                i for i, text in enumerate(names) if i not in chosen and name_of(text) is name
            ]
            return found[0] if found else None

        plate = find("plate", Name.PLATE)
        if plate is None and len(names) > 1:  # A single cell may be a title, or a vanity plate.
            plate = find("plate", Name.PLATE_VARIANT)
        return None if plate is None else cls(plate, find("region", Name.REGION))


def header_rank(cells: Sequence[str]) -> int:
    """How many of these cells name a column; 0 if none names the plates."""
    return sum(1 for cell in cells if name_of(cell) is not None) if Columns.of(cells) else 0
