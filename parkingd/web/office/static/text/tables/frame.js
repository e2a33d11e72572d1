/** The texts of the frame, the status line and the sign-in. */

export const FRAME = {
  // The frame
  "page.car_park": { en: "Car park", de: "Parkanlage" },
  "tab.all": { en: "Views", de: "Ansichten" },
  "tab.gates": { en: "Gates", de: "Schranken" },
  "tab.plates": { en: "Known plates", de: "Kennzeichen" },
  "tab.week": { en: "Reports", de: "Berichte" },
  "tab.devices": { en: "Set-up", de: "Einrichtung" },
  "account.of": { en: "Account: {name}", de: "Konto: {name}" },
  "account.language": { en: "Language", de: "Sprache" },
  "account.other_language": { en: "Deutsch", de: "English" },
  "account.sign_out": { en: "Sign out", de: "Abmelden" },
  "account.everywhere": { en: "Sign out on all devices", de: "Auf allen Geräten abmelden" },
  "account.everywhere.hint": {
    en: "Choose this if a device is lost.",
    de: "Wählen Sie das, wenn ein Gerät fehlt.",
  },
  "password.change": { en: "Change the password", de: "Passwort ändern" },
  "password.old": { en: "Old password", de: "Altes Passwort" },
  "password.new": { en: "New password", de: "Neues Passwort" },
  "password.show": { en: "Show the password", de: "Passwort anzeigen" },
  "password.changed": {
    en: "The password has been changed. Your other devices are signed out.",
    de: "Das Passwort ist geändert. Ihre anderen Geräte sind abgemeldet.",
  },
  "sound.title": { en: "Sound when a driver waits", de: "Ton, wenn jemand wartet" },
  "sound.paused": { en: "Allow sound", de: "Ton erlauben" },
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
    en: "No warnings. One machine is running.|No warnings. {count} machines are running.",
    de: "Keine Warnungen. Ein Rechner läuft.|Keine Warnungen. {count} Rechner laufen.",
  },
  "status.waiting": {
    en: "Waiting: {plate} · {gate}|{count} drivers wait: {plate} · {gate}",
    de: "Wartet: {plate} · {gate}|{count} Fahrzeuge warten: {plate} · {gate}",
  },
  "status.waiting.brief": { en: "Driver waits", de: "Fahrer wartet" },
  "status.tell_operator": { en: "Tell your operator.", de: "Informieren Sie den Betreiber." },
  "status.critical": { en: "Critical", de: "Kritisch" },
  "status.slow": { en: "The connection is slow.", de: "Die Verbindung ist langsam." },
  "status.offline": { en: "No connection", de: "Keine Verbindung" },
  "status.reload": { en: "Reload", de: "Neu laden" },
  "status.lost": {
    en: "There is no connection. If this lasts, reload the page.",
    de: "Keine Verbindung. Laden Sie die Seite neu, wenn das so bleibt.",
  },
  "status.lost_since": {
    en: "No connection since {time}. The browser may need to accept the certificate again.",
    de: "Seit {time} keine Verbindung. Vielleicht muss das Zertifikat neu bestätigt werden.",
  },
  "status.go_to": { en: "Go to {name}", de: "Zu {name}" },
  "status.details": { en: "Details", de: "Details" },
  "status.count": { en: "1 warning|{count} warnings", de: "1 Warnung|{count} Warnungen" },
  "status.warnings": { en: "Warnings", de: "Warnungen" },
  "status.no_warning": { en: "All warnings have ended.", de: "Alle Warnungen sind behoben." },
  "status.technical": { en: "Technical details", de: "Technische Details (englisch)" },

  "status.conflicts": {
    en: "{plates} is inside more than once.|These plates are inside more than once: {plates}",
    de: "{plates} ist mehrfach anwesend.|Diese Kennzeichen sind mehrfach anwesend: {plates}",
  },

  // A click without an answer
  "click.no_answer": { en: "No answer: {what}, {time}", de: "Keine Antwort: {what}, {time}" },
  "click.pulse_gate": { en: "“Open” at {gate}", de: "„Öffnen“ an {gate}" },
  "click.let_in": { en: "“Let in” at {gate}", de: "„Einlassen“ an {gate}" },
  "click.dismiss": { en: "“Dismiss” at {gate}", de: "„Erledigt“ an {gate}" },
  "click.set_mode": { en: "the new mode of {gate}", de: "die neue Betriebsart von {gate}" },
  "click.other": { en: "your change", de: "Ihre Änderung" },
  "click.unknown": {
    en: "It may have taken effect. You will see here what has happened, as soon as a machine answers.",
    de: "Die Aktion kann gewirkt haben. Sobald ein Rechner antwortet, sehen Sie hier, was geschehen ist.",
  },
  "click.not_opened": {
    en: "No opening has been confirmed since then. Look at the barrier.",
    de: "Seitdem wurde keine Öffnung bestätigt. Sehen Sie nach der Schranke.",
  },
  "click.waiting": {
    en: "{plate} is still shown as waiting.",
    de: "{plate} gilt noch als wartend.",
  },
  "click.last_car": {
    en: "Last car: {plate} · {what} · {time}",
    de: "Letztes Fahrzeug: {plate} · {what} · {time}",
  },
  "click.recorded": {
    en: "Your click was recorded. To do the same once more, close this message first.",
    de: "Ihre Aktion wurde erfasst. Um sie noch einmal auszuführen, schließen Sie erst diese Meldung.",
  },
  "click.not_found": {
    en: "Your click is not confirmed. You can repeat it: it counts only once.",
    de: "Ihre Aktion ist nicht bestätigt. Sie können sie wiederholen: Sie zählt nur einmal.",
  },
  "click.close": { en: "Close this message", de: "Diese Meldung schließen" },
  "click.done_before": {
    en: "Your earlier click was recorded, so nothing was done now. To do it once more, press again.",
    de: "Ihre frühere Aktion war schon erfasst, daher geschah jetzt nichts. Für ein weiteres Mal drücken Sie erneut.",
  },

  // Signing in
  "sign_in.title": { en: "Sign in to the office", de: "Im Büro anmelden" },
  "sign_in.password": { en: "Password", de: "Passwort" },
  "sign_in.password.hint": {
    en: "At least {count} characters. Three words will do.",
    de: "Mindestens {count} Zeichen. Drei Wörter genügen.",
  },
  "sign_in.pending": {
    en: "You are signed out here. The car park does not answer, so this browser ends your session when it does.",
    de: "Sie sind hier abgemeldet. Die Anlage antwortet nicht. Sobald sie antwortet, beendet dieser Browser Ihre Sitzung.",
  },
  "sign_in.ended": {
    en: "Your session has ended. That happens after 12 hours or 30 days, after signing out on another device, and when the password or the account changes.",
    de: "Ihre Sitzung ist beendet. Das geschieht nach 12 Stunden oder 30 Tagen, nach dem Abmelden auf einem anderen Gerät und wenn sich Passwort oder Konto ändern.",
  },
  "sign_in.insecure": {
    en: "Signing in needs an address that begins with https://. If there is none, ask your operator to turn on HTTPS in the proxy.",
    de: "Die Anmeldung braucht eine Adresse mit https://. Gibt es keine, muss Ihr Betreiber HTTPS im Proxy einschalten.",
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
};
