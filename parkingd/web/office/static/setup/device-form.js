/** Changing devices: those of one gate by a form, and all of them as a file. */

import { get, post } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { gateName } from "../text/events.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, labelled, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { flatTable, gateTable, inline, plain, quoted, withGateTable } from "./device-file.js";

const CAMERA_FORMATS = [
  "axis",
  "dahua",
  "frigate",
  "hikvision",
  "milesight",
  "openalpr",
  "platerecognizer",
];
const RELAY_KINDS = [
  "shelly",
  "shelly1",
  "tasmota",
  "esphome",
  "waveshare",
  "axis",
  "hikvision",
  "dahua",
];
const DIRECTIONS = /** @type {const} */ (["in", "out", "both"]);
/** Stands for a camera table that the form cannot show. */
const KEPT = "kept";

/** @param {string[]} names */
function options(names) {
  return names.map((name) => /** @type {[string, string]} */ ([name, name]));
}

/** @param {number} gate */
export async function openLaneDialog(gate) {
  const table = gateTable((await get("devices_export")).file, gate);
  const barrier = flatTable(table.barrier ?? "");
  const format = table.plates ? (table.plates.match(/^\{ format = "(\w+)" \}$/)?.[1] ?? KEPT) : "";
  /** @type {[string, string][]} */
  const none = [["", t("device.no_device")]];
  /** @type {[string, string][]} */
  const kept = format === KEPT ? [[KEPT, t("device.format.own")]] : [];
  openDialog({
    title: gateName(gate),
    body: ({ kind = plain(barrier.kind) }) => [
      select(
        t("device.direction"),
        "direction",
        DIRECTIONS.map((each) => [each, t(`device.direction.${each}`)]),
        plain(table.direction),
      ),
      h(
        "div.pair",
        {},
        select(
          t("device.camera"),
          "format",
          [...none, ...kept, ...options(CAMERA_FORMATS)],
          format,
        ),
        select(
          t("device.barrier"),
          "kind",
          [...none, ...options(RELAY_KINDS)],
          plain(barrier.kind),
        ),
      ),
      kind && barrierFields(barrier),
    ],
    confirm: t("import.preview"),
    submit: async (values) => {
      const { kind, relay = "" } = values;
      const edited = {
        ...table,
        direction: quoted(values.direction),
        plates:
          values.format === KEPT
            ? (table.plates ?? "")
            : values.format
              ? inline({ format: quoted(values.format) })
              : "",
        barrier: kind
          ? inline({
              ...barrier,
              ...Object.fromEntries(
                ["kind", "host", "user", "password", "input"].map((key) => [
                  key,
                  quoted(values[key]),
                ]),
              ),
              relay:
                /^\d+$/.test(relay) && kind !== "esphome" ? String(Number(relay)) : quoted(relay),
            })
          : "",
      };
      // Somebody may have changed another gate since the dialog opened.
      await preview(withGateTable((await get("devices_export")).file, gate, edited));
    },
  });
}

/** @param {import("./device-file.js").Table} barrier */
function barrierFields(barrier) {
  const text = (/** @type {string} */ name) => ({ name, value: plain(barrier[name]) });
  const confirmed = {
    name: "input",
    value: "open-only",
    required: true,
    checked: Boolean(barrier.input),
  };
  return [
    h(
      "div.pair",
      {},
      field(t("device.host"), { ...text("host"), required: true, placeholder: "10.0.0.21" }),
      field(t("device.relay"), text("relay")),
      field(t("device.user"), text("user")),
      field(
        t("sign_in.password"),
        { name: "password", type: "password", autocomplete: "new-password" },
        barrier.kind && t("device.password.hint"),
      ),
    ),
    choice(t("device.open_only"), confirmed, t("device.open_only.hint")),
  ];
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
    submit: (values) => preview(values.file ?? ""),
  });
}

/** @param {string} file */
async function preview(file) {
  const { items, warnings = [] } = await post("devices_apply", { file, dry_run: true });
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
            `${device}: ${lookUp(`device.${change}`) ?? change}`,
          ),
          what && h("pre", {}, what),
        ),
      ),
      warnings.map((warning) => banner("warn", h("p.small", { lang: "en" }, warning))),
    ],
    confirm: t("device.apply"),
    submit: async () => {
      await post("devices_apply", { file });
      showDone(t("device.applied"));
    },
  });
}
