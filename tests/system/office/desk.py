"""A person at a browser: real mouse and key events, aimed at what the page says."""

from __future__ import annotations

import json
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
        # The page draws the effect of a click in a timer that it has started by now.
        self.do(
            "Runtime.evaluate", expression="new Promise((f) => setTimeout(f))", awaitPromise=True
        )
        self.clicks += 1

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

    def faults(self) -> list[Any]:
        """Uncaught exceptions, and violations of the Content Security Policy."""
        return [
            event["params"]
            for event in self.events
            if event["method"] == "Runtime.exceptionThrown"
            or event["params"].get("entry", {}).get("source") == "security"
        ]
