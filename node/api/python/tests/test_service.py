"""A service is called by the clock, and hears what it can not have."""

import asyncio
import json
import unittest
from pathlib import Path
from typing import Any

from cluster import OnCluster
from kvarter import Client, Service, Step

EXAMPLES = Path(__file__).resolve().parent.parent / "examples"


class Counter(Service):
    """Counts its periods, and asks for what there is not."""

    kind = "loud_reports"
    period_s = 0.5

    def step(self, step: Step) -> None:
        periods = self.memory.setdefault("periods", [])
        if (period := step.time.timestamp() // self.period_s) not in periods:
            periods.append(period)
        step.report(reports=len(periods))
        step.wish("lamp", dimmingLevel="bright", charm=1)
        step.wish("ghost", dimmingLevel=1)


class Clock(OnCluster):
    def setUp(self) -> None:
        super().setUp()
        self.put_kind("loud_reports", EXAMPLES / "loud_reports.yaml")
        self.assertIsNotNone(self.ask("twin", "register", "yard/lamp", "--kind", "luminaire"))

    def twin(self) -> dict[str, Any]:
        return json.loads(self.ask("twin", "get", "yard/loud-reports", "--json") or "{}")

    def counted(self) -> int:
        return self.twin().get("reported", {}).get("reports", {}).get("value", 0)

    async def count(self, until: int) -> Counter:
        """Runs the service until its twin says that it has counted so many periods."""
        async with Client.from_profile(self.profile) as client:
            service = Counter(client, "yard")
            running = asyncio.create_task(service.run())
            await asyncio.to_thread(self.eventually, lambda: running.done() or self.counted() >= until)
            running.cancel()
        return service

    def test_a_service_is_called_by_the_clock_when_nobody_reports_anything(self) -> None:
        with self.assertLogs("kvarter.service", "WARNING") as logs:
            first = asyncio.run(self.count(4))
        self.assertEqual(len(logs.output), 3, "each is told once")
        for refused in ("`dimmingLevel`: wrong type", "no attribute `charm`", "`yard/ghost` is not registered"):
            self.assertIn(refused, "".join(logs.output))
            self.assertIn(refused, self.twin()["reported"]["refused"]["value"])
        self.assertTrue(self.twin()["running"])
        with self.assertLogs("kvarter.service", "WARNING"):
            again = asyncio.run(self.count(len(first.memory["periods"]) + 3))
        self.assertEqual(again.memory["periods"][:4], first.memory["periods"][:4])


if __name__ == "__main__":
    unittest.main()
