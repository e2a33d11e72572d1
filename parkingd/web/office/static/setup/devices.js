/** The devices: their state, their last message, and a test. */

import { post } from "../api/client.js";
import { office, query } from "../api/queries.js";
import { showError, showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href } from "../app/state.js";
import { gateName } from "../text/events.js";
import { ago, moment } from "../text/format.js";
import { remarkOf, technical, translated } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { pulse } from "../views/gate-actions.js";
import { actionButton, plateLink } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { banner, card, empty, facts, loaded } from "../widgets/panels.js";
import { openDeviceDialog, openFileDialog, openLaneDialog } from "./device-form.js";
import {
  deviceHealth,
  devicesOf,
  lastContact,
  offeredCertificate,
  reportHealth,
  roleName,
} from "./device-health.js";

/** @typedef {import("./device-health.js").Device} Device */

/** Selects the devices that belong to no gate. */
const OTHERS = "others";

/** @param {string} selected The number of a gate, or `OTHERS`. */
export function devicesView(selected) {
  return loaded(office(), ({ gates, devices: rows }) => {
    const devices = devicesOf(rows);
    const place = (/** @type {string} */ id, /** @type {number | undefined} */ gate) => ({
      id,
      gate,
      title: gate === undefined ? t("device.others") : gateName(gate),
      devices: devices.filter((device) => device.gate === gate),
    });
    const others = place(OTHERS, undefined);
    const places = [...gates.map(({ gate }) => place(String(gate), gate)), others];
    const current = places.find(({ id }) => id === selected) ?? places[0] ?? others;
    const links = places.map(({ id, title, devices: own }) =>
      h(
        "a",
        { key: id, href: href("devices", id), "aria-current": id === current.id },
        h("b", {}, title),
        own.length > 0 ? own.map(summary) : h("small", {}, t("device.none_here")),
      ),
    );
    const { gate } = current;
    const edit =
      gate === undefined
        ? [
            !devices.some(({ role }) => role === "broker") &&
              actionButton("broker", t("device.add_broker"), () =>
                openDeviceDialog("broker", "mqtt"),
              ),
            actionButton("sign", t("device.add_sign"), () => openDeviceDialog("sign")),
            actionButton("device file", t("device.edit_file"), openFileDialog),
          ]
        : actionButton(
            `lane ${gate}`,
            t(current.devices.length > 0 ? "device.change" : "device.add"),
            () => openLaneDialog(gate),
            { class: "primary" },
          );
    const details = current.devices.map((device) =>
      device.role === "camera" ? cameraCard(device, devices) : endpointCard(device),
    );
    return h(
      "div.columns.list-first",
      {},
      h("nav.card.places", { "aria-label": t("setup.devices") }, links),
      h(
        "div.stack",
        { key: current.id },
        h("header.row", {}, h("h2", {}, current.title), h("div.buttons", {}, edit)),
        details.length > 0
          ? details
          : h(
              "div.card",
              {},
              empty(
                "gate",
                t("device.none_here"),
                t(gate === undefined ? "device.others.hint" : "device.none.hint"),
              ),
            ),
      ),
    );
  });
}

/** @param {Device} device */
function summary(device) {
  const { symbol, tone, text } = deviceHealth(device);
  return h("small", {}, icon(symbol, tone), ` ${title(device)}: ${text}`);
}

/** @param {Device} device */
function title(device) {
  const [, id, , index] = device.name.split(".");
  const own = device.gate === undefined ? id : index;
  return [roleName(device), own].filter(Boolean).join(" ");
}

/** @param {Device} device */
function stateText(device) {
  const { symbol, tone, text } = deviceHealth(device);
  return h("b", { class: tone }, icon(symbol), ` ${text}`);
}

/**
 * The URL to enter in a camera. Without a shared address, an API that listens on all addresses is
 * taken to be at the host of this page.
 * @param {string} path
 */
function cameraUrl(path) {
  const api = office().value?.shared_api_url?.slice(0, -1) ?? office().value?.api_url;
  if (!api) return h("span.bad", {}, t("device.no_api"));
  const url = `${api.replace(/(?<=\/\/)(0\.0\.0\.0|\[::\])/, location.hostname)}${path}`;
  const isLocal = /\/\/(127\.|\[::1\]|localhost:)/.test(url);
  return [h("code", {}, url), isLocal && h("p.soft.small", {}, t("device.local_api"))];
}

/**
 * @param {Device} device
 * @param {Device[]} all
 */
function cameraCard(device, all) {
  const { type, address } = device;
  const [table, id, , index] = device.name.split(".");
  const name = table === "gates" ? ["gate", id, index].filter(Boolean).join("-") : id;
  const hasTopic = Boolean(address) && !address.startsWith("/v1/");
  // The path of a gate cannot tell two sources of one format apart.
  const hasTwin = all.some((it) => it !== device && it.type === type && it.address === address);
  const details = loaded(query("cameras", {}, 2000), ({ items }) => {
    const camera = items.find((each) => each.name === name);
    const { refusal, last_heard: heard, last_car: carTime } = camera ?? {};
    return [
      facts([
        [t("device.state"), stateText(device)],
        [t("device.format"), lookUp(`kind.${type}`) ?? type],
        hasTopic
          ? [t("field.topic"), h("code", {}, address)]
          : [t("device.posts_to"), address && cameraUrl(hasTwin ? `/v1/cameras/${name}` : address)],
        [
          t("device.last_heard"),
          heard
            ? t("device.heard_from", {
                time: ago(heard),
                sender: camera?.sender ?? "?",
                node: camera?.heard_by ?? "?",
              })
            : t("device.never"),
        ],
        [
          t("device.last_car"),
          carTime && [plateLink({ plate: camera?.plate ?? "" }), ` ${ago(carTime)}`],
        ],
        [t("device.unreadable"), share("device.of_cars", camera?.unreadable_share, camera?.cars)],
        [t("device.unmatched"), share("device.of_exits", camera?.unmatched_share, camera?.exits)],
        [t("device.ignored"), camera?.ignored.length ? camera.ignored.map(ignored) : undefined],
        [
          t("device.last_refusal"),
          refusal && [
            `${moment(refusal.time)}: `,
            lookUp(`refusal.${refusal.cause}`) ?? t("fault.camera_refused"),
            technical([refusal.reason, refusal.hint]),
          ],
        ],
      ]),
      camera?.message && [h("h3.soft", {}, t("device.last_message")), h("pre", {}, camera.message)],
      h("p.soft.small", {}, t("device.camera.test"), !hasTopic && ` ${t("device.camera.token")}`),
    ];
  });
  return card(title(device), null, details);
}

/**
 * @param {"device.of_cars" | "device.of_exits"} key
 * @param {number | null | undefined} part From 0 to 1.
 * @param {number | undefined} count
 */
function share(key, part, count) {
  return count ? t(key, { percent: Math.round((part ?? 0) * 1000) / 10, count }) : undefined;
}

/** @param {import("../api/documents.js").IgnoredRow} row */
function ignored({ cause, reason, readings, time }) {
  const why = lookUp(`device.ignored.${cause}`) ?? reason;
  return h("p", {}, t("device.ignored.row", { why, count: readings, time: ago(time) }));
}

/** @param {Device} device */
function endpointCard(device) {
  const { name, gate, reports } = device;
  const offer = offeredCertificate(device);
  const role = device.role === "sign" ? "sign" : "broker";
  const pin = () =>
    gate === undefined ? openDeviceDialog(role, name, offer) : openLaneDialog(gate, offer);
  const heard = lastContact(device);
  const nodes = reports.map((report) => {
    const { symbol, tone, text } = reportHealth(report);
    const { node, reason, remark } = report;
    const state = h(
      "p",
      {},
      icon(symbol, tone),
      ` ${node ? `${node}: ` : ""}${translated(remark) ?? text}`,
    );
    return [state, reason && technical([reason])];
  });
  const actions =
    gate === undefined
      ? actionButton(name, t("form.change"), () => openDeviceDialog(role, name), {
          "aria-label": `${t("form.change")}: ${title(device)}`,
        })
      : [
          actionButton(`check ${gate}`, t("device.test"), () => check(gate)),
          actionButton(`pulse ${gate}`, t("device.open_once"), () => pulse(gate)),
        ];
  return card(
    title(device),
    actions,
    offer && banner("warn", [h("p", {}, t("device.offer")), h("code", {}, offer.fingerprint)]),
    offer && actionButton(`pin ${name}`, t("device.offer.use"), pin, { class: "primary" }),
    facts([
      [t("device.state"), stateText(device)],
      [t("device.kind"), [`${device.type} `, h("code", {}, device.address)]],
      [t("device.last_heard"), heard && ago(heard)],
      [t("device.reached_from"), nodes],
    ]),
    !offer &&
      reports.some(({ state }) => state === "failed") &&
      banner("warn", t("device.unreached")),
  );
}

/** @param {number} gate */
async function check(gate) {
  const { items } = await post("device_check", { gate });
  if (items.some((row) => row.state === "on")) return showError(t("remark.relay_on"));
  const nodes = items.filter((row) => row.state !== "ok").map((row) => row.node);
  const warnings = items.filter((row) => row.reason).map(remarkOf);
  if (nodes.length === 0) showRemarks(t("device.test.passed", { count: items.length }), warnings);
  else showError(t("device.test.failed", { nodes: nodes.join(", ") }));
}
