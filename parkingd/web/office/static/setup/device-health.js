/** Joins what each node reports about a device into one state. */

import { lookUp, t } from "../text/translate.js";

/** @typedef {import("../api/documents.js").Device} Report */
/**
 * @typedef {object} Device
 * @property {string} name Its table in the device file, as `gates.1.barrier`.
 * @property {"camera" | "barrier" | "sign" | "broker"} role
 * @property {number | undefined} gate
 * @property {string} type
 * @property {string} address
 * @property {Report[]} reports One for each node.
 */

const FAULTS = ["failed", "refused", "silent", "offline"];

/**
 * The devices, with the cameras of a gate before its barrier.
 * @param {Report[]} rows
 * @returns {Device[]}
 */
export function devicesOf(rows) {
  const firsts = rows.filter((row, index) => row.device !== rows[index - 1]?.device);
  const devices = firsts.map(({ device: name, type, address }) => {
    const [table, gate] = name.split(".");
    const reports = rows.filter((row) => row.device === name);
    return {
      name,
      role: roleOf(name),
      gate: table === "gates" ? Number(gate) : undefined,
      type,
      address,
      reports,
    };
  });
  return devices.sort((a, b) => Number(b.role === "camera") - Number(a.role === "camera"));
}

/**
 * @param {string} name
 * @returns {Device["role"]}
 */
export function roleOf(name) {
  if (name === "mqtt") return "broker";
  if (name.startsWith("signs.")) return "sign";
  return /^gates\.\d+\.barrier$/.test(name) ? "barrier" : "camera";
}

/**
 * @param {{reports: Report[]}} device
 * @returns {{symbol: import("../widgets/icons.js").Icon, tone: string, text: string}}
 */
export function deviceHealth({ reports }) {
  const states = reports.map((report) => report.state);
  const text = (/** @type {string} */ state) => lookUp(`device.state.${state}`) ?? state;
  const fault = states.find((state) => FAULTS.includes(state));
  if (fault && states.includes("ok"))
    return { symbol: "warning", tone: "warn", text: t("device.state.partly") };
  if (fault) return { symbol: "cross", tone: "bad", text: text(fault) };
  const flaw = ["reads_badly", "wrong_clock"].find((state) => states.includes(state));
  if (flaw) return { symbol: "warning", tone: "warn", text: text(flaw) };
  if (states.includes("ok")) return { symbol: "check", tone: "good", text: text("ok") };
  return { symbol: "dash", tone: "soft", text: text(states[0] ?? "unknown") };
}

/**
 * The untrusted certificate of a relay, unless the nodes have seen different ones.
 * @param {Device} device
 */
export function offeredCertificate({ reports }) {
  const offers = reports.map(({ remark }) => remark?.values ?? {}).filter((it) => it.fingerprint);
  const { port, fingerprint } = offers[0] ?? {};
  const isAgreed = offers.every((it) => it.port === port && it.fingerprint === fingerprint);
  return fingerprint && isAgreed ? { port: `${port}`, fingerprint: `${fingerprint}` } : undefined;
}

/** @param {Device} device */
export function roleName({ role, type }) {
  return t(type === "tag" || type === "loop" ? `kind.${type}` : `device.${role}`);
}

/** @param {Device} device */
export function lastContact({ reports }) {
  const heard = reports.filter(({ state }) => state !== "failed").map(({ time }) => time ?? "");
  return heard.sort().at(-1);
}
