/**
 * The fields of each kind of device. `*` marks a required field, and those after `|` are folded
 * away. A field is a key of the device's table, except for `trust`, which chooses a key of TLS.
 */

import { TWO_WAY_FORMATS } from "../api/choices.js";

const WEB = "host* relay user password trust";

/** @type {Record<"source" | "barrier" | "sign" | "broker", Record<string, string>>} */
export const KINDS = {
  source: {
    axis: "| topic",
    dahua: "| topic",
    frigate: "topic camera in_zone",
    hikvision: "| topic",
    milesight: "| topic",
    openalpr: "| camera topic",
    platerecognizer: "| camera topic",
    unifi: "| camera in_zone topic",
    tag: "topic | plate",
    loop: "topic | state occupied",
    own: "plate* topic",
  },
  barrier: {
    shelly: `${WEB} input* | pulse_ms`,
    shelly1: `${WEB} input* | pulse_ms`,
    tasmota: `${WEB} input* | pulse_ms`,
    esphome: "host* relay* user password trust input*",
    waveshare: "host* relay input* | pulse_ms",
    axis: `${WEB} input* | pulse_ms`,
    hikvision: `${WEB} input*`,
    dahua: `${WEB} input*`,
    http: "url* headers body password trust input* | method status expect check user pulse_ms",
    mqtt: "topic* payload* input* | pulse_ms",
  },
  sign: {
    modbus: "host* register* unit",
    shelly: WEB,
    shelly1: WEB,
    tasmota: WEB,
    waveshare: "host* relay",
  },
  broker: {
    mqtt: "broker* trust user password discovery plates | prefix publish",
  },
};

/** @type {Record<string, object>} What a camera that reports both directions starts with. */
export const TWO_WAY = { ...TWO_WAY_FORMATS, own: { direction: "" } };

/** @type {Record<string, string | boolean>} The value that each checkbox gives its key. */
export const CHECKED = {
  input: "open-only",
  discovery: "homeassistant",
  plates: true,
  publish: false,
};
