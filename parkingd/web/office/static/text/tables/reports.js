/** The texts of the views that list or count many cars. */

export const REPORTS = {
  "inside.title": {
    en: "Cars inside, longest stay first",
    de: "Anwesende Fahrzeuge, längste Parkdauer zuerst",
  },
  "inside.none": { en: "No car is inside", de: "Kein Fahrzeug parkt" },
  "inside.since": { en: "Since", de: "Seit" },
  "inside.gate": { en: "Gate", de: "Schranke" },
  "inside.stay": { en: "Stay", de: "Parkdauer" },
  "inside.gone": {
    en: "One car is probably gone and is not shown. The search finds it.|{count} cars are probably gone and are not shown. The search finds them.",
    de: "Ein Fahrzeug ist wohl ausgefahren und fehlt hier. Die Suche findet es.|{count} Fahrzeuge sind wohl ausgefahren und fehlen hier. Die Suche findet sie.",
  },
  "inside.cut": {
    en: "These are the {count} longest stays. The search finds the others.",
    de: "Dies sind die {count} längsten Aufenthalte. Die Suche findet die übrigen.",
  },

  // The week
  "week.before": { en: "Week before", de: "Vorwoche" },
  "week.after": { en: "Week after", de: "Folgewoche" },
  "week.print": { en: "Print", de: "Drucken" },
  "week.day": { en: "Day", de: "Tag" },
  "week.entries": { en: "Cars in", de: "Einfahrten" },
  "week.exits": { en: "Cars out", de: "Ausfahrten" },
  "week.denied": { en: "Not let in", de: "Abgewiesen" },
  "week.peak": { en: "Most inside", de: "Höchststand" },
  "week.stay": { en: "Mean stay", de: "Mittlere Parkdauer" },
  "week.stay_minutes": { en: "Mean stay (min)", de: "Mittlere Parkdauer (Min.)" },
  "week.none": { en: "No numbers for this week", de: "Keine Zahlen für diese Woche" },
  "week.none.hint": {
    en: "The car park was not counting yet, or the counts have expired.",
    de: "Die Anlage zählte noch nicht, oder die Zahlen sind abgelaufen.",
  },
  "week.known_since": { en: "The counts begin on {date}.", de: "Die Zählung beginnt am {date}." },
};
