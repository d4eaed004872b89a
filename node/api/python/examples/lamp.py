"""Connects a street lamp: reports its light level, dims it, applies what the city wants of it, and follows the feed.

kvarter twin register harbour/lamp-9 --kind luminaire
python lamp.py harbour/lamp-9
"""

import asyncio
import sys

from kvarter import Client, Gateway, from_value


async def main(lamp: str) -> None:
    async with Client.from_profile() as client, Gateway(client, [lamp]) as gateway:
        feed = client.feed([lamp.split("/")[0]])
        await anext(feed)  # The feed has everything that happens after its first message.

        await gateway.report(lamp, dimmingLevel=100)
        await client.wish(lamp, dimmingLevel=40)
        # The cluster sends what is desired until the lamp reports it.
        order = await anext(gateway.orders())
        print(f"{order.device} is to have {order.values}")
        await gateway.report(order.device, **order.values)

        is_reported = False
        while not is_reported:
            for fact in (await anext(feed)).facts:
                if fact.HasField("attribute_reported"):
                    report = fact.attribute_reported
                    print(f"{fact.device} reported {report.attribute}={from_value(report.value)}")
                    # The feed also has what services derive, such as the lamp's `reason`.
                    if fact.device == order.device and report.attribute in order.values:
                        is_reported |= from_value(report.value) == order.values[report.attribute]

        twin = await client.twin(lamp)
        print(f"{lamp} has", {it.attribute: from_value(it.value) for it in twin.reported})


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
