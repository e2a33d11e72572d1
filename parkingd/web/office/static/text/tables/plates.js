/** The texts of the list of known plates. */

export const PLATES = {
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
  "plates.filter": { en: "Plate, holder, permit, note", de: "Kennzeichen, Inhaber, Ausweis" },
  "plates.more": { en: "Show more ({count})", de: "Weitere anzeigen ({count})" },
  "plates.none": { en: "No known plates yet", de: "Noch keine Kennzeichen" },
  "plates.none.hint": {
    en: "Add season tickets, staff and blocked plates one by one, or import a spreadsheet.",
    de: "Tragen Sie Dauerparker, Personal und Sperren einzeln ein, oder importieren Sie eine Tabelle.",
  },
  "plates.no_match": { en: "No entry matches", de: "Kein Eintrag passt" },
  "plates.ticket": { en: "Ticket", de: "Berechtigung" },
  "plates.booking": { en: "Booking", de: "Buchung" },
  "plates.block": { en: "Block", de: "Sperre" },
  "plates.booked": { en: "booking ({group})", de: "Buchung ({group})" },
  "plates.allow": { en: "Add a ticket", de: "Neue Berechtigung" },
  "plates.deny": { en: "Block", de: "Sperren" },
  "plates.add.blocked": { en: "Block this plate", de: "Dieses Kennzeichen sperren" },
  "plates.decides": { en: "Decides now", de: "Maßgeblich" },
  "plates.also": { en: "Also: {entry}", de: "Außerdem: {entry}" },
  "plates.further": { en: "and {count} more", de: "und {count} mehr" },
  "plates.bookings.more": {
    en: "One more booking|{count} more bookings",
    de: "Eine weitere Buchung|{count} weitere Buchungen",
  },
  "plates.allow.valid_from": { en: "First valid day", de: "Erster gültiger Tag" },
  "plates.allow.until": { en: "Last valid day", de: "Letzter gültiger Tag" },
  "plates.deny.valid_from": { en: "First blocked day", de: "Erster gesperrter Tag" },
  "plates.deny.until": { en: "Last blocked day", de: "Letzter gesperrter Tag" },
  "plates.time.valid_from": { en: "from {time}", de: "ab {time}" },
  "plates.time.until": { en: "until {time}", de: "bis {time}" },
  "plates.block.terms": { en: "Days and hours", de: "Tage und Zeiten" },
  "plates.terms": { en: "Days, hours and permit", de: "Tage, Zeiten und Ausweis" },
  "plates.days": { en: "Days", de: "Tage" },
  "plates.hours": { en: "Hours", de: "Zeiten" },
  "plates.permit": { en: "Shared permit", de: "Gemeinsamer Ausweis" },
  "plates.saved": { en: "{plate} has been saved.", de: "{plate} wurde gespeichert." },
  "plates.remove": { en: "Take off the list", de: "Von der Liste nehmen" },
  "plates.remove.question": {
    en: "This deletes all tickets, bookings and blocks of {plate}. The car will be treated like any other visitor.",
    de: "Das löscht alle Berechtigungen, Buchungen und Sperren von {plate}. Das Fahrzeug wird dann wie jeder andere Besucher behandelt.",
  },
  "plates.removed": {
    en: "{plate} has been taken off the list.",
    de: "{plate} wurde von der Liste genommen.",
  },
  "plates.holder": { en: "Holder", de: "Inhaber" },
  "plates.weekdays": { en: "Mon Tue Wed Thu Fri Sat Sun", de: "Mo Di Mi Do Fr Sa So" },
  "plates.zone": { en: "Time zone: {zone}", de: "Zeitzone: {zone}" },
  "plates.ending": { en: "Ending within {days} days:", de: "Endet binnen {days} Tagen:" },
  "plates.move": { en: "Move to another plate", de: "Kennzeichen wechseln" },
  "plates.move.new": { en: "New plate", de: "Neues Kennzeichen" },
  "plates.move.hint": {
    en: "The new plate gets all tickets and bookings. A block then applies to both plates.",
    de: "Alle Berechtigungen und Buchungen gehen auf das neue Kennzeichen über. Eine Sperre gilt dann für beide Kennzeichen.",
  },
  "plates.moved": {
    en: "{plate} now has the entries of {old}.",
    de: "{plate} hat jetzt die Einträge von {old}.",
  },
  "plates.with_permit": { en: "Permit {permit}", de: "Ausweis {permit}" },
  "plates.others": {
    en: "The holder can also enter with {plates}.",
    de: "Der Inhaber kann auch mit {plates} einfahren.",
  },
  "plates.others.block": { en: "Block these too", de: "Diese auch sperren" },
  "plates.others.end": { en: "End these too", de: "Diese auch beenden" },
  "plates.others.remove": { en: "Remove these too", de: "Diese auch entfernen" },
  "plates.others.hint": { en: "Their blocks stay.", de: "Ihre Sperren bleiben." },
  "plates.others.failed": {
    en: "This plate was saved, but not all the others. {plate}: {why}",
    de: "Dieses Kennzeichen wurde gespeichert, aber nicht alle anderen. {plate}: {why}",
  },
  "plates.others.refused": {
    en: "Nothing was saved. {plate}: {why}",
    de: "Es wurde nichts gespeichert. {plate}: {why}",
  },
  "plates.others.done": {
    en: "The same was done for {plates}.",
    de: "Dasselbe gilt für {plates}.",
  },
  "plates.expired": { en: "Expired", de: "Abgelaufen" },
  "plates.expired.remove": { en: "Remove expired entries", de: "Abgelaufene Einträge entfernen" },
  "plates.expired.question": {
    en: "One entry will be removed, with its holder and note.|{count} entries will be removed, with their holders and notes.",
    de: "Ein Eintrag wird samt Inhaber und Notiz entfernt.|{count} Einträge werden samt Inhabern und Notizen entfernt.",
  },
  "plates.expired.removed": {
    en: "One expired entry has been removed.|{count} expired entries have been removed.",
    de: "Ein abgelaufener Eintrag wurde entfernt.|{count} abgelaufene Einträge wurden entfernt.",
  },
  "plates.block.hint": {
    en: "Without dates or hours, a block applies until it is lifted. The plate's tickets stay.",
    de: "Ohne Daten und Zeiten gilt eine Sperre, bis sie aufgehoben wird. Berechtigungen bleiben erhalten.",
  },
  "plates.exists": {
    en: "{plate} is already listed, so nothing was saved yet. Change an entry, or add yours: the form keeps what you have typed.",
    de: "{plate} ist schon eingetragen, daher wurde noch nichts gespeichert. Ändern Sie einen Eintrag, oder fügen Sie Ihren hinzu: Ihre Eingaben bleiben im Formular.",
  },
  "plates.file.hint": {
    en: "An imported file has set this block. The next import may set it again.",
    de: "Diese Sperre stammt aus einer importierten Datei. Der nächste Import kann sie erneut setzen.",
  },
  "plates.booking.hint": {
    en: "With more time or another group, a booking becomes an ordinary ticket.",
    de: "Mit mehr Zeit oder einer anderen Gruppe wird eine Buchung zur gewöhnlichen Berechtigung.",
  },
  "plates.rest_stays": {
    en: "The plate's other entries stay.",
    de: "Die anderen Einträge des Kennzeichens bleiben.",
  },
  "plates.outdated": {
    en: "Somebody has changed or removed this entry meanwhile, so nothing was saved. Now: {entries}.",
    de: "Jemand hat diesen Eintrag inzwischen geändert oder entfernt, daher wurde nichts gespeichert. Jetzt: {entries}.",
  },
  "plates.unblock": { en: "Lift the block", de: "Sperre aufheben" },

  // What the barrier does now, and when that changes
  "outlook.valid": {
    en: "The barrier now accepts this car's ticket",
    de: "Die Schranke erkennt dieses Fahrzeug jetzt als berechtigt",
  },
  "outlook.blocked": {
    en: "The barrier now denies this car, because it is blocked",
    de: "Die Schranke weist dieses Fahrzeug jetzt ab, weil es gesperrt ist",
  },
  "outlook.visitor": {
    en: "The barrier now treats this car as a visitor",
    de: "Die Schranke behandelt dieses Fahrzeug jetzt als Besucher",
  },
  "outlook.shut_out": {
    en: "The barrier now denies this car, because no ticket applies and visitors may not come in",
    de: "Die Schranke weist dieses Fahrzeug jetzt ab, weil keine Berechtigung gilt und Besucher nicht einfahren dürfen",
  },
  "outlook.lasting": {
    en: "{now}, and no change is due.",
    de: "{now}; eine Änderung steht nicht an.",
  },
  "outlook.then.valid": {
    en: "{now}; from {time} its ticket applies.",
    de: "{now}; ab {time} ist es berechtigt.",
  },
  "outlook.then.blocked": {
    en: "{now}; from {time} it is blocked.",
    de: "{now}; ab {time} ist es gesperrt.",
  },
  "outlook.then.visitor": {
    en: "{now}; from {time} it counts as a visitor.",
    de: "{now}; ab {time} gilt es als Besucher.",
  },
  "outlook.then.shut_out": {
    en: "{now}; from {time} visitors may not come in.",
    de: "{now}; ab {time} dürfen Besucher nicht einfahren.",
  },
  "outlook.then.admitted": {
    en: "{now}; from {time} they may.",
    de: "{now}; ab {time} dürfen sie es.",
  },
};
