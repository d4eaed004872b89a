"""Which node a call goes to, and over which connection."""

import asyncio
import unittest
from unittest.mock import AsyncMock, patch

from kvarter.nodes import GONE_AFTER_S, Nodes


def connect(address: str) -> AsyncMock:
    """A channel. Pods cannot be reached."""
    return AsyncMock(channel_ready=AsyncMock(side_effect=TimeoutError if address.startswith("pod") else None))


class Choice(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.nodes = Nodes(["first:1"], connect)
        self.addAsyncCleanup(self.nodes.close)

    async def test_a_leader_is_called_only_after_a_test_connection(self) -> None:
        for leader, chosen in [("pod:1", "first:1"), ("second:1", "second:1")]:
            self.assertEqual(self.nodes.choose(leader), "first:1")
            await asyncio.sleep(0)
            self.assertEqual(self.nodes.choose(leader), chosen)

    async def test_a_connection_that_failed_is_replaced_and_closed_after_its_last_use(self) -> None:
        with self.nodes.channel("first:1") as old:
            self.nodes.leave("first:1")
            with self.nodes.channel("first:1") as new:
                await asyncio.sleep(0)
            old.close.assert_not_called()
        await asyncio.sleep(0)
        old.close.assert_awaited_once()
        new.close.assert_not_called()

    async def test_reachable_members_take_the_place_of_former_ones(self) -> None:
        for members in [("first:1", "second:1"), ("second:1", "third:1", "pod:1"), ("third:1", "pod:1")]:
            self.nodes.set_members(members)
            await asyncio.sleep(0)
        self.assertEqual(self.nodes.endpoints, ["third:1", "first:1"])

    async def test_a_balancer_is_given_up_only_when_it_keeps_failing(self) -> None:
        self.nodes.set_members(["second:1"])
        await asyncio.sleep(0)
        self.assertEqual(self.choice_after_failure(0), "first:1")
        self.nodes.note_working("first:1")
        for now_s, chosen in [(60, "first:1"), (62, "first:1"), (60 + GONE_AFTER_S, "second:1")]:
            self.assertEqual(self.choice_after_failure(now_s), chosen)

    async def test_a_single_address_of_a_member_is_left_after_one_failure(self) -> None:
        self.nodes.set_members(["first:1", "second:1"])
        await asyncio.sleep(0)
        self.assertEqual(self.choice_after_failure(0), "second:1")

    def choice_after_failure(self, now_s: float) -> str:
        with patch("time.monotonic", return_value=now_s):
            self.nodes.leave("first:1")
        return self.nodes.choose()
