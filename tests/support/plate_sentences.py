"""Every sentence that names another car's plate."""

from parkingd.carpark.api import other_plates as said

OWN, OTHER = "AB123", "QX71"
SENTENCES = {
    said.just_read(OTHER): "a similar plate was just read at this gate",
    said.same_car(OTHER): "counted as the same car as the last one",
    said.same_holder(OWN, OTHER): "counted as the same car as a tag or plate of the same holder",
    said.left_as(OTHER, "do it"): "if it left as a similar plate, `do it`, then ask again",
    said.counted_as(OWN, OTHER): "AB123 counts as a similar listed plate",
    said.is_like(OWN, [OTHER], are_denied=True): "AB123 is like a denied plate",
    said.is_like(OWN, [OTHER, "QX72"], are_denied=False): "AB123 is like a listed plate",
    said.permit_in_use("Flat 2", OTHER): "another car of the permit is inside",
    said.admitted_as_visitor(said.permit_in_use(OTHER, OTHER)): (
        "another car of the permit is inside; admitted as a visitor"
    ),
}
"""Each sentence, and what a lane gets instead."""
