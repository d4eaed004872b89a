"""Runs a service without a cluster, for its unit tests. `kvarter replay` also checks it against its kind."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, cast

from kvarter.client import Client
from kvarter.inputs import Inputs
from kvarter.service import Service, decide
from kvarter.step import Step
from kvarter.v1 import feed_pb2, service_pb2, value_pb2
from kvarter.value import Given, from_value, to_named_value

NO_CLIENT = cast(Client, None)
"""For a service that runs without a cluster."""


@dataclass
class Outcome:
    """What one step has asked for. Devices are named by their ids, such as `valve-1`."""

    wishes: dict[str, dict[str, Any]]
    holds: dict[str, timedelta]
    releases: dict[str, list[str]]
    reasons: dict[str, tuple[str, dict[str, Any]]]
    """The code and the arguments."""
    figures: dict[str, Any]
    gain: float
    request: service_pb2.StepServiceRequest
    """All of it."""


def _id(device: str) -> str:
    return device.rpartition("/")[2]


def _plain(values: Mapping[str, value_pb2.Value]) -> dict[str, Any]:
    return {name: from_value(value) for name, value in values.items()}


def _outcome(step: Step) -> Outcome:
    request = step.request
    wishes: dict[str, dict[str, Any]] = {}
    for wish in request.wishes:
        wishes.setdefault(_id(wish.device), {}).update(_plain(wish.values))
    return Outcome(
        wishes=wishes,
        holds={_id(it.device): it.hold_time.ToTimedelta() for it in request.wishes if it.HasField("hold_time")},
        releases={_id(it.device): list(it.attributes) for it in request.releases},
        reasons={_id(it.device): (it.code, _plain(it.arguments)) for it in request.reasons},
        figures=_plain(request.figures),
        gain=request.gain.amount,
        request=request,
    )


class _TestInputs(Inputs):
    """It knows no kind, so every value is a declared input."""

    def trusted(self, kind: str, attribute: str) -> dict[str, Any]:
        return self._values(kind, attribute)


class ServiceTest:
    """A district with one service. Change `time`, `mode` and `settings` as the test needs."""

    def __init__(
        self,
        service: Callable[[Client, str], Service],
        *,
        district: str = "town",
        mode: str = "automatic",
        settings: Mapping[str, Given] | None = None,
    ) -> None:
        self._create = partial(service, NO_CLIENT, district)
        self.service = self._create()
        self.time = datetime(2030, 6, 1, 12, tzinfo=UTC)
        self.mode = mode
        self.settings = dict(settings or {})
        self._twins: dict[str, service_pb2.InputTwin] = {}
        self._facts: list[feed_pb2.Fact] = []
        self._state = b"{}"
        self._last_time: datetime | None = None

    def report(self, device: str, kind: str, /, **values: Given) -> None:
        """A device reports values, or gets properties. They are trusted until `lose`."""
        name = f"{self.service.district}/devices/{device}"
        twin = self._twins.setdefault(device, service_pb2.InputTwin(device=name, kind=kind))
        for attribute, given in values.items():
            value = to_named_value(attribute, given)
            twin.values[attribute].CopyFrom(value)
            reading = feed_pb2.AttributeReported(attribute=attribute, value=value, quality=value_pb2.QUALITY_GOOD)
            reading.observe_time.FromDatetime(self.time)
            self._facts.append(feed_pb2.Fact(device=name, time=reading.observe_time, attribute_reported=reading))

    def lose(self, device: str) -> None:
        """The values of a device are no longer trusted, as when its sensor has died."""
        self._twins[device].values.clear()

    def step(self, after: timedelta = timedelta(minutes=1)) -> Outcome:
        """Advances the time, and takes a step with the facts since the last one."""
        self.time += after
        settings = {name: to_named_value(name, value) for name, value in self.settings.items()}
        inputs = _TestInputs(twins=list(self._twins.values()), mode=self.mode, settings=settings)
        step = decide(self.service, self._facts, inputs, self.time, self._last_time)
        self._last_time = self.time
        self._facts = []
        self._state = step.request.state
        return _outcome(step)

    def restart(self) -> None:
        """Replaces the service by a new copy, which has only the committed `memory`."""
        self.service = self._create()
        self.service.memory = json.loads(self._state)
        self._last_time = None
