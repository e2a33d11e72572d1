/**
 * The texts of the node's warnings, by their codes. Everybody sees `warning` and `cause`, and only
 * an operator sees `remedy`. A third part of a key is the warning's value `scope` or `cause`, and
 * the code `any` gives a cause its text in all warnings.
 */

export const WARNINGS = {
  "warning.lane_down": { en: "{gate}: no car gets through.", de: "{gate}: keine Durchfahrt." },
  "warning.lane_down.untagged": {
    en: "{gate}: only cars with a tag get through.",
    de: "{gate}: Durchfahrt nur mit Transponder.",
  },
  "warning.lane_down.tagged": {
    en: "{gate}: tags do not open the barrier.",
    de: "{gate}: Transponder öffnen die Schranke nicht.",
  },
  "cause.lane_down.tagged": {
    en: "Nothing arrives from the tag reader.",
    de: "Vom Lesegerät kommen keine Meldungen.",
  },
  "remedy.lane_down.tagged": {
    en: "Check the reader and its MQTT broker.",
    de: "Prüfen Sie das Lesegerät und seinen MQTT-Broker.",
  },
  "warning.lane_down.unconfirmed": {
    en: "{gate}: cars may be waiting.",
    de: "{gate}: Möglicherweise warten Fahrzeuge.",
  },
  "cause.lane_down.unconfirmed": {
    en: "The relay does not confirm in time.",
    de: "Das Relais bestätigt nicht rechtzeitig.",
  },
  "cause.lane_down.barrier": {
    en: "The barrier cannot be operated.",
    de: "Die Schranke lässt sich nicht steuern.",
  },
  "remedy.lane_down.barrier": {
    en: "Check the power and the cable of its relay. Then test it under Set-up, Devices.",
    de: "Prüfen Sie Strom und Kabel des Relais. Testen Sie es dann unter Einrichtung, Geräte.",
  },
  "cause.lane_down.camera": {
    en: "No plates arrive from the camera.",
    de: "Die Kamera liefert keine Kennzeichen.",
  },
  "remedy.lane_down.camera": {
    en: "Check its power and its cable, and its state under Set-up, Devices.",
    de: "Prüfen Sie Strom und Kabel, und ihren Zustand unter Einrichtung, Geräte.",
  },
  "cause.lane_down.address": {
    en: "The camera reaches no machine.",
    de: "Die Kamera erreicht keinen Rechner.",
  },
  "cause.lane_down.port": {
    en: "The port for cameras does not answer.",
    de: "Der Port für Kameras antwortet nicht.",
  },
  "remedy.lane_down.port": {
    en: "Open it in the firewall of each machine.",
    de: "Öffnen Sie ihn in der Firewall jedes Rechners.",
  },
  "cause.lane_down.broker": {
    en: "The MQTT broker cannot be used.",
    de: "Der MQTT-Broker ist nicht nutzbar.",
  },
  "remedy.lane_down.broker": {
    en: "Check that it runs, and its state under Set-up, Devices.",
    de: "Prüfen Sie, ob er läuft, und seinen Zustand unter Einrichtung, Geräte.",
  },
  "cause.lane_down.nodes": {
    en: "No machine can serve this gate.",
    de: "Kein Rechner kann die Schranke bedienen.",
  },
  "remedy.lane_down": {
    en: "Start any machine that is down, and repair the other faults.",
    de: "Starten Sie ausgefallene Rechner, und beheben Sie die übrigen Störungen.",
  },
  "warning.openings_failed": {
    en: "{gate}: the relay has missed several openings, so drivers may have waited.",
    de: "{gate}: Das Relais hat mehrere Öffnungen verpasst. Möglicherweise mussten Fahrer warten.",
  },
  "fault.openings_failed": { en: "Misses openings", de: "Verpasst Öffnungen" },
  "remedy.openings_failed": {
    en: "Check its Wi-Fi signal, its plugs and its power supply.",
    de: "Prüfen Sie WLAN-Empfang, Stecker und Netzteil des Relais.",
  },
  "warning.relay_stays_on": {
    en: "{gate}: the relay stays on, so the barrier may be open to every car.",
    de: "{gate}: Das Relais bleibt eingeschaltet. Die Schranke steht möglicherweise allen offen.",
  },
  "fault.relay_stays_on": { en: "stays on", de: "bleibt eingeschaltet" },
  "remedy.relay_stays_on": {
    en: "Switch the relay off on its own page, and check that it ends each pulse itself.",
    de: "Schalten Sie das Relais auf seiner Webseite aus. Es muss jeden Impuls selbst beenden.",
  },
  "warning.openings_late": {
    en: "{gate}: the barrier stayed closed for several drivers, because the decision came too late.",
    de: "{gate}: Die Schranke blieb für mehrere Fahrer zu, weil die Entscheidung zu spät kam.",
  },
  "remedy.openings_late": {
    en: "Check the memory cards, the load and the network of the machines.",
    de: "Prüfen Sie Speicherkarten, Last und Netzwerk der Rechner.",
  },
  "warning.driver_stranded": {
    en: "{gate}: the barrier has not opened for a driver, who may be waiting.",
    de: "{gate}: Die Schranke hat für einen Fahrer nicht geöffnet, der vielleicht noch wartet.",
  },
  "warning.camera_port_blocked": {
    en: "Cameras may not reach the machine {name}.",
    de: "Kameras erreichen den Rechner {name} möglicherweise nicht.",
  },
  "remedy.camera_port_blocked": {
    en: "Open TCP port {port} in its firewall.",
    de: "Öffnen Sie den TCP-Port {port} in seiner Firewall.",
  },
  "warning.camera_unserved": {
    en: "No running machine takes the messages of the camera {name}.",
    de: "Kein laufender Rechner nimmt die Meldungen der Kamera {name} an.",
  },
  "remedy.camera_unserved": {
    en: "Start the machine that serves it, or run “parkingd install” with --api.",
    de: "Starten Sie den zuständigen Rechner, oder führen Sie „parkingd install“ mit --api aus.",
  },
  "warning.camera_unreachable": {
    en: "The camera {name} reaches only {nodes}, which is down.",
    de: "Die Kamera {name} sendet nur an den ausgefallenen Rechner {nodes}.",
  },
  "remedy.camera_unreachable": {
    en: "Start that machine. Then enter the shared address in the camera.",
    de: "Starten Sie den Rechner. Tragen Sie dann die gemeinsame Adresse in der Kamera ein.",
  },
  "warning.last_machine": {
    en: "Only {name} is left, so no machine takes over if it fails.",
    de: "Nur {name} ist übrig. Bei einem Ausfall übernimmt kein anderer Rechner.",
  },
  "remedy.last_machine": {
    en: "Add a machine under Set-up, Machines.",
    de: "Fügen Sie unter Einrichtung, Rechner einen weiteren hinzu.",
  },
  "warning.notification_partial": {
    en: "The last notification to {name} did not reach all addresses.",
    de: "Die letzte Benachrichtigung an {name} hat nicht alle Adressen erreicht.",
  },
  "remedy.notification_partial": {
    en: "Enter the recipient again under Set-up, Notifications.",
    de: "Tragen Sie den Empfänger unter Einrichtung, Meldungen neu ein.",
  },
  "warning.data_dir_lost": {
    en: "This machine cannot read its data in {folder}.",
    de: "Dieser Rechner kann seine Daten in {folder} nicht lesen.",
  },
  "remedy.data_dir_lost": {
    en: "Mount the disk again, and restart parkingd.",
    de: "Binden Sie den Datenträger wieder ein, und starten Sie parkingd neu.",
  },
  "warning.count_drifting": {
    en: "Cars that have left still seem to count. Change the advanced settings “Counting” and “Missed exits”.",
    de: "Ausgefahrene Fahrzeuge zählen wohl noch. Ändern Sie die erweiterten Einstellungen „Zählweise“ und „Fehlende Ausfahrten“.",
  },
  "warning.no_exits.silent": {
    en: "{gate} has recorded no exit for unusually long. Check its camera or loop. Then count the cars by hand, and press “Set the count”.",
    de: "{gate} hat ungewöhnlich lange keine Ausfahrt erfasst. Prüfen Sie Kamera oder Schleife. Zählen Sie dann die Fahrzeuge, und wählen Sie „Zähler korrigieren“.",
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
    en: "{gate}: the barrier cannot be operated from {nodes}.",
    de: "{gate}: Die Schranke lässt sich von {nodes} aus nicht steuern.",
  },
  "remedy.barrier_failed": {
    en: "Set-up, Devices shows why.",
    de: "Den Grund finden Sie unter Einrichtung, Geräte.",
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
    en: "The camera {name} is offline. Check the camera and Frigate.",
    de: "Die Kamera {name} ist offline. Prüfen Sie die Kamera und Frigate.",
  },
  "warning.camera_refused": {
    en: "The messages of a camera are refused.",
    de: "Die Meldungen einer Kamera werden abgelehnt.",
  },
  "remedy.camera_refused": {
    en: "Check the URL and the token in the camera. Set-up, Devices shows the refusal.",
    de: "Prüfen Sie URL und Token in der Kamera. Die Ablehnung steht unter Einrichtung, Geräte.",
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
    en: "{name} is down or cut off.",
    de: "{name} ist ausgefallen oder nicht erreichbar.",
  },
  "remedy.member_missing": {
    en: "Check the power and the network cable of that machine.",
    de: "Prüfen Sie Strom und Netzwerkkabel dieses Rechners.",
  },
  "remedy.any.local": {
    en: "That program belongs to this machine. Start it again if it has stopped.",
    de: "Das Programm gehört zu diesem Rechner. Starten Sie es neu, falls es beendet wurde.",
  },
  "remedy.any.isolation": {
    en: "The connection was cut on purpose, for a test. Look again a minute after the test has ended.",
    de: "Die Verbindung wurde für einen Test absichtlich getrennt. Sehen Sie eine Minute nach dem Ende des Tests wieder nach.",
  },
  "warning.member_flapping": {
    en: "The connection to the machine {name} keeps failing.",
    de: "Die Verbindung zum Rechner {name} bricht immer wieder ab.",
  },
  "remedy.member_flapping": {
    en: "Look for a loose network cable or power plug.",
    de: "Suchen Sie nach einem losen Netzwerkkabel oder Netzstecker.",
  },
  "warning.spaces_reserved": {
    en: "Some spaces are held for the machine {name}, which is down.",
    de: "Einige Plätze sind für den ausgefallenen Rechner {name} zurückgehalten.",
  },
  "warning.isolated": {
    en: "This machine cannot reach the others. Its numbers may be incomplete.",
    de: "Dieser Rechner erreicht die anderen nicht. Seine Zahlen können unvollständig sein.",
  },
  "warning.timetable_suspended": {
    en: "This machine does not trust its clock, so no gate opens by the timetable.",
    de: "Dieser Rechner traut seiner Uhr nicht. Der Zeitplan öffnet deshalb keine Schranke.",
  },
  "remedy.timetable_suspended": {
    en: "Have its clock set. Known plates still come in, and Hold open works without an end.",
    de: "Lassen Sie seine Uhr stellen. Bekannte Kennzeichen kommen weiterhin hinein, und Offenhalten ohne Ende funktioniert.",
  },
  "warning.clock_skew": {
    en: "The clock of the machine {name} differs.",
    de: "Die Uhr des Rechners {name} weicht ab.",
  },
  "warning.storage_failed": {
    en: "This machine cannot write to its disk.",
    de: "Dieser Rechner kann nicht auf seinen Datenträger schreiben.",
  },
  "remedy.storage_failed": {
    en: "Free some space if the disk is full. Otherwise check it.",
    de: "Schaffen Sie Platz, falls er voll ist. Prüfen Sie ihn andernfalls.",
  },
  "warning.disk_failing": {
    en: "The disk of this machine is failing.",
    de: "Der Datenträger dieses Rechners ist gestört.",
  },
  "remedy.disk_failing": {
    en: "Check the disk, and make changes on another machine until then.",
    de: "Prüfen Sie ihn, und nehmen Sie Änderungen bis dahin an einem anderen Rechner vor.",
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
  "warning.access_unconfirmed": {
    en: "This record comes from a backup. Its accounts are not confirmed yet.",
    de: "Dieser Datenbestand stammt aus einer Sicherung. Die Konten sind noch nicht bestätigt.",
  },
  "remedy.access_unconfirmed": {
    en: "Check the accounts and tokens. Then run “parkingd-ctl access confirm”.",
    de: "Prüfen Sie Konten und Token. Führen Sie dann „parkingd-ctl access confirm“ aus.",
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
    en: "An old file may still hold an erased plate.",
    de: "Eine alte Datei kann noch ein gelöschtes Kennzeichen enthalten.",
  },
  "remedy.file_not_erased": {
    en: "Check that no car is missing. Then delete {file}.",
    de: "Prüfen Sie, ob Fahrzeuge fehlen. Löschen Sie danach {file}.",
  },
  "warning.disk_almost_full": {
    en: "The disk of this machine has less than {size_mb} MB free.",
    de: "Auf dem Datenträger dieses Rechners sind weniger als {size_mb} MB frei.",
  },
  "warning.backup_failed": {
    en: "The daily backup into {folder} fails.",
    de: "Die tägliche Sicherung nach {folder} schlägt fehl.",
  },
  "warning.backup_not_erased": {
    en: "A backup may still hold an erased plate.",
    de: "Eine Sicherung kann noch ein gelöschtes Kennzeichen enthalten.",
  },
  "remedy.backup_not_erased": {
    en: "If there is a newer backup, delete {path}.",
    de: "Wenn es eine neuere Sicherung gibt, löschen Sie {path}.",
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
    en: "All or part of the record is lost. Check the count.",
    de: "Der Datenbestand ist ganz oder teilweise verloren. Prüfen Sie den Zähler.",
  },
  "warning.few_descriptors": {
    en: "This machine has too many connections.",
    de: "Dieser Rechner hat zu viele Verbindungen.",
  },
  "remedy.few_descriptors": {
    en: "Close idle connections, or raise the limit of open files.",
    de: "Schließen Sie ungenutzte Verbindungen, oder erlauben Sie mehr offene Dateien.",
  },
  "warning.python_replaced": {
    en: "After a system upgrade, parkingd must be installed again on this machine.",
    de: "Nach einem System-Upgrade muss parkingd auf diesem Rechner neu installiert werden.",
  },
  "remedy.python_replaced": {
    en: "Do it before the next restart. The technical details have the command.",
    de: "Tun Sie das vor dem nächsten Neustart. Der Befehl steht in den technischen Details.",
  },
  "warning.reload_failed": {
    en: "A file with tokens or a certificate is unusable.",
    de: "Eine Datei mit Token oder einem Zertifikat ist unbrauchbar.",
  },
  "remedy.reload_failed": {
    en: "Correct the file that the technical details name.",
    de: "Korrigieren Sie die Datei, die in den technischen Details steht.",
  },
  "warning.camera_no_standby": {
    en: "The camera {name} depends on one machine.",
    de: "Die Kamera {name} hängt von einem einzigen Rechner ab.",
  },
  "remedy.camera_no_standby": {
    en: "Enter the shared address in the camera.",
    de: "Tragen Sie die gemeinsame Adresse in der Kamera ein.",
  },
  "warning.address_unheld": {
    en: "Cameras reach no machine at {shared}.",
    de: "Kameras erreichen unter {shared} keinen Rechner.",
  },
  "warning.any.no_token": { en: "No camera can report a car.", de: "Keine Kamera kann melden." },
  "cause.any.no_token": {
    en: "The cameras have no token yet.",
    de: "Die Kameras haben noch kein Token.",
  },
  "remedy.any.no_token": {
    en: "Make one under Set-up, Access.",
    de: "Erzeugen Sie eines unter Einrichtung, Zugang.",
  },
  "cause.address_unheld": {
    en: "No machine holds the shared address.",
    de: "Kein Rechner hält die gemeinsame Adresse.",
  },
  "remedy.address_unheld": {
    en: "On each machine, check the cable and the service parkingd-address.",
    de: "Prüfen Sie an jedem Rechner das Kabel und den Dienst parkingd-address.",
  },
  "warning.address_no_standby": {
    en: "No other machine can take over the address {shared}.",
    de: "Kein anderer Rechner kann die Adresse {shared} übernehmen.",
  },
  "remedy.address_no_standby": {
    en: "On the other machines, check the cable and the service parkingd-address.",
    de: "Prüfen Sie an den anderen Rechnern das Kabel und den Dienst parkingd-address.",
  },
  "warning.address_contested": {
    en: "Several machines use the address {shared}.",
    de: "Mehrere Rechner verwenden die Adresse {shared}.",
  },
  "remedy.address_contested": {
    en: "Let firewalls and switches pass VRRP between the machines.",
    de: "Lassen Sie VRRP zwischen den Rechnern in Firewalls und Switches zu.",
  },
  "warning.camera_misconfigured": {
    en: "A camera is not set up correctly.",
    de: "Eine Kamera ist nicht richtig eingerichtet.",
  },
  "remedy.camera_misconfigured": {
    en: "Correct the setting that the technical details name.",
    de: "Korrigieren Sie die Einstellung, die in den technischen Details steht.",
  },
  "warning.device_unusable": {
    en: "This machine cannot use one of the devices.",
    de: "Dieser Rechner kann eines der Geräte nicht verwenden.",
  },
  "remedy.device_unusable": {
    en: "Enter its settings and its password again under Set-up, Devices.",
    de: "Geben Sie seine Einstellungen und sein Passwort unter Einrichtung, Geräte neu ein.",
  },
  "warning.notification_failed": {
    en: "Notifications to {name} fail.",
    de: "Benachrichtigungen an {name} schlagen fehl.",
  },
  "remedy.notification_failed": {
    en: "Set-up, Notifications shows why.",
    de: "Den Grund finden Sie unter Einrichtung, Meldungen.",
  },
  "warning.member_outdated": {
    en: "The machine {name} needs an upgrade, and its cars are missing here until then.",
    de: "Der Rechner {name} braucht ein Update. Bis dahin fehlen hier seine Fahrzeuge.",
  },
  "warning.replica_ids_low": {
    en: "The machines are restarted too often.",
    de: "Die Rechner werden zu oft neu gestartet.",
  },
  "remedy.replica_ids_low": {
    en: "Leave them on, or start all of them before the first car comes.",
    de: "Lassen Sie sie eingeschaltet, oder starten Sie alle vor dem ersten Fahrzeug.",
  },
  "warning.replica_ids_exhausted": {
    en: "No further machine can join.",
    de: "Es kann kein weiterer Rechner beitreten.",
  },
  "remedy.replica_ids_exhausted": {
    en: "Export the cars, and import them into a new car park.",
    de: "Exportieren Sie die Fahrzeuge, und importieren Sie sie in eine neue Anlage.",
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
    en: "The shared record in etcd is lost.",
    de: "Der gemeinsame Datenbestand in etcd ist verloren.",
  },
  "remedy.engine_lost": {
    en: "Read in the manual how to restore it: operate/strong.md.",
    de: "Lesen Sie im Handbuch, wie er wiederhergestellt wird: operate/strong.md.",
  },
  "warning.engine_full": {
    en: "The storage of etcd is full.",
    de: "Der Speicher von etcd ist voll.",
  },
  "remedy.engine_full": {
    en: "Read in the manual how to free space: operate/strong.md.",
    de: "Lesen Sie im Handbuch, wie Sie Platz schaffen: operate/strong.md.",
  },
  "warning.no_quorum": {
    en: "Too few machines are reachable: cars can leave, but none is let in.",
    de: "Zu wenige Rechner sind erreichbar: Ausfahrten sind möglich, Einfahrten nicht.",
  },
};
