/** The texts of the node's errors and warnings. */

export const PROBLEMS = {
  // A field that is wrong
  "invalid.other": { en: "This input is not valid.", de: "Diese Eingabe ist ungültig." },
  "invalid.missing": { en: "This is required.", de: "Diese Angabe fehlt." },
  "invalid.short": { en: "At least {count} characters.", de: "Mindestens {count} Zeichen." },
  "invalid.pattern": { en: "This spelling is not valid.", de: "Diese Schreibweise ist ungültig." },
  "invalid.date": { en: "This date is not possible.", de: "Dieses Datum ist nicht möglich." },
  "invalid.number": { en: "Enter a whole number.", de: "Geben Sie eine ganze Zahl ein." },
  "invalid.low": { en: "At least {min}.", de: "Mindestens {min}." },
  "invalid.high": { en: "At most {max}.", de: "Höchstens {max}." },

  // The codes of errors
  "error.no_answer": {
    en: "There was no answer. Check whether this has taken effect before you try again.",
    de: "Es kam keine Antwort. Prüfen Sie vor einem neuen Versuch, ob die Aktion gewirkt hat.",
  },
  "error.other": { en: "This did not work.", de: "Das ist fehlgeschlagen." },
  "error.remark": { en: "There is a warning.", de: "Es gibt eine Warnung." },
  "error.name_taken": { en: "This name is taken.", de: "Dieser Name ist schon vergeben." },
  "error.unknown_name": {
    en: "This name no longer exists.",
    de: "Diesen Namen gibt es nicht mehr.",
  },
  "error.unknown_gate": { en: "There is no such gate.", de: "Diese Schranke gibt es nicht." },
  "error.member_alive": { en: "This machine is still running.", de: "Dieser Rechner läuft noch." },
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
  "warning.camera_offline": {
    en: "The camera {name} is offline. Check Frigate and its computer.",
    de: "Die Kamera {name} ist offline. Prüfen Sie Frigate und dessen Rechner.",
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
    en: "{names} has another secret, or belongs to another car park.",
    de: "{names} hat ein anderes Geheimnis oder gehört zu einer anderen Anlage.",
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
  "warning.python_replaced": {
    en: "After a system upgrade, parkingd must be installed again on this machine. Tell your operator.",
    de: "Nach einem System-Upgrade muss parkingd auf diesem Rechner neu installiert werden. Informieren Sie den Betreiber.",
  },
  "warning.reload_failed": {
    en: "A file with tokens or a certificate is unusable. Tell your operator.",
    de: "Eine Datei mit Token oder einem Zertifikat ist unbrauchbar. Informieren Sie den Betreiber.",
  },
  "warning.camera_no_standby": {
    en: "The camera {name} depends on one machine. Tell your operator.",
    de: "Die Kamera {name} hängt von einem einzigen Rechner ab. Informieren Sie den Betreiber.",
  },
  "warning.address_unheld": {
    en: "Cameras reach no machine at {shared}. Tell your operator.",
    de: "Kameras erreichen unter {shared} keinen Rechner. Informieren Sie den Betreiber.",
  },
  "warning.address_no_standby": {
    en: "No other machine can take over the address {shared}. Tell your operator.",
    de: "Kein anderer Rechner kann die Adresse {shared} übernehmen. Informieren Sie den Betreiber.",
  },
  "warning.address_contested": {
    en: "Several machines use the address {shared}. Tell your operator.",
    de: "Mehrere Rechner verwenden die Adresse {shared}. Informieren Sie den Betreiber.",
  },
  "warning.camera_misconfigured": {
    en: "A camera is not set up correctly. Tell your operator.",
    de: "Eine Kamera ist nicht richtig eingerichtet. Informieren Sie den Betreiber.",
  },
  "warning.device_unusable": {
    en: "This machine cannot use one of the devices. Tell your operator.",
    de: "Dieser Rechner kann eines der Geräte nicht verwenden. Informieren Sie den Betreiber.",
  },
  "warning.notification_failed": {
    en: "Notifications to {name} fail.",
    de: "Benachrichtigungen an {name} schlagen fehl.",
  },
  "warning.member_outdated": {
    en: "The machine {name} needs an upgrade, and its cars are missing here until then.",
    de: "Der Rechner {name} braucht ein Update. Bis dahin fehlen hier seine Fahrzeuge.",
  },
  "warning.replica_ids_low": {
    en: "The machines are restarted too often. Tell your operator.",
    de: "Die Rechner werden zu oft neu gestartet. Informieren Sie den Betreiber.",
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
