"""scrypt (RFC 7914), for `footprint.call_in_child`: it loads OpenSSL, and the allocator may keep
its working memory."""

MEMORY_MAX = 64 * 1024 * 1024
"""hashlib's own limit is a little below the 32 MiB that a cookie needs."""


def scrypt(secret: bytes, salt: str, n: int, p: int) -> bytes:
    """A key of 32 bytes, with r = 8. It takes ``n`` KiB, and time in proportion to ``n * p``.
    Raises ValueError or AttributeError if OpenSSL refuses scrypt."""
    import hashlib

    return hashlib.scrypt(secret, salt=salt.encode(), n=n, r=8, p=p, maxmem=MEMORY_MAX, dklen=32)
