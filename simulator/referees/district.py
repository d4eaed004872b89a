"""A district of its own for one run of a simulator, where a service steers the simulator's devices in lock-step.

The simulator's clock is the master: it goes on once the service has seen all that was reported, and has said what it
wishes. So a score does not depend on how fast the machine is.
"""

import asyncio
import json
import os
import shutil
import signal
import sys
import uuid
from collections.abc import AsyncIterator, Awaitable, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack
from datetime import datetime, timedelta
from pathlib import Path
from typing import Self, TypeAlias

from kvarter import Client, Gateway, Order, from_value
from kvarter.v1 import (
    cluster_admin_pb2,
    cluster_admin_pb2_grpc,
    service_pb2,
    service_pb2_grpc,
    trial_pb2,
    twin_pb2,
    twin_pb2_grpc,
)
from kvarter.value import Plain

MINUTE = timedelta(minutes=1)
LOOK_PAUSE_S = 0.01
STEP_MAX_S = 120.0
TWINS_MAX = 1_000
"""Of one request."""

Values: TypeAlias = Mapping[str, Plain]
"""By attribute."""


class District:
    """Use it as `async with`. Its devices stay registered."""

    def __init__(
        self,
        client: Client,
        service: str,
        kinds: Mapping[str, str],
        *,
        period: timedelta = MINUTE,
        labels: Mapping[str, Mapping[str, str]] | None = None,
        model: Sequence[str] = (),
        **settings: Plain,
    ) -> None:
        """`kinds` and `labels` are those of the devices, by their names; `settings` those of the service.
        `model` has the arguments of `kvarter import` for a file with their properties, and with further twins.

        The service looks at its district whenever a `period` of the devices' time begins.
        """
        self.name = f"districts/referee-{uuid.uuid4().hex[:12]}"
        self._client, self._kinds, self._period, self._settings = client, kinds, period, settings
        self._service = self._full(service.replace("_", "-"))
        self._labels, self._model, self._shard = labels or {}, model, 0
        self._reported = 1
        """Index in the shard's log of what was reported last."""

    async def __aenter__(self) -> Self:
        await register(
            self._client,
            [
                twin_pb2.Device(name=self._full(it), kind=self._kinds[it], labels=self._labels.get(it))
                for it in self._kinds
            ],
        )
        if self._model:
            await run_kvarter("import", *self._model, "--district", self.name)
        async with AsyncExitStack() as stack:
            self._gateway = await stack.enter_async_context(Gateway(self._client, map(self._full, self._of_gateway())))
            self._feed = aiter(self._client.feed([self.name]))
            await anext(self._feed)
            await self._service_has_seen_all()
            await self._client.wish(self._service, mode="automatic", **self._settings)
            self._stack = stack.pop_all()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._stack.aclose()

    async def report(self, now: datetime, readings: Mapping[str, Values]) -> None:
        """Says what devices have seen in the period before `now`, which is later than in the call before.

        The last one says it again at `now`: so the service looks at its district then, and sees all of it.
        """
        *_, last = readings
        seen = [
            self._gateway.report(self._full(it), observed=now - self._period / 2, **readings[it]) for it in readings
        ]
        seen.append(self._gateway.report(self._full(last), observed=now, **readings[last]))
        await stored(seen)
        async with asyncio.timeout(STEP_MAX_S):
            async for message in self._feed:
                for fact in message.facts:
                    observed_us = fact.attribute_reported.observe_time.ToMicroseconds()
                    if fact.device == self._full(last) and observed_us == round(now.timestamp() * 1e6):
                        self._shard, self._reported = fact.position.shard, fact.position.index
                        return

    async def tell(self, now: datetime, readings: Mapping[str, Values]) -> None:
        """Says what devices see `now`, without waiting for the service: for simulators that run freely."""
        await stored(self._gateway.report(self._full(it), observed=now, **seen) for it, seen in readings.items())

    async def orders(self) -> AsyncIterator[tuple[str, Order]]:
        """Desired values and their releases as the cluster delivers them, each with the name of its device."""
        async for order in self._gateway.orders():
            yield order.device.rsplit("/", 1)[1], order

    async def recall(self, device: str, history: Mapping[datetime, Values]) -> None:
        """Says what a device has seen before all that is reported."""
        await stored(self._gateway.report(self._full(device), observed=at, **seen) for at, seen in history.items())

    async def wishes(self) -> dict[str, dict[str, Plain | None]]:
        """What is wished of the devices, now that the service has seen all that was reported."""
        await self._service_has_seen_all()
        wishes = {}
        names = list(self._kinds)
        for first in range(0, len(names), TWINS_MAX):
            request = twin_pb2.BatchGetTwinsRequest(names=map(self._full, names[first : first + TWINS_MAX]))
            answer: twin_pb2.BatchGetTwinsResponse = await self._client.call(
                lambda node: twin_pb2_grpc.TwinServiceStub(node).BatchGetTwins, request, is_repeatable=True
            )
            for twin in answer.twins:
                name = twin.device.name.rsplit("/", 1)[1]
                wishes[name] = {wish.attribute: from_value(wish.value) for wish in twin.desired}
        return wishes

    async def twin(self, name: str) -> dict[str, Plain | None]:
        """What a service reports or a record says, now that the service has seen all that was reported."""
        await self._service_has_seen_all()
        twin = await self._client.twin(self._full(name))
        desired = {it.attribute: from_value(it.value) for it in twin.desired}
        return desired | {it.attribute: from_value(it.value) for it in twin.reported}

    async def number(self, name: str, attribute: str) -> float:
        """A property of a device."""
        twin = await self._client.twin(self._full(name))
        return twin.device.properties[attribute].number

    async def start_trial(self, weeks: int) -> None:
        """Starts a trial that measures all electricity meters. They must have reported."""
        await self._client.start_trial(self._short_service(), ["electricity_meter"], weeks)

    async def trial(self) -> trial_pb2.Trial:
        await self._service_has_seen_all()
        return await self._client.trial(self._short_service())

    async def kill_leader(self) -> None:
        """Kills the node that runs the service, in the cluster of `kvarter dev`, which starts it again."""
        status: cluster_admin_pb2.ClusterStatus = await self._client.call(
            lambda node: cluster_admin_pb2_grpc.ClusterAdminStub(node).GetClusterStatus,
            cluster_admin_pb2.GetClusterStatusRequest(),
            is_repeatable=True,
        )
        leader = next(shard.leader for shard in status.shards if shard.shard == self._shard)
        os.kill(_process_of(leader), signal.SIGKILL)
        print(f"node {leader} was killed", file=sys.stderr)

    async def _service_has_seen_all(self) -> None:
        request = service_pb2.GetServiceStateRequest(name=self._service)
        async with asyncio.timeout(STEP_MAX_S):
            while True:
                state: service_pb2.ServiceState = await self._client.call(
                    lambda node: service_pb2_grpc.ServiceStepsStub(node).GetServiceState,
                    request,
                    device=self._service,
                    is_repeatable=True,
                )
                if state.cursor.index >= self._reported:
                    return
                await asyncio.sleep(LOOK_PAUSE_S)

    def _of_gateway(self) -> list[str]:
        """The devices that report through gRPC."""
        return list(self._kinds)

    def _short_service(self) -> str:
        return self._service.removeprefix("districts/").replace("/devices/", "/")

    def _full(self, name: str) -> str:
        return f"{self.name}/devices/{name}"


def _process_of(node: int) -> int:
    fleet = Path(os.environ.get("KVARTER_PROFILE", ".kvarter/dev/client.toml")).with_name("fleet.json")
    return next(int(process["pid"]) for process in json.loads(fleet.read_text()) if process["id"] == node)


def program() -> str | Path:
    """The program that `KVARTER` names, or else the one in the `PATH`, or else this repository's debug build."""
    return os.environ.get("KVARTER") or shutil.which("kvarter") or Path(__file__).parents[2] / "target/debug/kvarter"


async def run_kvarter(*arguments: str) -> None:
    process = await asyncio.create_subprocess_exec(program(), *arguments, stdout=asyncio.subprocess.DEVNULL)
    if await process.wait():
        raise ValueError(f"`kvarter {' '.join(arguments)}` has failed")


async def register(client: Client, devices: list[twin_pb2.Device]) -> None:
    for first in range(0, len(devices), TWINS_MAX):
        request = twin_pb2.BatchRegisterDevicesRequest(devices=devices[first : first + TWINS_MAX])
        answer: twin_pb2.BatchRegisterDevicesResponse = await client.call(
            lambda node: twin_pb2_grpc.TwinServiceStub(node).BatchRegisterDevices, request, is_repeatable=True
        )
        if refused := [it.error for it in answer.registrations if it.error]:
            raise ValueError(f"not registered: {refused[0]}")


async def stored(reports: Iterable[Awaitable[dict[str, str]]]) -> None:
    for outcomes in await asyncio.gather(*reports):
        if refused := set(outcomes.values()) - {"STORED", "ACCEPTED_EARLIER"}:
            raise ValueError(f"a reading was not taken: {refused}")
