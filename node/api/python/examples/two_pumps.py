"""A gateway for two pumps that are lines on standard input and output. It keeps all rules of the check for gateways.

kvarter-chaos gateway -- python two_pumps.py
"""

import asyncio
import sys

from kvarter import Client, Gateway

PUMPS = ["north/pump-1", "south/pump-2"]


async def obey(gateway: Gateway, tasks: asyncio.TaskGroup) -> None:
    async for order in gateway.orders():
        if order.action:
            print("execute", order.device, order.id, flush=True)
            gateway.answer(order)
        elif order.is_released:
            print("release", order.device, flush=True)
        else:
            print("set", order.device, order.values["speed"], flush=True)
            # `report` waits for the cluster. The next order must not, since it may end a hold during an outage.
            tasks.create_task(gateway.report(order.device, **order.values))


async def main() -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with Client.from_profile() as client, Gateway(client, PUMPS) as gateway, asyncio.TaskGroup() as tasks:
        obeying = tasks.create_task(obey(gateway, tasks))
        async for line in lines:
            _report, pump, flow = line.decode().split()
            tasks.create_task(gateway.report(pump, flow=float(flow)))
        obeying.cancel()


if __name__ == "__main__":
    asyncio.run(main())
