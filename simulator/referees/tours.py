"""PyVRP and the service `waste` plan tours for the same full bins, which stand in groups in a town of 10 by 10 km.

PyVRP (MIT) is a solver for vehicle routing problems. A truck takes about 13 bins, and unloads in the middle of the
town. The cluster must have no other bins, trucks or streets.
"""

import asyncio
import json
import math
import time
import uuid
from dataclasses import dataclass
from itertools import pairwise
from random import Random

import referee
from district import LOOK_PAUSE_S, STEP_MAX_S, register, stored
from pyvrp import Model
from pyvrp.stop import MaxRuntime

from kvarter import Client, Gateway, KvarterError, from_value
from kvarter.v1 import twin_pb2, twin_pb2_grpc, value_pb2

SERVICE = "city/waste"
CAPACITY = 200
BINS_PER_TRUCK = 25
METRES_PER_DEGREE = 111_195
STOP_ITEMS = 7


@dataclass
class Score:
    km: float
    trips: int
    seconds: float


class Town:
    """Place 0 is the depot; the others are bins."""

    def __init__(self, bins: int, seed: int) -> None:
        random = Random(seed)
        groups = [(random.uniform(-4e3, 4e3), random.uniform(-4e3, 4e3)) for _ in range(max(3, bins // 20))]
        around = [(random.gauss(east, 900), random.gauss(north, 900)) for east, north in random.choices(groups, k=bins)]
        self.places = [(0.0, 0.0), *around]
        self.loads = [0, *(random.randint(5, 25) for _ in around)]

    def degrees(self, place: int) -> tuple[float, float]:
        """At the equator, where degrees have the same length in both directions."""
        east, north = self.places[place]
        return north / METRES_PER_DEGREE, east / METRES_PER_DEGREE

    def length_km(self, way: list[int]) -> float:
        """Of a way that passes the depot after each trip. Fails unless it empties each bin once, within capacity."""
        load = 0
        for place in way:
            load = load + self.loads[place] if place else 0
            if load > CAPACITY:
                raise ValueError("a truck is overloaded")
        if load or sorted(filter(None, way)) != list(range(1, len(self.places))):
            raise ValueError("not every bin was taken to the depot once")
        return sum(math.dist(self.places[one], self.places[other]) for one, other in pairwise([0, *way])) / 1e3


def pyvrp(town: Town, seconds: float) -> Score:
    model = Model()
    locations = {place: model.add_location(*place) for place in town.places}
    model.add_depot(locations[town.places[0]])
    model.add_vehicle_type(len(locations), capacity=CAPACITY)
    for place, load in zip(town.places, town.loads, strict=True):
        if load:
            model.add_client(locations[place], pickup=load)
        for other in town.places:
            model.add_edge(locations[place], locations[other], distance=round(math.dist(place, other)))
    result = model.solve(stop=MaxRuntime(seconds), display=False)
    return Score(result.cost() / 1e3, result.best.num_routes(), result.runtime)


async def kvarter(town: Town, client: Client) -> Score:
    district = f"districts/referee-{uuid.uuid4().hex[:12]}/devices"
    bins = {f"{district}/bin-{place}": place for place in range(1, len(town.places))}
    trucks = {f"{district}/truck-{number}": 0 for number in range(1 + len(bins) // BINS_PER_TRUCK)}
    devices = []
    for name, place in (bins | trucks).items():
        latitude, longitude = town.degrees(place)
        location = value_pb2.Point(latitude=latitude, longitude=longitude)
        devices.append(
            twin_pb2.Device(name=name, kind="waste_container" if place else "fleet_vehicle", location=location)
        )
    await register(client, devices)
    try:
        async with Gateway(client, bins | trucks) as gateway, asyncio.timeout(STEP_MAX_S):
            await stored(gateway.report(it, fillingLevel=1.0, binCapacity=town.loads[bins[it]]) for it in bins)
            await automate(client)
            began = time.monotonic()
            await stored(
                gateway.report(
                    truck,
                    location=town.degrees(0),
                    serviceProvided="garbageCollection",
                    cargoVolumeCapacity=CAPACITY,
                    serviceStatus="parked",
                )
                for truck in trucks
            )
            way: list[int] = []
            while len(set(way)) < len(town.places):
                await asyncio.sleep(10 * LOOK_PAUSE_S)
                way = [place for truck in trucks for place in places(await client.twin(truck))]
            return Score(town.length_km(way), way.count(0), time.monotonic() - began)
    finally:
        for name in trucks | bins:
            request = twin_pb2.RetireDeviceRequest(name=name)
            await client.call(lambda node: twin_pb2_grpc.TwinServiceStub(node).RetireDevice, request, device=name)


async def automate(client: Client) -> None:
    """Lets the service empty every bin, as soon as it exists."""
    while True:
        try:
            await client.wish(SERVICE, mode="automatic", period=0.2, overflowDistance=1_000)
        except KvarterError as error:
            if error.code.name != "NOT_FOUND":
                raise
            await asyncio.sleep(LOOK_PAUSE_S)
        else:
            return


def places(truck: twin_pb2.Twin) -> list[int]:
    subjects = [it for wish in truck.desired for it in json.loads(str(from_value(wish.value)))[2::STOP_ITEMS]]
    return [int(subject.rsplit("-", 1)[1]) if subject else 0 for subject in subjects]


async def play(towns: list[Town]) -> list[Score]:
    async with Client.from_profile() as client:
        return [await kvarter(town, client) for town in towns]


def main() -> None:
    parser = referee.parser(__doc__, seeds=3)
    parser.add_argument("--bins", type=int, default=100, help="bins of the town, at most 3000 (100)")
    parser.add_argument("--seconds", type=float, default=10, help="how long PyVRP searches (10)")
    options = parser.parse_args()
    if not 1 <= options.bins <= 3_000:
        parser.error("--bins is 1 to 3000")
    towns = [Town(options.bins, seed) for seed in range(1, options.seeds + 1)]
    scores = {"kvarter": asyncio.run(play(towns)), "PyVRP": [pyvrp(town, options.seconds) for town in towns]}
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
