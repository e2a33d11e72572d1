"""A person at a browser: real mouse and key events, aimed at what the page says."""

import json
import os
from pathlib import Path
from typing import Any, Final

from tests import ROOT
from tests.support.polling import until
from tests.system.office.browser import Browser

AXE: Final = ROOT / "node_modules/axe-core/axe.min.js"
"""`npm install` provides it."""

_KEY_CODES: Final = {"Enter": 13, "Escape": 27, "Tab": 9, "ArrowDown": 40, "/": 191}

_FIND: Final = """[...(document.querySelector("dialog") ?? document)
    .querySelectorAll("a, button, label, summary")]
  .find((it) => it.checkVisibility() && it.ariaDisabled !== "true" && it.ariaBusy !== "true"
    && (it.ariaLabel ?? it.textContent).trim().startsWith(%s))"""


class Desk(Browser):
    """A browser that counts its clicks."""

    clicks = 0

    def __enter__(self) -> Desk:
        return self

    def accept_certificate(self) -> None:
        """Go past the browser's warning. It then accepts this one certificate, and no other."""
        self.until("document.getElementById('proceed-link') !== null", "the browser warns")
        self.until("document.readyState === 'complete'", "the warning is loaded")
        self.evaluate("document.getElementById('proceed-link').click()")

    def requests(self, path: str) -> int:
        """How many requests the page has sent to this path of the API."""
        sent = (it["params"] for it in self.events if it["method"] == "Network.requestWillBeSent")
        return sum(it["request"]["url"].endswith(f"/v1/{path}") for it in sent)

    def refusals(self) -> list[str]:
        """The URLs of the requests that the node has refused as invalid or forbidden."""
        got = (it["params"] for it in self.events if it["method"] == "Network.responseReceived")
        return [it["response"]["url"] for it in got if it["response"]["status"] in (400, 403, 404)]

    def sees(self, text: str, within: str = "body") -> None:
        """Wait until this element shows the text."""
        script = f"document.querySelector({json.dumps(within)})?.innerText ?? ''"
        until(lambda: text in self.evaluate(script), lambda: f"{text!r} is in {self.text()!r}")

    def settle(self) -> None:
        """Wait until the view has all its answers."""
        waits = "[data-icon=spinner], [aria-busy], .status p:empty"
        self.until(
            f"document.querySelector('main') && !document.querySelector('{waits}')",
            "the view is loaded",
        )

    def go_to(self, view: str) -> None:
        """Show the view with this address."""
        script = f"""new Promise((resolve) => {{
            addEventListener("hashchange", resolve, {{once: true}});
            if (location.hash === "#{view}") resolve(); else location.hash = "{view}";
        }})"""
        self.do("Runtime.evaluate", expression=script, awaitPromise=True)
        self.settle()

    def place_of(self, label: str) -> dict[str, float]:
        """The centre of the usable control whose label begins like this. Waits for it."""
        script = f"""((it) => {{
            it?.scrollIntoView({{block: "center"}});
            const box = it?.getBoundingClientRect();
            return box && {{x: box.x + box.width / 2, y: box.y + box.height / 2}};
        }})({_FIND % json.dumps(label)})"""
        found = until(lambda: self.evaluate(script), lambda: f"{label!r} is in {self.text()!r}")
        return dict(found)

    def mouse(self, type_: str, place: dict[str, float], count: int = 1) -> None:
        """Send ``mousePressed`` or ``mouseReleased``."""
        self.do("Input.dispatchMouseEvent", type=type_, button="left", clickCount=count, **place)

    def hold(self, label: str) -> dict[str, float] | None:
        """Press a control. None: it has moved or was turned off meanwhile, so nothing is held."""
        place = self.place_of(label)
        self.mouse("mousePressed", place)
        if self.evaluate(f"{_FIND % json.dumps(label)}?.matches(':active')"):
            return place
        self.mouse("mouseReleased", {"x": 1, "y": 1})
        return None

    def click(self, label: str, times: int = 1) -> None:
        """Click a control. Twice is a double click."""
        self.settle()
        place = until(lambda: self.hold(label), f"{label!r} is under the pointer")
        self.mouse("mouseReleased", place)
        for count in range(2, times + 1):
            self.mouse("mousePressed", place, count)
            self.mouse("mouseReleased", place, count)
        self._await_drawing()
        self.clicks += 1

    def _await_drawing(self) -> None:
        """The page draws the effect of an input in a timer that it has started by now."""
        self.do(
            "Runtime.evaluate", expression="new Promise((f) => setTimeout(f))", awaitPromise=True
        )

    def press(self, key: str) -> None:
        """Press and release a key."""
        event = {"key": key, "windowsVirtualKeyCode": _KEY_CODES[key]}
        text = "\r" if key == "Enter" else ""
        self.do("Input.dispatchKeyEvent", type="keyDown", text=text, **event)
        self.do("Input.dispatchKeyEvent", type="keyUp", **event)

    def type(self, name: str, text: str) -> None:
        """Wait until the field of this name or type has the focus, and type into it."""
        script = f"[document.activeElement?.name, document.activeElement?.type].includes('{name}')"
        self.until(script, f"the field {name} has the focus")
        self.do("Input.insertText", text=text)

    def fill(self, selector: str, text: str) -> None:
        """Replace the text of a field, choose this value in a list, or click a checkbox."""
        script = f"""((it) => {{
            if (!it) return undefined;
            it.closest("details")?.setAttribute("open", "");
            it.focus();
            if (it.type === "checkbox") it.click();
            else if (it.select) it.select();
            else {{
                it.value = {json.dumps(text)};
                it.dispatchEvent(new Event("input", {{bubbles: true}}));
            }}
            return it.type;
        }})(document.querySelector({json.dumps(selector)}))"""
        if self.until(script, f"{selector} is there") not in ("checkbox", "select-one"):
            self.do("Input.insertText", text=text)
        self._await_drawing()

    def choose_file(self, file: Path) -> None:
        """Give this file to the file field."""
        script = "document.querySelector('input[type=file]')"
        self.until(f"{script} !== null", "the file field is there")
        field = self.do("Runtime.evaluate", expression=script)["result"]["objectId"]
        self.do("DOM.setFileInputFiles", files=[str(file)], objectId=field)

    def violations(self) -> list[Any]:
        """What axe-core finds in the page."""
        if not self.evaluate("'axe' in window"):
            self.evaluate(AXE.read_text("utf-8") + ";0")
        script = """axe.run().then(({violations}) =>
            violations.map((it) => [it.id, ...it.nodes.map((node) => node.html)]))"""
        found = self.do(
            "Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True
        )
        return list(found["result"]["value"])

    def flaws(self, name: str) -> list[Any]:
        """The violations, and whether the view is too wide. ``OFFICE_PICTURES=FOLDER`` saves it."""
        self.settle()
        if folder := os.environ.get("OFFICE_PICTURES"):
            width = self.evaluate("document.documentElement.clientWidth")
            self.picture(Path(folder, f"{width}-{name}.png"))
        script = """[...document.querySelectorAll("html, dialog")]
            .some((it) => it.scrollWidth > it.clientWidth)"""
        return self.violations() + ["scrolls sideways"] * self.evaluate(script)

    def faults(self) -> list[Any]:
        """Uncaught exceptions, and violations of the Content Security Policy."""
        return [
            event["params"]
            for event in self.events
            if event["method"] == "Runtime.exceptionThrown"
            or event["params"].get("entry", {}).get("source") == "security"
        ]


def check(desk: Desk, name: str) -> None:
    """The view has no flaw on a desk, nor in German on a phone."""
    switch = "import('./static/app/state.js').then((it) => it.switchLanguage())"
    for width, height in ((390, 844), (1366, 768)):
        desk.do("Runtime.evaluate", expression=switch, awaitPromise=True)
        desk.look_like(width, height, dark=width < height)
        assert desk.flaws(name) == []
