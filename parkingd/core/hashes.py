"""The hash functions of a node, from the interpreter's own modules.

Importing `hashlib`, `hmac` or `secrets` loads OpenSSL, which adds 4 MB to the resident memory. A
node without TLS has no other use for it, so its modules import none of the three. The `random`
module of the standard library avoids `hashlib` in the same way.
"""

import sys
from _blake2 import blake2b
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hashlib import sha256
else:
    try:
        if sys.version_info >= (3, 12):
            from _sha2 import sha256
        else:
            from _sha256 import sha256
    except ImportError:  # Some distributions build Python without it.
        from hashlib import sha256

__all__ = ["blake2b", "sha256"]
