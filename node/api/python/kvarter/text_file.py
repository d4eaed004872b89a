"""Reads profiles, certificates, keys and tokens, however an editor has saved them."""

import codecs
from pathlib import Path


def read_text(file: Path, *, is_pem: bool = False) -> str:
    """The text of `file` without byte order marks. It is in UTF-8, or in UTF-16 if it begins with a mark.

    Other text raises `ValueError`. PEM is ASCII, so `is_pem` allows malformed bytes, which can only be in comments.
    """
    content = file.read_bytes()
    encoding = "utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    try:
        return content.decode(encoding, errors="replace" if is_pem else "strict").replace("\ufeff", "")
    except UnicodeDecodeError as error:
        line = content[: error.start].decode(encoding).count("\n") + 1
        # The cause would show the file's content, which may be a secret.
        raise ValueError(f"{file}: line {line}: the text is not {encoding.upper()}: save it as UTF-8") from None
