"""Runs each stormwater pump while the water at its gauge is high. The cluster guards the inputs of its kind.

kvarter kind put draining.yaml
python draining.py village-0
"""

import asyncio
import sys
from datetime import timedelta

from kvarter import Client, Service, Step

HOLD = timedelta(minutes=5)
PUMP_KW = 4.0
TIMER_SHARE = 0.5
"""The timer that the service replaces runs each pump for half of the time."""


class Draining(Service):
    kind = "draining"

    def step(self, step: Step) -> None:
        levels_m = step.trusted("flood_level", "currentLevel")
        stations = step.trusted("pump", "station")
        for pump, gauge in stations.items():
            level_m = levels_m.get(f"{self.district}/devices/{gauge}")
            if level_m is None:
                continue
            runs = level_m > step.settings["startLevel"]
            step.hold(pump, HOLD, speed=100 if runs else 0)
            step.explain(pump, "high" if runs else "low", level=level_m)
            step.gain((TIMER_SHARE - runs) * PUMP_KW * step.elapsed_s / 3600, device=pump)
        step.report(pumpsReleased=len(step.released & stations.keys()))


async def main(district: str) -> None:
    async with Client.from_profile() as client:
        await Draining(client, district).run()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
