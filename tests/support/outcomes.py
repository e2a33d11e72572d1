"""The result of a request as a value, for tests that accept both an answer and an error."""

from parkingd.client.errors import Error


def outcome(call, *args, **options):
    """What the call returns, or the `Error` that it raises."""
    try:
        return call(*args, **options)
    except Error as error:
        return error
