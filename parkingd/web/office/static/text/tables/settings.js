/** The texts of the settings. */

export const SETTINGS = {
  // Set-up: settings
  "settings.general": { en: "Car park", de: "Anlage" },
  "settings.gate_names": { en: "Names of the gates", de: "Namen der Schranken" },
  "settings.advanced": { en: "Advanced settings", de: "Erweiterte Einstellungen" },
  "settings.groups": { en: "Groups", de: "Gruppen" },
  "settings.no_groups": {
    en: "No group has reserved spaces or a limit.",
    de: "Keine Gruppe hat reservierte Plätze oder ein Limit.",
  },
  "settings.value": { en: "Value", de: "Wert" },
  "settings.saved": { en: "The setting has been saved.", de: "Die Einstellung wurde gespeichert." },
  "setting.title": { en: "Name of the car park", de: "Name der Anlage" },
  "setting.title.hint": {
    en: "Shown at the top of this page.",
    de: "Steht oben auf dieser Seite.",
  },
  "setting.spaces": { en: "Spaces", de: "Plätze" },
  "setting.spaces.hint": { en: "How many cars fit.", de: "Wie viele Fahrzeuge Platz haben." },
  "setting.gates": { en: "Gates", de: "Schranken" },
  "setting.gates.hint": {
    en: "The number of entries and exits.",
    de: "Die Zahl der Ein- und Ausfahrten.",
  },
  "setting.almost-full": { en: "Almost full (%)", de: "Fast voll (%)" },
  "setting.almost-full.hint": {
    en: "The occupancy from which signs say “almost full”.",
    de: "Ab dieser Belegung zeigen Anzeigen „fast voll“.",
  },
  "setting.full": { en: "Full (%)", de: "Voll (%)" },
  "setting.full.hint": {
    en: "The occupancy from which signs say “full”.",
    de: "Ab dieser Belegung zeigen Anzeigen „voll“.",
  },
  "setting.admit": { en: "Who may come in", de: "Wer einfahren darf" },
  "setting.admit.hint": {
    en: "A blocked plate is denied, unless the gate is held open.",
    de: "Ein gesperrtes Kennzeichen wird abgewiesen, außer die Schranke wird offen gehalten.",
  },
  "choice.admit.all": { en: "Everybody", de: "Alle" },
  "choice.admit.known": { en: "Only known plates", de: "Nur bekannte Kennzeichen" },
  "setting.near-match": { en: "Misread known plates", de: "Falsch gelesene Kennzeichen" },
  "setting.near-match.hint": {
    en: "When a reading counts as the only known plate that is like it. A damaged reading has one error, and a pattern of letters and digits that no known plate has.",
    de: "Wann eine Lesung als das einzige ähnliche Kennzeichen der Liste gilt. Eine beschädigte Lesung hat einen Fehler und ein Muster aus Buchstaben und Ziffern, das in der Liste nicht vorkommt.",
  },
  "choice.near-match.off": { en: "Never", de: "Nie" },
  "choice.near-match.look-alikes": {
    en: "If only O and 0 or the like differ",
    de: "Wenn nur O und 0 o. Ä. abweichen",
  },
  "choice.near-match.damaged": {
    en: "Also damaged readings (recommended)",
    de: "Auch beschädigte Lesungen (empfohlen)",
  },
  "choice.near-match.on": {
    en: "Also if any one character is wrong",
    de: "Auch bei einem beliebigen falschen Zeichen",
  },
  "setting.policy": { en: "Missed exits", de: "Fehlende Ausfahrten" },
  "setting.policy.hint": {
    en: "What happens when a car comes that counts as inside.",
    de: "Was geschieht, wenn ein Fahrzeug kommt, das als anwesend gilt.",
  },
  "choice.policy.soft": {
    en: "Let it in if a similar plate has left",
    de: "Einlassen, wenn ein ähnliches ausfuhr",
  },
  "choice.policy.strict": { en: "Always deny it", de: "Immer abweisen" },
  "choice.policy.forgiving": {
    en: "Let it in, unless it has just used another gate",
    de: "Einlassen, außer es kam gerade durch eine andere Schranke",
  },
  "setting.stay-hours": {
    en: "Longest usual stay (hours)",
    de: "Längste übliche Parkdauer (Stunden)",
  },
  "setting.stay-hours.hint": {
    en: "The estimate counts a stay for at least this long. Below 24, without an exit device, or once saved for a loop, it is also the limit.",
    de: "So lange zählt die Schätzung ein Fahrzeug mindestens. Unter 24, ohne Gerät an der Ausfahrt oder, einmal gespeichert, mit einer Schleife ist es auch die Höchstdauer.",
  },
  "setting.count": { en: "Counting", de: "Zählweise" },
  "setting.count.hint": {
    en: "Whether cars that have probably left unrecognised are counted.",
    de: "Ob Fahrzeuge zählen, die wohl unerkannt ausgefahren sind.",
  },
  "choice.count.listed": { en: "All recorded cars", de: "Alle erfassten Fahrzeuge" },
  "choice.count.likely": {
    en: "Only those likely to be inside",
    de: "Nur wahrscheinlich anwesende",
  },
  "setting.reread-seconds": { en: "Repeated readings (s)", de: "Doppellesungen (s)" },
  "setting.reread-seconds.hint": {
    en: "For this long, a second reading of a plate is the same car.",
    de: "So lange gilt eine zweite Lesung als dasselbe Fahrzeug.",
  },
  "setting.apart": { en: "During a network fault", de: "Bei einer Netzstörung" },
  "setting.apart.hint": {
    en: "How a machine admits cars while it cannot reach the others.",
    de: "Wie ein Rechner einlässt, solange er die anderen nicht erreicht.",
  },
  "choice.apart.admit": { en: "While it sees a free space", de: "Solange er freie Plätze sieht" },
  "choice.apart.share": {
    en: "Only into its share of the spaces",
    de: "Nur auf seinen Anteil der Plätze",
  },
  "setting.time-zone": { en: "Time zone", de: "Zeitzone" },
  "setting.time-zone.hint": {
    en: "For tickets, this page and reports, such as Europe/Berlin. Empty: each machine and browser uses its own.",
    de: "Für Dauerkarten, diese Seite und Berichte, etwa Europe/Berlin. Leer: Jeder Rechner und Browser nutzt seine eigene.",
  },
  "choice.time-zone.none": { en: "not set", de: "nicht festgelegt" },
  "zone.missing": {
    en: "The car park has no time zone yet, so the hours of tickets and the days of reports may be shifted.",
    de: "Die Anlage hat noch keine Zeitzone. Zeiten von Dauerkarten und Tage in Berichten können verschoben sein.",
  },
  "zone.use": { en: "Use {zone}", de: "{zone} verwenden" },
  "zone.shown": {
    en: "Times are in the time zone {zone}.",
    de: "Alle Zeiten in der Zeitzone {zone}.",
  },
  "setting.pictures": { en: "Camera pictures", de: "Kamerabilder" },
  "setting.pictures.hint": {
    en: "Shows the picture that a camera sends with a plate. It is kept for minutes, and never on a disk.",
    de: "Zeigt das Bild, das eine Kamera mit dem Kennzeichen sendet. Es bleibt nur Minuten und wird nie gespeichert.",
  },
  "choice.pictures.off": { en: "Off", de: "Aus" },
  "choice.pictures.on": { en: "On", de: "An" },

  // Groups
  "group.add": { en: "Add a group", de: "Neue Gruppe" },
  "group.exists": {
    en: "The group {group} exists already, with these numbers. Nothing was changed.",
    de: "Die Gruppe {group} gibt es schon, mit diesen Zahlen. Es wurde nichts geändert.",
  },
  "group.reserved": { en: "Reserved", de: "Reserviert" },
  "group.spaces": { en: "Reserved spaces", de: "Reservierte Plätze" },
  "group.spaces.hint": {
    en: "Kept free for the group’s known plates. Visitors cannot take them.",
    de: "Bleiben für die Kennzeichen der Gruppe frei und sind für Besucher gesperrt.",
  },
  "group.limit": { en: "Limit", de: "Limit" },
  "group.limit.hint": {
    en: "How many of its cars may park at once. A further car is a visitor, and gets in only when visitors do. Empty: no limit.",
    de: "So viele ihrer Fahrzeuge dürfen gleichzeitig parken. Jedes weitere gilt als Besucher und kommt nur herein, wenn Besucher es dürfen. Leer: kein Limit.",
  },
  "group.cars": { en: "Cars of {group} inside", de: "Parkende Fahrzeuge von {group}" },
  "group.at_limit": {
    en: "The group {group} had reached its limit of {limit}.",
    de: "Die Gruppe {group} hatte ihr Limit von {limit} erreicht.",
  },
  "group.inside": { en: "{used} inside", de: "{used} anwesend" },
  "group.used": { en: "{used} of {limit} in use", de: "{used} von {limit} belegt" },
  "group.beyond": {
    en: "{used} of {limit} in use, {count} more as a visitor|{used} of {limit} in use, {count} more as visitors",
    de: "{used} von {limit} belegt, dazu {count} als Besucher",
  },
  "group.freed": {
    en: "{use}; {count} place freed by an unrecognised exit|{use}; {count} places freed by unrecognised exits",
    de: "{use}; {count} Platz durch eine nicht erkannte Ausfahrt freigegeben|{use}; {count} Plätze durch nicht erkannte Ausfahrten freigegeben",
  },
  "group.advice": {
    en: "If you let it in, it is a visitor until a car of its group leaves.",
    de: "Wenn Sie es einlassen, gilt es als Besucher, bis ein Fahrzeug der Gruppe ausfährt.",
  },
  "group.advice.cars": { en: "Look for a missed exit", de: "Fehlende Ausfahrt suchen" },
};
