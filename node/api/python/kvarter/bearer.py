"""A client's token, which gRPC adds to each call. A token in a file is read again, so that it can be rotated."""

import asyncio
import logging
import math
import re
import time
from pathlib import Path

import grpc

from kvarter.text_file import read_text

log = logging.getLogger(__name__)

ROTATION_S = 1.0
"""Time within which a new token holds on all nodes."""
WELL_FORMED = re.compile(r"[!-~]+")
"""What a header can carry as one word."""


class Token(grpc.AuthMetadataPlugin):
    """The token `source`, or the one in that file. Raises `ValueError` if it is malformed; no message contains it."""

    def __init__(self, source: str | Path) -> None:
        self._file = source if isinstance(source, Path) else None
        self._text = _read(source) if isinstance(source, Path) else _checked(source, "`token`")
        self._changed_at = -math.inf
        self._is_unreadable = False

    def __call__(self, _context: grpc.AuthMetadataContext, callback: grpc.AuthMetadataPluginCallback) -> None:
        """Runs in a thread of gRPC."""
        callback((("authorization", f"Bearer {self.current()}"),), None)

    def current(self) -> str:
        self._refresh()
        return self._text

    async def was_rotated(self, begun: float) -> bool:
        """Whether a rotation explains the refusal of a call that began at `begun`, by `time.monotonic`.

        The call then had the old token, or a new one that its node did not know yet. Waits until a rotation is over.
        """
        if self._file is None:
            return False
        await asyncio.sleep(ROTATION_S)
        self._refresh()
        return self._changed_at > begun - ROTATION_S

    def _refresh(self) -> None:
        """Keeps the last token while the file has none, as it may while it is replaced."""
        if self._file is None:
            return
        try:
            text = _read(self._file)
        except (OSError, ValueError) as error:
            if not self._is_unreadable:
                log.warning("the last token stays in use: %s", error)
            self._is_unreadable = True
            return
        self._is_unreadable = False
        if text != self._text:
            self._text = text
            self._changed_at = time.monotonic()


def _read(file: Path) -> str:
    return _checked(read_text(file), str(file))


def _checked(text: str, place: str) -> str:
    token = text.strip()
    if not WELL_FORMED.fullmatch(token):
        raise ValueError(f"{place} has no token, which is one word of ASCII: `kvarter client add` makes one")
    return token
