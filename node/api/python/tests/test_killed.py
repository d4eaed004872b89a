"""A service that is killed again and again loses nothing and counts nothing twice."""

import json
import random
import subprocess
import sys
import time
import unittest
from pathlib import Path

from cluster import KVARTER, OnCluster

EXAMPLES = Path(__file__).resolve().parent.parent / "examples"
KILLS = 20
PROGRAM = """
import asyncio, sys
sys.path.insert(0, sys.argv[1])
from kvarter import Client
from loud_reports import LoudReports

async def main():
    async with Client.from_profile() as client:
        await LoudReports(client, "yard").run(holder="the only copy")

asyncio.run(main())
"""


class Killed(OnCluster):
    def counted(self) -> int | None:
        """What the service has counted, as its twin says."""
        twin = json.loads(self.ask("twin", "get", "yard/loud-reports", "--json") or "{}")
        return twin.get("reported", {}).get("reports", {}).get("value")

    def test_a_killed_service_counts_everything_once(self) -> None:
        self.put_kind("loud_reports", EXAMPLES / "loud_reports.yaml")
        self.assertIsNotNone(self.ask("twin", "register", "yard/meter", "--kind", "noise"))
        service = [sys.executable, "-c", PROGRAM, str(EXAMPLES)]
        running = self.start(service)
        self.eventually(lambda: self.counted() == 0)

        meter = self.start([KVARTER, "device", "yard/meter"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        assert meter.stdin
        sent = 0
        for _ in range(KILLS):
            until = time.monotonic() + random.uniform(0.2, 1.5)
            while time.monotonic() < until:
                meter.stdin.write(f"LAeq={60 + sent % 7}\n")
                meter.stdin.flush()
                sent += 1
                time.sleep(0.01)
            running.kill()
            running.wait()
            running = self.start(service)
        self.eventually(lambda: (self.counted() or 0) >= sent)
        self.assertEqual(self.counted(), sent)


if __name__ == "__main__":
    unittest.main()
