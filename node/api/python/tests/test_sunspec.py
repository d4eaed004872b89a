"""The Modbus connector against a SunSpec site of pysunspec2's models, which checks its offsets and scale factors."""

import asyncio
import json
import subprocess
import unittest
from collections.abc import Callable

from sunspec_device import Container, Hybrid, Meter, serving

from cluster import KVARTER, OnCluster

# Kind, unit id, and what it reports under its own control.
TWINS = {
    "quay/solar": ("solar", 1, {"activePower": 6, "nominalPeakPowerGeneration": 10, "powerLimit": 100}),
    "quay/home": ("battery", 1, {"activePower": -1, "stateOfCharge": 55, "capacity": 10.24, "powerRating": 5}),
    "quay/container": ("battery", 2, {"activePower": -2, "stateOfCharge": 40.5, "capacity": 200, "powerRating": 100}),
    "quay/meter": ("electricity_meter", 3, {"totalActivePower": -800, "totalActiveEnergyExport": 2}),
}
# The desired value, and the power that follows once all are in force.
ORDERS = {
    "quay/solar": ("powerLimit", 25, 1),
    "quay/home": ("powerSetpoint", 1.5, 1.5),
    "quay/container": ("powerSetpoint", -50, -50),
}
REVERT_S = 6


class SunSpec(OnCluster, unittest.IsolatedAsyncioTestCase):
    nodes = 1

    async def kvarter(self, command: str) -> None:
        self.assertIsNotNone(await asyncio.to_thread(self.ask, *command.split()), command)

    async def until(self, look: Callable[[], object]) -> None:
        await asyncio.to_thread(self.eventually, look)

    async def until_reported(self, twin: str, values: dict[str, float]) -> None:
        def has_them() -> bool:
            reported = json.loads(self.ask("twin", "get", twin, "--json"))["reported"]
            return {name: reported.get(name, {}).get("value") for name in values} == values

        await self.until(has_them)

    async def test_plants_are_read_steered_and_released_and_revert_when_the_connector_is_killed(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        hybrid, container = Hybrid(), Container()
        address = await self.enterAsyncContext(serving([hybrid, container, Meter()]))
        for twin, (kind, unit, _) in TWINS.items():
            await self.kvarter(f"twin register {twin} --kind {kind} modbusAddress={address} modbusUnit={unit}")
        mapping = self.data / "sunspec.yaml"
        mapping.write_text(f"format: sunspec\npoll_s: 1\ndown: {{revert: {{timeout_s: {REVERT_S}}}}}\n")
        command = [KVARTER, "connect", "modbus", "--mapping", str(mapping), "--network", "127.0.0.1"]
        connector = self.start(command, stderr=subprocess.DEVNULL)
        for twin, (_, _, values) in TWINS.items():
            await self.until_reported(twin, values)

        for twin, (attribute, value, _) in ORDERS.items():
            await self.kvarter(f"twin set {twin} {attribute}={value}")
        for twin, (attribute, value, power_kw) in ORDERS.items():
            await self.until_reported(twin, {attribute: value, "activePower": power_kw})
        controls = [hybrid.limit, hybrid.rates, container.power]
        self.assertEqual([control.revert_time.value for control in controls], [REVERT_S] * 3)
        self.assertEqual(container.orders.WSetEnaRvrt.value, 0)

        # Without its timer, only the connector can end this order.
        container.controls.clear()
        await self.kvarter("twin release quay/container powerSetpoint")
        await self.until_reported("quay/container", {"powerSetpoint": 0, "activePower": -2})

        connector.kill()
        await self.until(lambda: all(control.has_expired() for control in hybrid.controls))
