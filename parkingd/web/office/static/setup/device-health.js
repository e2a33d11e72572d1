/** The devices, each with its nodes' reports and the state that the warnings give it. */

import { lookUp, t } from "../text/translate.js";
import { currentWarnings, laneDown, toneOf } from "../text/warnings.js";

/** @typedef {import("../api/documents.js").DeviceRow} Report */
/** @typedef {{symbol: import("../widgets/icons.js").Icon, tone: string, text: string}} Health */
/**
 * @typedef {object} Device
 * @property {string} name Its table in the device file, as `gates.1.barrier`.
 * @property {"camera" | "barrier" | "sign" | "broker"} role
 * @property {number | undefined} gate
 * @property {string} type
 * @property {string} address
 * @property {Report[]} reports One for each node.
 */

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
  const cameras = devices.filter(({ role }) => role === "camera");
  const others = devices.filter(({ role }) => role !== "camera");
  return [...cameras, ...others];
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
 * @param {Device} device
 * @returns {Health}
 */
export function deviceHealth({ name, role, gate, reports }) {
  const warning = currentWarnings().find(({ device }) => device === name);
  const inState = (/** @type {string} */ wanted) => reports.find(({ state }) => state === wanted);
  if (!warning) return reportHealth(inState("on") ?? inState("ok") ?? reports[0]);
  const down = laneDown(gate);
  const tone = toneOf(down?.values.cause === role ? down : warning);
  const text = lookUp(`fault.${warning.code}`, warning.values) ?? t("device.state.failed");
  return { symbol: tone === "bad" ? "cross" : "warning", tone, text };
}

/**
 * @param {Report | undefined} report
 * @returns {Health}
 */
export function reportHealth(report) {
  const text = lookUp(`device.state.${report?.state}`) ?? t("device.state.unknown");
  if (report?.state === "ok") return { symbol: "check", tone: "good", text };
  if (report?.state === "on") return { symbol: "warning", tone: "warn", text };
  if (report?.state === "failed") return { symbol: "cross", tone: "bad", text };
  return { symbol: "dash", tone: "soft", text };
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
