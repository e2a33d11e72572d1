/** The texts of the import of known plates. */

export const IMPORT = {
  // The file and its options
  "import.title": { en: "Import known plates", de: "Kennzeichen importieren" },
  "import.file": { en: "File", de: "Datei" },
  "import.file.hint": {
    en: "A spreadsheet, CSV or text file. You see a preview before anything changes.",
    de: "Eine Tabelle, CSV- oder Textdatei. Vor jeder Änderung sehen Sie eine Vorschau.",
  },
  "import.group": {
    en: "Group for rows that have none (optional)",
    de: "Gruppe für Zeilen ohne Gruppe (optional)",
  },
  "import.replace": { en: "Replace this group", de: "Diese Gruppe ersetzen" },
  "import.replace.hint": {
    en: "Its plates that are not in the file are removed. Blocks stay.",
    de: "Ihre Kennzeichen, die nicht in der Datei stehen, werden entfernt. Sperren bleiben.",
  },
  "import.deny": { en: "Block every plate in the file", de: "Alle Kennzeichen der Datei sperren" },
  "import.preview": { en: "Preview", de: "Vorschau" },
  "import.answers": { en: "Columns and options", de: "Spalten und Optionen" },
  "import.column": { en: "Column {column}", de: "Spalte {column}" },
  "import.quoted": { en: "“{text}”", de: "„{text}“" },
  "import.empty": { en: "Empty cell", de: "Leere Zelle" },
  "import.means.none": { en: "not understood", de: "nicht verstanden" },
  "import.means.ignore": { en: "not used", de: "nicht verwendet" },
  "import.means.plate": { en: "plate", de: "Kennzeichen" },
  "import.means.tag": { en: "radio tag", de: "Transponder" },
  "import.means.region": { en: "region", de: "Region" },
  "import.means.access": { en: "status (yes = may come in)", de: "Status (ja = darf einfahren)" },
  "import.means.blocked": { en: "block (yes = blocked)", de: "Sperre (ja = gesperrt)" },
  "import.means.group": { en: "group", de: "Gruppe" },
  "import.means.reason": { en: "note", de: "Notiz" },
  "import.means.from": { en: "valid from", de: "gültig ab" },
  "import.means.until": { en: "valid until", de: "gültig bis" },
  "import.means.days": { en: "days", de: "Tage" },
  "import.means.hours": { en: "hours", de: "Zeiten" },
  "import.means.zone": { en: "time zone", de: "Zeitzone" },
  "import.means.permit": { en: "shared permit", de: "gemeinsamer Ausweis" },
  "import.means.holder": { en: "holder", de: "Inhaber" },
  "import.word.allow": { en: "may come in", de: "darf einfahren" },
  "import.word.deny": { en: "blocked", de: "gesperrt" },
  "import.word.ignore": { en: "left out", de: "ausgelassen" },
  "import.mark.struck-through": { en: "Struck-through rows", de: "Durchgestrichene Zeilen" },
  "import.mark.hidden": { en: "Hidden rows", de: "Ausgeblendete Zeilen" },
  "import.mark.only-a-car": { en: "Rows with only a car", de: "Zeilen mit nur einem Fahrzeug" },
  "import.dates": { en: "Dates in the file", de: "Datumsangaben in der Datei" },
  "import.dates.none": { en: "Detect the order", de: "Reihenfolge erkennen" },
  "import.dates.day-first": { en: "Day first: 31/12/2027", de: "Tag zuerst: 31.12.2027" },
  "import.dates.month-first": { en: "Month first: 12/31/2027", de: "Monat zuerst: 12/31/2027" },
  "import.encoding": { en: "Letters in the file", de: "Schriftzeichen der Datei" },
  "import.encoding.none": { en: "Detect the letters", de: "Schriftzeichen erkennen" },
  "import.encoding.utf-8": { en: "Unicode (UTF-8)", de: "Unicode (UTF-8)" },
  "import.encoding.cp1252": { en: "Western European", de: "Westeuropäisch" },
  "import.encoding.cp1250": { en: "Central European", de: "Mitteleuropäisch" },
  "import.encoding.cp1251": { en: "Cyrillic", de: "Kyrillisch" },
  "import.encoding.cp1253": { en: "Greek", de: "Griechisch" },
  "import.encoding.cp1254": { en: "Turkish", de: "Türkisch" },
  "import.encoding.cp1255": { en: "Hebrew", de: "Hebräisch" },
  "import.encoding.cp1256": { en: "Arabic", de: "Arabisch" },
  "import.encoding.cp932": { en: "Japanese", de: "Japanisch" },
  "import.encoding.gb18030": { en: "Simplified Chinese", de: "Chinesisch (vereinfacht)" },
  "import.encoding.cp949": { en: "Korean", de: "Koreanisch" },
  "import.encoding.cp950": { en: "Traditional Chinese", de: "Chinesisch (traditionell)" },
  "import.remembers": {
    en: "This browser remembers your answers for files with the same header.",
    de: "Dieser Browser merkt sich Ihre Antworten für Dateien mit derselben Kopfzeile.",
  },
  "import.remembered": {
    en: "Read with your answers for the last file with this header.",
    de: "Gelesen mit Ihren Antworten zur letzten Datei mit dieser Kopfzeile.",
  },
  "import.forget": { en: "Forget the answers", de: "Antworten vergessen" },
  "import.misfit": {
    en: "The answers and options do not fit this file. Change them below, or forget them and start again.",
    de: "Die Antworten und Optionen passen nicht zu dieser Datei. Ändern Sie sie unten, oder beginnen Sie mit „Antworten vergessen“ von vorn.",
  },

  // The questions
  "import.question": { en: "Question {number} of {total}", de: "Frage {number} von {total}" },
  "import.ask.cars": {
    en: "Which column has the plates?",
    de: "In welcher Spalte stehen die Kennzeichen?",
  },
  "import.ask.column": {
    en: "What does column {name} say about a car?",
    de: "Was sagt Spalte {name} über ein Fahrzeug?",
  },
  "import.ask.surplus": {
    en: "Some rows have a value in column {name}, which has no name. A comma in a text may have moved their cells. Does the value matter?",
    de: "Einige Zeilen haben einen Wert in Spalte {name}, die keinen Namen hat. Vielleicht hat ein Komma im Text ihre Zellen verschoben. Ist der Wert von Bedeutung?",
  },
  "import.ask.blocks": {
    en: "The file has the column {name}, but does not say who may come in. Is it a list of blocked cars?",
    de: "Die Datei hat die Spalte {name}, sagt aber nicht, wer einfahren darf. Ist sie eine Liste gesperrter Fahrzeuge?",
  },
  "import.ask.word": {
    en: "What does “{text}” in column {name} mean for a car?",
    de: "Was bedeutet „{text}“ in Spalte {name} für ein Fahrzeug?",
  },
  "import.ask.empty": {
    en: "What does an empty cell in column {name} mean for a car?",
    de: "Was bedeutet eine leere Zelle in Spalte {name} für ein Fahrzeug?",
  },
  "import.ask.mark": {
    en: "“{text}” stands above some rows, or is the name of their sheet or file. What does it mean for their cars?",
    de: "„{text}“ steht über einigen Zeilen oder ist der Name ihres Blatts oder der Datei. Was bedeutet das für ihre Fahrzeuge?",
  },
  "import.ask.mark.struck-through": {
    en: "Some rows have struck-through text. What does that mean for their cars?",
    de: "Einige Zeilen enthalten durchgestrichenen Text. Was bedeutet das für ihre Fahrzeuge?",
  },
  "import.ask.mark.hidden": {
    en: "Some rows are hidden in the spreadsheet. What does that mean for their cars?",
    de: "Einige Zeilen sind in der Tabelle ausgeblendet. Was bedeutet das für ihre Fahrzeuge?",
  },
  "import.ask.mark.only-a-car": {
    en: "Some rows have only a car, below a row with a block or a last day. If their cells were merged, import the spreadsheet itself. Otherwise, what applies to these cars?",
    de: "Einige Zeilen nennen nur ein Fahrzeug, unter einer Zeile mit Sperre oder letztem Tag. Waren ihre Zellen verbunden, importieren Sie die Tabelle selbst. Was gilt sonst für diese Fahrzeuge?",
  },
  "import.ask.dates": {
    en: "The file has the date {text}. Does the day or the month come first?",
    de: "Die Datei enthält das Datum {text}. Steht der Tag oder der Monat zuerst?",
  },
  "import.ask.encoding": {
    en: "Some letters in the file can be read in several ways. Which spelling is right?",
    de: "Einige Buchstaben der Datei lassen sich auf mehrere Arten lesen. Welche Schreibweise stimmt?",
  },
  "import.rarest": { en: "Its rarest values:", de: "Ihre seltensten Werte:" },
  "import.rows": {
    en: "This concerns row {lines}.|This concerns rows {lines}.",
    de: "Das betrifft Zeile {lines}.|Das betrifft die Zeilen {lines}.",
  },
  "import.answer.column.plate": {
    en: "It has further plates",
    de: "Sie enthält weitere Kennzeichen",
  },
  "import.answer.column.tag": {
    en: "It has the numbers of radio tags",
    de: "Sie enthält Transpondernummern",
  },
  "import.answer.column.access": {
    en: "Who may come in: “yes” lets the car in",
    de: "Wer einfahren darf: „ja“ lässt das Fahrzeug ein",
  },
  "import.answer.column.blocked": {
    en: "Who is blocked: “yes” blocks the car",
    de: "Wer gesperrt ist: „ja“ sperrt das Fahrzeug",
  },
  "import.answer.column.from": { en: "The first valid day", de: "Den ersten gültigen Tag" },
  "import.answer.column.until": { en: "The last valid day", de: "Den letzten gültigen Tag" },
  "import.answer.column.hours": {
    en: "The hours at which it may come in",
    de: "Die Zeiten, zu denen es einfahren darf",
  },
  "import.answer.column.group": {
    en: "Its group, such as staff",
    de: "Seine Gruppe, etwa Personal",
  },
  "import.answer.column.reason": { en: "Only a note", de: "Nur eine Notiz" },
  "import.answer.column.holder": { en: "Its holder", de: "Seinen Inhaber" },
  "import.answer.column.ignore": {
    en: "This column does not matter at the barrier",
    de: "Diese Spalte spielt an der Schranke keine Rolle",
  },
  "import.answer.any": {
    en: "Any text in this column is fine: use it as {field}",
    de: "Jeder Text dieser Spalte ist in Ordnung: als {field} übernehmen",
  },
  "import.answer.word.allow": {
    en: "These cars may come in",
    de: "Diese Fahrzeuge dürfen einfahren",
  },
  "import.answer.word.deny": { en: "These cars are blocked", de: "Diese Fahrzeuge sind gesperrt" },
  "import.answer.word.ignore": {
    en: "These rows do not count: import nothing from them",
    de: "Diese Zeilen gelten nicht: nichts daraus importieren",
  },
  "import.answer.blocks.yes": {
    en: "Yes, block every car in the file",
    de: "Ja, alle Fahrzeuge der Datei sperren",
  },
  "import.answer.blocks.no": {
    en: "No, these cars may come in",
    de: "Nein, diese Fahrzeuge dürfen einfahren",
  },
  "import.answer.sheet": {
    en: "None: leave out the sheet “{name}”",
    de: "In keiner: das Blatt „{name}“ auslassen",
  },
  "import.answer.skip": {
    en: "I do not know: leave these rows out for now",
    de: "Ich weiß es nicht: diese Zeilen vorerst auslassen",
  },
  "import.other_field": {
    en: "For another answer, open “Columns and options”.",
    de: "Für eine andere Antwort öffnen Sie „Spalten und Optionen“.",
  },
  "import.next": { en: "Next", de: "Weiter" },
  "import.skip_all": { en: "Skip the questions", de: "Fragen überspringen" },
  "import.ask_again": {
    en: "Answer the skipped questions",
    de: "Übersprungene Fragen beantworten",
  },

  // The preview
  "import.outcomes": {
    en: "What will happen to the plates at the barrier",
    de: "Was an der Schranke für die Kennzeichen gelten wird",
  },
  "import.nothing": {
    en: "The file has no plate that can be imported.",
    de: "Die Datei enthält kein importierbares Kennzeichen.",
  },
  "import.outcome.enters": { en: "Will get in", de: "Dürfen einfahren" },
  "import.outcome.blocked": { en: "Will be blocked", de: "Werden gesperrt" },
  "import.outcome.loses": { en: "Lose their ticket", de: "Verlieren ihre Berechtigung" },
  "import.outcome.expired": { en: "Expired", de: "Abgelaufen" },
  "import.outcome.later": { en: "Not valid yet", de: "Noch nicht gültig" },
  "import.outcome.left_out": { en: "Left out", de: "Ausgelassen" },
  "import.outcome.unchanged": { en: "Stay as they are", de: "Bleiben unverändert" },
  "import.row": { en: "Row {line}:", de: "Zeile {line}:" },
  "import.without_car": {
    en: "{count} row has no car and is skipped.|{count} rows have no car and are skipped.",
    de: "{count} Zeile ohne Fahrzeug wird übersprungen.|{count} Zeilen ohne Fahrzeug werden übersprungen.",
  },
  "import.held": {
    en: "The file lacks {count} ticket of the group “{group}”, and may be cut off.|The file lacks {count} tickets of the group “{group}”, and may be cut off.",
    de: "In der Datei fehlt {count} Berechtigung der Gruppe „{group}“; sie ist vielleicht abgeschnitten.|In der Datei fehlen {count} Berechtigungen der Gruppe „{group}“; sie ist vielleicht abgeschnitten.",
  },
  "import.held.hint": {
    en: "Nothing is removed unless you confirm that it is complete. You then see the plates that go.",
    de: "Entfernt wird nur, wenn Sie bestätigen, dass sie vollständig ist. Sie sehen dann, welche Kennzeichen entfallen.",
  },
  "import.held.confirm": { en: "The file is complete", de: "Die Datei ist vollständig" },
  "import.kept": {
    en: "Plates that are not in the file stay on the list.",
    de: "Kennzeichen, die nicht in der Datei stehen, bleiben auf der Liste.",
  },
  "import.replaces": {
    en: "The file replaces the group “{group}”.",
    de: "Die Datei ersetzt die Gruppe „{group}“.",
  },
  "import.read": { en: "Read as follows. {how}", de: "So gelesen. {how}" },
  "import.unused": { en: "Not used: {columns}", de: "Nicht verwendet: {columns}" },
  "import.losses": {
    en: "What {count} plate loses|What {count} plates lose",
    de: "Was bei {count} Kennzeichen entfällt",
  },
  "import.gains": {
    en: "What is new for {count} plate|What is new for {count} plates",
    de: "Was bei {count} Kennzeichen neu ist",
  },
  "import.entry": { en: "Entry", de: "Eintrag" },
  "import.goes": { en: "Goes", de: "Entfällt" },
  "import.comes": { en: "New", de: "Neu" },
  "import.taken_over": {
    en: "This file takes over the block, and may lift it",
    de: "Diese Datei übernimmt die Sperre und kann sie aufheben",
  },
  "import.times": { en: "Another start or time of day", de: "Anderer Beginn oder andere Uhrzeit" },
  "import.further": { en: "And {count} more.", de: "Und {count} weitere." },
  "import.confirm.replace": { en: "Replace the group", de: "Gruppe ersetzen" },
  "import.confirm.sparing": { en: "Import without removing", de: "Importieren, nichts entfernen" },

  // The result
  "import.outdated": {
    en: "The list has changed meanwhile. Check the new preview, and confirm again.",
    de: "Die Liste hat sich inzwischen geändert. Prüfen und bestätigen Sie die neue Vorschau.",
  },
  "import.progress": { en: "{done} of {total} done …", de: "{done} von {total} erledigt …" },
  "import.done": {
    en: "Imported: {accepted}. Removed: {removed}. Unchanged: {unchanged}.",
    de: "Importiert: {accepted}. Entfernt: {removed}. Unverändert: {unchanged}.",
  },
  "import.refused": {
    en: "Not imported: {plates}.|{count} plates were not imported, such as {plates}.",
    de: "Nicht importiert: {plates}.|{count} Kennzeichen wurden nicht importiert, etwa {plates}.",
  },
  "import.stopped": {
    en: "Cancelled. Already imported: {accepted}, removed: {removed}. Import again for the rest.",
    de: "Abgebrochen. Schon importiert: {accepted}, entfernt: {removed}. Ein neuer Import holt den Rest nach.",
  },
};
