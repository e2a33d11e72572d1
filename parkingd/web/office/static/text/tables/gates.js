/** The texts of the gates, the search and the page of one car. */

export const GATES = {
  // Gates
  "gate.numbered": { en: "Gate {number}", de: "Schranke {number}" },
  "gate.today": { en: "today", de: "heute" },
  "gate.unowned": { en: "Out of service", de: "Außer Betrieb" },
  "gate.no_car": { en: "No car has come yet.", de: "Noch kein Fahrzeug." },
  "gate.no_journal": {
    en: "The last cars are not available.",
    de: "Die letzten Fahrzeuge sind nicht verfügbar.",
  },
  "gate.no_lot": { en: "The car park is not available", de: "Die Anlage ist nicht verfügbar" },
  "gate.no_lot.hint": {
    en: "This machine is starting, or is waiting for the others.",
    de: "Dieser Rechner startet oder wartet auf die anderen.",
  },
  "gate.open": { en: "Open", de: "Öffnen" },
  "gate.opened": {
    en: "{gate}: the barrier has been opened.",
    de: "{gate}: Die Schranke wurde geöffnet.",
  },
  "gate.let_in": { en: "Let this car in", de: "Einlassen" },
  "gate.let_in.done": {
    en: "{plate} has been let in at {gate}.",
    de: "{plate} wurde eingelassen: {gate}.",
  },
  "gate.mode": { en: "Hold open or close", de: "Offen halten oder sperren" },
  "mode.auto": { en: "Normal", de: "Normalbetrieb" },
  "mode.auto.hint": {
    en: "The rules decide about each car.",
    de: "Die Regeln entscheiden über jedes Fahrzeug.",
  },
  "mode.auto.done": { en: "{gate} is back to normal.", de: "{gate} ist wieder im Normalbetrieb." },
  "mode.open": { en: "Hold open", de: "Offen halten" },
  "mode.open.hint": {
    en: "The barrier stays up. Cars are still counted.",
    de: "Die Schranke bleibt oben. Fahrzeuge werden weiter gezählt.",
  },
  "mode.open.done": { en: "{gate} is held open.", de: "{gate} wird offen gehalten." },
  "mode.open.badge": { en: "Held open", de: "Daueroffen" },
  "mode.open.note": {
    en: "Held open by {name} since {since}",
    de: "Von {name} offen gehalten seit {since}",
  },
  "mode.closed": { en: "Close", de: "Sperren" },
  "mode.closed.hint": { en: "No car is let in.", de: "Kein Fahrzeug wird eingelassen." },
  "mode.closed.done": { en: "{gate} is closed.", de: "{gate} ist gesperrt." },
  "mode.closed.badge": { en: "Closed", de: "Gesperrt" },
  "mode.closed.note": {
    en: "Closed by {name} since {since}",
    de: "Von {name} gesperrt seit {since}",
  },
  "mode.end": { en: "Back to normal", de: "Beenden" },

  // What happened to a car
  "event.admitted": { en: "Let in", de: "Eingelassen" },
  "event.entered": { en: "Came in", de: "Eingefahren" },
  "event.exited": { en: "Left", de: "Ausgefahren" },
  "event.denied": { en: "Not let in", de: "Abgewiesen" },
  "event.stayed": { en: "It stayed {stay}.", de: "Parkdauer: {stay}" },
  "event.stayed.brief": { en: "Left after {stay}", de: "Nach {stay}" },
  "event.in_group": { en: "It is in the group {group}.", de: "Gehört zur Gruppe {group}." },
  "event.missed_exit": { en: "Its last exit was not seen.", de: "Die letzte Ausfahrt fehlt." },
  "event.read_as": { en: "The camera read {plate}.", de: "Die Kamera las {plate}." },
  "event.by": { en: "Recorded by {name}.", de: "Erfasst von {name}." },
  "event.no_entry": {
    en: "No car with this plate had come in.",
    de: "Zu diesem Kennzeichen gibt es keine Einfahrt.",
  },
  "event.no_entry.brief": { en: "Left, no entry", de: "Ohne Einfahrt" },
  "event.barrier_failed": { en: "Barrier did not answer", de: "Schranke antwortet nicht" },
  "event.check_barrier": {
    en: "The car may pass. Check whether the barrier is up.",
    de: "Das Fahrzeug darf passieren. Prüfen Sie die Schranke.",
  },
  "denied.full": { en: "No space is free for it.", de: "Für dieses Fahrzeug ist kein Platz frei." },
  "denied.full.brief": { en: "Denied: full", de: "Abgewiesen: voll" },
  "denied.already_inside": {
    en: "It counts as inside. Its exit was probably missed.",
    de: "Gilt als anwesend. Vermutlich fehlt die Ausfahrt.",
  },
  "denied.already_inside.since": {
    en: "It counts as inside since {since}. Was its exit missed?",
    de: "Gilt seit {since} als anwesend. Fehlt die Ausfahrt?",
  },
  "denied.gate_closed": { en: "The gate is closed.", de: "Die Schranke ist gesperrt." },
  "denied.plate_denied": { en: "The plate is blocked.", de: "Das Kennzeichen ist gesperrt." },
  "denied.plate_denied.brief": { en: "Blocked plate", de: "Gesperrt" },
  "denied.unknown_plate": {
    en: "Only known plates may come in, and it has no valid entry.",
    de: "Nur bekannte Kennzeichen dürfen einfahren. Kein gültiger Eintrag.",
  },
  "denied.unknown_plate.brief": { en: "Unknown plate", de: "Unbekannt" },
  "denied.permit_in_use": {
    en: "Another car with its permit is inside.",
    de: "Ein anderes Fahrzeug mit diesem Ausweis parkt schon.",
  },
  "denied.no_owner": {
    en: "No machine served the gate at that moment.",
    de: "Kein Rechner bediente gerade die Schranke.",
  },
  "denied.not_ready": { en: "The machine was still starting.", de: "Der Rechner startete noch." },
  "denied.draining": { en: "The machine was stopping.", de: "Der Rechner wurde gerade beendet." },
  "denied.unknown_gate": {
    en: "The camera named a gate that does not exist.",
    de: "Die Kamera nannte eine unbekannte Schranke.",
  },
  "denied.invalid_plate": {
    en: "The plate could not be read.",
    de: "Das Kennzeichen war nicht lesbar.",
  },

  // Changes by people. Each follows a name, if there is one.
  "changes.title": { en: "Done by hand", de: "Von Hand" },
  "changes.none": {
    en: "No changes in the last 24 hours",
    de: "Keine Änderungen in den letzten 24 Stunden",
  },
  "change.entered": { en: "let {plate} in", de: "ließ {plate} ein" },
  "change.admitted": { en: "let {plate} in", de: "ließ {plate} ein" },
  "change.exited": { en: "recorded the exit of {plate}", de: "trug die Ausfahrt von {plate} ein" },
  "change.corrected": { en: "corrected {was} to {plate}", de: "korrigierte {was} zu {plate}" },
  "change.removed": { en: "ended the stay of {plate}", de: "beendete den Aufenthalt von {plate}" },
  "change.listed": { en: "saved {plate} as a known plate", de: "speicherte {plate} als bekannt" },
  "change.blocked": { en: "blocked {plate}", de: "sperrte {plate}" },
  "change.unlisted": { en: "took {plate} off the known plates", de: "nahm {plate} von der Liste" },
  "change.estimate": { en: "updated the count", de: "aktualisierte den Zähler" },
  "change.recounted": { en: "set the count to {inside}", de: "setzte den Zähler auf {inside}" },
  "change.gate_pulsed": { en: "opened {gate}", de: "öffnete {gate}" },
  "change.setting": { en: "set {key} to “{value}”", de: "setzte {key} auf „{value}“" },
  "change.mode.open": { en: "held {gate} open", de: "hielt {gate} offen" },
  "change.mode.closed": { en: "closed {gate}", de: "sperrte {gate}" },
  "change.mode.auto": { en: "set {gate} back to normal", de: "stellte {gate} auf Normalbetrieb" },
  "change.gate_name": { en: "renamed a gate to “{value}”", de: "nannte eine Schranke „{value}“" },
  "change.group_spaces": {
    en: "reserved {count} space for {group}|reserved {count} spaces for {group}",
    de: "reservierte {count} Platz für {group}|reservierte {count} Plätze für {group}",
  },
  "change.devices": { en: "changed the devices", de: "änderte die Geräte" },
  "change.similar_plate": {
    en: "The plate is similar to the known plate {like}.",
    de: "Das Kennzeichen ähnelt dem bekannten {like}.",
  },
  "change.entry_withdrawn": {
    en: "The car turned back at {gate}.",
    de: "Das Fahrzeug kehrte um: {gate}.",
  },
  "change.exit_withdrawn": {
    en: "The exit at {gate} was withdrawn.",
    de: "Die Ausfahrt wurde zurückgenommen: {gate}.",
  },
  "change.let_in": { en: "let a car in at {gate}", de: "ließ ein Fahrzeug ein: {gate}" },
  "change.invite": { en: "invited a machine", de: "lud einen Rechner ein" },
  "change.forget_plate": { en: "erased a plate", de: "löschte ein Kennzeichen" },
  "change.import_rows": { en: "imported cars", de: "importierte Fahrzeuge" },
  "change.user_add": { en: "added the account {name}", de: "legte das Konto {name} an" },
  "change.user_link": { en: "made a link for {name}", de: "erzeugte einen Link für {name}" },
  "change.user_remove": { en: "removed the account {name}", de: "entfernte das Konto {name}" },
  "change.token_add": { en: "made the token {name}", de: "erzeugte das Token {name}" },
  "change.token_remove": { en: "removed the token {name}", de: "entfernte das Token {name}" },
  "change.set_password": { en: "chose a password", de: "wählte ein Passwort" },
  "change.sign_out": { en: "signed out", de: "meldete sich ab" },

  // The count
  "count.title": { en: "Free spaces", de: "Freie Plätze" },
  "count.free": { en: "free", de: "frei" },
  "count.inside": {
    en: "{count} car on {spaces} spaces|{count} cars on {spaces} spaces",
    de: "{count} Fahrzeug auf {spaces} Plätzen|{count} Fahrzeuge auf {spaces} Plätzen",
  },
  "count.reserved": {
    en: "{count} more space is kept for a group|{count} more spaces are kept for groups",
    de: "{count} weiterer Platz ist reserviert|{count} weitere Plätze sind reserviert",
  },
  "count.set": { en: "Set the count", de: "Zähler korrigieren" },
  "count.question": {
    en: "How many cars are inside now?",
    de: "Wie viele Fahrzeuge parken gerade?",
  },
  "count.hint": {
    en: "Enter the number that you have counted. No plate is taken off the list.",
    de: "Geben Sie die gezählte Zahl ein. Die Liste der Kennzeichen bleibt unverändert.",
  },
  "count.effect": {
    en: "The count goes from {old} to {new}. No plate is taken off the list.",
    de: "Der Zähler geht von {old} auf {new}. Die Liste der Kennzeichen bleibt unverändert.",
  },
  "count.too_many": {
    en: "The car park has only {spaces} spaces.",
    de: "Die Anlage hat nur {spaces} Plätze.",
  },
  "count.done": { en: "The count is now {count}.", de: "Der Zähler steht jetzt auf {count}." },
  "chart.day": { en: "Cars inside, last 24 hours", de: "Belegung der letzten 24 Stunden" },
  "chart.week": { en: "Cars inside, peak of each hour", de: "Belegung, Höchstwert jeder Stunde" },
  "chart.summary": {
    en: "At most {peak} cars on {spaces} spaces",
    de: "Höchstens {peak} Fahrzeuge auf {spaces} Plätzen",
  },

  // Searching, and one car
  "search.label": { en: "Find a car", de: "Fahrzeug suchen" },
  "search.placeholder": {
    en: "Find a car by any part of its plate",
    de: "Kennzeichen suchen, auch Teile",
  },
  "search.matching": { en: "Plates with “{text}”", de: "Kennzeichen mit „{text}“" },
  "search.similar": { en: "Similar plates", de: "Ähnliche Kennzeichen" },
  "search.more": {
    en: "There are more. Type more of the plate.",
    de: "Es gibt weitere. Geben Sie mehr Zeichen ein.",
  },
  "search.none": { en: "No plate has “{text}”", de: "Kein Kennzeichen enthält „{text}“" },
  "search.none.hint": {
    en: "The camera may have misread it. Try only the digits.",
    de: "Vielleicht hat die Kamera es falsch gelesen. Versuchen Sie nur die Ziffern.",
  },
  "search.anyway": { en: "Let in or add {text}", de: "{text} einlassen oder eintragen" },
  "car.back": { en: "Back to the gates", de: "Zurück zu den Schranken" },
  "car.no_plate": { en: "No plate", de: "Ohne Kennzeichen" },
  "car.inside_since": { en: "Inside since {since}", de: "Anwesend seit {since}" },
  "car.gone_since": {
    en: "Probably gone; came in {since}",
    de: "Wohl ausgefahren; Einfahrt {since}",
  },
  "car.not_counted": { en: "no longer counted", de: "zählt nicht mehr" },
  "car.not_inside": { en: "Not inside", de: "Nicht anwesend" },
  "car.not_listed": { en: "not a known plate", de: "nicht in der Kennzeichenliste" },
  "car.conflict": { en: "recorded {count} times", de: "{count}-mal erfasst" },
  "car.story": { en: "What happened", de: "Verlauf" },
  "car.no_story": {
    en: "Nothing is recorded for this plate",
    de: "Zu diesem Kennzeichen ist nichts erfasst",
  },
  "car.no_story.hint": {
    en: "It has not been at a gate, or its events have expired.",
    de: "Es war an keiner Schranke, oder die Einträge sind abgelaufen.",
  },
  "car.older": { en: "Older events are not shown.", de: "Ältere Einträge werden nicht angezeigt." },
  "car.actions": { en: "What you can do", de: "Was Sie tun können" },
  "car.let_in": { en: "Let it in…", de: "Einlassen …" },
  "car.let_in.title": { en: "Let {plate} in", de: "{plate} einlassen" },
  "car.let_in_at": { en: "Let it in at {gate}", de: "Einlassen: {gate}" },
  "car.let_in.hint": {
    en: "This records the car and opens the barrier, whatever the rules say.",
    de: "Erfasst das Fahrzeug und öffnet die Schranke, unabhängig von den Regeln.",
  },
  "car.let_in.hint_inside": {
    en: "This ends the old stay, begins a new one and opens the barrier.",
    de: "Beendet den alten Aufenthalt, beginnt einen neuen und öffnet die Schranke.",
  },
  "car.left_at": { en: "It left: {time}", de: "Ausgefahren: {time}" },
  "car.left_at.hint": {
    en: "The similar plate {plate} left at {gate} without an entry. This takes it for this car.",
    de: "Das ähnliche Kennzeichen {plate} fuhr ohne Einfahrt aus ({gate}). Diese Ausfahrt wird übernommen.",
  },
  "car.correct": { en: "Correct the plate", de: "Kennzeichen korrigieren" },
  "car.correct.right_plate": { en: "The right plate", de: "Das richtige Kennzeichen" },
  "car.correct.lets_in": {
    en: "The car is let in at {gate} with this plate.",
    de: "Das Fahrzeug wird mit diesem Kennzeichen eingelassen: {gate}.",
  },
  "car.correct.at_gate": {
    en: "The car at the gate was misread",
    de: "Das Fahrzeug an der Schranke wurde falsch gelesen",
  },
  "car.correct.inside": {
    en: "The car inside was misread",
    de: "Das parkende Fahrzeug wurde falsch gelesen",
  },
  "car.correct.inside.hint": {
    en: "Its stay gets this plate. No barrier opens.",
    de: "Sein Aufenthalt erhält dieses Kennzeichen. Keine Schranke öffnet.",
  },
  "car.correct.confirm": { en: "Correct", de: "Korrigieren" },
  "car.correct.and_let_in": { en: "Correct and let in", de: "Korrigieren und einlassen" },
  "car.correct.done": {
    en: "{old} has been corrected to {plate}.",
    de: "{old} wurde zu {plate} korrigiert.",
  },
  "car.remove": { en: "It is not inside", de: "Es ist nicht anwesend" },
  "car.remove.title": { en: "End the stay of {plate}", de: "Aufenthalt von {plate} beenden" },
  "car.remove.gone": { en: "It has left unseen", de: "Es ist unbemerkt ausgefahren" },
  "car.remove.gone.hint": {
    en: "Its space is counted as free again.",
    de: "Sein Platz zählt wieder als frei.",
  },
  "car.remove.stay": {
    en: "The stay since {since} ({gate}) is wrong",
    de: "Der Aufenthalt seit {since} ({gate}) ist falsch",
  },
  "car.remove.was_exit": {
    en: "Its last entry was really an exit",
    de: "Die letzte Einfahrt war eine Ausfahrt",
  },
  "car.remove.was_exit.hint": {
    en: "The camera saw the wrong direction.",
    de: "Die Kamera hat die Richtung verwechselt.",
  },
  "car.remove.done": {
    en: "The stay of {plate} has been ended.",
    de: "Der Aufenthalt von {plate} wurde beendet.",
  },
  "car.add_listing": { en: "Add to known plates", de: "In die Kennzeichenliste eintragen" },
  "car.edit_listing": { en: "Change the known plate", de: "Listeneintrag ändern" },
};
