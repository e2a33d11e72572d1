/** The texts of the holidays. */

export const HOLIDAYS = {
  "holidays.title": { en: "Holidays", de: "Feiertage" },
  "holidays.dates": { en: "Dates", de: "Datum" },
  "holidays.none": { en: "There are no holidays.", de: "Es sind keine Feiertage eingetragen." },
  "holidays.hint": {
    en: "On a holiday, no gate’s open hours apply. If “Who may come in” has hours, only known plates come in all day. Closed hours and tickets are unchanged.",
    de: "An Feiertagen gelten die Öffnungszeiten der Schranken nicht. Hat „Wer einfahren darf“ Zeiten, fahren ganztags nur bekannte Kennzeichen ein. Sperrzeiten und Dauerkarten gelten wie sonst.",
  },
  "holidays.add": { en: "Add a holiday", de: "Neuer Feiertag" },
  "holidays.first": { en: "First day", de: "Erster Tag" },
  "holidays.last": { en: "Last day (optional)", de: "Letzter Tag (optional)" },
  "holidays.added": { en: "The holiday has been saved.", de: "Der Feiertag wurde gespeichert." },
  "holidays.remove": { en: "Remove the holiday", de: "Feiertag entfernen" },
  "holidays.removes": {
    en: "The usual hours will apply again: {dates}.",
    de: "Es gelten wieder die üblichen Zeiten: {dates}.",
  },
  "holidays.removed": { en: "The holiday has been removed.", de: "Der Feiertag wurde entfernt." },
  "holidays.today": { en: "Today is a holiday.", de: "Heute ist ein Feiertag." },
  "holidays.today.hint": {
    en: "The gates’ open hours do not apply.",
    de: "Die Öffnungszeiten der Schranken gelten nicht.",
  },

  // Changes by people. Each follows a name.
  "change.holidays": { en: "set the holidays to {dates}", de: "setzte die Feiertage auf {dates}" },
  "change.holidays.added": {
    en: "added the holiday {dates}|added the holidays {dates}",
    de: "trug den Feiertag {dates} ein|trug die Feiertage {dates} ein",
  },
  "change.holidays.removed": {
    en: "removed the holiday {dates}|removed the holidays {dates}",
    de: "entfernte den Feiertag {dates}|entfernte die Feiertage {dates}",
  },
  "change.holidays.none": { en: "removed all holidays", de: "entfernte alle Feiertage" },
};
