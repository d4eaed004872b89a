"""Runs a service without a cluster, for its unit tests. `kvarter replay` adds the cluster's guards."""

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
from kvarter.v1 import feed_pb2, kind_pb2, service_pb2, value_pb2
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
        gain=sum(gain.amount for gain in request.gains),
        request=request,
    )


def _check_names(outcome: Outcome, kind: Mapping[str, Any]) -> None:
    """Raises for a reason or a gain that the kind does not declare. The cluster would refuse the step."""
    for code, _ in outcome.reasons.values():
        if code not in kind.get("reasons", {}):
            raise ValueError(f"the kind has no reason `{code}`: add it to `reasons`")
    if outcome.request.gains and not kind.get("baseline"):
        raise ValueError("a gain needs a `baseline` in the kind")


class _TestInputs(Inputs):
    """It knows no kind, so every value is a declared input."""

    def trusted(self, kind: str, attribute: str) -> dict[str, Any]:
        return self._values(kind, attribute)


class ServiceTest:
    """A district with one service. Change `time`, `mode` and `settings` as the test needs.

    `kind` is the content of the kind's YAML file. It gives the default settings, the inputs and their ages, and the
    reasons.
    """

    def __init__(
        self,
        service: Callable[[Client, str], Service],
        *,
        kind: Mapping[str, Any] | None = None,
        district: str = "town",
        mode: str = "automatic",
        settings: Mapping[str, Given] | None = None,
    ) -> None:
        self._create = partial(service, NO_CLIENT, district)
        self.service = self._create()
        self.time = datetime(2030, 6, 1, 12, tzinfo=UTC)
        self.mode = mode
        self.settings = {**(kind or {}).get("safe_state", {}), **(settings or {})}
        self._kind = kind
        self._report_times: dict[tuple[str, str], datetime] = {}
        """By full name and attribute."""
        self._twins: dict[str, service_pb2.InputTwin] = {}
        self._facts: list[feed_pb2.Fact] = []
        self._state = json.dumps(self.service.memory).encode()
        self._last_time: datetime | None = None

    def report(self, device: str, kind: str, /, **values: Given) -> None:
        """A device reports values just before the next step, or gets properties. They are trusted until `lose`."""
        name = f"{self.service.district}/devices/{device}"
        twin = self._twins.setdefault(device, service_pb2.InputTwin(device=name, kind=kind))
        for attribute, given in values.items():
            value = to_named_value(attribute, given)
            twin.values[attribute].CopyFrom(value)
            reading = feed_pb2.AttributeReported(attribute=attribute, value=value, quality=value_pb2.QUALITY_GOOD)
            self._facts.append(feed_pb2.Fact(device=name, attribute_reported=reading))

    def lose(self, device: str) -> None:
        """The values of a device are no longer trusted, as when its sensor has died."""
        self._twins[device].values.clear()

    def step(self, after: timedelta = timedelta(minutes=1)) -> Outcome:
        """Advances the time, and takes a step with the facts since the last one."""
        self.time += after
        for fact in self._facts:
            fact.time.FromDatetime(self.time)
            fact.attribute_reported.observe_time.FromDatetime(self.time)
            self._report_times[fact.device, fact.attribute_reported.attribute] = self.time
        step = decide(self.service, self._facts, self._inputs(), self.time, self._last_time)
        outcome = _outcome(step)
        if self._kind is not None:
            _check_names(outcome, self._kind)
        self._last_time = self.time
        self._facts = []
        self._state = step.request.state
        return outcome

    def restart(self) -> None:
        """Replaces the service by a new copy, which has only the committed `memory`."""
        self.service = self._create()
        self.service.memory = json.loads(self._state)
        self._last_time = None

    def _inputs(self) -> Inputs:
        settings = {name: to_named_value(name, value) for name, value in self.settings.items()}
        twins = list(self._twins.values())
        if self._kind is None:
            return _TestInputs(twins=twins, mode=self.mode, settings=settings)
        names = {attribute["name"] for attribute in self._kind.get("attributes", []) if attribute.get("writable")}
        if unknown := settings.keys() - names - {"mode"}:
            raise ValueError(f"the kind has no setting `{min(unknown)}`")
        declared = [
            kind_pb2.Input(kind=one["kind"], attribute=one["attribute"], age_max_s=one.get("age_max_s"))
            for one in self._kind.get("inputs", [])
        ]
        for one in declared:
            self._drop_stale(one)
        return Inputs(declared, twins, self.time, mode=self.mode, settings=settings)

    def _drop_stale(self, declared: kind_pb2.Input) -> None:
        for twin in self._twins.values():
            if twin.kind == declared.kind and declared.attribute in twin.values:
                age = self.time - self._report_times[twin.device, declared.attribute]
                if 0 < declared.age_max_s < age.total_seconds():
                    del twin.values[declared.attribute]
