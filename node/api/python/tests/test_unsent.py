"""A write goes to another node if it was never sent, and only then."""

import asyncio
import socket
import unittest
from unittest.mock import Mock

import grpc

from cluster import WAIT_MAX_S, OnCluster
from kvarter import Client, KvarterError
from kvarter.client import TRIES_MAX

UNRESOLVABLE = f"{'x' * 64}.invalid:1"
"""The label is too long for DNS, so no server is asked."""


class Unsent(OnCluster):
    nodes = 1

    def test_a_write_passes_over_a_node_that_cannot_be_connected(self) -> None:
        self.assertIsNotNone(self.ask("twin", "register", "yard/hall", "--kind", "building"))
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for endpoint, setpoint in [(f"127.0.0.1:{closed.getsockname()[1]}", 19), (UNRESOLVABLE, 21)]:
            with self.subTest(endpoint):
                asyncio.run(self.write(endpoint, setpoint))

    async def write(self, first_endpoint: str, setpoint: float) -> None:
        async with Client.from_profile(self.profile) as client:
            client._nodes.endpoints.insert(0, first_endpoint)
            await client.wish("yard/hall", temperatureSetpoint=setpoint)
            self.assertEqual((await client.values("yard/hall"))["temperatureSetpoint"], setpoint)


class Sent(unittest.IsolatedAsyncioTestCase):
    async def test_a_write_whose_node_stops_remains_perhaps_applied(self) -> None:
        for is_repeatable, attempts in [(False, 1), (True, TRIES_MAX)]:
            with self.subTest(is_repeatable=is_repeatable):
                await self.stop_during_write(is_repeatable, attempts)

    async def stop_during_write(self, is_repeatable: bool, attempts: int) -> None:
        received = asyncio.Event()

        async def hang(*_) -> None:
            received.set()
            await asyncio.Future()

        handlers = {"Write": grpc.unary_unary_rpc_method_handler(hang)}
        node = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("Node", handlers)])
        address = f"127.0.0.1:{node.add_insecure_port('127.0.0.1:0')}"
        await node.start()
        async with grpc.aio.insecure_channel(address) as channel, Client([address], b"", b"", b"") as client:
            method = Mock(return_value=channel.unary_unary("/Node/Write"))
            writing = asyncio.create_task(client.call(method, b"", is_repeatable=is_repeatable))
            await asyncio.wait_for(received.wait(), WAIT_MAX_S)
            await node.stop(None)
            with self.assertRaises(KvarterError) as failed:
                await writing
        self.assertFalse(failed.exception.is_certainly_not_applied)
        self.assertEqual(method.call_count, attempts)
