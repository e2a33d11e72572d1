"""The table of verbs as constants, because importing the table would slow parkingd-ctl down.

Generated from `parkingd.carpark.api.commands` by ``python -m tools.docs``: do not edit.
"""

# ruff: noqa: E501
# fmt: off

from typing import Final

type Row = tuple[str, str | tuple[str, ...], bool, str, str]
"""An argument: its name, its form or its choices, whether it is required, its description, and its
default."""

VERB_ROWS: Final[dict[str, tuple[str, bool, tuple[Row, ...]]]] = {
    "enter": ("Request entry for a car", True, (
        ("plate", "text", True, "The plate, in any spelling", "none"),
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("seen", "fence", False, "The greatest fence that the barrier has seen; give it when the barrier has rejected the fence of the last decision", "none"),
        ("passage", "passage", False, "The camera's id of this car at this gate; a later message with the same id corrects the plate or the direction", "none"),
        ("revision", "number", False, "A counter or timestamp that grows with each message of the passage; an older message changes nothing; default: the order of arrival", "none"),)),
    "track": ("Record that a car entered, with no admission check", True, (
        ("plate", "text", True, "The plate, in any spelling", "none"),
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("time_ms", "time", False, "The time of the event, if it is recorded late; default: now", "none"),
        ("passage", "passage", False, "The camera's id of this car at this gate; a later message with the same id corrects the plate or the direction", "none"),
        ("revision", "number", False, "A counter or timestamp that grows with each message of the passage; an older message changes nothing; default: the order of arrival", "none"),)),
    "exit": ("Record that a car left, even an unknown one", True, (
        ("plate", "text", True, "The plate, in any spelling", "none"),
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("time_ms", "time", False, "The time of the event, if it is recorded late; default: now", "none"),
        ("passage", "passage", False, "The camera's id of this car at this gate; a later message with the same id corrects the plate or the direction", "none"),
        ("revision", "number", False, "A counter or timestamp that grows with each message of the passage; an older message changes nothing; default: the order of arrival", "none"),)),
    "back_out": ("Withdraw the entry or exit of a car that turned back", True, (
        ("plate", "text", True, "The plate, in any spelling", "none"),
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("time_ms", "time", False, "The time of the event, if it is recorded late; default: now", "none"),
        ("passage", "passage", False, "The camera's id of this car at this gate; a later message with the same id corrects the plate or the direction", "none"),
        ("revision", "number", False, "A counter or timestamp that grows with each message of the passage; an older message changes nothing; default: the order of arrival", "none"),)),
    "let_in": ("Record a car despite the rules, and open the barrier", True, (
        ("plate", "text", True, "The plate, in any spelling", "none"),
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),
        ("waiting", "text", False, "Act only if this denied car is still at the gate", "none"),
        ("denied_ms", "time", False, "The time of its denial, from `office`", "none"),
        ("missed_exit", "plate", False, "Another car that has left unseen; its stay ends too, or nothing is done", "none"),)),
    "import_rows": ("Import past entries and exits; duplicate rows are skipped", False, (
        ("rows", "cars", True, "The cars", "none"),)),
    "correct": ("Correct the plate of a car that is inside", True, (
        ("old", "plate", True, "The plate that was read", "none"),
        ("new", "plate", True, "The correct plate; refused if it is already inside", "none"),)),
    "correct_to_exit": ("Turn the last entry of a car into an exit", True, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),)),
    "remove": ("Remove a car that is no longer inside", True, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),
        ("dot", "dot", False, "Only this stay from `conflicts`; default: every stay of the plate that this node knows", "none"),
        ("exit", "dot", False, "The car's exit from `unmatched`; this also settles that exit", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "forget_plate": ("Erase a plate on every node and in its backups", False, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),)),
    "vehicles": ("List the cars inside, and those probably gone", False, ()),
    "where": ("Show whether a car is inside", False, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),)),
    "search": ("Find cars by plate, holder, note or permit", False, (
        ("text", "text", True, "Part of a plate, a holder or a note; or a permit", "none"),
        ("limit", "number", False, "The maximum number of plates", "8"),)),
    "conflicts": ("List plates that are inside more than once", False, ()),
    "unmatched": ("List exits that matched no car, and similar plates", False, (
        ("dot", "dot", False, "Only the exit with this dot", "none"),)),
    "lot": ("Show how many spaces are taken and free", False, ()),
    "gates": ("List the gates and which node serves each", False, ()),
    "office": ("Show the occupancy, latest cars, devices and warnings", False, ()),
    "settings": ("Show what was set, by whom, when and why", False, ()),
    "set_spaces": ("Set the number of spaces", True, (
        ("spaces", "number", True, "Spaces of the car park", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_group_spaces": ("Set how many spaces are reserved for a group of known plates", True, (
        ("group", "text", True, "The group of known plates", "none"),
        ("spaces", "number", True, "Spaces of the group; 0: none", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_limit": ("Set how many cars of a group may use their tickets at once", True, (
        ("group", "text", True, "The group of known plates", "none"),
        ("limit", "number", False, "Cars at once; absent: no limit", "none"),
        ("spaces", "number", False, "Also set the group's spaces", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_inside": ("Correct the number of cars inside after a count by hand", True, (
        ("inside", "number", True, "The cars that were counted", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_gates": ("Set the number of gates", True, (
        ("gates", "number", True, "Gates of the car park", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_almost_full": ("Set when the car park is almost full", True, (
        ("percent", "number", True, "The occupancy, in percent, at which the state starts", "none"),
        ("clear", "number", False, "The percentage below which the state ends", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_full": ("Set when the car park is shown as full", True, (
        ("percent", "number", True, "The occupancy, in percent, at which the state starts", "none"),
        ("clear", "number", False, "The percentage below which the state ends", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_apart": ("Set how nodes admit cars during a network partition", True, (
        ("apart", ("admit", "share"), True, "The rule", "none"),
        ("current", ("admit", "share"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_reread_seconds": ("Set how long a reread counts as the same car", True, (
        ("reread_seconds", "number", True, "Seconds; 0: off", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_policy": ("Set what happens when a car that is recorded as inside arrives again", True, (
        ("policy", ("soft", "strict", "forgiving"), True, "The policy", "none"),
        ("current", ("soft", "strict", "forgiving"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_count": ("Set how the cars inside are counted", True, (
        ("count", ("listed", "likely"), True, "The rule", "none"),
        ("current", ("listed", "likely"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_stay_hours": ("Set how long a stay is sure to count under `count likely`", True, (
        ("stay_hours", "number", True, "Hours", "none"),
        ("current", "number", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_address": ("Set the address that the nodes share; `parkingd install` applies it", True, (
        ("address", "text", True, "A free IPv4 address, or none", "none"),
        ("current", "text", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_admit": ("Set which cars may come in", True, (
        ("admit", ("all", "known"), True, "The rule", "none"),
        ("days", "text", False, "The weekdays on which it applies, such as mon-fri", "none"),
        ("hours", "text", False, "The hours at which it applies, such as 06:00-19:00, or days with their own hours, such as 'mon-fri 7-19; sat 9-14'; none removes days and hours", "none"),
        ("zone", "text", False, "The time zone of days and hours; default: the lot's, or the node's", "none"),
        ("replace", "flag", False, "Permit the loss of coming holidays or of weekdays", "False"),
        ("current", ("all", "known"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_near_match": ("Set when a misread plate matches the only similar known plate", True, (
        ("near_match", ("off", "look-alikes", "damaged", "on"), True, "The rule", "none"),
        ("current", ("off", "look-alikes", "damaged", "on"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_pictures": ("Set whether the office shows the pictures that cameras send", True, (
        ("pictures", ("off", "on"), True, "The rule", "none"),
        ("current", ("off", "on"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_time_zone": ("Set the time zone of tickets, the office and reports", True, (
        ("time_zone", "text", True, "A name such as Europe/Berlin, or none", "none"),
        ("current", "text", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_title": ("Set the name of the car park in the office", True, (
        ("title", "text", True, "The name; empty: that of the cluster", "none"),
        ("current", "text", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_mode": ("Hold a gate open or closed, or return it to auto", True, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("mode", ("open", "closed", "auto"), True, "The mode", "none"),
        ("for_s", "number", False, "The seconds after which the mode ends", "none"),
        ("until_ms", "time", False, "When the mode ends", "none"),
        ("current", ("open", "closed", "auto"), False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_timetable": ("Set the weekly hours in which a gate is open or closed", True, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("mode", ("open", "closed"), True, "The mode", "none"),
        ("days", "text", False, "The weekdays on which it applies, such as mon-fri", "none"),
        ("hours", "text", False, "The hours at which it applies, such as 06:00-19:00, or days with their own hours, such as 'mon-fri 7-19; sat 9-14'; none removes days and hours", "none"),
        ("zone", "text", False, "The time zone of days and hours; default: the lot's, or the node's", "none"),
        ("replace", "flag", False, "Permit the loss of coming holidays or of weekdays", "False"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "set_holidays": ("Set the dates on which no hours admit visitors", True, (
        ("holidays", "text", True, "Dates and ranges of dates, such as 2027-12-24..2028-01-02,2028-04-14, or none", "none"),
        ("replace", "flag", False, "Permit the loss of coming holidays or of weekdays", "False"),
        ("current", "text", False, "Change the setting only if it has this value", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "pulse_gate": ("Open the barrier of a gate once", True, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),
        ("waiting", "text", False, "Act only if this denied car is still at the gate", "none"),
        ("denied_ms", "time", False, "The time of its denial, from `office`", "none"),)),
    "dismiss": ("Record that the denied driver has left the gate", True, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),
        ("waiting", "text", False, "Act only if this denied car is still at the gate", "none"),
        ("denied_ms", "time", False, "The time of its denial, from `office`", "none"),)),
    "name_gate": ("Set the display name of a gate", True, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),
        ("name", "text", True, "The name; empty: none", "none"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "devices": ("Each device, with its state at every node", False, ()),
    "devices_apply": ("Replace all devices by those of a file", False, (
        ("file", "text", True, "The TOML text", "none"),
        ("dry_run", "flag", False, "Only say what the file would change", "False"),
        ("remove", "flag", False, "Remove the devices that the file lacks", "False"),
        ("reason", "text", False, "The reason, for the journal", "none"),)),
    "devices_export": ("The devices as a file, without passwords", False, ()),
    "recipients": ("The recipients of notifications", False, ()),
    "notify_add": ("Add or replace a recipient of notifications", False, (
        ("name", "text", True, "The name that the journal shows", "none"),
        ("url", "text", True, "An Apprise URL", "none"),
        ("waiting", "flag", False, "Also report a driver who has waited 15 s at a gate, with a link to the office", "none"),
        ("blocked", "flag", False, "Also report blocked plates, and similar ones", "none"),
        ("marked", "text", False, "Also report a known plate with this word in its group or note", "none"),
        ("only_plates", "flag", False, "Send this recipient no warnings", "none"),
        ("heartbeat", "flag", False, "Send no messages, but call this HTTP URL every 2 minutes while the car park works", "none"),)),
    "notify_test": ("Send a test message from this node", False, (
        ("name", "text", True, "The name that the journal shows", "none"),)),
    "notify_remove": ("Remove a recipient of notifications", False, (
        ("name", "text", True, "The name that the journal shows", "none"),)),
    "list": ("The list of known plates", False, (
        ("group", "text", False, "The group of known plates", "none"),
        ("plate", "plate", False, "Only this car, with its `outlook`", "none"),)),
    "list_add": ("Add a ticket or a block to a plate, or change one", True, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),
        ("access", ("allow", "deny"), False, "Whether the car may come in; default: allow", "none"),
        ("until_ms", "time", False, "When the entry expires", "none"),
        ("group", "text", False, "The group of known plates", "none"),
        ("reason", "text", False, "A note", "none"),
        ("valid_from_ms", "time", False, "When the entry begins", "none"),
        ("days", "text", False, "The weekdays on which it applies, such as mon-fri", "none"),
        ("hours", "text", False, "The hours at which it applies, such as 08:00-18:00", "none"),
        ("zone", "text", False, "The time zone of days and hours; default: the lot's, or the node's", "none"),
        ("permit", "text", False, "A permit of several plates, of which one may be inside", "none"),
        ("holder", "text", False, "Whose ticket it is", "none"),
        ("merge", "flag", False, "Also change a block, the group, or a ticket that is not running", "none"),
        ("clear", ("until", "valid_from", "until,valid_from", "valid_from,until"), False, "The times to remove", "none"),
        ("period_ms", "time", False, "Only the entry with this start; a past time means the one in effect", "none"),
        ("replace", "flag", False, "Clear absent fields; drop the other tickets or blocks", "none"),
        ("keep_rest", "flag", False, "Always add an entry", "none"),
        ("only_group", "text", False, "Book for this group", "none"),)),
    "list_rows": ("Put many plates on the list of known plates", False, (
        ("rows", "plates", True, "The entries", "none"),
        ("all_or_none", "flag", False, "Store no row if one fails", "False"),)),
    "list_move": ("Give the tickets of a known plate to another plate", False, (
        ("old", "plate", True, "The listed plate", "none"),
        ("new", "plate", True, "The plate that takes its place", "none"),)),
    "list_remove": ("Take a plate off the list of known plates", False, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),
        ("period_ms", "time", False, "Only the entry with this start; a past time means the one in effect", "none"),
        ("only_group", "text", False, "Cancel only this group's booking with exactly that start", "none"),
        ("exact", "flag", False, "Keep the entries of this text with or without a region", "False"),
        ("group", "text", False, "Only the tickets of this group", "none"),)),
    "list_unblock": ("Lift the blocks of a plate", False, (
        ("plate", "plate", True, "The plate, in any spelling", "none"),
        ("period_ms", "time", False, "Only the block with exactly this start", "none"),)),
    "list_remove_expired": ("Remove a batch of expired known plates; repeat until `created` is empty", False, (
        ("group", "text", False, "The group of known plates", "none"),
        ("until_ms", "time", False, "Only those that had expired by then", "none"),)),
    "tokens": ("List the tokens of the car park and of this node's file", False, ()),
    "token_add": ("Create a token; only this response shows it", True, (
        ("name", "text", True, "The name that the journal shows", "none"),
        ("role", ("read", "lane", "attendant", "operator"), True, "What the token may do", "none"),)),
    "token_adopt": ("Replicate the tokens of a token file", False, (
        ("file", "text", True, "The text of the file", "none"),)),
    "token_remove": ("Remove every token of this name for good", False, (
        ("name", "text", True, "The name that the journal shows", "none"),)),
    "users": ("List the accounts of the office", False, ()),
    "user_add": ("Create an account, and the link that sets its password", False, (
        ("name", "text", True, "The name that the journal shows", "none"),
        ("role", ("read", "attendant", "operator"), True, "What it may do", "none"),)),
    "user_link": ("Reset the password and the sessions of an account", False, (
        ("name", "text", True, "The name that the journal shows", "none"),
        ("role", ("read", "attendant", "operator"), False, "Default: the present role", "none"),)),
    "user_remove": ("Remove every account of this name for good", False, (
        ("name", "text", True, "The name that the journal shows", "none"),)),
    "set_password": ("Store the hash of an account's password", False, ()),
    "sign_out": ("End one session of an account, or all", False, ()),
    "access_confirm": ("Accept the tokens and accounts of a restored backup", False, ()),
    "journal": ("Read the journal, or wait for new lines by long polling", False, (
        ("after", "number", False, "The lines after this one: `next` of the previous response", "none"),
        ("cursor", "journal_cursor", False, "In place of `after`: `cursor` of the previous response, from any node", "none"),
        ("limit", "number", False, "The maximum number of lines", "1000"),
        ("wait", "number", False, "Seconds to wait for a line", "0"),
        ("since_ms", "time", False, "Lines from this time on", "none"),
        ("until_ms", "time", False, "Lines before this time", "none"),
        ("types", "types", False, "Only these types of events", "none"),
        ("plate", "text", False, "Only lines about this plate", "none"),)),
    "past": ("The events and denials of all nodes, by time; late ones appear behind a cursor", False, (
        ("types", "types", False, "Only these types of events", "none"),
        ("plate", "text", False, "Only lines about this plate", "none"),
        ("gate", "number", False, "Only lines of this gate", "none"),
        ("since_ms", "time", False, "Lines from this time on", "none"),
        ("until_ms", "time", False, "Lines before this time", "none"),
        ("order", ("newest", "oldest"), False, "Which come first", "newest"),
        ("limit", "number", False, "The maximum number of lines", "100"),
        ("after", "cursor", False, "`next` of the previous response, from any node", "none"),
        ("manual", "flag", False, "Only what people did at gates: pulses, changes of mode, and cars that they let in", "False"),)),
    "group_report": ("The entries, hours parked and peak of each group", False, (
        ("since_ms", "time", False, "The start; default: the first day of the month", "none"),
        ("until_ms", "time", False, "The end; default: now", "none"),)),
    "counts": ("Entries and exits in each quarter of an hour", False, ()),
    "log": ("The events that are still in the replication log", False, ()),
    "status": ("Show the health of this node and the car park", False, ()),
    "version": ("The daemon's version", False, ()),
    "machine": ("The disk, certificates and backups, for `doctor`", False, ()),
    "members": ("List the nodes of the car park", False, ()),
    "cameras": ("The cameras of all nodes, and what each has sent", False, (
        ("name", "text", False, "Only this camera", "none"),)),
    "device_check": ("Read a barrier from every node, without switching it", False, (
        ("gate", "number", True, "The number of the gate, from 1", "none"),)),
    "try_camera": ("What a camera's message would record; it records nothing", False, (
        ("name", "text", True, "A camera of this node", "none"),
        ("message", "text", True, "JSON, XML or a form, as text", "none"),)),
    "discover": ("List the peer addresses tried, with the results", False, ()),
    "digest": ("Compare the state checksums of all nodes", False, ()),
    "replicas": ("Show the version vectors, and what each node lacks", False, ()),
    "wait": ("Wait for conditions", False, (
        ("conditions", "conditions", True, "Such as members=3, inside>=1, past or ready", "none"),)),
    "invite": ("Create an invitation for a new node; it contains the cookie", False, (
        ("valid_s", "number", True, "The lifetime of the invitation in seconds", "none"),)),
    "join": ("Connect this node to another one, and merge their car parks", False, (
        ("host", "text", True, "A name or an IP address", "none"),
        ("port", "number", True, "The port of that node, usually 7744", "none"),)),
    "isolate": ("Cut this node off from its peers, to try a partition", False, (
        ("duration_s", "number", True, "Seconds from now; 0 ends it", "none"),)),
    "forget_member": ("Decommission a node that will not return", False, (
        ("name", "text", True, "The name of the node", "none"),)),
    "leave": ("Hand over the gates and stop the daemon", False, ()),
    "backup": ("Copy this node's database while it runs", False, ()),
}
"""Verb -> its description, whether it takes a request id, and its arguments."""
