"""The names and words of generated files. None of them is taken from the importer."""

_FIELDS = ("plate", "holder", "from", "until", "group", "region")
USUAL_NAMES = [
    dict(zip(_FIELDS, it, strict=True))
    for it in (
        ("Plate", "Holder", "Valid from", "Valid until", "Group", "Country"),
        ("License Plate", "Name", "Start date", "Expiry Date", "Category", "Country"),
        ("Kennzeichen", "Halter", "gültig ab", "gültig bis", "Gruppe", "Land"),
        ("Matrícula", "Titular", "Desde", "Hasta", "Grupo", "País"),
        ("Immatriculation", "Nom", "Début", "Fin", "Groupe", "Pays"),
        ("Kenteken", "Naam", "Geldig vanaf", "Geldig tot", "Groep", "Land"),
    )
]
"""One header for each language."""
ODD_NAMES = {
    "plate": ("VehRef", "Wagen", "Motor", "Xe"),
    "holder": ("CustRef", "Household", "Partei", "Guest"),
    "from": ("Arrival", "Moves in", "Anreise", "DtA"),
    "until": ("Departure", "Paid up to", "Lease ends", "Abreise", "DtB"),
    "group": ("Tariff", "Kst"),
    "region": ("Reg. in", "Lkz"),
}

ACCESS = (
    ("Access", "allow", "deny", ""),
    ("List", "whitelist", "blacklist", ""),
    ("Status", "active", "blocked", ""),
    ("Blocked", "no", "yes", ""),
    ("Blocked", "", "x", ""),
    ("gesperrt", "nein", "ja", ""),
    ("Active", "yes", "no", ""),
    ("Status", "paid", "overdue", "words"),
    ("Status", "active", "suspended", "words"),
    ("Status", "active", "suspended", "denial"),
    ("Status", "1", "0", "words"),
    ("Status", "bezahlt", "offen", "words"),
    ("Estado", "pagado", "moroso", "words"),
    ("Standing", "paid", "overdue", "words"),
    ("Standing", "good", "arrears", "access words"),
    ("Standing", "ok", "blocked", "access"),
    ("Debtor", "no", "yes", "words"),
    ("Debtor", "no", "yes", "access words"),
    ("On hold", "no", "yes", "blocked"),
    ("Mahnstufe", "0", "1", "blocked"),
    ("Locked out", "", "x", "blocked"),
    ("Paid", "yes", "no", "access"),
    ("Flg", "Y", "N", "access"),
    ("Einfahrt", "erlaubt", "nicht erlaubt", "words"),
)
"""The name of a column, its word for an allowed car and for a blocked one, and what a command
explains: the column as `access` or `blocked`, both `words`, or only the `denial`."""
BOOKINGS = (("Status", "confirmed", "cancelled"), ("Buchung", "gebucht", "storniert"))
"""The name of a column, its word for a guest, and its word for a row to leave out."""

HARMLESS_DATES = {
    "Created": (-900, -1),
    "Last payment": (-40, 0),
    "Geburtstag": (-20_000, -8_000),
    "Next invoice": (-2, 30),
    "Insurance due": (20, 400),
    "TÜV": (-30, 700),
    "Arrival": (-9, 2),
    "Check-in": (-9, 1),
}
"""The range of each column, in days from the night. A hotel lets its guests in before they are
due, so an arrival need not be a start."""
HARMLESS_WORDS = {
    "Newsletter": ("yes", "no"),
    "EV": ("Y", "N"),
    "Frühstück": ("ja", "nein"),
    "Covered": ("1", "0"),
    "Charger": ("x", ""),
    "Room": ("12", "14", "101", "207", "310"),
    "Bay": ("A-1", "A-2", "B-7", "C-12"),
    "Make": ("Fiat", "Ford", "Kia", "Seat"),
    "Colour": ("red", "black", "white", "silver"),
    "Amount": ("45.00", "60.00", "0.00"),
    "Payment": ("card", "cash", "invoice"),
    "Note": ("", "", "calls ahead", "second key at the desk"),
    "Nationality": ("Germany", "France", "Spain"),
    "Country": ("Germany", "France", "Spain"),
}

PLATES = ("AA10 AAA", "AAA1000", "AA-AA 100", "1000AAA", "AA-100-AA")
"""A stands for a letter, and a digit for a digit."""
REGIONS = ("D", "F", "NL")
GROUPS = ("residents", "staff", "guests")
FIRMS = ("Example", "Sample", "Model", "Specimen", "Pattern")
LEGAL_FORMS = ("Ltd", "GmbH", "SA", "BV", "Inc")
NAMES_LIKE_DENIALS = ("Deny", "Sperre")
TITLES = ("Parking list", "Garage 2, nightly export", "Dauerparker")
