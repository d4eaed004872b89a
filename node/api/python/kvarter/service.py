"""City services that run outside the cluster. After a crash they resume without losing or repeating an effect."""

import asyncio
import json
import logging
import time
from collections.abc import AsyncIterator, Mapping, MutableSequence, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, ClassVar, TypeAlias, TypeGuard

from kvarter.attribute import Row, encode
from kvarter.client import PAGE_SIZE, Client, KvarterError, pause
from kvarter.inputs import DeviceClock, Inputs
from kvarter.name import device_in_full
from kvarter.trace import step_span
from kvarter.v1 import (
    command_pb2,
    feed_pb2,
    kind_pb2,
    service_pb2,
    service_pb2_grpc,
    twin_pb2,
    twin_pb2_grpc,
    value_pb2,
)
from kvarter.value import Given, to_named_value

log = logging.getLogger(__name__)

SIGN_INTERVAL_S = 20.0
"""Maximum time between steps. The desired values of a service that takes none for too long may end."""

StepValue: TypeAlias = Given | Sequence[Row]


@dataclass
class PendingRows:
    """Rows in a step. They are encoded when the step is committed, since that needs the kind of the device."""

    device: str
    """The full name; empty for the service itself."""
    attribute: str
    rows: Sequence[Row]
    target: value_pb2.Value


def _are_rows(value: object) -> TypeGuard[Sequence[Row]]:
    return isinstance(value, list | tuple) and all(isinstance(row, Mapping) for row in value)


def _eager_value(name: str, value: StepValue) -> value_pb2.Value:
    """The message for a value. For rows it is an empty text, which the cluster refuses unless it is replaced."""
    return value_pb2.Value(text="") if _are_rows(value) else to_named_value(name, value)  # type: ignore[arg-type]


class Step:
    """The changes that a service makes at once. They are committed together, or not at all."""

    def __init__(self, district: str, inputs: Inputs | None = None) -> None:
        self._district = district
        self._inputs = inputs or Inputs()
        self.released = self._inputs.released
        """Full names of the devices that are left to their local control. The cluster refuses changes of them."""
        self.time = datetime.now(UTC)
        """Time of the step."""
        self.request = service_pb2.StepServiceRequest()
        self.pending_rows: list[PendingRows] = []

    def trusted(self, kind: str, attribute: str) -> dict[str, Any]:
        """The current values of a declared input, by the devices' full names, as `from_value` gives them.

        A device whose value is missing, too old, uncertain or out of range is left out.
        """
        return self._inputs.trusted(kind, attribute)

    def wish(self, device: str, **values: StepValue) -> None:
        """Sets desired values of a device of the district. They stay after the step; operators can override them."""
        self._add(self.request.wishes, device, values)

    def record(self, name: str, kind: str, **values: StepValue) -> None:
        """Creates a record in the district if it is missing, and sets its values. Operators can override them."""
        self.request.records.add(name=self._full(name), kind=kind)
        self.wish(name, **values)

    def derive(self, device: str, **values: StepValue) -> None:
        """Reports values of attributes that are `derived` in the device's kind."""
        self._add(self.request.derived, device, values)

    def report(self, **figures: StepValue) -> None:
        """Reports figures of the service itself."""
        for name, figure in figures.items():
            self.request.figures[name].CopyFrom(_eager_value(name, figure))
        self.pending_rows = [it for it in self.pending_rows if it.device or it.attribute not in figures]
        self._defer_rows("", figures, self.request.figures)

    def order(self, command: command_pb2.IssueCommandRequest) -> None:
        """Issues a command. Its `request_id` is required, and must be the same when the step is repeated."""
        self.request.commands.append(command)

    def _add(
        self, entries: MutableSequence[service_pb2.DeviceValues], device: str, values: Mapping[str, StepValue]
    ) -> None:
        messages = {name: _eager_value(name, value) for name, value in values.items()}
        entries.append(service_pb2.DeviceValues(device=self._full(device), values=messages))
        self._defer_rows(self._full(device), values, entries[-1].values)

    def _defer_rows(self, device: str, values: Mapping[str, StepValue], targets: Mapping[str, value_pb2.Value]) -> None:
        for name, value in values.items():
            if _are_rows(value):
                self.pending_rows.append(PendingRows(device, name, [dict(row) for row in value], targets[name]))

    def _full(self, device: str) -> str:
        return device_in_full(device) if "/" in device else f"{self._district}/devices/{device}"


class Service:
    """A service of one district. Subclass it with `kind`, `take` and `step`, and call `run`."""

    kind: ClassVar[str]
    """Name of its kind, which must be in the catalog: see `kvarter kind put`."""

    period_s: ClassVar[float] = 60.0
    """`step` is called at each multiple of this time, even if nothing is reported: with 60 at each full minute."""

    def __init__(self, client: Client, district: str) -> None:
        self.district = f"districts/{district}"
        self.name = f"{self.district}/devices/{self.kind.replace('_', '-')}"
        self.memory: dict[str, Any] = {}
        """State of the service: JSON values, up to 64 KiB. Committed with each step, and restored after a crash."""
        self._client = client
        self._refused: dict[tuple[str, str, str], service_pb2.RefusedWish] = {}
        self._device_clock = DeviceClock()

    def take(self, fact: feed_pb2.Fact) -> None:
        """Processes a fact of the district.

        If the kind declares inputs, it gets no reading that is uncertain, out of range, or older than its input allows.
        """

    def step(self, step: Step) -> None:
        """Fills `step` with the changes to make at `step.time`.

        Called after `take`, when a period begins (`period_s`), and at least every 20 s.
        """

    def on_refused(self, wish: service_pb2.RefusedWish) -> None:
        """Called when a change in `step` is refused or, while the service only advises, would be.

        Called once, not for each repeat. By default it logs a warning, unless the refusal is `transient`, which is not
        an error of the service.
        """
        level = logging.DEBUG if wish.transient else logging.WARNING
        log.log(
            level, "%s can not have %s of %s: %s", self.name, wish.attribute or "what it asks", wish.device, wish.reason
        )

    async def run(self) -> None:
        """Runs until it is cancelled."""
        tries = 0
        while True:
            try:
                async for _ in self._steps():
                    tries = 0
            except KvarterError as error:
                # Another program runs as this service, or the step was perhaps taken: get the current state.
                if error.reason != "VERSION_CONFLICT" and not error.is_about_node:
                    raise
            tries += 1
            await pause(tries)

    async def _steps(self) -> AsyncIterator[value_pb2.Position]:
        state = await self._client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).GetServiceState,
            service_pb2.GetServiceStateRequest(name=self.name),
            device=self.name,
            is_repeatable=True,
        )
        self.memory = json.loads(state.state or b"{}")
        stands = cursor = state.cursor
        stepped = 0.0
        declared: Sequence[kind_pb2.Input] = ()
        declared_at = 0.0
        # A new service starts at the end of the feed.
        messages = aiter(self._client.feed([self.district], [stands] if stands.index else []))
        coming = asyncio.ensure_future(anext(messages))
        try:
            while True:
                until_period = self.period_s - time.time() % self.period_s
                await asyncio.wait([coming], timeout=min(SIGN_INTERVAL_S, until_period))
                others: list[feed_pb2.Fact] = []
                if coming.done():
                    message, coming = coming.result(), asyncio.ensure_future(anext(messages))
                    if message.HasField("gap"):
                        log.warning("%s was away for too long: some facts are gone", self.name)
                    cursor = message.next if message.HasField("next") else message.beginnings[0]
                    others = [fact for fact in message.facts if fact.device != self.name]
                now = time.time()
                is_due = now // self.period_s != stepped // self.period_s or abs(now - stepped) >= SIGN_INTERVAL_S
                if not others and not is_due:
                    continue
                # Operators may change the inputs while the service runs.
                if abs(now - declared_at) >= SIGN_INTERVAL_S:
                    declared = (await self._client.kind(self.kind)).inputs
                    declared_at = now
                with step_span(self.name):
                    inputs = await self._read_inputs(declared, others)
                    for fact in filter(inputs.admits, others):
                        self.take(fact)
                    stepped = await self._commit(stands, cursor, inputs)
                stands = cursor
                yield stands
        finally:
            coming.cancel()

    async def _read_inputs(self, declared: Sequence[kind_pb2.Input], news: Sequence[feed_pb2.Fact]) -> Inputs:
        if not declared:
            return Inputs()
        self._device_clock.observe(news)
        replay_time = self._device_clock.replay_time()
        request = service_pb2.GetServiceInputsRequest(name=self.name, kind=self.kind)
        if replay_time:
            request.replay_time.FromDatetime(replay_time)
        answer = await self._client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).GetServiceInputs,
            request,
            device=self.name,
            is_repeatable=True,
        )
        return Inputs(declared, answer.twins, replay_time)

    async def _commit(self, stands: value_pb2.Position, cursor: value_pb2.Position, inputs: Inputs) -> float:
        """Takes a step; returns its time, seconds since 1970."""
        step = Step(self.district, inputs)
        self.step(step)
        await self._encode_rows(step)
        request = step.request
        request.name, request.kind, request.state = self.name, self.kind, json.dumps(self.memory).encode()
        request.expected.CopyFrom(stands)
        request.cursor.CopyFrom(cursor)
        request.observe_time.FromDatetime(step.time)
        if inputs.replay_time:
            request.replay_time.FromDatetime(inputs.replay_time)
        answer = await self._client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).StepService, request, device=self.name
        )
        refused = {(wish.device, wish.attribute, wish.reason): wish for wish in answer.refused}
        known, self._refused = self._refused, refused
        for wish in (wish for key, wish in refused.items() if key not in known):
            self.on_refused(wish)
        return step.time.timestamp()

    async def _encode_rows(self, step: Step) -> None:
        """Puts the step's rows into its request. Those of an unknown device or attribute are refused by the cluster."""
        kind_names = {"": self.kind} | {record.name: record.kind for record in step.request.records}
        devices = list({pending.device for pending in step.pending_rows} - set(kind_names))
        for first in range(0, len(devices), PAGE_SIZE):
            found = await self._client.call(
                lambda node: twin_pb2_grpc.TwinServiceStub(node).BatchGetTwins,
                twin_pb2.BatchGetTwinsRequest(names=devices[first : first + PAGE_SIZE]),
                device=self.name,
                is_repeatable=True,
            )
            kind_names.update((twin.device.name, twin.device.kind) for twin in found.twins)
        known = [pending for pending in step.pending_rows if pending.device in kind_names]
        kinds = {name: await self._client.kind(name) for name in {kind_names[pending.device] for pending in known}}
        for pending in known:
            for attribute in kinds[kind_names[pending.device]].attributes:
                if attribute.name == pending.attribute:
                    pending.target.CopyFrom(encode(attribute, pending.rows))
