/** The fields of the API's documents that the page reads. `/v1/openapi.json` has all of them. */

/**
 * @template T
 * @typedef {{items: T[]}} List
 */

/**
 * @typedef {[string, number]} Dot
 * @typedef {{code: string, text: string, values?: Record<string, string | number>}} Remark
 * @typedef {{known_since?: string | null, is_copying?: boolean}} Coverage
 * @typedef {{reason: string, remark?: Remark}} Reason
 * @typedef {{warnings?: string[], remarks?: Remark[], created?: Dot[], was_done?: boolean}} Change
 *   The page adds `was_done` if an earlier click has had the effect.
 * @typedef {{title: string, name: string | null, role: string | null, has_accounts: boolean,
 *   has_ca: boolean}} Session
 */

/**
 * @typedef {object} JournalEvent
 * @property {string} type
 * @property {string} time
 * @property {string} [plate]
 * @property {string} [text]
 * @property {number} [gate]
 * @property {string} [reason]
 * @property {string} [cause]
 * @property {string} [holder]
 * @property {string} [by]
 * @property {string} [author]
 * @property {string} [was]
 * @property {string} [read_as]
 * @property {string} [like]
 * @property {string} [permit]
 * @property {string} [used_by]
 * @property {string} [used_since]
 * @property {string} [moved_to]
 * @property {boolean} [blocked]
 * @property {string} [access]
 * @property {string} [group]
 * @property {string} [barrier]
 * @property {string} [barrier_reason]
 * @property {string} [barrier_time]
 * @property {string} [direction]
 * @property {ListedPlate} [listed]
 * @property {ListedPlate[]} [alike]
 * @property {boolean} [has_passed]
 * @property {boolean} [is_waiting]
 * @property {string} [picture]
 * @property {string} [inside_since]
 * @property {boolean} [missed_exit]
 * @property {number} [stay_s]
 * @property {number} [inside]
 * @property {string} [key]
 * @property {string | number} [new]
 * @property {string | number | null} [old]
 * @property {number} [until_ms]
 * @property {string} [hours]
 * @property {number} [limit]
 * @property {string} [verb]
 * @property {Dot} [dot]
 * @property {string} [request]
 * @property {number} [after_ms]
 * @property {JournalEvent} [correction] The page adds this and the next: see views/corrections.js.
 * @property {boolean} [was_entry]
 * @property {string} [name]
 */

/**
 * @typedef {{days: string, hours: string, zone: string}} WeeklyHours
 * @typedef {WeeklyHours & {value: "open" | "closed"}} GateHours
 * @typedef {{first: string, last: string}} Holiday
 * @typedef {"default" | "person" | "timetable" | "clock"} Source
 */

/**
 * @typedef {object} Gate
 * @property {number} gate
 * @property {string} name
 * @property {string | null} owner
 * @property {(typeof import("./choices.js").GATE_DIRECTIONS)[number] | null} direction
 * @property {boolean} has_barrier
 * @property {(typeof import("./choices.js").GATE_MODES)[number]} mode
 * @property {string} mode_reason
 * @property {string | null} mode_by
 * @property {string | null} mode_since
 * @property {Source} mode_source
 * @property {string | null} mode_until
 * @property {Gate["mode"] | null} mode_next
 * @property {GateHours[]} timetable
 * @property {number} entries_today
 * @property {number} exits_today
 * @property {JournalEvent[]} cars
 * @property {JournalEvent[]} [corrections]
 * @property {string | null} [last_opened]
 */

/**
 * @typedef {{group: string, spaces: number, inside: number}} Group
 * @typedef {{group: string, limit: number, used: number, beyond: number, freed?: number}} Limit
 * @typedef {{recorded: number, probably_gone: number, without_plate: number, reserved: number,
 *   counted_by_hand: number | null, counted_at: string | null,
 *   loop_errors_add_up: boolean}} CountParts
 * @typedef {{spaces: number, inside: number, free: number, free_for_all: number | null,
 *   conflict_plates: string[], parts: CountParts, groups: Group[], limits: Limit[], time_zone?: string | null,
 *   admit: "all" | "known", admit_source: Source, admit_until: string | null,
 *   admit_hours: Lot["admit_timetable"][number] | null,
 *   admit_timetable: (WeeklyHours & {value: Lot["admit"]})[], holidays: Holiday[],
 *   is_holiday?: boolean, closed_to_visitors?: boolean, needs_version?: string | null}} Lot
 * @typedef {{device: string, type: string, address: string, node: string | null, state: string,
 *   time: string | null} & Reason} Device
 * @typedef {{code: string, text: string, remedy: string, severity: string, device: string | null,
 *   values: Record<string, string | number>}} Warning
 * @typedef {{node: string, at: string, api_url: string | null, lot: Lot | null, gates: Gate[],
 *   shared_api_url?: string | null, shared_office_url?: string | null,
 *   devices: Device[], warnings: Warning[], changes: JournalEvent[], has_journal: boolean,
 *   has_pictures: boolean, members: {name: string, state: string, office: string | null}[]}} Office
 */

/**
 * @typedef {{plate: string, text?: string | null, since: string, gate: number, dot: Dot,
 *   entered_at_node: string, probably_gone?: boolean}} Stay
 * @typedef {{plate: string, time: string, gate: number, dot: Dot, alike: Stay[]}} UnmatchedExit
 * @typedef {{plate: string, access: "allow" | "deny", group: string, reason: string,
 *   until: string | null, valid_from: string | null, days: string, hours: string, zone: string,
 *   permit: string, holder: string, block_source?: string | undefined,
 *   is_booking?: boolean | undefined}} Entry A ticket or a block.
 * @typedef {Entry & {later: Omit<Entry, "plate">[], ticket_ends?: string | null, state?: string,
 *   is_inside?: boolean}} ListedPlate The deciding entry. `later` has all others.
 * @typedef {{state: string, until: string | null, next_state: string | null}} Outlook
 * @typedef {List<ListedPlate> & {outlook?: Outlook}} PlateList
 * @typedef {Entry & {change: "add" | "drop"}} ListRow
 * @typedef {{plate: string, text: string | null, match: string, inside_since: string | null,
 *   probably_gone?: boolean, listed: ListedPlate | null, last: JournalEvent | null}} Found
 * @typedef {{line: number} & Reason} FailedRow
 * @typedef {{option: "column" | "word" | "dates" | "encoding" | "deny", column: string | null,
 *   word: string | null, meaning: string, others: string[]}} Answer
 * @typedef {{kind: "cars" | "column" | "blocks" | "word" | "mark" | "dates" | "encoding",
 *   reason: string, answers: Answer[], column: string | null, values: string[], lines: number[],
 *   row_count: number}} Question
 * @typedef {{column: string, name: string, meaning: string | null, example: string,
 *   has_statuses: boolean}} ListColumn
 * @typedef {List<ListRow> & {header: ListColumn[], questions: Question[],
 *   question: Question | null,
 *   plates: number, without_car: number, held_removals: number, last_removals: number,
 *   changes: ({plate: string, change: string, takes_away: boolean}
 *     & Record<"before" | "after", ListedPlate["later"]>)[], unchanged: number,
 *   left_out: FailedRow[], warnings: string[], remarks?: Remark[]}} ListPreview
 * @typedef {{accepted: number, skipped: number, failed: FailedRow[],
 *   warnings: string[]}} ImportResult
 */

/**
 * @typedef {{entries: number, exits: number, denied: number, mean_stay_s: number | null,
 *   peak: number | null}} Traffic
 * @typedef {Traffic & {begins: string}} Period
 * @typedef {List<Period> & {total: Traffic, known_since: string | null}} Report
 * @typedef {List<{group: string | null, entries: number, hours: number, peak: number,
 *   inside: number, inside_hours: number, no_exit: number}> &
 *   {groups_since: string | null}} GroupReport
 */

/**
 * @typedef {{cause: string, reason: string, readings: number, time: string}} Ignored
 * @typedef {{name: string, last_heard: string | null, heard_by: string | null,
 *   sender: string | null, last_car: string | null, plate: string | null, message: string | null,
 *   cars: number, exits: number, unreadable_share: number | null,
 *   unmatched_share: number | null, ignored: Ignored[],
 *   refusal: {time: string, sender: string, cause: string, reason: string,
 *     hint: string} | null}} Camera
 * @typedef {{name: string, state: string, address: string | null, version: string}} Member
 * @typedef {{name: string, role: string, has_password: boolean}} Account
 * @typedef {{name: string, role: string, source: string}} Token
 * @typedef {{name: string, link: string, warnings: string[]}} Link
 */

/**
 * @typedef {{name: string, service: string, warnings: boolean, blocked: boolean, marked: string,
 *   waiting?: boolean, state: string, checked: string | null, reason: string}} Recipient
 */

/**
 * @typedef {object} Reads The answer of each GET.
 * @property {Session} session
 * @property {Office} office
 * @property {List<Found> & {more: boolean}} search
 * @property {List<JournalEvent> & Coverage & {next: string | null}} past
 * @property {List<Stay> & {plate: string}} where
 * @property {List<Stay>} vehicles
 * @property {List<UnmatchedExit>} unmatched
 * @property {PlateList} list
 * @property {Blob} list_export
 * @property {Report} report
 * @property {GroupReport} group_report
 * @property {List<Camera>} cameras
 * @property {{file: string,
 *   tables: {name: string, json: string, has_password: boolean}[]}} devices_export
 * @property {List<{key: string, value: string | number}>} settings
 * @property {List<Member>} members
 * @property {List<Account>} users
 * @property {List<Token>} tokens
 * @property {List<Recipient>} recipients
 */

/**
 * @typedef {object} Writes The answer of each POST that is sent only once.
 * @property {Session} sign_in
 * @property {Session} sign_out
 * @property {Session} forget_session
 * @property {Session} change_password
 * @property {{name: string}} link_check
 * @property {Session} link_accept
 * @property {ListPreview} list_preview
 * @property {ImportResult} list_rows
 * @property {List<{node: string, state: string} & Reason>} device_check
 * @property {List<{device: string, change: string, what: string}> & Change
 *   & {removed?: string[]}} devices_apply
 * @property {Change} list_move
 * @property {Change} forget_plate
 * @property {Change} notify_add
 * @property {List<Recipient>} notify_test
 * @property {Change} notify_remove
 * @property {Link} user_add
 * @property {Link} user_link
 * @property {{token: string}} token_add
 * @property {Change} user_remove
 * @property {Change} token_remove
 * @property {Change} forget_member
 * @property {{invitation: string, cluster: string, until: string}} invite
 */

export {};
