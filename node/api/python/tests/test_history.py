"""An export continues after its stream breaks, and a read is never perhaps applied."""

import unittest
from unittest.mock import AsyncMock, patch

import grpc

from kvarter import Client, KvarterError, read_history
from kvarter.v1.history_service_pb2 import HistoryOutline, ReadHistoryRequest, ReadHistoryResponse
from kvarter.v1.history_service_pb2_grpc import HistoryServiceServicer, add_HistoryServiceServicer_to_server

MESSAGES = 10


class Node(HistoryServiceServicer):
    """It breaks each stream after the outline and `messages_per_stream` further messages."""

    def __init__(self, messages_per_stream: int) -> None:
        self.messages_per_stream = messages_per_stream

    async def ReadHistory(self, request, context):  # noqa: N802
        sent = request.resume_token[0] if request.resume_token else 0
        for number in range(sent, min(sent + self.messages_per_stream, MESSAGES) + 1):
            yield ReadHistoryResponse(
                outline=HistoryOutline() if number == sent else None,
                read_count=number,
                complete=number == MESSAGES,
                resume_token=bytes([number]),
            )
        await context.abort(grpc.StatusCode.INTERNAL, "the connection broke")


class Reads(unittest.IsolatedAsyncioTestCase):
    async def connect(self, messages_per_stream: int) -> Client:
        server = grpc.aio.server()
        add_HistoryServiceServicer_to_server(Node(messages_per_stream), server)
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        await server.start()
        self.addAsyncCleanup(server.stop, None)
        self.enterContext(patch.object(Client, "_connect", lambda _, endpoint: grpc.aio.insecure_channel(endpoint)))
        self.enterContext(patch("kvarter.client.pause", AsyncMock()))
        return await self.enterAsyncContext(Client([address], b"", b"", b""))

    async def test_an_export_has_no_gap_and_no_repeat(self) -> None:
        client = await self.connect(3)
        numbers = [message.read_count async for message in read_history(client, ReadHistoryRequest())]
        self.assertEqual(numbers, list(range(MESSAGES + 1)))

    async def test_an_export_that_makes_no_progress_fails_as_a_read(self) -> None:
        client = await self.connect(0)
        self.enterContext(patch("kvarter.history.RESUME_TIMEOUT_S", 0.0))
        with self.assertRaises(KvarterError) as failed:
            async for _ in read_history(client, ReadHistoryRequest()):
                pass
        self.assertTrue(failed.exception.is_certainly_not_applied)

    async def test_only_a_write_is_perhaps_applied(self) -> None:
        client = await self.connect(0)
        lost = grpc.aio.AioRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, grpc.aio.Metadata(), grpc.aio.Metadata(), "")
        stub = self.enterContext(patch("kvarter.client.twin_pb2_grpc.TwinServiceStub")).return_value
        stub.GetTwin = stub.PatchDesired = AsyncMock(side_effect=lost)
        with self.assertRaises(KvarterError) as read:
            await client.twin("yard/hall")
        with self.assertRaises(KvarterError) as write:
            await client.wish("yard/hall", temperatureSetpoint=20)
        self.assertTrue(read.exception.is_certainly_not_applied)
        self.assertFalse(write.exception.is_certainly_not_applied)
