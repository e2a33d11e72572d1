/** The types that the page adds to the answers of documents.js. */

/** @import * as api from "./documents.js" */

/**
 * @typedef {{title: string, name: string | null, role: string | null, has_accounts: boolean,
 *   has_ca: boolean}} Session
 * @typedef {Pick<api.DeviceRow, "reason" | "remark">} Reason
 * @typedef {{known_since?: string | null, is_copying?: boolean}} Coverage
 * @typedef {api.LaterPeriod & {plate: string}} Entry A ticket or a block.
 * @typedef {Partial<Pick<api.Change, "warnings" | "remarks" | "created">>
 *   & {was_done?: boolean}} Change The page adds `was_done` if an earlier click has had the effect.
 * @typedef {Pick<api.ImportResult, "accepted" | "skipped" | "failed" | "warnings">} ImportResult
 * @typedef {api.GateEvent & {correction?: JournalEvent, was_entry?: boolean}} JournalEvent
 *   See views/corrections.js.
 */

/**
 * @typedef {api.Reads & {session: Session, list_export: Blob}} Reads The answer of each GET.
 * @typedef {api.Writes & {link_check: {name: string}} & Record<
 *   "sign_in" | "sign_out" | "forget_session" | "change_password" | "link_accept", Session
 * >} Writes The answer of each POST.
 */

export {};
