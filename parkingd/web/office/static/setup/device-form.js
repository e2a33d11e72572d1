/** Changing devices: one table by a form, or all of them as a file. */

import { GATE_DIRECTIONS } from "../api/choices.js";
import { get, post, RequestError } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { update } from "../app/state.js";
import { gateName } from "../text/events.js";
import { remarks, remarksIn } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { button, field, labelled, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { draftOf, evaluate } from "./device-draft.js";
import { deviceFields } from "./device-fields.js";
import { fileWith, storedTables } from "./device-file.js";
import { roleOf } from "./device-health.js";

/** @typedef {{port: string, fingerprint: string}} Offer The certificate that a relay has shown. */

/**
 * @param {number} gate
 * @param {Offer} [offer]
 */
export async function openLaneDialog(gate, offer) {
  const tables = await storedTables();
  const { table = {}, hasPassword } = tables.get(`gates.${gate}`) ?? {};
  const sources = [table.plates].flat().map((each) => draftOf("source", each));
  const barrier = pinned(draftOf("barrier", table.barrier, hasPassword), offer);
  const addSource = () => {
    sources.push(draftOf("source"));
    update();
  };
  openDialog({
    title: gateName(gate),
    body: ({ lane = String(table.direction) }) => [
      select(
        t("device.direction"),
        "lane",
        GATE_DIRECTIONS.map((each) => [each, t(`device.direction.${each}`)]),
        lane,
      ),
      !tables.has("mqtt") &&
        [...sources, barrier].some((it) => it.kind === "mqtt" || evaluate(it).table?.topic) &&
        banner("warn", t("device.needs_broker")),
      sources.map((each, index) =>
        deviceFields(t("device.source", { count: index + 1 }), each, lane === "both"),
      ),
      sources.every((each) => each.kind) && h("p", {}, button(t("device.add_source"), addSource)),
      deviceFields(t("device.barrier"), barrier),
    ],
    confirm: t("import.preview"),
    style: "large",
    submit: ({ lane }) => {
      const all = sources.flatMap((each) => evaluate(each, lane === "both").table ?? []);
      const plates = all.length > 1 || Array.isArray(table.plates) ? all : all[0];
      const edited = { ...table, direction: lane, plates, barrier: evaluate(barrier).table };
      return preview(() => fileWith(`gates.${gate}`, edited));
    },
  });
}

/**
 * @param {"sign" | "broker"} role
 * @param {string} [name] Its table. A new sign has none yet.
 * @param {Offer} [offer]
 */
export async function openDeviceDialog(role, name = "", offer) {
  const { table, hasPassword } = (await storedTables()).get(name) ?? {};
  const draft = pinned(draftOf(role, table, hasPassword), offer);
  draft.kind ||= role === "sign" ? "modbus" : "mqtt";
  const naming = { name: "sign", required: true, pattern: "[\\w\\-]+" };
  openDialog({
    title: `${t(`device.${role}`)} ${name.split(".")[1] ?? ""}`,
    body: () => [
      !name && field(t("field.sign"), naming, t("field.sign.hint")),
      deviceFields(t("field.kind"), draft),
    ],
    confirm: t("import.preview"),
    style: "large",
    submit: async ({ sign }) => {
      if (!name && (await storedTables()).has(`signs.${sign}`)) {
        throw new RequestError(0, { code: "usage", reason: t("field.sign.taken") });
      }
      await preview(() => fileWith(name || `signs.${sign}`, evaluate(draft).table));
    },
  });
}

/**
 * The draft of a relay, with the port and the fingerprint of an offer filled in.
 * @param {import("./device-draft.js").Draft} draft
 * @param {Offer} [offer]
 */
function pinned(draft, offer) {
  if (!offer) return draft;
  const [key, scheme] = draft.kind === "http" ? ["url", "https://"] : ["host", ""];
  const address = String(draft.stored?.[key]).replace(
    /^(?:\w+:\/\/)?(\[.*?\]|[^:/?]+)(?::\d+)?/,
    `${scheme}$1${offer.port === "443" ? "" : `:${offer.port}`}`,
  );
  const typed = { [key]: address, trust: "fingerprint", fingerprint: offer.fingerprint };
  return { ...draft, typed };
}

export async function openFileDialog() {
  const { file } = await get("devices_export");
  const editor = h(
    "textarea",
    { name: "file", rows: 16, spellcheck: "false", autofocus: true },
    file,
  );
  openDialog({
    title: t("device.edit_file"),
    body: () => labelled("devices.toml", editor, t("device.edit_file.hint")),
    confirm: t("import.preview"),
    style: "large",
    submit: (values) => preview(async () => values.file ?? ""),
  });
}

/** @param {string} name A table of the device file, as `gates.1`. */
function tableTitle(name) {
  const [table, id = ""] = name.split(".");
  return table === "gates" ? gateName(Number(id)) : `${t(`device.${roleOf(name)}`)} ${id}`.trim();
}

/** @param {() => Promise<string>} makeFile Runs twice, as other tables may change meanwhile. */
async function preview(makeFile) {
  const file = await makeFile();
  const { items, removed = [], ...answer } = await post("devices_apply", { file, dry_run: true });
  const warnings = remarksIn(answer);
  if (items.length === 0) return showDone(t("device.unchanged"));
  openDialog({
    title: t("device.changes"),
    body: () => [
      items.map(({ device, change, what }) =>
        h(
          "div",
          {},
          h(
            "b",
            { class: change === "removed" && "bad" },
            `${tableTitle(device)}: ${lookUp(`device.${change}`) ?? change}`,
          ),
          what &&
            h("details.small", {}, h("summary", {}, t("status.technical")), h("pre", {}, what)),
        ),
      ),
      warnings.length > 0 && banner("warn", remarks(warnings)),
    ],
    confirm: t("device.apply"),
    submit: async () => {
      await post("devices_apply", { file: await makeFile(), remove: removed.length > 0 });
      showDone(t("device.applied"));
    },
  });
}
