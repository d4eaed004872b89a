"""Connects a pump that keeps its last order until it is told to return to its own float switch.

kvarter twin register harbour/pump-1 --kind pump
python pump.py harbour/pump-1
kvarter twin set harbour/pump-1 speed=80 --for 10s
"""

import asyncio
import sys

from kvarter import Client, Confirmation, Gateway

LOCAL_SPEED = 0.0
"""What the float switch wants."""


async def drive(speed: float | None) -> float:
    """Stands for the call to the pump's controller. `None` selects local control. Returns the speed."""
    print("local control" if speed is None else f"remote control, speed {speed}", flush=True)
    return LOCAL_SPEED if speed is None else speed


async def main(pump: str) -> None:
    async with Client.from_profile() as client, Gateway(client, [pump], confirmation=Confirmation.EXPLICIT) as gateway:
        speeds: asyncio.Queue[float] = asyncio.Queue()
        speeds.put_nowait(LOCAL_SPEED)

        # A task of its own: `report` waits while the cluster is out of reach, and a release must not wait behind it.
        async def report() -> None:
            while True:
                await gateway.report(pump, speed=await speeds.get())

        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(report())
            async for order in gateway.orders():
                speeds.put_nowait(await drive(None if order.is_released else order.values["speed"]))
                if order.is_released:
                    gateway.confirm_release(order)
                elif order.action:
                    gateway.answer(order)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
