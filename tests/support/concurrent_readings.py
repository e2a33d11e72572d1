"""Plays readings at scripted nodes that do not hear from each other meanwhile."""

from tests.support.scripted import Box, Stage


def play(script: str, *, is_member_down: bool = False) -> tuple[Stage, list[Box]]:
    """Run these steps at the nodes a, b and c, whose messages wait meanwhile.

    ``a1``: node a records request 1 for KA1 at gate 1. Request 8 has a look-alike plate, and
    request 9 another gate. ``a>b``: b gets the messages of a. ``a+``: a records another car.
    ``500``: so many milliseconds pass. While a member is down, second readings restamp their stays.
    """
    stage = Stage()
    boxes = stage.found(*"abcd"[: 3 + is_member_down], gates=3)
    if is_member_down:
        boxes.pop().stop()
        stage.pass_ms(3_000)
    stage.auto_deliver = False
    for step in script.split():
        if step.isdigit():
            stage.pass_ms(int(step))
        elif ">" in step:
            for packet in [it for it in stage.packets if f"{it.source}>{it.target}" == step]:
                stage.deliver(packet)
        elif step[1] == "+":
            stage.boxes[step[0]].track(f"OTHER{step[0]}", gate=3)
        else:
            plate, gate = {"8": ("KAI", 1), "9": ("KA1", 2)}.get(step[1], ("KA1", 1))
            stage.boxes[step[0]].track(plate, step[1].encode() * 16, gate)
            stage.pass_ms(5)
    return stage, boxes


def stays_after_delivery(stage: Stage, boxes: list[Box]) -> int:
    stage.auto_deliver = True
    stage.deliver_all()
    stage.pass_ms(4_000)
    (shown,) = {frozenset(box.shown("KA1") | box.shown("KAI")) for box in boxes}
    return len(shown)
