/**
 * Signing out, also while no node answers. A script cannot delete the session's cookie. So the
 * browser notes the sign-out, and sends it before it asks again who is signed in.
 */

import { isTransient, post } from "./client.js";

const PENDING_KEY = "parkingd-sign-out";
const ANSWER_MS = 3000;

/** @param {"sign_out" | "forget_session"} path */
export async function signOut(path) {
  localStorage.setItem(PENDING_KEY, path);
  try {
    await finishSignOut(ANSWER_MS);
  } catch (error) {
    if (!isTransient(error)) throw error;
  }
}

export const isSignOutPending = () => localStorage.getItem(PENDING_KEY) !== null;

/**
 * Sends the sign-out that no node has answered yet, if there is one.
 * @param {number} [timeoutMs]
 */
export async function finishSignOut(timeoutMs) {
  if (!isSignOutPending()) return;
  const isForAll = localStorage.getItem(PENDING_KEY) === "sign_out";
  try {
    await post(isForAll ? "sign_out" : "forget_session", {}, timeoutMs);
  } catch (error) {
    if (!isTransient(error)) localStorage.removeItem(PENDING_KEY);
    throw error;
  }
  localStorage.removeItem(PENDING_KEY);
}
