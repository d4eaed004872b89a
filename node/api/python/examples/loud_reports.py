"""Counts how often it was too loud in a district.

kvarter kind put loud_reports.yaml
python loud_reports.py village-0
"""

import asyncio
import sys

from kvarter import Client, Service, Step
from kvarter.v1.feed_pb2 import Fact

LIMIT_DB = 55


class LoudReports(Service):
    kind = "loud_reports"

    def take(self, fact: Fact) -> None:
        said = fact.attribute_reported
        if said.attribute == "LAeq" and said.value.number > LIMIT_DB:
            self.memory[fact.device] = self.memory.get(fact.device, 0) + 1

    def step(self, step: Step) -> None:
        loudest = max(self.memory, key=lambda device: self.memory[device], default="")
        step.report(reports=sum(self.memory.values()), loudest=loudest)


async def main(district: str) -> None:
    async with Client.from_profile() as client:
        await LoudReports(client, district).run()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
