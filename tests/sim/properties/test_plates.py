"""Plate normalisation: all spellings of a plate have one key, and any text is handled safely."""

import sys
import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.plates.normalization import (
    REGION_MARK,
    is_key,
    legacy_key,
    mask_plate,
    normalise_plate,
    region_of,
    unreadable_key,
    without_region,
)

pytestmark = pytest.mark.slow

tricky = st.text(
    st.sampled_from(
        "aZ9 -._/·\u00a0\u2010\u2014\u200b\u200d\u202e\ufeff\u0308äßŉΐﬁ①½Å京АΥбक़े১िกุːＡ\x00\n\ud800"
    )
    | st.characters(),
    max_size=24,
)


@given(tricky)
def test_normalising_never_raises_and_is_idempotent(text: str) -> None:
    plate = normalise_plate(text)
    if plate is not None:
        assert 1 <= len(plate) <= 16
        assert all(unicodedata.category(letter)[0] in "LN" for letter in plate)
        assert normalise_plate(plate) == plate
        assert is_key(plate)


@given(st.text("ABCZ019", min_size=1, max_size=16), st.data())
def test_case_and_separators_make_no_difference(plate: str, data: st.DataObject) -> None:
    separators = st.text(" -._/·\u00a0\u2013\u200b\u202e", max_size=2)
    written = "".join(
        data.draw(separators) + data.draw(st.sampled_from((letter, letter.lower())))
        for letter in plate
    )
    assert normalise_plate(written) == plate


@pytest.mark.parametrize(
    ("written", "plate"),
    [
        ("m-ab 123", "MAB123"),
        ("mü·kr 1", "MÜKR1"),
        ("MU\u0308KR1", "MÜKR1"),
        ("\uff21\uff22\uff11\uff12", "AB12"),
        ("straße", "STRASSE"),
        ("A\u200d\u0308B", "ÄB"),
        ("京1", "京1"),
        ("A" * 16, "A" * 16),
        ("品川 330 あ ・・12", "品川330あ12"),
        ("京A\u202212345", "京A12345"),
        ("KA\u2212PI\n314\x00", "KAPI314"),
        ("I♥NY", "INY"),
        ("AB&CD (1)", "ABCD1"),
        ("А 123 ВС 77", "A123BC77"),
        ("ΥΧΑ-1234", "YXA1234"),
        ("ابح ١٢٣٤", "ابح1234"),
        ("۱۲ی۳۴۵", "12ي345"),
        ("बा १ प १२३४", "बआ1प1234"),
        ("ab 12\u02d0us-ca", "AB12\u02d0USCA"),
        ("ab 12\u02d0", "AB12"),
    ],
)
def test_written_plates_are_normalised_to_their_keys(written: str, plate: str) -> None:
    assert normalise_plate(written) == plate


@pytest.mark.parametrize(
    "written",
    [
        "",
        " ",
        "-.-",
        "A" * 17,
        "A" + " " * 64,
        "A?12",
        "A*12",
        "A\ufffd12",
        "\ud800A",
        "😀",
    ],
)
def test_an_invalid_plate_is_refused(written: str) -> None:
    assert normalise_plate(written) is None


def test_vowel_signs_keep_plates_apart() -> None:
    assert (
        len({normalise_plate(f"{zone} १ प १२३४") for zone in ("म", "मे", "को", "क", "से", "स")}) == 6
    )


def test_a_long_plate_has_a_distinct_key() -> None:
    bangkok, phuket = "1กก 1234 กรุงเทพมหานคร", "1กก 1234 กรุงเทพมหานครภูเก็ต"
    keys = {normalise_plate(text) for text in (bangkok, bangkok.replace(" ", "-"), phuket)}
    assert len(keys) == 2
    assert all(key is not None and is_key(key) and normalise_plate(key) == key for key in keys)


@given(tricky)
def test_a_key_of_version_010_is_found_under_the_current_key(text: str) -> None:
    first = legacy_key(text)
    if first is not None:
        assert is_key(first)
        assert legacy_key(first) == first
        today = normalise_plate(text.partition(REGION_MARK)[0])
        assert today is None or without_region(first) == without_region(today)


def test_a_region_is_a_part_of_the_key() -> None:
    assert (without_region("AB12\u02d0CA"), region_of("AB12\u02d0CA")) == ("AB12", "CA")
    assert (without_region("AB12"), region_of("AB12")) == ("AB12", "")


def test_cars_without_a_readable_plate_have_distinct_keys() -> None:
    keys = {unreadable_key(bytes([number])) for number in range(100)}
    assert len(keys) == 100
    assert all(normalise_plate(key) == key for key in keys)


def test_every_single_character_is_a_letter_or_digit_or_refused() -> None:
    """Unassigned code points, nine tenths of all, are sampled at one in a hundred."""
    for code in range(sys.maxunicode + 1):
        if unicodedata.category(chr(code)) in ("Cn", "Co") and code % 100:
            continue
        plate = normalise_plate(chr(code))
        assert plate is None or (is_key(plate) and normalise_plate(plate) == plate), hex(code)


def test_a_key_of_ascii_is_its_own_normal_form() -> None:
    for text in ("AB12", "ab12", "A B", "", "A" * 17, "A-1"):
        assert is_key(text) == (normalise_plate(text) == text)


def test_a_key_may_have_unknown_letters_but_no_invisible_characters() -> None:
    assert is_key("A\U00032345")
    for text in ("A\u202e", "Ä\n", "Ä ", "\ud800", "Ä\u0301\u0327"):
        assert not is_key(text)


def test_a_masked_plate_shows_its_first_character_and_not_its_length() -> None:
    assert mask_plate("ABC123") == "A***"
    assert mask_plate("A") == "A***"
    assert mask_plate("") == "***"
