"""A node that hangs is left soon, and one that was away is found again soon."""

import asyncio
import json
import os
import signal
import time
import unittest
from contextlib import suppress

from cluster import OnCluster
from kvarter import Client, KvarterError

LEFT_MAX_S = 20.0
"""It takes about 8 s."""
TRIES = 7
TRIES_MAX_S = 17.0
"""It takes about 11 s; with the pauses that gRPC has by itself, 26 s."""


class Hanging(OnCluster):
    def test_a_feed_leaves_a_node_that_hangs(self) -> None:
        asyncio.run(self.leave())

    async def leave(self) -> None:
        self.assertIsNotNone(self.ask("twin", "register", "yard/lamp-1", "--kind", "luminaire"))
        async with Client.from_profile(self.profile) as client:
            feed = client.feed(["districts/yard"])
            await anext(feed)
            nodes = json.loads((self.data / "fleet.json").read_text())
            hanging = next(node["pid"] for node in nodes if node["api_address"] == client._nodes.endpoints[0])
            os.kill(hanging, signal.SIGSTOP)
            self.addCleanup(os.kill, hanging, signal.SIGCONT)
            async with asyncio.timeout(LEFT_MAX_S):
                self.assertIsNotNone(
                    await asyncio.to_thread(self.ask, "twin", "register", "yard/lamp-2", "--kind", "luminaire")
                )
                while "districts/yard/devices/lamp-2" not in {fact.device for fact in (await anext(feed)).facts}:
                    pass


class Away(unittest.IsolatedAsyncioTestCase):
    async def test_a_node_that_is_away_is_tried_again_and_again(self) -> None:
        tries: asyncio.Queue[float] = asyncio.Queue()

        async def refuse(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            tries.put_nowait(time.monotonic())
            writer.close()

        async def ask(client: Client) -> None:
            while True:
                with suppress(KvarterError):
                    await client.twin("districts/yard/devices/lamp")

        async with await asyncio.start_server(refuse, "127.0.0.1", 0) as node:
            host, port = node.sockets[0].getsockname()
            async with Client([f"{host}:{port}"], b"", b"", b"") as client:
                asking = asyncio.create_task(ask(client))
                at = [await tries.get() for _ in range(TRIES)]
                asking.cancel()
        self.assertLess(at[-1] - at[0], TRIES_MAX_S)


if __name__ == "__main__":
    unittest.main()
