"""A charging station with one connector, on PyPI's `ocpp`, which checks all messages against the official schemas."""

import asyncio
import ssl
import uuid
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import asdict
from datetime import UTC, datetime
from typing import Any, Self, TypeAlias

import ocpp.messages
import ocpp.v16.call
import ocpp.v16.call_result
import ocpp.v201.call
import ocpp.v201.call_result
from websockets.asyncio.client import connect

Payload: TypeAlias = dict[str, Any]
"""With the library's names, in snake case."""

VERSIONS = {"1.6": ocpp.v16, "2.0.1": ocpp.v201}
ACTIONS = [
    *("ChangeAvailability", "ClearChargingProfile", "Reset", "SetChargingProfile", "TriggerMessage", "UnlockConnector"),
    *("ChangeConfiguration", "GetConfiguration", "RemoteStartTransaction", "RemoteStopTransaction"),
    *("GetVariables", "RequestStartTransaction", "RequestStopTransaction", "SetVariables"),
]
WATTS_PER_AMPERE = 3 * 230
TIMEOUT_S = 120

# Otherwise each message is checked in a thread.
ocpp.messages.ASYNC_VALIDATION = False


class Station:
    def __init__(self, name: str, version: str, *, has_watts: bool) -> None:
        self.name = name
        self.version = version
        self.unit = "W" if has_watts else "A"
        self.stack_level_max = 1
        self.settings = {
            "ChargingScheduleAllowedChargingRateUnit": "Power" if has_watts else "Current",
            "RateUnit": self.unit,
            **dict.fromkeys(["MeterValuesSampledData", "TxUpdatedMeasurands"], "Energy.Active.Import.Register"),
            **dict.fromkeys(["MeterValueSampleInterval", "TxUpdatedInterval"], "900"),
        }
        self.accepts: Callable[[Payload], bool] = lambda _profile: True
        """What it asks of a profile, beside its unit and its stack level."""
        self.schedules: dict[int, Payload] = {}
        """By stack level."""
        self.received: list[tuple[str, Payload]] = []
        self.transaction: int | str | None = None
        self.answering = asyncio.Event()
        """While it is cleared, the calls of the central system wait."""
        self.answering.set()
        self._sequence = 0

    @asynccontextmanager
    async def connected(self, url: str, tls: ssl.SSLContext | None = None) -> AsyncIterator[Self]:
        options = {"ssl": tls, "proxy": None, "open_timeout": TIMEOUT_S, "ping_interval": None}
        async with connect(f"{url}/{self.name}", subprotocols=[f"ocpp{self.version}"], **options) as socket:
            self._point = VERSIONS[self.version].ChargePoint(self.name, socket, response_timeout=TIMEOUT_S)
            self._point.route_map = {action: {"_on_action": self._handler(action)} for action in ACTIONS}
            serving = asyncio.create_task(self._serve(socket))
            try:
                yield self
            finally:
                serving.cancel()
                await asyncio.gather(serving, return_exceptions=True)

    def limit_w(self, at: datetime | None = None) -> float | None:
        """What its profiles allow, by the real clock."""
        at = at or datetime.now(UTC)
        for _, schedule in sorted(self.schedules.items(), reverse=True):
            age_s = (at - datetime.fromisoformat(schedule.get("start_schedule", at.isoformat()))).total_seconds()
            begun = [period for period in schedule["charging_schedule_period"] if period["start_period"] <= age_s]
            if begun and age_s < schedule.get("duration", float("inf")):
                return float(begun[-1]["limit"]) * (1 if self.unit == "W" else WATTS_PER_AMPERE)
        return None

    async def call(self, action: str, **payload: object) -> Payload:
        return asdict(await self._point.call(getattr(VERSIONS[self.version].call, action)(**payload), suppress=False))

    async def boot(self, at: datetime) -> None:
        if self.version == "1.6":
            await self.call("BootNotification", charge_point_model="Simulated", charge_point_vendor="Kvarter")
        else:
            station = {"model": "Simulated", "vendor_name": "Kvarter"}
            await self.call("BootNotification", charging_station=station, reason="PowerUp")
        await self.notify(at, "Available")

    async def notify(self, at: datetime, status: str) -> None:
        """`status` is one of OCPP 1.6."""
        fields: Payload = {"status": status, "error_code": "NoError"}
        if self.version != "1.6":
            fields = {"evse_id": 1, "connector_status": status if status == "Available" else "Occupied"}
        await self.call("StatusNotification", connector_id=1, timestamp=at.isoformat(), **fields)

    async def authorize(self, token: str) -> str:
        return token_status(await self.call("Authorize", **self._token(token)))

    async def start(self, at: datetime, token: str, meter_wh: int) -> str:
        """Returns the status of the token. The same arguments repeat the message."""
        if self.version != "1.6":
            self.transaction = str(uuid.uuid5(uuid.NAMESPACE_URL, at.isoformat()))
            fields = {"evse": {"id": 1, "connector_id": 1}, **self._token(token)}
            return token_status(await self._event("Started", at, "EVConnected", [{"value": meter_wh}], **fields))
        fields = {"meter_start": meter_wh, "timestamp": at.isoformat(), **self._token(token)}
        result = await self.call("StartTransaction", connector_id=1, **fields)
        self.transaction = result["transaction_id"]
        return token_status(result)

    async def measure(self, at: datetime, state: str, power_w: float) -> None:
        """`state` is one of OCPP 2.0.1."""
        if self.version != "1.6":
            await self._event("Updated", at, state, [{"measurand": "Power.Active.Import", "value": power_w}])
            return
        await self.notify(at, "Preparing" if state == "EVConnected" else state)
        power = {"measurand": "Power.Active.Import", "value": str(power_w)}
        values = [{"timestamp": at.isoformat(), "sampled_value": [power]}]
        await self.call("MeterValues", connector_id=1, transaction_id=self.transaction, meter_value=values)

    async def state_needs(self, energy_wh: int, departure: datetime) -> None:
        """Only in OCPP 2.0.1."""
        car = {"energy_amount": energy_wh, "ev_min_current": 6, "ev_max_current": 32, "ev_max_voltage": 400}
        needs = {"requested_energy_transfer": "AC_three_phase", "departure_time": departure.isoformat()}
        await self.call("NotifyEVChargingNeeds", evse_id=1, charging_needs={**needs, "ac_charging_parameters": car})

    async def stop(self, at: datetime, meter_wh: int) -> None:
        if self.version != "1.6":
            await self._event("Ended", at, "Idle", [{"value": meter_wh}])
            return
        await self.call(
            "StopTransaction", transaction_id=self.transaction, meter_stop=meter_wh, timestamp=at.isoformat()
        )

    def _token(self, token: str) -> Payload:
        return {"id_tag": token} if self.version == "1.6" else {"id_token": {"id_token": token, "type": "ISO14443"}}

    async def _event(self, stage: str, at: datetime, state: str, values: list[Payload], **fields: object) -> Payload:
        self._sequence += 1
        return await self.call(
            "TransactionEvent",
            event_type=stage,
            timestamp=at.isoformat(),
            trigger_reason="ChargingStateChanged",
            seq_no=self._sequence,
            transaction_info={"transaction_id": self.transaction, "charging_state": state},
            meter_value=[{"timestamp": at.isoformat(), "sampled_value": values}],
            **fields,
        )

    async def _serve(self, messages: AsyncIterable[str | bytes]) -> None:
        """In the library's own loop, a call that waits would block the results of the station's calls."""
        async with asyncio.TaskGroup() as tasks:
            async for message in messages:
                tasks.create_task(self._point.route_message(message))

    def _handler(self, action: str) -> Callable[..., Awaitable[object]]:
        async def handle(**payload: object) -> object:
            await self.answering.wait()
            self.received.append((action, payload))
            return getattr(VERSIONS[self.version].call_result, action)(**self._answer(action, payload))

        return handle

    def _answer(self, action: str, payload: Payload) -> Payload:
        match action:
            case "GetConfiguration":
                known = self.settings.keys() & payload["key"]
                return {
                    "configuration_key": [{"key": it, "readonly": False, "value": self.settings[it]} for it in known]
                }
            case "GetVariables":
                [asked] = payload["get_variable_data"]
                value = self.settings.get(asked["variable"]["name"])
                status = "Accepted" if value else "UnknownVariable"
                return {"get_variable_result": [{**asked, "attribute_status": status, "attribute_value": value}]}
            case "ChangeConfiguration":
                self.settings[payload["key"]] = payload["value"]
            case "SetVariables":
                [asked] = payload["set_variable_data"]
                self.settings[asked["variable"]["name"]] = asked.pop("attribute_value")
                return {"set_variable_result": [{**asked, "attribute_status": "Accepted"}]}
            case "SetChargingProfile":
                profile = payload.get("cs_charging_profiles") or payload["charging_profile"]
                schedule = profile["charging_schedule"] if self.version == "1.6" else profile["charging_schedule"][0]
                fits = schedule["charging_rate_unit"] == self.unit and profile["stack_level"] <= self.stack_level_max
                if not fits or not self.accepts(profile):
                    return {"status": "Rejected"}
                self.schedules[profile["stack_level"]] = schedule
        return {"status": "Unlocked" if action == "UnlockConnector" else "Accepted"}


def token_status(result: Payload) -> str:
    return str((result.get("id_tag_info") or result["id_token_info"])["status"])
