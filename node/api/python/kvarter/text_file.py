"""Reads profiles, certificates, keys and tokens, however an editor has saved them."""

import codecs
from pathlib import Path


def read_text(file: Path) -> str:
    """The text of `file` without byte order marks. It is in UTF-8, or in UTF-16 if it begins with a mark."""
    content = file.read_bytes()
    encoding = "utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    return content.decode(encoding, errors="replace").replace("\ufeff", "")
