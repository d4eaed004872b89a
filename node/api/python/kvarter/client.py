"""A client of a cluster. It finds a working node, and repeats what is safe to repeat."""

import asyncio
import itertools
import logging
import os
import random
import time
import tomllib
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from contextvars import Context
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path
from typing import Any, Self, TypeVar

import grpc
import grpc.aio
from google.protobuf.descriptor_pb2 import MethodOptions
from google.protobuf.message import Message
from google.rpc import error_details_pb2, status_pb2

from kvarter.attribute import Typed, attribute_of, encode, twin_values
from kvarter.bearer import Token
from kvarter.name import device_in_full, district_in_full
from kvarter.nodes import CONNECT_TIMEOUT_S, Nodes
from kvarter.resolver import Resolver, is_loopback
from kvarter.state import AttributeState, twin_attributes
from kvarter.text_file import read_text
from kvarter.trace import trace_metadata
from kvarter.v1 import (
    cluster_admin_pb2,
    cluster_admin_pb2_grpc,
    connector_pb2,
    connector_pb2_grpc,
    feed_pb2,
    feed_pb2_grpc,
    kind_pb2,
    kind_pb2_grpc,
    sensor_pb2,
    sensor_pb2_grpc,
    trial_pb2,
    trial_pb2_grpc,
    twin_pb2,
    twin_pb2_grpc,
    value_pb2,
)

log = logging.getLogger(__name__)

Request = TypeVar("Request")
Answer = TypeVar("Answer")

ANSWER_BYTES_MAX = 64 * 1024 * 1024
PAGE_SIZE = 1_000
"""Twins in one answer of a list."""
TRIES_MAX = 8
"""Attempts of one call, each at another node."""
PAUSE_MAX_S = 2.0
STEADY_S = 5.0
"""A stream that lasted this long resets the count of failures."""
MEMBERS_PAUSE_S = 10.0
"""Between two requests for the cluster's nodes, plus up to as much again at random."""
REJECTION_PAUSE_S = 300.0
"""Added if that request was rejected: a client without rights must not fill the audit log."""
DRAINING_KEY = "kvarter-draining"
LEADER_KEY = "kvarter-leader"
TIME_KEY = "kvarter-time"
OUTSIDE_OF_DATES = ("certificate has expired", "certificate is not yet valid", "CERTIFICATE_EXPIRED")
"""gRPC's errors for a certificate that one side's clock finds invalid."""
OTHER_NAME = "Hostname Verification Check failed"
"""gRPC's error for a certificate without the expected name."""
UNSENT = ("failed to connect to all addresses", "errors resolving", "DNS resolution failed")
"""How gRPC's errors begin for a call that got no connection. Their code is also that of a connection that broke."""
KEEPALIVE = [
    ("grpc.keepalive_time_ms", 4_000),
    ("grpc.keepalive_timeout_ms", 4_000),
    # The same limit for newer releases of gRPC, where the default is a minute.
    ("grpc.http2.ping_timeout_ms", 4_000),
    # Otherwise a quiet connection is probed only once a minute.
    ("grpc.http2.max_pings_without_data", 0),
    # Otherwise a node that was down for long is tried again up to two minutes late.
    ("grpc.max_reconnect_backoff_ms", 2_000),
]
"""The client leaves a hanging node after 8 s, and finds it again within 2 s of its return."""
BALANCING = [
    # Otherwise a new channel shares the connection of the one that it replaces.
    ("grpc.use_local_subchannel_pool", 1),
    # Despite its name, this limits the handshake. The default is 20 s.
    ("grpc.min_reconnect_backoff_ms", int(CONNECT_TIMEOUT_S * 1_000)),
]
"""Behind a load balancer, only a new connection leads to another node."""


class KvarterError(Exception):
    """The cluster refused a call, or could not be reached."""

    def __init__(self, code: grpc.StatusCode, reason: str, message: str) -> None:
        super().__init__(f"{reason or code.name}: {message}")
        self.code = code
        self.reason = reason
        """Name of the `ErrorReason` in the protos, for programs; empty if no node answered."""
        self.metadata: dict[str, str] = {}
        """That of the `ErrorInfo`, such as `cause` and `name`: see `ErrorCause` in the protos."""
        self._is_unsent = False
        self._is_of_read = False

    @property
    def moved_to(self) -> str | None:
        """The next `{district}/{device}` of a device, if the call was refused because it was renamed or moved."""
        return self.metadata.get("moved_to")

    @classmethod
    def of(cls, error: grpc.aio.AioRpcError, address: str = "") -> Self:
        """The error of a call to the node at `address`."""
        details = status_pb2.Status()
        for key, value in error.trailing_metadata() or ():
            if key == "grpc-status-details-bin":
                details.ParseFromString(value)
        info = error_details_pb2.ErrorInfo()
        for detail in details.details:
            if detail.Unpack(info):
                break
        text = error.details() or ""
        message = other_name(address) if OTHER_NAME in text else text
        if any(phrase in text for phrase in OUTSIDE_OF_DATES):
            message += "; check the clocks of this machine and the node, or renew the certificate"
        converted = cls(error.code(), info.reason.removeprefix("ERROR_REASON_"), message)
        converted.metadata = dict(info.metadata)
        converted._is_unsent = text.startswith(UNSENT)
        return converted

    def for_read(self) -> Self:
        """Marks the error as that of a call which changes nothing, and returns it."""
        self._is_of_read = True
        return self

    @property
    def is_certainly_not_applied(self) -> bool:
        """Nothing was changed: any request can be sent again."""
        if self._is_of_read and (self.is_about_node or self.reason == "BROKEN_CONTRACT"):
            return True
        refused = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED)
        return self.code in refused and (self.reason != "" or self._is_unsent)

    @property
    def is_about_node(self) -> bool:
        """Another node may succeed."""
        lost = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.RESOURCE_EXHAUSTED)
        # Status of some connections whose node was killed.
        cut = (grpc.StatusCode.CANCELLED, grpc.StatusCode.INTERNAL, grpc.StatusCode.UNKNOWN)
        reasons = ("NO_REPLICA", "TOO_SLOW", "STOPPING", "DRAINING", "SUPERSEDED")
        return self.code in lost or self.reason in reasons or (self.code in cut and not self.reason)


def clock_metadata() -> tuple[tuple[str, str], ...]:
    """This machine's time, so that the node can raise an alarm if it is wrong."""
    return ((TIME_KEY, str(time.time_ns() // 1_000)),)


def _call_metadata() -> tuple[tuple[str, str], ...]:
    return clock_metadata() + trace_metadata()


def _is_read(request: object) -> bool:
    """Whether the protos declare that the method of `request` has no side effects."""
    if not isinstance(request, Message):
        return False
    services = request.DESCRIPTOR.file.services_by_name.values()
    methods = [method for service in services for method in service.methods if method.input_type is request.DESCRIPTOR]
    return {method.GetOptions().idempotency_level for method in methods} == {MethodOptions.NO_SIDE_EFFECTS}


@cache
def other_name(address: str) -> str:
    """Explains how to fix a wrong name. Logged once per address: streams and services continue at other nodes."""
    message = (
        f"the certificate of the node at {address} carries other names: call the node by one of them, "
        "or set `server_name` to one"
    )
    log.warning(message)
    return message


class Client:
    """A client of a cluster. Use it with `async with`, or call `close`."""

    def __init__(
        self,
        endpoints: Iterable[str],
        ca: bytes,
        certificate: bytes | None = None,
        key: bytes | None = None,
        server_name: str = "",
        *,
        token: str = "",
        token_file: str | Path = "",
        use_proxy: bool | None = None,
    ) -> None:
        """`endpoints` are `host:port` of some nodes; certificates and key are PEM.

        The client proves who it is with `certificate` and `key`, with `token`, or with the token in `token_file`.
        That file is read for each call, so the client keeps working through `kvarter client rotate`.

        Each node's certificate must have the host in its endpoint or, if given, `server_name`.

        The client calls the nodes directly. With `use_proxy`, it follows gRPC's variables `https_proxy` and `no_proxy`,
        except for nodes on this machine. The default is whether the variable `KVARTER_USE_PROXY` is `true`.
        """
        if token and token_file:
            raise ValueError("give either `token` or `token_file`")
        source = Path(token_file) if token_file else token
        if not source and (certificate is None or key is None):
            raise ValueError("a client needs a token, or `certificate` and `key`")
        self.token = Token(source) if source else None
        self.authority = ca
        """The certificates with which it verifies nodes."""
        self._credentials = grpc.ssl_channel_credentials(ca, key or None, certificate or None)
        if self.token:
            of_calls = grpc.metadata_call_credentials(self.token)
            self._credentials = grpc.composite_channel_credentials(self._credentials, of_calls)
        self._options: list[tuple[str, Any]] = [("grpc.max_receive_message_length", ANSWER_BYTES_MAX), *KEEPALIVE]
        if server_name:
            self._options.append(("grpc.ssl_target_name_override", server_name))
        self._has_server_name = bool(server_name)
        self._uses_proxy = os.environ.get("KVARTER_USE_PROXY", "").lower() == "true" if use_proxy is None else use_proxy
        self._nodes = Nodes(endpoints, self._connect)
        self._resolver = Resolver()
        for endpoint in self._nodes.endpoints:
            self._resolver.look_up(endpoint)
        self._leaders: dict[str, str] = {}
        self._following: asyncio.Task[None] | None = None

    @classmethod
    def from_profile(cls, file: str | Path = "") -> Self:
        """Reads a client profile: `file`, else `KVARTER_PROFILE`, else the one that `kvarter dev` writes."""
        file = Path(file or os.environ.get("KVARTER_PROFILE", ".kvarter/dev/client.toml"))
        profile = tomllib.loads(read_text(file))
        ca = read_text(file.parent / profile["ca"], is_pem=True).encode()
        name = profile.get("server_name") or profile.get("domain", "")
        if "token" in profile:
            return cls(profile["endpoints"], ca, server_name=name, token_file=file.parent / profile["token"])
        if "certificate" not in profile or "key" not in profile:
            raise ValueError(f"{file} needs `token`, or `certificate` and `key`: `kvarter client add` makes a profile")
        certificate, key = (read_text(file.parent / profile[of], is_pem=True).encode() for of in ("certificate", "key"))
        return cls(profile["endpoints"], ca, certificate, key, name)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        await self._nodes.close()

    async def call(
        self,
        method: "Callable[[grpc.aio.Channel], grpc.aio.UnaryUnaryMultiCallable[Request, Answer]]",
        request: Request,
        *,
        device: str = "",
        is_repeatable: bool = False,
        timeout_s: float = 10.0,
    ) -> Answer:
        """Sends `request` to a node.

        For example: `await client.call(lambda node: TwinServiceStub(node).GetTwin, GetTwinRequest(name=…))`.
        If the leader for the district of `device` is known, it is called first. A request that was certainly not
        applied is sent again; with `is_repeatable`, also one that was perhaps applied.
        """
        district = "/".join(device_in_full(device).split("/")[:2])
        uncertain: KvarterError | None = None
        for tries in itertools.count(1):
            endpoint = await self._choose(district)
            begun = time.monotonic()
            try:
                with self._nodes.channel(endpoint) as channel:
                    asked = method(channel)(request, timeout=timeout_s, metadata=_call_metadata())
                    answer = await asked
                self._nodes.note_working(endpoint)
                for key, leader in await asked.initial_metadata() or ():
                    if key == LEADER_KEY and district and isinstance(leader, str):
                        self._leaders[district] = leader
                    if key == DRAINING_KEY:
                        self._leave(district, endpoint)
                return answer
            except grpc.aio.AioRpcError as refusal:
                error = KvarterError.of(refusal, endpoint)
            may_repeat = error.is_certainly_not_applied or (is_repeatable and error.is_about_node)
            if error.is_about_node:
                self._leave(district, endpoint)
            if tries == TRIES_MAX or not (may_repeat or await self._is_due_to_rotation(error, begun)):
                if _is_read(request):
                    raise error.for_read()
                # The last error must not deny what an earlier attempt may have changed.
                raise uncertain if uncertain and error.is_certainly_not_applied else error
            if error.is_about_node and not error.is_certainly_not_applied:
                uncertain = error
            await pause(tries)
        raise AssertionError("counts without end")

    async def twin(self, device: str) -> twin_pb2.Twin:
        """Gets the current twin of `{district}/{device}`."""
        request = twin_pb2.GetTwinRequest(name=device_in_full(device))
        answer = await self.call(
            lambda node: twin_pb2_grpc.TwinServiceStub(node).GetTwin, request, device=device, is_repeatable=True
        )
        return answer.twin

    async def kind(self, name: str) -> kind_pb2.Kind:
        """Gets a kind of the catalog."""
        request = kind_pb2.GetKindRequest(name=name)
        return await self.call(lambda node: kind_pb2_grpc.KindServiceStub(node).GetKind, request, is_repeatable=True)

    async def attributes(self, device: str) -> dict[str, AttributeState]:
        """Gets the measured, desired and set value of each attribute, and the quality of what was reported."""
        twin = await self.twin(device)
        return twin_attributes(twin, await self.kind(twin.device.kind))

    async def values(self, device: str) -> dict[str, Any]:
        """Gets the value of each attribute that has one: a person's property, else the reported, else the desired.

        Times are `datetime`s and lists are rows, as `decode` gives them. To act on a measurement, use `attributes`.
        """
        twin = await self.twin(device)
        return twin_values(twin, await self.kind(twin.device.kind))

    async def twins(
        self, district: str = "-", *, kind: str = "", search: str = "", refers_to: str = ""
    ) -> AsyncIterator[twin_pb2.Twin]:
        """Yields the twins of a district, or of the city, that match all of the given conditions.

        `search` is a part of the name, title or street. `refers_to` is `{district}/{device}`.
        """
        request = twin_pb2.ListTwinsRequest(parent=district_in_full(district), kind=kind, page_size=PAGE_SIZE)
        if search or refers_to:
            request.filter.CopyFrom(twin_pb2.TwinFilter(search=search, refers_to=device_in_full(refers_to)))
        async for twin in list_twins(self, request):
            yield twin

    async def register(
        self,
        device: str,
        kind: str,
        *,
        title: str | None = None,
        location: tuple[float, float] | None = None,
        labels: Mapping[str, str] | None = None,
        properties: Mapping[str, Typed | None] | None = None,
        expected_interval_s: int | None = None,
        silent_hours: str | None = None,
        expected_delay_s: int | None = None,
    ) -> bool:
        """Registers a device or a record, or updates it. Returns whether anything changed.

        What is not given stays as it is. An empty title removes the title, and a property that is `None` is removed.
        `location` is latitude and longitude. Raises `KvarterError` if the cluster rejects the device.
        `expected_interval_s` says how often the device reports; with 0, that is learnt again.
        `silent_hours` says when it may send nothing, such as `"17:00..08:00"`; an empty text removes them.
        `expected_delay_s` says how old its readings may be when they arrive; with 0, its connector's delay applies.
        """
        message = twin_pb2.Device(name=device_in_full(device), kind=kind, title=title, labels=labels)
        if expected_interval_s is not None:
            message.expected_interval_s = expected_interval_s
        if silent_hours is not None:
            message.silent_hours = silent_hours
        if expected_delay_s is not None:
            message.expected_delay_s = expected_delay_s
        if properties:
            declared = await self.kind(kind)
            for name, value in properties.items():
                attribute = attribute_of(declared, name)
                message.properties[name].CopyFrom(value_pb2.Value() if value is None else encode(attribute, value))
        # A registration replaces the location and the labels.
        known = await self._registered(device) if location is None or labels is None else twin_pb2.Device()
        if labels is None:
            message.labels.update(known.labels)
        if location is not None:
            message.location.latitude, message.location.longitude = location
        elif known.HasField("location"):
            message.location.CopyFrom(known.location)
        answer = await self.call(
            lambda node: twin_pb2_grpc.TwinServiceStub(node).BatchRegisterDevices,
            twin_pb2.BatchRegisterDevicesRequest(devices=[message]),
            device=device,
            is_repeatable=True,
        )
        [registration] = answer.registrations
        if registration.outcome == twin_pb2.REGISTRATION_OUTCOME_REJECTED:
            raise KvarterError(grpc.StatusCode.INVALID_ARGUMENT, "INVALID", f"{device}: {registration.error}")
        return registration.outcome == twin_pb2.REGISTRATION_OUTCOME_REGISTERED

    async def set_properties(self, device: str, /, **values: Typed | None) -> None:
        """Sets properties of a device as an operator. They win over what the device reports. `None` removes one."""
        kind = await self.kind((await self.twin(device)).device.kind)
        request = twin_pb2.PatchDesiredRequest(name=device_in_full(device), priority=value_pb2.PRIORITY_OPERATOR)
        for name, value in values.items():
            attribute = attribute_of(kind, name)
            if not attribute.property and getattr(kind, "class") != kind_pb2.KIND_CLASS_RECORD:
                raise KeyError(f"`{name}` is not a property of the kind `{kind.name}`")
            if value is None:
                request.clear.append(name)
            else:
                request.set.add(attribute=name, value=encode(attribute, value))
        await self.call(lambda node: twin_pb2_grpc.TwinServiceStub(node).PatchDesired, request, device=device)
        if request.clear:
            # A writable property may also have a value from its registration.
            request = twin_pb2.PatchDesiredRequest(name=request.name, clear=request.clear)
            await self.call(lambda node: twin_pb2_grpc.TwinServiceStub(node).PatchDesired, request, device=device)

    async def wish(self, device: str, **values: Typed) -> twin_pb2.PatchDesiredResponse:
        """Sets desired values of a device, with the default priority and without an end."""
        return await self._patch(device, twin_pb2.PatchDesiredRequest(), values)

    async def hold(self, device: str, length: timedelta | None, /, **values: Typed) -> twin_pb2.PatchDesiredResponse:
        """Sets desired values as an operator, which wins over services. With `None`, they stay until `release`."""
        request = twin_pb2.PatchDesiredRequest(priority=value_pb2.PRIORITY_OPERATOR)
        if length is not None:
            if length <= timedelta(0):
                raise ValueError(f"a hold cannot last {length}: give a time above 0, or None for no end")
            request.hold_time.FromTimedelta(length)
        return await self._patch(device, request, values)

    async def release(self, device: str, /, *attributes: str) -> twin_pb2.PatchDesiredResponse:
        """Ends the values that operators hold for these attributes of a device."""
        if not attributes:
            raise ValueError("name the attributes to release")
        request = twin_pb2.PatchDesiredRequest(priority=value_pb2.PRIORITY_OPERATOR, clear=attributes)
        return await self._patch(device, request, {})

    async def _patch(
        self, device: str, request: twin_pb2.PatchDesiredRequest, values: Mapping[str, Typed]
    ) -> twin_pb2.PatchDesiredResponse:
        attributes: dict[str, kind_pb2.Attribute] = {}
        if any(isinstance(value, list | tuple | datetime) for value in values.values()):
            kind = await self.kind((await self.twin(device)).device.kind)
            attributes = {attribute.name: attribute for attribute in kind.attributes}
        request.name = device_in_full(device)
        for name, value in values.items():
            # The cluster refuses an attribute that the kind lacks.
            attribute = attributes.get(name, kind_pb2.Attribute(name=name))
            request.set.add(attribute=name, value=encode(attribute, value))
        return await self.call(lambda node: twin_pb2_grpc.TwinServiceStub(node).PatchDesired, request, device=device)

    async def exchange(
        self,
        device: str,
        *,
        sensor_id: str = "",
        old: Mapping[str, float] | None = None,
        new: Mapping[str, float] | None = None,
        correct: bool = False,
        confirmed: bool = False,
    ) -> None:
        """Gives a device a new sensor or meter. With `correct`, it corrects the last exchange instead.

        `old` and `new` are what the two meters showed, by attribute. An implausible count is refused with the cause
        `ERROR_CAUSE_UNCONFIRMED_COUNT` in the error's `metadata`, unless it is `confirmed`.
        """
        request = sensor_pb2.ExchangeSensorRequest(
            name=device_in_full(device),
            sensor_id=sensor_id,
            old_counts=old,
            new_counts=new,
            correct=correct,
            confirmed=confirmed,
        )
        await self.call(lambda node: sensor_pb2_grpc.SensorServiceStub(node).ExchangeSensor, request, device=device)

    async def bind(
        self,
        device: str,
        connector: str | None,
        *,
        address: str = "",
        client: str = "",
        confirmed: bool = False,
        dry_run: bool = False,
    ) -> bool:
        """Gives a device to the connector `{district}/{name}`, which then is the only one that serves and steers it.

        Returns `False` while the old connector has yet to stop; call it again to see when it has. `address` is the id
        in the device's messages. With `None` for the connector, every gateway of `client`, such as `client:lumen`, may
        serve the device; without a `client` too, the binding is removed.

        Raises `KvarterError` if the cluster refuses. Its reason is `UNCONFIRMED` if the old connector cannot confirm
        that it stops: stop it, and set `confirmed`.
        """
        if connector == "":
            raise ValueError("name a connector, or give None to bind the device to none")
        request = connector_pb2.BindDevicesRequest(
            devices=[connector_pb2.DeviceAddress(device=device_in_full(device), address=address)],
            connector=device_in_full(connector or ""),
            client=client,
            confirmed=confirmed,
            dry_run=dry_run,
        )
        answer = await self.call(
            lambda node: connector_pb2_grpc.ConnectorServiceStub(node).BindDevices,
            request,
            device=device,
            is_repeatable=True,
        )
        [outcome] = answer.outcomes
        if outcome.state == connector_pb2.BINDING_STATE_UNCONFIRMED:
            message = f"the old connector of {device} cannot confirm that it stops: stop it, and set `confirmed`"
            raise KvarterError(grpc.StatusCode.FAILED_PRECONDITION, "UNCONFIRMED", message)
        if outcome.state not in (connector_pb2.BINDING_STATE_DONE, connector_pb2.BINDING_STATE_WAITING):
            raise KvarterError(grpc.StatusCode.INVALID_ARGUMENT, "INVALID", f"{device}: {outcome.error}")
        if answer.is_unknown_connector:
            log.warning("the connector %s is unknown, or has not started yet", connector)
        return outcome.state == connector_pb2.BINDING_STATE_DONE

    async def start_trial(
        self,
        service: str,
        meters: Iterable[str],
        weeks: int,
        *,
        dry_run: bool = False,
        settling_days: int | None = None,
    ) -> trial_pb2.StartTrialResponse:
        """Starts a trial of `{district}/{service}` against the town's previous control.

        `meters` are devices of that district, or kinds. With `dry_run`, it only announces what the trial could show.
        The first `settling_days` of each block are not measured; by default, as many as the service needs.
        """
        names = [meters] if isinstance(meters, str) else meters
        request = trial_pb2.StartTrialRequest(
            service=service, meters=names, weeks=weeks, validate_only=dry_run, settling_days=settling_days
        )
        return await self.call(
            lambda node: trial_pb2_grpc.TrialServiceStub(node).StartTrial,
            request,
            device=service,
            is_repeatable=True,
            timeout_s=60.0,
        )

    async def stop_trial(self, name: str) -> trial_pb2.Trial:
        """Stops a trial early. It then never has a result. `name` is as for `trial`."""
        request = trial_pb2.StopTrialRequest(name=name)
        return await self.call(
            lambda node: trial_pb2_grpc.TrialServiceStub(node).StopTrial, request, device=name, is_repeatable=True
        )

    async def trial(self, name: str) -> trial_pb2.Trial:
        """Gets `{district}/trial-{service}-{number}`, or the latest trial of `{district}/{service}`."""
        request = trial_pb2.GetTrialRequest(name=name)
        return await self.call(
            lambda node: trial_pb2_grpc.TrialServiceStub(node).GetTrial, request, device=name, is_repeatable=True
        )

    async def trials(self, district: str = "-") -> AsyncIterator[trial_pb2.Trial]:
        """Yields the trials of a district, or of the city, without their blocks."""
        request = trial_pb2.ListTrialsRequest(parent=district_in_full(district))
        while True:
            page = await self.call(
                lambda node: trial_pb2_grpc.TrialServiceStub(node).ListTrials, request, is_repeatable=True
            )
            for trial in page.trials:
                yield trial
            if not page.next_page_token:
                return
            request.page_token = page.next_page_token

    async def feed(
        self,
        districts: Iterable[str] = (),
        after: Iterable[value_pb2.Position] = (),
        labels: Mapping[str, str] | None = None,
    ) -> AsyncIterator[feed_pb2.FeedMessage]:
        """Streams facts about devices in these districts with these labels, each once, even if nodes fail.

        `after` has the last positions already read. Without it, the stream starts now.
        """
        cursors = {position.shard: position for position in after}
        in_full = [district_in_full(district) for district in districts]
        selection = feed_pb2.FeedFilter(districts=in_full, labels=labels)
        async for node in self.nodes():
            request = feed_pb2.SubscribeRequest(cursors=cursors.values(), filter=selection)
            async with self.resumable(node):
                async for message in feed_pb2_grpc.FeedServiceStub(node).Subscribe(request, metadata=_call_metadata()):
                    cursors.update((begin.shard, begin) for begin in message.beginnings)
                    if message.HasField("next"):
                        cursors[message.shard] = message.next
                    yield message

    async def nodes(self) -> AsyncIterator[grpc.aio.Channel]:
        """Yields one node after the other, with pauses, for a stream that resumes at another node after a loss."""
        tries = 0
        while True:
            endpoint, begun = await self._choose(""), time.monotonic()
            with self._nodes.channel(endpoint) as channel:
                yield channel
            if time.monotonic() - begun >= STEADY_S:
                self._nodes.note_working(endpoint)
                tries = 0
            self._leave("", endpoint)
            tries += 1
            await pause(tries)

    @asynccontextmanager
    async def resumable(self, node: grpc.aio.Channel) -> AsyncIterator[None]:
        """Surrounds a stream at a channel from `nodes`, and suppresses the errors after which it can be resumed.

        These are a lost node, changed rights, and a rotated token. Others are raised as `KvarterError`.
        """
        begun = time.monotonic()
        try:
            with may_be_lost(self.address(node)):
                yield
        except KvarterError as error:
            if not await self._is_due_to_rotation(error, begun):
                raise

    def address(self, node: grpc.aio.Channel) -> str:
        """`host:port` of a channel from `nodes`."""
        return self._nodes.address(node)

    async def _is_due_to_rotation(self, error: KvarterError, begun: float) -> bool:
        if self.token is None or error.code != grpc.StatusCode.UNAUTHENTICATED:
            return False
        return await self.token.was_rotated(begun)

    async def _registered(self, device: str) -> twin_pb2.Device:
        """The registered data of a device; empty if there is none."""
        try:
            return (await self.twin(device)).device
        except KvarterError as error:
            if error.code != grpc.StatusCode.NOT_FOUND:
                raise
            return twin_pb2.Device()

    def _connect(self, endpoint: str) -> grpc.aio.Channel:
        options = [*self._options, *BALANCING]
        if self._uses_proxy and not is_loopback(endpoint):
            # A proxy is asked for one host, and `no_proxy` lists names, so remembered addresses are of no use.
            return grpc.aio.secure_channel(endpoint, self._credentials, options)
        options.append(("grpc.enable_http_proxy", 0))
        target = self._resolver.target(endpoint)
        if target != endpoint and not self._has_server_name:
            # The node's certificate must still have the endpoint's host.
            options.append(("grpc.default_authority", endpoint))
        return grpc.aio.secure_channel(target, self._credentials, options)

    async def _choose(self, district: str) -> str:
        # The constructor may run without an event loop.
        if self._following is None or self._following.done():
            # The task must not belong to the trace of the first call.
            self._following = Context().run(self._nodes.spawn, self._follow_members())
        endpoint = self._nodes.choose(self._leaders.get(district, ""))
        if not self._nodes.has_channel(endpoint):
            await self._resolver.refresh(endpoint)
        return endpoint

    async def _follow_members(self) -> None:
        """Lets the client outlive all nodes that it was configured with."""
        request = cluster_admin_pb2.GetClusterStatusRequest()
        while True:
            await asyncio.sleep(random.uniform(MEMBERS_PAUSE_S, 2 * MEMBERS_PAUSE_S))
            try:
                status = await self.call(
                    lambda node: cluster_admin_pb2_grpc.ClusterAdminStub(node).GetClusterStatus, request
                )
                self._nodes.set_members(node.api_address for node in status.nodes)
            except KvarterError as error:
                if not error.is_about_node:
                    await asyncio.sleep(REJECTION_PAUSE_S)

    def _leave(self, district: str, endpoint: str) -> None:
        """Makes the next call go to another node."""
        self._leaders.pop(district, None)
        self._nodes.leave(endpoint)


@contextmanager
def may_be_lost(address: str = "") -> Iterator[None]:
    """Suppresses errors of the node at `address` if another node may succeed; raises others as `KvarterError`."""
    try:
        yield
    except grpc.aio.AioRpcError as refusal:
        error = KvarterError.of(refusal, address)
        if not error.is_about_node:
            raise error from None


async def pause(tries: int) -> None:
    """Waits for a random time, whose limit doubles with each attempt."""
    await asyncio.sleep(random.uniform(0.0, min(PAUSE_MAX_S, 0.05 * 2**tries)))


async def list_twins(client: Client, request: twin_pb2.ListTwinsRequest) -> AsyncIterator[twin_pb2.Twin]:
    """Yields the twins of all pages. It changes the `page_token` of the request."""
    while True:
        page = await client.call(
            lambda node: twin_pb2_grpc.TwinServiceStub(node).ListTwins, request, is_repeatable=True
        )
        for twin in page.twins:
            yield twin
        if not page.next_page_token:
            return
        request.page_token = page.next_page_token
