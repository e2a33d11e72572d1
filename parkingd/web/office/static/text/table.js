/** Every text of the page. See `t` in translate.js for placeholders and plurals. */

/** @satisfies {Record<string, {en: string, de: string}>} */
export const TEXTS = {
  // The frame
  "page.car_park": { en: "Car park", de: "Parkanlage" },
  "tab.all": { en: "Views", de: "Ansichten" },
  "tab.gates": { en: "Gates", de: "Schranken" },
  "tab.plates": { en: "Known plates", de: "Kennzeichen" },
  "tab.week": { en: "Week", de: "Woche" },
  "tab.devices": { en: "Set-up", de: "Einrichtung" },
  "account.of": { en: "Account: {name}", de: "Konto: {name}" },
  "account.language": { en: "Language", de: "Sprache" },
  "account.other_language": { en: "Deutsch", de: "English" },
  "account.sign_out": { en: "Sign out", de: "Abmelden" },
  "account.sign_out.hint": {
    en: "Signing out ends the sessions of this account in all browsers.",
    de: "Das Abmelden beendet die Sitzungen dieses Kontos in allen Browsern.",
  },
  "view.waiting": { en: "Loading…", de: "Wird geladen …" },
  "view.failed": { en: "This could not be loaded", de: "Das Laden ist fehlgeschlagen" },
  "view.retry": { en: "Try again", de: "Erneut versuchen" },
  "form.add": { en: "Add", de: "Hinzufügen" },
  "form.cancel": { en: "Cancel", de: "Abbrechen" },
  "form.change": { en: "Change", de: "Ändern" },
  "form.close": { en: "Close", de: "Schließen" },
  "form.copy": { en: "Copy", de: "Kopieren" },
  "form.reason": { en: "Reason (optional)", de: "Grund (optional)" },
  "form.remove": { en: "Remove", de: "Entfernen" },
  "form.save": { en: "Save", de: "Speichern" },
  "time.today": { en: "Today", de: "Heute" },
  "time.now": { en: "just now", de: "gerade eben" },
  "time.ago": { en: "{duration} ago", de: "vor {duration}" },
  "time.seconds": { en: "{seconds} s", de: "{seconds} s" },
  "time.minutes": { en: "{minutes} min", de: "{minutes} Min." },
  "time.hours": { en: "{hours} h {minutes} min", de: "{hours} Std. {minutes} Min." },
  "time.whole_days": { en: "{days} days", de: "{days} Tage" },
  "time.days": { en: "{days} days {hours} h", de: "{days} Tage {hours} Std." },

  // The status line
  "status.title": { en: "State of the system", de: "Zustand der Anlage" },
  "status.fine": {
    en: "No warnings. One machine is running.|No warnings. All {count} machines are running.",
    de: "Keine Warnungen. Ein Rechner läuft.|Keine Warnungen. Alle {count} Rechner laufen.",
  },
  "status.lost": {
    en: "The machine does not answer. The page keeps trying.",
    de: "Der Rechner antwortet nicht. Die Seite versucht es weiter.",
  },
  "status.lost_since": {
    en: "No connection to {node} since {time}. This page is out of date.",
    de: "Seit {time} keine Verbindung zu {node}. Die Anzeige ist veraltet.",
  },
  "status.go_to": { en: "Go to {name}", de: "Zu {name}" },
  "status.details": { en: "Details", de: "Details" },
  "status.more": { en: "{count} more", de: "{count} weitere" },
  "status.warnings": { en: "Warnings", de: "Warnungen" },
  "status.no_warning": { en: "All warnings have ended.", de: "Alle Warnungen sind behoben." },
  "status.technical": { en: "For the operator", de: "Für den Betreiber (englisch)" },

  // Signing in
  "sign_in.title": { en: "Sign in to the office", de: "Im Büro anmelden" },
  "sign_in.password": { en: "Password", de: "Passwort" },
  "sign_in.password.hint": {
    en: "At least {count} characters. Three words will do.",
    de: "Mindestens {count} Zeichen. Drei Wörter genügen.",
  },
  "sign_in.remember": { en: "Stay signed in for 30 days", de: "30 Tage angemeldet bleiben" },
  "sign_in.submit": { en: "Sign in", de: "Anmelden" },
  "sign_in.choose": { en: "Choose your password", de: "Wählen Sie Ihr Passwort" },
  "sign_in.accept": { en: "Save and sign in", de: "Speichern und anmelden" },
  "sign_in.lost_password": {
    en: "No password yet, or forgotten it? Your operator can give you a link.",
    de: "Noch kein Passwort, oder vergessen? Ihr Betreiber kann Ihnen einen Link geben.",
  },
  "sign_in.no_accounts": {
    en: "There is no account yet. On one of the machines, this command prints a link for the first:",
    de: "Es gibt noch kein Konto. Dieser Befehl auf einem der Rechner erzeugt den Link für das erste:",
  },
  "sign_in.certificate": {
    en: "Does the browser warn about this page?",
    de: "Warnt der Browser vor dieser Seite?",
  },
  "sign_in.certificate.hint": {
    en: "The car park makes its own certificate. The warning ends when this device trusts its certificate authority. Ask your operator before you install it:",
    de: "Die Anlage stellt ihr Zertifikat selbst aus. Die Warnung entfällt, wenn dieses Gerät ihrer Zertifizierungsstelle vertraut. Fragen Sie vor der Installation Ihren Betreiber:",
  },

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

  // Known plates
  "plates.plate": { en: "Plate", de: "Kennzeichen" },
  "plates.group": { en: "Group", de: "Gruppe" },
  "plates.group.example": { en: "such as season", de: "z. B. dauerparker" },
  "plates.validity": { en: "Valid", de: "Gültig" },
  "plates.note": { en: "Note", de: "Notiz" },
  "plates.all": { en: "All", de: "Alle" },
  "plates.known": { en: "known plate", de: "bekanntes Kennzeichen" },
  "plates.blocked": { en: "blocked", de: "gesperrt" },
  "plates.no_end": { en: "no end", de: "unbefristet" },
  "plates.until": { en: "until {date}", de: "bis {date}" },
  "plates.ended": { en: "ended {date}", de: "abgelaufen am {date}" },
  "plates.from": { en: "from {date}", de: "ab {date}" },
  "plates.add": { en: "Add a plate", de: "Kennzeichen eintragen" },
  "plates.import": { en: "Import", de: "Importieren" },
  "plates.export": { en: "Download", de: "Herunterladen" },
  "plates.filter": { en: "Filter by plate or note", de: "Kennzeichen oder Notiz filtern" },
  "plates.more": { en: "Show more ({count})", de: "Weitere anzeigen ({count})" },
  "plates.none": { en: "No known plates yet", de: "Noch keine Kennzeichen" },
  "plates.none.hint": {
    en: "Add season tickets, staff and blocked plates one by one, or import a spreadsheet.",
    de: "Tragen Sie Dauerparker, Personal und Sperren einzeln ein, oder importieren Sie eine Tabelle.",
  },
  "plates.no_match": { en: "No entry matches", de: "Kein Eintrag passt" },
  "plates.last_day": { en: "Last valid day", de: "Letzter gültiger Tag" },
  "plates.first_day": { en: "First valid day", de: "Erster gültiger Tag" },
  "plates.block": { en: "Block this plate", de: "Dieses Kennzeichen sperren" },
  "plates.terms": { en: "Start, days, hours and permit", de: "Beginn, Tage, Zeiten und Ausweis" },
  "plates.days": { en: "Days", de: "Tage" },
  "plates.hours": { en: "Hours", de: "Zeiten" },
  "plates.permit": { en: "Shared permit", de: "Gemeinsamer Ausweis" },
  "plates.saved": { en: "{plate} has been saved.", de: "{plate} wurde gespeichert." },
  "plates.remove": { en: "Take off the list", de: "Von der Liste nehmen" },
  "plates.remove.question": {
    en: "{plate} will be treated like any other visitor.",
    de: "{plate} wird dann wie jeder andere Besucher behandelt.",
  },
  "plates.removed": {
    en: "{plate} has been taken off the list.",
    de: "{plate} wurde von der Liste genommen.",
  },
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
  "import.dates": { en: "Dates in the file", de: "Datumsangaben in der Datei" },
  "import.dates.detect": { en: "Detect the order", de: "Reihenfolge erkennen" },
  "import.dates.dmy": { en: "Day first: 31/12/2027", de: "Tag zuerst: 31.12.2027" },
  "import.dates.mdy": { en: "Month first: 12/31/2027", de: "Monat zuerst: 12/31/2027" },
  "import.deny": { en: "Block every plate in the file", de: "Alle Kennzeichen der Datei sperren" },
  "import.question": {
    en: "The file can be read in more than one way. Which is right?",
    de: "Die Datei lässt sich auf mehrere Arten lesen. Was trifft zu?",
  },
  "import.column": { en: "Column “{name}”: {meaning}", de: "Spalte „{name}“: {meaning}" },
  "import.word": { en: "“{name}”: {meaning}", de: "„{name}“: {meaning}" },
  "import.means.plate": { en: "plate", de: "Kennzeichen" },
  "import.means.region": { en: "region", de: "Region" },
  "import.means.access": { en: "allowed or blocked", de: "erlaubt oder gesperrt" },
  "import.means.group": { en: "group", de: "Gruppe" },
  "import.means.reason": { en: "note", de: "Notiz" },
  "import.means.from": { en: "valid from", de: "gültig ab" },
  "import.means.until": { en: "valid until", de: "gültig bis" },
  "import.means.days": { en: "days", de: "Tage" },
  "import.means.hours": { en: "hours", de: "Zeiten" },
  "import.means.zone": { en: "time zone", de: "Zeitzone" },
  "import.means.permit": { en: "shared permit", de: "gemeinsamer Ausweis" },
  "import.means.allow": { en: "these cars may come in", de: "diese Fahrzeuge dürfen einfahren" },
  "import.means.deny": { en: "these cars are blocked", de: "diese Fahrzeuge sind gesperrt" },
  "import.means.ignore": { en: "leave out", de: "auslassen" },
  "import.preview": { en: "Preview", de: "Vorschau" },
  "import.found": {
    en: "The file has {count} plate.|The file has {count} plates.",
    de: "Die Datei enthält {count} Kennzeichen.",
  },
  "import.blocked": {
    en: "{count} will be blocked.",
    de: "Davon wird {count} gesperrt.|Davon werden {count} gesperrt.",
  },
  "import.kept": {
    en: "Plates that are not in the file stay on the list.",
    de: "Kennzeichen, die nicht in der Datei stehen, bleiben auf der Liste.",
  },
  "import.columns": { en: "Columns: {columns}.", de: "Spalten: {columns}." },
  "import.unused": { en: "Not used: {columns}.", de: "Nicht verwendet: {columns}." },
  "import.further": { en: "And {count} more.", de: "Und {count} weitere." },
  "import.nothing": {
    en: "The file has no plate that can be imported",
    de: "Die Datei enthält kein importierbares Kennzeichen",
  },
  "import.failed": {
    en: "{count} line is left out|{count} lines are left out",
    de: "{count} Zeile wird ausgelassen|{count} Zeilen werden ausgelassen",
  },
  "import.line": { en: "Line {line}: {reason}", de: "Zeile {line}: {reason}" },
  "import.confirm": {
    en: "Import {count} plate|Import {count} plates",
    de: "{count} Kennzeichen importieren",
  },
  "import.done": {
    en: "Imported: {accepted}. Unchanged: {skipped}.",
    de: "Importiert: {accepted}. Unverändert: {skipped}.",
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

  // Set-up: devices
  "setup.devices": { en: "Devices", de: "Geräte" },
  "setup.access": { en: "Access", de: "Zugang" },
  "setup.machines": { en: "Machines", de: "Rechner" },
  "setup.settings": { en: "Settings", de: "Einstellungen" },
  "setup.operators_only": {
    en: "Only an operator can change the set-up",
    de: "Nur ein Betreiber kann die Einrichtung ändern",
  },
  "device.camera": { en: "Camera", de: "Kamera" },
  "device.barrier": { en: "Barrier", de: "Schranke" },
  "device.sign": { en: "Sign", de: "Anzeige" },
  "device.broker": { en: "MQTT broker", de: "MQTT-Broker" },
  "device.others": { en: "Other devices", de: "Weitere Geräte" },
  "device.others.hint": {
    en: "Signs, an MQTT broker and cameras with a format of their own are set up in the device file.",
    de: "Anzeigen, ein MQTT-Broker und Kameras mit eigenem Format werden in der Gerätedatei eingerichtet.",
  },
  "device.none_here": { en: "No devices", de: "Keine Geräte" },
  "device.none.hint": {
    en: "Add the camera that reads the plates, and the relay that opens the barrier.",
    de: "Tragen Sie die Kamera und das Relais der Schranke ein.",
  },
  "device.state": { en: "State", de: "Zustand" },
  "device.state_unknown": {
    en: "State of the devices not known",
    de: "Zustand der Geräte unbekannt",
  },
  "device.state.ok": { en: "working", de: "in Ordnung" },
  "device.state.partly": { en: "partly failing", de: "teilweise gestört" },
  "device.state.failed": { en: "failing", de: "gestört" },
  "device.state.refused": { en: "refused", de: "abgelehnt" },
  "device.state.silent": { en: "silent", de: "meldet sich nicht" },
  "device.state.waiting": { en: "waiting", de: "wartet" },
  "device.state.reads_badly": { en: "reads badly", de: "liest schlecht" },
  "device.state.wrong_clock": { en: "wrong clock", de: "Uhr geht falsch" },
  "device.state.unreachable": { en: "not known", de: "unbekannt" },
  "device.state.unknown": { en: "not known", de: "unbekannt" },
  "device.unreadable": { en: "Unreadable plates", de: "Unlesbare Kennzeichen" },
  "device.unmatched": { en: "Exits without an entry", de: "Ausfahrten ohne Einfahrt" },
  "device.of_cars": {
    en: "{percent}% of 1 car in 24 hours|{percent}% of {count} cars in 24 hours",
    de: "{percent} % von 1 Fahrzeug in 24 Stunden|{percent} % von {count} Fahrzeugen in 24 Stunden",
  },
  "device.of_exits": {
    en: "{percent}% of 1 exit in 24 hours|{percent}% of {count} exits in 24 hours",
    de: "{percent} % von 1 Ausfahrt in 24 Stunden|{percent} % von {count} Ausfahrten in 24 Stunden",
  },
  "device.ignored": { en: "Ignored readings", de: "Ignorierte Lesungen" },
  "device.ignored.row": { en: "{why}: {count}, last {time}", de: "{why}: {count}, zuletzt {time}" },
  "device.ignored.filtered": { en: "Left out by the filter", de: "Vom Filter ausgeschlossen" },
  "device.ignored.parked": { en: "Parked car", de: "Geparktes Fahrzeug" },
  "device.ignored.out_of_sight": { en: "Car no longer in view", de: "Fahrzeug nicht mehr im Bild" },
  "device.ignored.wrong_way": { en: "Against the lane", de: "Gegen die Fahrtrichtung" },
  "device.ignored.late": { en: "Message too late", de: "Meldung zu spät" },
  "device.ignored.opposite_direction": {
    en: "Rear plate, or reversing",
    de: "Heckkennzeichen oder Rückwärtsfahrt",
  },
  "device.ignored.standing": { en: "Car stays in view", de: "Fahrzeug bleibt im Bild" },
  "device.ignored.superseded": { en: "Outdated message", de: "Überholte Meldung" },
  "device.ignored.passage_ended": { en: "Car has driven on", de: "Fahrzeug ist weitergefahren" },
  "device.format": { en: "Format", de: "Format" },
  "device.format.own": { en: "a format of its own", de: "eigenes Format" },
  "device.kind": { en: "Make and address", de: "Typ und Adresse" },
  "device.posts_to": { en: "Sends to", de: "Sendet an" },
  "device.no_api": {
    en: "This machine takes no messages from cameras: start it with --api.",
    de: "Dieser Rechner nimmt keine Kamerameldungen an: Starten Sie ihn mit --api.",
  },
  "device.local_api": {
    en: "Only programs on this machine can reach this address.",
    de: "Nur Programme auf diesem Rechner erreichen diese Adresse.",
  },
  "device.last_heard": { en: "Last heard", de: "Letzter Kontakt" },
  "device.heard_from": {
    en: "{time}, from {sender} at {node}",
    de: "{time}, von {sender} an {node}",
  },
  "device.never": { en: "never", de: "nie" },
  "device.last_car": { en: "Last car", de: "Letztes Fahrzeug" },
  "device.last_refusal": { en: "Last refusal", de: "Letzte Ablehnung" },
  "device.last_message": { en: "Last message", de: "Letzte Meldung" },
  "device.camera.test": {
    en: "To test the camera, drive a car past it: its message appears here. Its password is a camera token, which you make under Access.",
    de: "Fahren Sie zum Test ein Fahrzeug vor: Die Meldung erscheint hier. Das Passwort der Kamera ist ein Kamera-Token, das Sie unter Zugang erzeugen.",
  },
  "device.reached_from": { en: "From each machine", de: "Von jedem Rechner" },
  "device.unreached": {
    en: "No machine reaches this device. Check its power, its cable, its address and its password.",
    de: "Kein Rechner erreicht dieses Gerät. Prüfen Sie Strom, Kabel, Adresse und Passwort.",
  },
  "device.test": { en: "Test the connection", de: "Verbindung testen" },
  "device.test.passed": {
    en: "The machine reaches the barrier.|All {count} machines reach the barrier.",
    de: "Der Rechner erreicht die Schranke.|Alle {count} Rechner erreichen die Schranke.",
  },
  "device.test.failed": {
    en: "The barrier is not reached from {nodes}.",
    de: "Die Schranke ist von {nodes} aus nicht erreichbar.",
  },
  "device.open_once": { en: "Open once", de: "Einmal öffnen" },
  "device.add": { en: "Add devices", de: "Geräte eintragen" },
  "device.change": { en: "Change the devices", de: "Geräte ändern" },
  "device.no_device": { en: "none", de: "keine" },
  "device.direction": { en: "Direction", de: "Richtung" },
  "device.direction.in": { en: "Entry", de: "Einfahrt" },
  "device.direction.out": { en: "Exit", de: "Ausfahrt" },
  "device.direction.both": { en: "Both ways", de: "Beide Richtungen" },
  "device.host": { en: "Address", de: "Adresse" },
  "device.relay": { en: "Relay (optional)", de: "Relais (optional)" },
  "device.user": { en: "User (optional)", de: "Benutzer (optional)" },
  "device.password.hint": { en: "Leave empty to keep it.", de: "Leer lassen, um es zu behalten." },
  "device.open_only": {
    en: "The relay is wired to an input that only opens",
    de: "Das Relais liegt an einem Eingang, der nur öffnet",
  },
  "device.open_only.hint": {
    en: "On a step-by-step input, a second pulse would stop or close the barrier.",
    de: "An einem Impulseingang würde ein zweiter Impuls die Schranke anhalten oder schließen.",
  },
  "device.edit_file": { en: "Edit the device file", de: "Gerätedatei bearbeiten" },
  "device.edit_file.hint": {
    en: "A table that you delete removes its device. Stored passwords are kept.",
    de: "Eine gelöschte Tabelle entfernt ihr Gerät. Gespeicherte Passwörter bleiben erhalten.",
  },
  "device.changes": { en: "These devices will change", de: "Diese Geräte werden geändert" },
  "device.added": { en: "added", de: "neu" },
  "device.changed": { en: "changed", de: "geändert" },
  "device.removed": { en: "removed", de: "entfernt" },
  "device.unchanged": { en: "Nothing has changed.", de: "Nichts wurde geändert." },
  "device.apply": { en: "Apply", de: "Übernehmen" },
  "device.applied": { en: "The devices have been saved.", de: "Die Geräte wurden gespeichert." },

  // Set-up: access and machines
  "role.operator": { en: "Operator", de: "Betreiber" },
  "role.operator.hint": {
    en: "May do everything, including the set-up.",
    de: "Darf alles, auch die Einrichtung.",
  },
  "role.attendant": { en: "Attendant", de: "Aufsicht" },
  "role.attendant.hint": {
    en: "Opens gates, corrects cars and keeps the known plates.",
    de: "Öffnet Schranken, korrigiert Fahrzeuge und pflegt die Kennzeichenliste.",
  },
  "role.read": { en: "Viewer", de: "Nur lesen" },
  "role.read.hint": {
    en: "Sees cars and numbers, and changes nothing.",
    de: "Sieht Fahrzeuge und Zahlen, ändert nichts.",
  },
  "role.lane": { en: "Camera", de: "Kamera" },
  "role.lane.hint": {
    en: "Reports cars, and sees no other plates.",
    de: "Meldet Fahrzeuge und sieht keine anderen Kennzeichen.",
  },
  "access.users": { en: "People", de: "Personen" },
  "access.tokens": { en: "Cameras and programs", de: "Kameras und Programme" },
  "access.name": { en: "Name", de: "Name" },
  "access.name.hint": {
    en: "Letters, digits and . _ @ - without spaces.",
    de: "Buchstaben ohne Umlaute, Ziffern und . _ @ - ohne Leerzeichen.",
  },
  "access.role": { en: "Role", de: "Rolle" },
  "access.you": { en: "you", de: "Sie" },
  "access.unnamed": { en: "no name", de: "ohne Namen" },
  "access.password_set": { en: "chosen", de: "gewählt" },
  "access.password_missing": { en: "not chosen yet", de: "noch nicht gewählt" },
  "access.source": { en: "Valid at", de: "Gilt auf" },
  "access.source.file": { en: "this machine (token file)", de: "diesem Rechner (Token-Datei)" },
  "access.source.replicated": { en: "all machines", de: "allen Rechnern" },
  "access.add_user": { en: "Add a person", de: "Person hinzufügen" },
  "access.add_token": { en: "Make a token", de: "Token erzeugen" },
  "access.no_tokens": { en: "No tokens yet", de: "Noch keine Tokens" },
  "access.no_tokens.hint": {
    en: "A token is the password of a camera or a program.",
    de: "Ein Token ist das Passwort einer Kamera oder eines Programms.",
  },
  "access.link": { en: "Give this link to {name}", de: "Geben Sie {name} diesen Link" },
  "access.link.hint": {
    en: "It works once, within an hour, and asks for a new password.",
    de: "Er gilt einmal und eine Stunde lang, und fragt nach einem neuen Passwort.",
  },
  "access.token": { en: "The new token", de: "Das neue Token" },
  "access.token.hint": {
    en: "Enter it as the password of the camera or program. It is shown only now.",
    de: "Tragen Sie es als Passwort der Kamera oder des Programms ein. Es wird nur jetzt angezeigt.",
  },
  "access.reset": { en: "Reset", de: "Zurücksetzen" },
  "access.reset.question": {
    en: "The password of {name} stops working, and you get a link for a new one.",
    de: "Das Passwort von {name} wird ungültig, und Sie erhalten einen Link für ein neues.",
  },
  "access.remove.question": {
    en: "{name} loses access on all machines. This cannot be undone.",
    de: "{name} verliert den Zugang auf allen Rechnern. Das lässt sich nicht rückgängig machen.",
  },
  "access.removed": { en: "{name} has been removed.", de: "{name} wurde entfernt." },
  "machine.alive": { en: "running", de: "läuft" },
  "machine.suspect": { en: "not answering", de: "antwortet nicht" },
  "machine.dead": { en: "down", de: "ausgefallen" },
  "machine.left": { en: "stopped", de: "beendet" },
  "machine.version": { en: "Version", de: "Version" },
  "machine.hint": {
    en: "Every machine has the whole record. If one fails, the others serve its gates.",
    de: "Jeder Rechner hat alle Daten. Fällt einer aus, übernehmen die anderen seine Schranken.",
  },
  "machine.add": { en: "Add a machine", de: "Rechner hinzufügen" },
  "machine.invite": { en: "Make an invitation", de: "Einladung erzeugen" },
  "machine.invitation": {
    en: "Run this command on the new machine. It is valid until {until}.",
    de: "Führen Sie diesen Befehl auf dem neuen Rechner aus. Er gilt bis {until}.",
  },
  "machine.invitation.secret": {
    en: "The invitation holds the secret of the car park. Treat it like a password.",
    de: "Die Einladung enthält das Geheimnis der Anlage. Behandeln Sie sie wie ein Passwort.",
  },
  "machine.forget.question": {
    en: "Remove {name} only if it will not return. The others then stop waiting for it.",
    de: "Entfernen Sie {name} nur, wenn der Rechner nicht zurückkommt. Die anderen warten dann nicht mehr auf ihn.",
  },

  // Set-up: settings
  "settings.general": { en: "Car park", de: "Anlage" },
  "settings.gate_names": { en: "Names of the gates", de: "Namen der Schranken" },
  "settings.groups": { en: "Reserved spaces", de: "Reservierte Plätze" },
  "settings.groups.hint": {
    en: "Visitors cannot take the spaces that are reserved for a group of known plates.",
    de: "Plätze, die für eine Gruppe reserviert sind, bleiben für Besucher gesperrt.",
  },
  "settings.no_groups": { en: "No spaces are reserved", de: "Keine Plätze reserviert" },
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
    en: "A blocked plate is always denied.",
    de: "Ein gesperrtes Kennzeichen wird immer abgewiesen.",
  },
  "choice.admit.all": { en: "Everybody", de: "Alle" },
  "choice.admit.known": { en: "Only known plates", de: "Nur bekannte Kennzeichen" },
  "setting.near-match": { en: "Misread known plates", de: "Falsch gelesene Kennzeichen" },
  "setting.near-match.hint": {
    en: "When a reading counts as the only known plate that is like it.",
    de: "Wann eine Lesung als das einzige ähnliche Kennzeichen der Liste gilt.",
  },
  "choice.near-match.off": { en: "Never", de: "Nie" },
  "choice.near-match.look-alikes": {
    en: "If only O and 0 or the like differ",
    de: "Wenn nur O und 0 o. Ä. abweichen",
  },
  "choice.near-match.on": {
    en: "Also if one character is wrong",
    de: "Auch bei einem falschen Zeichen",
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
    en: "After this time a visitor is probably gone. It has no effect if all recorded cars count.",
    de: "Danach gilt ein Besucher als wohl ausgefahren. Ohne Wirkung, wenn alle erfassten Fahrzeuge zählen.",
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

  // The codes of errors
  "error.no_answer": {
    en: "The machine did not answer. Check whether this has taken effect before you try again.",
    de: "Der Rechner hat nicht geantwortet. Prüfen Sie vor einem neuen Versuch, ob die Aktion gewirkt hat.",
  },
  "error.usage": { en: "{reason}", de: "Die Eingabe wurde abgelehnt: {reason}" },
  "error.too_large": { en: "The file is larger than 1 MB.", de: "Die Datei ist größer als 1 MB." },
  "error.wrong_password": {
    en: "The name or the password is wrong.",
    de: "Name oder Passwort ist falsch.",
  },
  "error.too_many_attempts": {
    en: "Too many attempts. Wait a moment, and try again.",
    de: "Zu viele Versuche. Warten Sie kurz, und versuchen Sie es erneut.",
  },
  "error.weak_password": {
    en: "This password is too easy to guess. Choose a longer one.",
    de: "Dieses Passwort ist zu leicht zu erraten. Wählen Sie ein längeres.",
  },
  "error.invalid_link": {
    en: "This link has expired or has been used. Ask your operator for a new one.",
    de: "Dieser Link ist abgelaufen oder wurde schon benutzt. Bitten Sie Ihren Betreiber um einen neuen.",
  },
  "error.unauthorized": {
    en: "Your session has ended. Sign in again.",
    de: "Ihre Sitzung ist beendet. Melden Sie sich erneut an.",
  },
  "error.forbidden": { en: "Your role does not allow this.", de: "Ihre Rolle erlaubt das nicht." },
  "error.invalid_plate": {
    en: "This is not a valid plate.",
    de: "Das ist kein gültiges Kennzeichen.",
  },
  "error.not_inside": {
    en: "The car is no longer inside.",
    de: "Das Fahrzeug ist nicht mehr anwesend.",
  },
  "error.already_inside": {
    en: "A car with this plate is inside already.",
    de: "Ein Fahrzeug mit diesem Kennzeichen ist schon anwesend.",
  },
  "error.in_conflict": {
    en: "This plate is recorded more than once. End the wrong stay first.",
    de: "Dieses Kennzeichen ist mehrfach erfasst. Beenden Sie zuerst den falschen Aufenthalt.",
  },
  "error.exit_settled": {
    en: "This exit has been given to another car.",
    de: "Diese Ausfahrt wurde schon einem anderen Fahrzeug zugeordnet.",
  },
  "error.not_listed": {
    en: "The plate is no longer on the list.",
    de: "Das Kennzeichen steht nicht mehr auf der Liste.",
  },
  "error.list_full": {
    en: "The list of known plates is full.",
    de: "Die Kennzeichenliste ist voll.",
  },
  "error.barrier_failed": {
    en: "The barrier did not answer. Check whether it is up.",
    de: "Die Schranke hat nicht geantwortet. Prüfen Sie, ob sie offen ist.",
  },
  "error.not_ready": {
    en: "The machine is still starting. Try again in a moment.",
    de: "Der Rechner startet noch. Versuchen Sie es gleich erneut.",
  },
  "error.draining": {
    en: "The machine is stopping. Try again in a moment.",
    de: "Der Rechner wird beendet. Versuchen Sie es gleich erneut.",
  },
  "error.overloaded": {
    en: "The machine is busy. Try again in a moment.",
    de: "Der Rechner ist ausgelastet. Versuchen Sie es gleich erneut.",
  },
  "error.timed_out": {
    en: "This took too long. Check whether it has taken effect.",
    de: "Das hat zu lange gedauert. Prüfen Sie, ob die Aktion gewirkt hat.",
  },
  "error.no_majority": {
    en: "Too few machines are reachable to do this.",
    de: "Dafür sind zu wenige Rechner erreichbar.",
  },
  "error.old_member": {
    en: "One of the machines has a version that cannot do this. Upgrade it first.",
    de: "Ein Rechner hat eine Version, die das nicht kann. Aktualisieren Sie ihn zuerst.",
  },

  // The codes of warnings
  "warning.count_drifting": {
    en: "Cars that have left still seem to count. Change the settings “Counting” and “Missed exits”.",
    de: "Ausgefahrene Fahrzeuge zählen wohl noch. Ändern Sie die Einstellungen „Zählweise“ und „Fehlende Ausfahrten“.",
  },
  "warning.long_stays": {
    en: "Many cars stay longer than {hours} hours. Raise the setting “Longest usual stay”.",
    de: "Viele Fahrzeuge parken länger als {hours} Stunden. Erhöhen Sie die Einstellung „Längste übliche Parkdauer“.",
  },
  "warning.no_exits": {
    en: "The car park counts as full, and no exit was recorded. Check the exit camera, or the setting “Longest usual stay”.",
    de: "Alle Plätze gelten als belegt, und keine Ausfahrt wurde erfasst. Prüfen Sie die Kamera oder die Einstellung „Längste übliche Parkdauer“.",
  },
  "warning.overbooked": {
    en: "More cars are counted than there are spaces. Check the count.",
    de: "Es sind mehr Fahrzeuge gezählt, als es Plätze gibt. Prüfen Sie den Zähler.",
  },
  "warning.plate_conflict": {
    en: "{count} plate is inside more than once.|{count} plates are inside more than once.",
    de: "{count} Kennzeichen ist mehrfach anwesend.|{count} Kennzeichen sind mehrfach anwesend.",
  },
  "warning.gates_unowned": {
    en: "No machine serves these gates: {gates}.",
    de: "Kein Rechner bedient diese Schranken: {gates}.",
  },
  "warning.gates_contested": {
    en: "Two machines serve the same gate. Check the network.",
    de: "Zwei Rechner bedienen dieselbe Schranke. Prüfen Sie das Netzwerk.",
  },
  "warning.gate_held_open": { en: "{gate} is held open.", de: "{gate} wird offen gehalten." },
  "warning.gate_closed": { en: "{gate} is closed.", de: "{gate} ist gesperrt." },
  "warning.barrier_failed": {
    en: "{gate}: the barrier does not answer. Check its power and its cable.",
    de: "{gate}: Die Schranke antwortet nicht. Prüfen Sie Strom und Kabel.",
  },
  "warning.device_failed": {
    en: "The device {name} does not answer.",
    de: "Das Gerät {name} antwortet nicht.",
  },
  "warning.camera_silent": {
    en: "The camera {name} is silent. Check its power and its cable.",
    de: "Die Kamera {name} meldet sich nicht. Prüfen Sie Strom und Kabel.",
  },
  "warning.camera_refused": {
    en: "The messages of a camera are refused. Tell your operator.",
    de: "Die Meldungen einer Kamera werden abgelehnt. Informieren Sie den Betreiber.",
  },
  "warning.camera_unreadable": {
    en: "The camera {name} reads far fewer plates than before. Is it dirty, snowed over or turned?",
    de: "Die Kamera {name} liest viel weniger Kennzeichen als bisher. Ist sie verschmutzt, verschneit oder verdreht?",
  },
  "warning.camera_unmatched": {
    en: "Many exits at the camera {name} match no car inside. Check it, and the cameras at the entrances.",
    de: "Viele Ausfahrten an der Kamera {name} passen zu keiner Einfahrt. Prüfen Sie diese Kamera und die an den Einfahrten.",
  },
  "warning.camera_clock": {
    en: "The clock of the camera {name} is wrong.",
    de: "Die Uhr der Kamera {name} geht falsch.",
  },
  "warning.member_missing": {
    en: "The machine {name} is down. The others serve its gates.",
    de: "Der Rechner {name} ist ausgefallen. Die anderen übernehmen seine Schranken.",
  },
  "warning.member_flapping": {
    en: "The machine {name} fails again and again.",
    de: "Der Rechner {name} fällt immer wieder aus.",
  },
  "warning.spaces_reserved": {
    en: "Some spaces are held for the machine {name}, which is down.",
    de: "Einige Plätze sind für den ausgefallenen Rechner {name} zurückgehalten.",
  },
  "warning.isolated": {
    en: "This machine cannot reach the others. Its numbers may be incomplete.",
    de: "Dieser Rechner erreicht die anderen nicht. Seine Zahlen können unvollständig sein.",
  },
  "warning.clock_skew": {
    en: "The clock of the machine {name} differs.",
    de: "Die Uhr des Rechners {name} weicht ab.",
  },
  "warning.storage_failed": {
    en: "This machine cannot write to its disk. Tell your operator.",
    de: "Dieser Rechner kann nicht auf seinen Datenträger schreiben. Informieren Sie den Betreiber.",
  },
  "warning.disk_failing": {
    en: "The disk of this machine is failing. Tell your operator.",
    de: "Der Datenträger dieses Rechners ist gestört. Informieren Sie den Betreiber.",
  },
  "warning.member_disk_failing": {
    en: "The disk of the machine {name} is failing.",
    de: "Der Datenträger des Rechners {name} ist gestört.",
  },
  "warning.slow_disk": {
    en: "The disk of this machine is slow, so cars have to wait.",
    de: "Der Datenträger dieses Rechners ist langsam, daher müssen Fahrzeuge warten.",
  },
  "warning.certificate_expiring": {
    en: "A certificate expires on {date}.",
    de: "Ein Zertifikat läuft am {date} ab.",
  },
  "warning.certificate_expired": {
    en: "A certificate expired on {date}.",
    de: "Ein Zertifikat ist am {date} abgelaufen.",
  },
  "warning.configuration_differs": {
    en: "The setting {key} differs from the configuration of this machine.",
    de: "Die Einstellung {key} weicht von der Konfiguration dieses Rechners ab.",
  },
  "warning.setting_dropped": {
    en: "Two records were merged. Check the setting {key}.",
    de: "Zwei Datenbestände wurden zusammengeführt. Prüfen Sie die Einstellung {key}.",
  },
  "warning.access_merged": {
    en: "A merged record has brought these accounts or tokens: {names}. Check them.",
    de: "Ein zusammengeführter Datenbestand enthielt diese Konten oder Token: {names}. Prüfen Sie sie.",
  },
  "warning.access_unconfirmed": {
    en: "This record comes from a backup. An operator has to confirm its accounts.",
    de: "Dieser Datenbestand stammt aus einer Sicherung. Ein Betreiber muss die Konten bestätigen.",
  },
  "warning.no_peer_found": {
    en: "This machine has not found the others.",
    de: "Dieser Rechner hat die anderen nicht gefunden.",
  },
  "warning.inviter_not_found": {
    en: "This machine cannot reach the one that invited it.",
    de: "Dieser Rechner erreicht den einladenden Rechner nicht.",
  },
  "warning.peer_rejected": {
    en: "The secret or the cluster name differs at {names}.",
    de: "Das Geheimnis oder der Clustername weicht ab bei {names}.",
  },
  "warning.one_way_link": {
    en: "This machine does not hear {name}. Check the network.",
    de: "Dieser Rechner empfängt nichts von {name}. Prüfen Sie das Netzwerk.",
  },
  "warning.port_unreachable": {
    en: "This machine cannot connect to {name}. Check the firewall.",
    de: "Dieser Rechner kann sich nicht mit {name} verbinden. Prüfen Sie die Firewall.",
  },
  "warning.own_port_unreachable": {
    en: "Other machines cannot connect to this one. Check the firewall.",
    de: "Andere Rechner können sich nicht mit diesem verbinden. Prüfen Sie die Firewall.",
  },
  "warning.name_conflict": {
    en: "Two machines have the name {name}.",
    de: "Zwei Rechner heißen {name}.",
  },
  "warning.name_taken": {
    en: "Another machine has the name {name}, so this one serves no gate.",
    de: "Ein anderer Rechner heißt bereits {name}, daher bedient dieser keine Schranke.",
  },
  "warning.snapshot_stalled": {
    en: "The transfer from {name} has stalled. Check the network.",
    de: "Die Übertragung von {name} stockt. Prüfen Sie das Netzwerk.",
  },
  "warning.replicas_differ": {
    en: "The record differs from that of {name}, and is being repaired.",
    de: "Der Datenbestand weicht von dem auf {name} ab und wird repariert.",
  },
  "warning.tombstones_retained": {
    en: "Old exits are kept until they reach {names}.",
    de: "Alte Ausfahrten bleiben gespeichert, bis sie {names} erreichen.",
  },
  "warning.damage_repeated": {
    en: "The data of this machine was damaged again. Replace its disk.",
    de: "Die Daten dieses Rechners waren erneut beschädigt. Ersetzen Sie den Datenträger.",
  },
  "warning.file_not_erased": {
    en: "An old file may still hold an erased plate. Tell your operator.",
    de: "Eine alte Datei kann noch ein gelöschtes Kennzeichen enthalten. Informieren Sie den Betreiber.",
  },
  "warning.disk_almost_full": {
    en: "The disk of this machine has less than {size_mb} MB free.",
    de: "Auf dem Datenträger dieses Rechners sind weniger als {size_mb} MB frei.",
  },
  "warning.backup_failed": {
    en: "The daily backup into {folder} fails.",
    de: "Die tägliche Sicherung nach {folder} schlägt fehl.",
  },
  "warning.backup_overdue": {
    en: "The daily backup into {folder} is overdue.",
    de: "Die tägliche Sicherung nach {folder} ist überfällig.",
  },
  "warning.awaiting_repair": {
    en: "Cars may be missing until the record is repaired from {names}.",
    de: "Fahrzeuge können fehlen, bis der Datenbestand von {names} repariert ist.",
  },
  "warning.record_incomplete": {
    en: "A part of the record is lost. Check the count.",
    de: "Ein Teil des Datenbestands ist verloren. Prüfen Sie den Zähler.",
  },
  "warning.few_descriptors": {
    en: "This machine has too many connections. Tell your operator.",
    de: "Dieser Rechner hat zu viele Verbindungen. Informieren Sie den Betreiber.",
  },
  "warning.reload_failed": {
    en: "A file with tokens or a certificate is unusable. Tell your operator.",
    de: "Eine Datei mit Token oder einem Zertifikat ist unbrauchbar. Informieren Sie den Betreiber.",
  },
  "warning.camera_misconfigured": {
    en: "A camera is not set up correctly. Tell your operator.",
    de: "Eine Kamera ist nicht richtig eingerichtet. Informieren Sie den Betreiber.",
  },
  "warning.device_unusable": {
    en: "This machine cannot use one of the devices. Tell your operator.",
    de: "Dieser Rechner kann eines der Geräte nicht verwenden. Informieren Sie den Betreiber.",
  },
  "warning.member_outdated": {
    en: "The machine {name} needs an upgrade, and its cars are missing here until then.",
    de: "Der Rechner {name} braucht ein Update. Bis dahin fehlen hier seine Fahrzeuge.",
  },
  "warning.replica_ids_exhausted": {
    en: "No further machine can join. Tell your operator.",
    de: "Es kann kein weiterer Rechner beitreten. Informieren Sie den Betreiber.",
  },
  "warning.unknown_events": {
    en: "This machine needs an upgrade. Its numbers may be incomplete.",
    de: "Dieser Rechner braucht ein Update. Seine Zahlen können unvollständig sein.",
  },
  "warning.unknown_admission_mode": {
    en: "This machine needs an upgrade, and serves no gate until then.",
    de: "Dieser Rechner braucht ein Update und bedient bis dahin keine Schranke.",
  },
  "warning.admission_mismatch": {
    en: "The machine at {address} is configured differently, and keeps its own record.",
    de: "Der Rechner unter {address} ist anders konfiguriert und führt einen eigenen Datenbestand.",
  },
  "warning.lot_mismatch": {
    en: "The machine {name} belongs to another car park.",
    de: "Der Rechner {name} gehört zu einer anderen Anlage.",
  },
  "warning.awaiting_share": {
    en: "This machine lets no car in until it reaches {names}.",
    de: "Dieser Rechner lässt kein Fahrzeug ein, bis er {names} erreicht.",
  },
  "warning.engine_lost": {
    en: "The shared record in etcd is lost. Tell your operator.",
    de: "Der gemeinsame Datenbestand in etcd ist verloren. Informieren Sie den Betreiber.",
  },
  "warning.engine_full": {
    en: "The storage of etcd is full. Tell your operator.",
    de: "Der Speicher von etcd ist voll. Informieren Sie den Betreiber.",
  },
  "warning.no_quorum": {
    en: "Too few machines are reachable: cars can leave, but none is let in.",
    de: "Zu wenige Rechner sind erreichbar: Ausfahrten sind möglich, Einfahrten nicht.",
  },
};
