"""Exports of history, which continue at another node if theirs is lost."""

import time
from collections.abc import AsyncIterator

import grpc
import grpc.aio

from kvarter.client import TRIES_MAX, Client, KvarterError, clock_metadata
from kvarter.trace import trace_metadata
from kvarter.v1.history_service_pb2 import ReadHistoryRequest, ReadHistoryResponse
from kvarter.v1.history_service_pb2_grpc import HistoryServiceStub

RESUME_TIMEOUT_S = 60.0
"""An export is given up when it has made no progress for this long, and in `TRIES_MAX` attempts."""


async def read_history(client: Client, request: ReadHistoryRequest) -> AsyncIterator[ReadHistoryResponse]:
    """Yields the messages of `ReadHistory`, each once, even if nodes fail or the caller pauses.

    The first has the outline. Raises `KvarterError` if no node continues for a minute, or if the devices that were
    already read have changed during an interruption.
    """
    rest = ReadHistoryRequest()
    rest.CopyFrom(request)
    has_outline = False
    failed_at_s: list[float] = []
    async for node in client.nodes():
        error = KvarterError(grpc.StatusCode.UNAVAILABLE, "", f"{client.address(node)} cannot continue the export")
        messages = HistoryServiceStub(node).ReadHistory(rest, metadata=clock_metadata() + trace_metadata())
        async with client.resumable(node):
            try:
                async for message in messages:
                    is_outline = message.HasField("outline")
                    if message.resume_token != rest.resume_token:
                        rest.resume_token = message.resume_token
                        failed_at_s.clear()
                    if not (is_outline and has_outline):
                        has_outline = True
                        yield message
                    if message.complete:
                        return
            except grpc.aio.AioRpcError as refusal:
                error = KvarterError.of(refusal, client.address(node))
                raise
            finally:
                messages.cancel()
        failed_at_s.append(time.monotonic())
        if len(failed_at_s) >= TRIES_MAX and failed_at_s[-1] - failed_at_s[0] >= RESUME_TIMEOUT_S:
            raise error.for_read()
