"""A SunSpec site, made of pysunspec2's models and served by pymodbus.

    python sunspec_device.py [PORT]

Unit 1 is a hybrid inverter of 10 kW with a battery of 5 kW. Unit 2 is a battery of 100 kW with its own inverter, in the
models of IEEE 1547. Unit 3 is a meter, at another base and without an end marker. As on real devices, only a write
restarts a revert timer, and a revert time of 0 keeps an order for ever.
"""

import asyncio
import contextlib
import struct
import sys
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass

from pymodbus.constants import ExcCodes
from pymodbus.server import ModbusTcpServer
from pymodbus.simulator import DataType, SimData, SimDevice
from sunspec2.device import Model, Point

SUN_W = 6_000


@dataclass
class Control:
    """Points of one model: a write to any of them restarts the timer, which clears `enable`."""

    enable: Point
    revert_time: Point
    values: list[Point]
    written_s: float = 0.0

    def has_expired(self) -> bool:
        return 0 < self.revert_time.value <= time.monotonic() - self.written_s


def model(number: int, **points: object) -> Model:
    """With raw values. The other points are not implemented."""
    made = Model(number, data=points)
    made.L.value = len(made.get_mb()) // 2 - 2
    return made


def common(product: str) -> Model:
    return model(1, Mn="Example", Md=product, SN="1001")


class Unit:
    base = 40_000
    end = b"\xff\xff\0\0"

    def __init__(self, models: list[Model], controls: list[Control]) -> None:
        self.models = models
        self.controls = controls

    def run(self) -> None:
        """Sets the readings that follow from the controls."""

    def words(self) -> list[int]:
        for control in self.controls:
            if control.has_expired():
                control.enable.value = 0
        self.run()
        image = b"SunS" + b"".join(it.get_mb() for it in self.models) + self.end
        return list(struct.unpack(f">{len(image) // 2}H", image))

    def write(self, address: int, words: list[int]) -> ExcCodes | None:
        """Takes only whole points that are implemented and writable."""
        writable = {}
        start = self.base + 2
        for it in self.models:
            points = it.points.values()
            writable |= {start + at.offset: at for at in points if at.pdef.get("access") == "RW" and at.is_impl()}
            start += it.L.value + 2
        while words:
            point = writable.get(address)
            if point is None or len(words) < point.len:
                return ExcCodes.ILLEGAL_ADDRESS
            point.set_mb(struct.pack(f">{point.len}H", *words[: point.len]))
            for control in self.controls:
                if point is control.enable or point in control.values:
                    control.written_s = time.monotonic()
            address, words = address + point.len, words[point.len :]
        return None

    def served_as(self, unit_id: int) -> SimDevice:
        async def answer(
            _function: int, _start: int, address: int, _count: int, registers: list[int], written: list[int] | None
        ) -> ExcCodes | None:
            words = self.words()
            registers[: len(words)] = words
            return self.write(address, written) if written else None

        block = SimData(self.base, values=self.words(), datatype=DataType.REGISTERS)
        return SimDevice(unit_id, simdata=[block], action=answer)


class Hybrid(Unit):
    """By itself, it charges its battery with 1 kW."""

    def __init__(self) -> None:
        inputs = [{"IDStr": name, "DCW": 0} for name in ("MPPT 1", "MPPT 2", "StCha 3", "StDisCha 4")]
        self.ac = model(103, W_SF=-1, WH=1_234_000, WH_SF=0, TmpCab=415, Tmp_SF=-1, St=4)
        self.dc = model(160, DCW_SF=0, N=len(inputs), module=inputs)
        self.limits = model(123, WMaxLimPct=10_000, WMaxLimPct_RvrtTms=0, WMaxLim_Ena=0, WMaxLimPct_SF=-2)
        rates = {"OutWRte": 10_000, "InWRte": 10_000, "InOutWRte_SF": -2, "InOutWRte_RvrtTms": 0, "StorCtl_Mod": 0}
        self.storage = model(124, WChaMax=5_000, WChaMax_SF=0, ChaState=5_500, ChaState_SF=-2, **rates)
        nameplate = model(120, DERTyp=82, WRtg=1_100, WRtg_SF=1, WHRtg=10_240, WHRtg_SF=0)
        settings = model(121, WMax=1_000, WMax_SF=1)
        limits, storage = self.limits, self.storage
        self.limit = Control(limits.WMaxLim_Ena, limits.WMaxLimPct_RvrtTms, [limits.WMaxLimPct])
        self.rates = Control(storage.StorCtl_Mod, storage.InOutWRte_RvrtTms, [storage.OutWRte, storage.InWRte])
        models = [common("Hybrid 10"), self.ac, nameplate, settings, limits, self.dc, storage]
        super().__init__(models, [self.limit, self.rates])

    def run(self) -> None:
        storage = self.storage
        discharge_w = -1_000
        if storage.StorCtl_Mod.value & 1:
            discharge_w = max(discharge_w, -storage.InWRte.cvalue / 100 * storage.WChaMax.cvalue)
        if storage.StorCtl_Mod.value & 2:
            discharge_w = min(discharge_w, storage.OutWRte.cvalue / 100 * storage.WChaMax.cvalue)
        percent = self.limits.WMaxLimPct.cvalue if self.limit.enable.value else 100
        ac_w = min(SUN_W + discharge_w, percent / 100 * 10_000)
        # Real inverters change the scale factor with the power.
        self.ac.W_SF.value = -1 if abs(ac_w) < 3_000 else 0
        self.ac.W.value = round(ac_w / 10**self.ac.W_SF.value)
        sun_w = max(ac_w - discharge_w, 0)
        for module, watts in zip(self.dc.module, (sun_w / 2, sun_w / 2, -discharge_w, discharge_w), strict=True):
            module.DCW.value = round(max(watts, 0))


class Container(Unit):
    """By itself, it takes 2 kW."""

    def __init__(self) -> None:
        self.ac = model(701, ACType=2, InvSt=3, W_SF=1)
        ratings = model(702, WMaxRtg=12_000, WChaRteMaxRtg=10_000, WDisChaRteMaxRtg=11_000, W_SF=1)
        self.orders = model(704, WSetEna=0, WSetMod=0, WSet=0, WSetEnaRvrt=1, WSetRvrtTms=0, WSet_SF=0)
        storage = model(713, WHRtg=2_000, SoC=405, SoH=980, WH_SF=2, Pct_SF=-1)
        self.power = Control(self.orders.WSetEna, self.orders.WSetRvrtTms, [self.orders.WSet])
        super().__init__([common("Container 100"), self.ac, ratings, self.orders, storage], [self.power])

    def run(self) -> None:
        is_ordered = self.power.enable.value and self.orders.WSetMod.value == 1
        self.ac.W.cvalue = self.orders.WSet.cvalue if is_ordered else -2_000


class Meter(Unit):
    base = 50_000
    end = b""

    def __init__(self) -> None:
        super().__init__([common("Meter"), model(213, W=-800.0, Hz=49.98, TotWhImp=3_000.0, TotWhExp=2_000.0)], [])


@contextlib.asynccontextmanager
async def serving(units: list[Unit], port: int = 0) -> AsyncIterator[str]:
    """Serves them as the units 1, 2 and so on, and yields their address."""
    devices = [unit.served_as(unit_id) for unit_id, unit in enumerate(units, 1)]
    server = ModbusTcpServer(devices, address=("127.0.0.1", port))
    await server.serve_forever(background=True)
    try:
        yield f"127.0.0.1:{server.transport.sockets[0].getsockname()[1]}"
    finally:
        await server.shutdown()


async def main(port: int) -> None:
    async with serving([Hybrid(), Container(), Meter()], port) as address:
        print(f"listening on {address}", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(int(sys.argv[1]) if len(sys.argv) > 1 else 5020))
