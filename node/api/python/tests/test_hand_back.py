"""A device learns that its hold has ended: from the cluster, after a restart of its gateway, and in an outage."""

import asyncio
import os
import signal
import subprocess
import sys
import unittest
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

from cluster import WAIT_MAX_S, OnCluster
from kvarter import Client, Confirmation, Gateway, Order
from kvarter.v1.hand_back_pb2 import HAND_BACK_IMPOSSIBLE

EXAMPLE = Path(__file__).resolve().parent.parent / "examples/pump.py"
PUMP, OTHER = "harbour/pump-1", "harbour/pump-2"


async def next_release(orders: AsyncIterator[Order]) -> Order:
    while not (order := await anext(orders)).is_released:
        pass
    return order


class HandedBack(OnCluster):
    nodes = 1

    def test_each_end_of_a_hold_reaches_the_device(self) -> None:
        asyncio.run(asyncio.wait_for(self.play(), WAIT_MAX_S))

    async def play(self) -> None:
        async with Client.from_profile(self.profile) as client:
            for pump in (PUMP, OTHER):
                await client.register(pump, "pump")
            await self.a_release_stays_until_it_is_confirmed(client)
            await self.the_example_returns_its_pump_to_local_control(client)
            async with Gateway(client, [PUMP], confirmation=Confirmation.IMPOSSIBLE) as gateway:
                await gateway.report(PUMP, speed=0)
                self.assertEqual((await client.twin(PUMP)).connectivity.hand_back, HAND_BACK_IMPOSSIBLE)
            await self.only_a_hold_with_an_end_ends_without_the_cluster(client)

    async def until_confirmed(self, client: Client) -> None:
        while (await client.twin(PUMP)).releases:  # noqa: ASYNC110
            await asyncio.sleep(0.05)

    async def a_release_stays_until_it_is_confirmed(self, client: Client) -> None:
        async with Gateway(client, [PUMP], confirmation=Confirmation.EXPLICIT) as gateway:
            orders = gateway.orders()
            await gateway.report(PUMP, speed=0)
            await client.hold(PUMP, None, speed=0)
            order = await anext(orders)
            self.assertEqual((order.values, order.until, order.is_released), ({"speed": 0}, None, False))
            await client.release(PUMP, "speed")
            # Programs that do not know releases get the last value, with an end that has passed.
            release = await next_release(orders)
            self.assertEqual(release.values, {"speed": 0})
        self.assertEqual(len((await client.twin(PUMP)).releases), 1)
        async with Gateway(client, [PUMP]) as gateway:
            orders = gateway.orders()
            self.assertEqual(await anext(orders), release)
            asking = asyncio.ensure_future(anext(orders))
            await self.until_confirmed(client)
            asking.cancel()

    async def the_example_returns_its_pump_to_local_control(self, client: Client) -> None:
        example = self.start([sys.executable, "-I", str(EXAMPLE), PUMP], stdout=subprocess.PIPE)
        await client.hold(PUMP, None, speed=80)
        self.assertEqual(await asyncio.to_thread(example.stdout.readline), "remote control, speed 80.0\n")
        await client.hold(PUMP, timedelta(seconds=1), speed=80)
        while await asyncio.to_thread(example.stdout.readline) not in ("local control\n", ""):
            pass
        await self.until_confirmed(client)
        self.assertIsNone(example.poll())
        example.terminate()
        await asyncio.to_thread(example.wait)

    async def only_a_hold_with_an_end_ends_without_the_cluster(self, client: Client) -> None:
        async with Gateway(client, [PUMP, OTHER]) as gateway:
            orders = gateway.orders()
            await client.hold(OTHER, None, speed=0)
            self.assertEqual((await anext(orders)).short_name, OTHER)
            await client.hold(PUMP, timedelta(seconds=2), speed=60)
            while (held := await anext(orders)).short_name != PUMP:
                pass
            [node] = self.processes()
            os.kill(node, signal.SIGSTOP)
            try:
                release = await next_release(orders)
            finally:
                os.kill(node, signal.SIGCONT)
            self.assertEqual((release.short_name, release.until), (PUMP, held.until))


if __name__ == "__main__":
    unittest.main()
