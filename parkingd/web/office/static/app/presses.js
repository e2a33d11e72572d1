/**
 * One press has one effect, and it applies to what was shown when the press began.
 *
 * The page is not drawn from the moment a pointer or the space bar goes down until its click has
 * been handled. The second click of a double click and the repeats of a held Enter key do not reach
 * a button.
 */

/** A release can get lost, as when a native menu opens. The next move of the pointer shows that. */
const PRESS_MS_MAX = 20_000;
/** On a touch screen the click comes some time after the release. A drag has no click. */
const CLICK_DELAY_MS_MAX = 400;

/** @type {number | undefined} The timer that ends the current press. */
let timer;
let isDown = false;

export function isPressed() {
  return timer !== undefined;
}

/** @param {() => void} onEnd Called when the page may be drawn again. */
export function guardPresses(onEnd) {
  // There is only one timer, so the end of a press never ends the next one.
  const endIn = (/** @type {number} */ delayMs, down = false) => {
    isDown = down;
    clearTimeout(timer);
    timer = setTimeout(() => {
      [timer, isDown] = [undefined, false];
      onEnd();
    }, delayMs);
  };
  const press = () => endIn(PRESS_MS_MAX, true);
  const release = () => isDown && endIn(CLICK_DELAY_MS_MAX);
  addEventListener("pointerdown", press, true);
  for (const type of ["pointerup", "pointercancel", "contextmenu"]) {
    addEventListener(type, release, true);
  }
  addEventListener("blur", release);
  addEventListener("change", (event) => event.target instanceof HTMLSelectElement && release());
  addEventListener("pointermove", (event) => isMove(event) && release(), true);
  addEventListener("keyup", (event) => event.key === " " && release(), true);
  addEventListener(
    "keydown",
    (event) => {
      if (event.key === " " && isOnButton(event)) press();
      if (event.key === "Enter" && event.repeat) event.preventDefault();
    },
    true,
  );
  addEventListener(
    "click",
    (event) => {
      if (isPressed()) endIn(0);
      if (event.detail < 2 || !isOnButton(event)) return;
      event.preventDefault();
      event.stopPropagation();
    },
    true,
  );
}

/**
 * Whether the pointer has moved with no button down. Browsers also report a move after scrolling.
 * @param {PointerEvent} event
 */
function isMove({ buttons, movementX, movementY }) {
  return buttons === 0 && (movementX !== 0 || movementY !== 0);
}

/** @param {Event} event */
function isOnButton(event) {
  return event.target instanceof Element && event.target.closest("button") !== null;
}
