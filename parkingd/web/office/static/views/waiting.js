/** Calls the attendant to a waiting driver: a link to the gate, and an optional chime. */

import { h } from "../app/dom.js";
import { href, state, update } from "../app/state.js";
import { gateName, plateText } from "../text/events.js";
import { t } from "../text/translate.js";
import { icon } from "../widgets/icons.js";
import { waitingCars } from "./gate-actions.js";

const SOUND_KEY = "parkingd-sound";
const CHIME_HZ = [880, 660];

/** @type {AudioContext | undefined} Suspended after a reload, until the page is touched. */
let audio;
/** @type {string[]} The waiting drivers for whom the chime has sounded. */
let announced = [];
/** @type {number | undefined} The gate to scroll to when its view has been drawn. */
let target;

const wantsSound = () => localStorage.getItem(SOUND_KEY) === "on";

export function waitingText() {
  const [first, ...more] = waitingCars();
  const car = first && { plate: plateText(first), gate: gateName(first.gate) };
  return car && t("status.waiting", { ...car, count: more.length + 1 });
}

export function waitingLink(label = waitingText()) {
  const gate = waitingCars()[0]?.gate;
  const onclick = () => {
    target = gate;
  };
  return gate && h("a", { href: href("gates", String(gate)), onclick }, h("b", {}, label));
}

/** Call after each drawing. */
export function announceDrivers() {
  if (target && state.route.view === "gates" && state.route.argument === String(target)) {
    const card = document.querySelector(`.gate[aria-label="${CSS.escape(gateName(target))}"]`);
    card?.scrollIntoView({ block: "nearest" });
    if (card instanceof HTMLElement) card.focus({ preventScroll: true });
    target = undefined;
  }
  if (wantsSound() && audio?.state !== "running") return;
  const drivers = waitingCars().map((car) => `${car.gate} ${plateText(car)}`);
  if (drivers.some((driver) => !announced.includes(driver))) chime();
  announced = drivers;
}

function chime() {
  if (!audio || !wantsSound()) return;
  for (const [index, frequency] of CHIME_HZ.entries()) {
    const startS = audio.currentTime + index * 0.3;
    const tone = new OscillatorNode(audio, { frequency });
    const volume = new GainNode(audio);
    volume.gain.setValueAtTime(0.4, startS).exponentialRampToValueAtTime(0.001, startS + 1);
    tone.connect(volume).connect(audio.destination);
    tone.start(startS);
    tone.stop(startS + 1);
  }
}

/** Starts the audio if the browser allows it, and else at the next click or key. */
export function prepareSound() {
  if (wantsSound()) audio ??= new AudioContext();
  audio?.resume();
  for (const type of ["click", "keyup"]) addEventListener(type, prepareSound);
}

export function soundButton() {
  const isOn = wantsSound() && audio?.state === "running";
  const onclick = () => {
    localStorage.setItem(SOUND_KEY, isOn ? "off" : "on");
    prepareSound();
    audio?.resume().then(() => update());
    chime();
  };
  const paused = wantsSound() && !isOn && t("sound.paused");
  const title = paused || t("sound.title");
  const attributes = { title, "aria-label": title, "aria-pressed": String(isOn), onclick };
  return h(
    "button.quiet.sound",
    { ...attributes, class: paused && "warn" },
    icon(isOn ? "bell" : "muted"),
    paused,
  );
}
