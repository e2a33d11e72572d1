"""The table of open questions."""

from parkingd.core.time.ids import Now
from parkingd.protocol.context.questions import Questions
from parkingd.protocol.wire.messages import HandoverAck, PastAck

MEMBER = object()


def at(mono_ms):
    return Now(mono_ms, 0)


def ask(questions, calls, deadline_ms=None, *, is_exact=True):
    """Open a question whose callbacks append to ``calls``."""
    nonce = questions.next_nonce()
    questions.expect(nonce, PastAck, lambda _member, answer, _now: calls.append(answer))
    if deadline_ms is not None:
        questions.set_timeout(nonce, deadline_ms, lambda _: calls.append(nonce), is_exact=is_exact)
    return nonce


def test_a_question_gets_every_answer_until_it_is_closed():
    questions, calls = Questions(1), []
    answer = PastAck(ask(questions, calls))
    assert [questions.answer(MEMBER, answer, at(0)) for _ in range(2)] == [True, True]
    questions.close(answer.nonce)
    questions.close(answer.nonce)
    assert not questions.answer(MEMBER, answer, at(0))
    assert calls == [answer, answer]


def test_a_message_of_another_kind_or_nonce_is_no_answer():
    questions, calls = Questions(1), []
    nonce = ask(questions, calls)
    assert not questions.answer(MEMBER, HandoverAck(nonce), at(0))
    assert not questions.answer(MEMBER, PastAck(nonce + 1), at(0))
    assert calls == []


def test_a_timeout_runs_once_and_leaves_its_question_open():
    questions, calls = Questions(1), []
    nonce = ask(questions, calls, 100)
    questions.tick(at(99))
    assert (calls, questions.next_deadline(99)) == ([], 100)
    questions.tick(at(100))
    questions.tick(at(101))
    assert (calls, questions.next_deadline(101)) == ([nonce], None)
    assert questions.answer(MEMBER, PastAck(nonce), at(102))


def test_timeouts_run_in_the_order_of_their_questions():
    questions, calls = Questions(1), []
    first, second = ask(questions, calls), ask(questions, calls, 10)
    questions.set_timeout(first, 20, lambda _: calls.append(first))
    assert questions.next_deadline(0) == 10
    questions.tick(at(20))
    assert calls == [first, second]


def test_a_question_that_a_timeout_closes_has_no_timeout_in_the_same_tick():
    questions, calls = Questions(1), []
    first, second = ask(questions, calls), ask(questions, calls, 10)
    questions.set_timeout(first, 10, lambda _: questions.close(second))
    questions.tick(at(10))
    assert (calls, questions.timeouts) == ([], {})


def test_a_timeout_that_is_not_exact_causes_no_tick():
    questions, calls = Questions(1), []
    nonce = ask(questions, calls, 10, is_exact=False)
    assert questions.next_deadline(0) is None
    questions.tick(at(250))
    assert calls == [nonce]


def test_closing_one_kind_of_question_leaves_the_others_open():
    questions, calls = Questions(1), []
    closed, other = ask(questions, calls, 10), questions.next_nonce()
    questions.expect(other, HandoverAck, lambda *_: None)
    questions.close_all(PastAck)
    assert not questions.answer(MEMBER, PastAck(closed), at(0))
    assert questions.answer(MEMBER, HandoverAck(other), at(0))
    assert questions.timeouts == {}
