"""Generate object names and UIDs for the API server and controllers.

See: k8s.io/apimachinery ``pkg/util/rand`` and k8s.io/apiserver ``pkg/storage/names``.
"""

import random
from math import floor

ALPHABET = "bcdfghjklmnpqrstvwxz2456789"
"""The characters for generated names. Vowels and similar digits are omitted to avoid words."""

SUFFIX_LENGTH = 5
MAX_GENERATED_NAME_LENGTH = 63 - SUFFIX_LENGTH
_VARIANTS = dict(zip("0123456789abcdef", "89ab" * 4, strict=True))


def random_suffix(rng: random.Random) -> str:
    """Return a random suffix of five characters from `ALPHABET`."""
    suffix = ""
    while len(suffix) < SUFFIX_LENGTH:
        suffix += ALPHABET[floor(rng.random() * 27.0)]
    return suffix


def generate_name(base: str, rng: random.Random) -> str:
    """Implement ``generateName``: truncate ``base`` to 58 bytes and append a random suffix."""
    return base[:MAX_GENERATED_NAME_LENGTH] + random_suffix(rng)


def new_uid(rng: random.Random) -> str:
    """Return a random (version 4) UUID that is reproducible from the seed."""
    text = rng.getrandbits(128).to_bytes(16, "little").hex()
    variant = _VARIANTS[text[16]]
    return f"{text[:8]}-{text[8:12]}-4{text[13:16]}-{variant}{text[17:20]}-{text[20:]}"


def safe_encode_string(text: str) -> str:
    """Map each character to `ALPHABET`, so that a hash can be used in a name.

    Upstream sizes its buffer in bytes but writes one entry per character, so non-ASCII input leaves
    NUL bytes in the result.
    """
    encoded = "".join([ALPHABET[ord(char) % 27] for char in text])
    return encoded.ljust(len(text.encode()), "\0")
