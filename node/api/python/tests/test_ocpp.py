"""The OCPP connector with its narrow roles, against stations that check each message against the official schemas."""

import asyncio
import csv
import json
import re
import secrets
import ssl
import subprocess
import sys
import unittest
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from ocpp.exceptions import NotSupportedError
from websockets.exceptions import InvalidStatus

from cluster import KVARTER, ROOT, OnCluster

sys.path.append(str(ROOT / "simulator/referees"))
from ocpp_station import Station

CARD = "04A1B2C3"
HOUR = timedelta(hours=1)
PASSWORD = secrets.token_hex(16)


def now() -> datetime:
    return datetime.now(UTC)


class Ocpp(OnCluster, unittest.IsolatedAsyncioTestCase):
    nodes = 1

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        await self.kvarter(f"client add ocpp --out {self.data}/ocpp/client.toml")
        await self.kvarter("role grant gateway client:ocpp --district garage --label connector=ocpp --about-people")
        await self.kvarter("role grant ocpp client:ocpp --district garage --district city")
        await self.kvarter("twin register garage/card-1 --kind charging_token token=04:a1:b2:c3")
        self.stations = [Station("CP_16", "1.6", has_watts=False), Station("CP_201", "2.0.1", has_watts=True)]

    async def kvarter(self, command: str) -> str:
        answer = await asyncio.to_thread(self.ask, *command.split())
        self.assertIsNotNone(answer, command)
        return answer

    async def until(self, look: Callable[[], object]) -> None:
        await asyncio.to_thread(self.eventually, look)

    def start_connector(self, options: str = "") -> str:
        """Returns its URL."""
        arguments = f"connect ocpp --district garage --listen 127.0.0.1:0 --profile ocpp/client.toml {options}"
        self.connector = self.start([KVARTER, *arguments.split()], cwd=self.data, stderr=subprocess.PIPE)
        return next(found[1] for line in self.connector.stderr if (found := re.match(r"listening on (\S+)", line)))

    def twin(self, station: Station) -> dict:
        return json.loads(self.ask("twin", "get", charger(station), "--json"))

    def reported(self, station: Station, attribute: str) -> object:
        return self.twin(station)["reported"].get(attribute, {}).get("value")

    async def test_cars_charge_under_a_limit_that_ends_above_safe_states_that_fit_the_connection(self) -> None:
        url = self.start_connector()
        flat = Station("CP_flat", "1.6", has_watts=True)
        flat.stack_level_max = 0
        del flat.settings["ChargingScheduleAllowedChargingRateUnit"]
        stations = [*self.stations, flat]
        # The service decides once in a minute of the devices' time.
        arrival = now() - timedelta(minutes=2)
        for station in stations:
            await self.enterAsyncContext(station.connected(url))
            await station.boot(arrival)
            await self.kvarter(f"twin set {charger(station)} powerRating=11000")
        await flat.start(arrival, CARD, 0)
        await flat.measure(arrival, "EVConnected", 0)
        await self.until(lambda: self.ask("service", "set", "garage/charging", "automatic", "connectionLimit=10"))
        await flat.measure(now(), "EVConnected", 0)
        # The service rounds the 10 kW down.
        await self.until(lambda: [station.limit_w() for station in stations] == [0, 0, 9_867])
        await self.until(lambda: all(station.limit_w(now() + HOUR) is not None for station in stations))
        self.assertEqual(sorted(station.limit_w(now() + HOUR) for station in stations), [0, 4_140, 4_140])
        for minutes in range(60):
            self.assertLessEqual(sum(it.limit_w(now() + timedelta(minutes=minutes)) for it in stations), 10_000)
        await self.until(lambda: self.reported(flat, "chargingLimit") == 9_867)
        for station in self.stations:
            await self.check_commands(station)
            self.assertLessEqual(
                {"60", "Energy.Active.Import.Register,Power.Active.Import"}, {*station.settings.values()}
            )

    async def check_commands(self, station: Station) -> None:
        async def send(command: str, action: str) -> dict[str, object]:
            await self.kvarter(f"command send {charger(station)} {command} --watch --timeout 2m")
            return [payload for name, payload in station.received if name.endswith(action)][-1]

        start = await send("start_charging", "StartTransaction")
        self.assertEqual(
            await station.start(now(), start.get("id_tag") or start["id_token"]["id_token"], 0), "Accepted"
        )
        await send("set_charging_limit limit=6900", "SetChargingProfile")
        await self.until(lambda: station.limit_w() == 6_900)
        self.assertEqual(await send("stop_charging", "StopTransaction"), {"transaction_id": station.transaction})
        self.assertEqual((await send("unlock_connector", "UnlockConnector"))["connector_id"], 1)
        self.assertIn("Inoperative", (await send("set_availability available=false", "ChangeAvailability")).values())
        self.assertIn((await send("reset", "Reset"))["type"], ["Soft", "Immediate"])

    async def test_a_tx_profile_follows_each_session_and_a_release_leaves_the_safe_state(self) -> None:
        url = self.start_connector()
        for station in self.stations:
            station.accepts = lambda profile: profile["charging_profile_purpose"] == "TxProfile"
            await self.enterAsyncContext(station.connected(url))
            await station.boot(now())
            await self.kvarter(f"twin set {charger(station)} chargingLimit=6900 --priority default")
            for hour in (2, 1):
                station.schedules.clear()
                await station.start(now() - hour * HOUR, CARD, 0)
                await self.until(lambda it=station: it.limit_w() == 6_900)
            await self.kvarter(f"twin release {charger(station)} chargingLimit --priority default")
            await self.until(lambda it=station: it.limit_w() == 4_140)
            await self.until(lambda it=station: "chargingLimit" not in json.dumps(self.twin(it).get("releases")))

    async def test_an_outlet_that_is_unavailable_on_site_stays_so_through_a_hold_and_a_crash(self) -> None:
        station = self.stations[0]
        async with station.connected(self.start_connector()):
            await station.boot(now())
            await self.kvarter(f"twin set {charger(station)} chargingLimit=6900")
            await self.until(lambda: station.limit_w() == 6_900)
            await station.notify(now(), "Unavailable")
            self.connector.kill()
        await self.kvarter(f"twin set {charger(station)} chargingLimit=8280")
        await self.enterAsyncContext(station.connected(self.start_connector()))
        await self.until(lambda: station.limit_w() == 8_280)
        self.assertEqual(self.reported(station, "connectorStatus"), "Unavailable")
        starting = {"ChangeAvailability", "RemoteStartTransaction", "Reset"}
        self.assertEqual(starting & {action for action, _ in station.received}, set())

    async def test_a_paused_car_is_not_started_while_the_connector_tries_forms_of_profiles(self) -> None:
        station = self.stations[0]
        station.stack_level_max = 0
        limits = []
        station.accepts = lambda _profile: limits.append(station.limit_w()) is None
        await self.enterAsyncContext(station.connected(self.start_connector()))
        await station.boot(now())
        await self.kvarter(f"twin set {charger(station)} chargingLimit=0")
        await self.until(lambda: self.reported(station, "chargingLimit") == 0)
        self.assertEqual({*limits, station.limit_w()}, {None, 0})

    async def test_the_station_at_an_earlier_address_gets_no_later_limit(self) -> None:
        old = self.stations[0]
        new = Station("CP_new", "1.6", has_watts=True)
        url = self.start_connector()
        await self.enterAsyncContext(old.connected(url))
        await old.boot(now())
        await self.kvarter(f"twin bind {charger(old)} --connector garage/ocpp --address CP_new-1")
        await self.kvarter(f"twin set {charger(old)} chargingLimit=6900")
        await self.enterAsyncContext(new.connected(url))
        await self.until(lambda: new.limit_w() == 6_900)
        # The connector sends the limits after a boot, and then configures the meter.
        old.settings["MeterValueSampleInterval"] = "900"
        await old.call("BootNotification", charge_point_model="Simulated", charge_point_vendor="Kvarter")
        await self.until(lambda: old.settings["MeterValueSampleInterval"] == "60")
        self.assertIsNone(old.limit_w())

    async def test_a_fault_of_the_whole_station_raises_an_alarm_with_its_code(self) -> None:
        kind = await self.kvarter("kind get ev_charger --yaml")
        (self.data / "kind.yaml").write_text(kind.replace("Faulted for 10m", "Faulted"), encoding="utf-8")
        await self.kvarter(f"kind put {self.data}/kind.yaml")
        station = await self.enterAsyncContext(self.stations[0].connected(self.start_connector()))
        await station.boot(now())
        fault = {"status": "Faulted", "error_code": "GroundFailure", "vendor_error_code": "E7"}
        await station.call("StatusNotification", connector_id=0, **fault)
        await self.until(lambda: "GroundFailure, E7" in self.ask("alarm", "list", "--json"))

    async def test_sessions_from_days_offline_are_stored_once_across_a_crash(self) -> None:
        begin = now() - timedelta(days=3)
        url = self.start_connector()
        for station in self.stations:
            async with station.connected(url):
                await station.start(begin - HOUR, "STRANGER", 500)
                await station.start(begin, CARD, 1_000)
        self.connector.kill()
        url = self.start_connector()
        for station in self.stations:
            await self.enterAsyncContext(station.connected(url))
            first_id = station.transaction
            for _ in range(2):
                await station.start(begin, CARD, 1_000)
                self.assertEqual(station.transaction, first_id)
                await station.stop(begin + HOUR, 8_400)
            await station.start(begin + 2 * HOUR, CARD, 8_400)
            await station.measure(begin + 2.5 * HOUR, "Charging", 2_000)
            self.assertEqual(self.reported(station, "powerActiveImport"), 2_000)
            if station.version == "1.6":
                station.transaction = -1
            for _ in range(2):
                await station.stop(begin + 3 * HOUR, 9_900)
            self.assertEqual(self.reported(station, "powerActiveImport"), 0)
            self.assertEqual(self.reported(station, "energyActiveImportRegister"), 9.9)
            export = await self.kvarter(f"twin list --kind charging_session --where station={station.name} --csv")
            rows = csv.DictReader(re.sub(r" [\[(]kWh[\])]", "", export).splitlines())
            self.assertEqual(
                [(row["status"], row["energy"], row["token"], row["authorized"]) for row in rows],
                [
                    ("incomplete", "", "STRANGER", "false"),
                    ("ended", "7.4", CARD, "true"),
                    ("ended", "1.5", CARD, "true"),
                ],
            )

    async def test_a_station_is_offline_until_it_returns_and_ends_its_session_with_an_id_of_its_own(self) -> None:
        station = self.stations[0]
        begin = now() - 2 * HOUR
        url = self.start_connector()
        async with station.connected(url):
            await station.start(begin, CARD, 1_000)
        await self.until(lambda: self.reported(station, "stationOffline"))
        await self.enterAsyncContext(station.connected(url))
        station.transaction = 7
        for _ in range(2):
            await station.stop(begin + HOUR, 8_400)
        await self.until(lambda: self.reported(station, "stationOffline") is False)
        export = await self.kvarter("twin list --kind charging_session --csv")
        sessions = [(row["title"], row["status"]) for row in csv.DictReader(export.splitlines())]
        self.assertEqual(sessions, [(f"CP_16-1, {begin:%Y-%m-%d %H:%M} UTC", "ended")])

    async def test_stations_prove_who_they_are_and_drivers_need_a_token(self) -> None:
        by_password, by_certificate = self.stations
        for name in ("host", by_certificate.name):
            key = f"-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key -out {name}.pem"
            names = f"-subj /CN={name} -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
            subprocess.run(f"openssl req -x509 {key} {names}".split(), cwd=self.data, check=True, capture_output=True)
        (self.data / "stations").write_text(f"CP_16 {PASSWORD}\n")
        url = self.start_connector(
            "--certificate host.pem --key host.key --password-file stations --station-ca CP_201.pem"
        )
        plain, certified = (ssl.create_default_context(cafile=self.data / "host.pem") for _ in range(2))
        certified.load_cert_chain(self.data / "CP_201.pem", self.data / "CP_201.key")
        for wrong_url, tls in [(url, plain), (url, certified), (url.replace("//", "//CP_16:wrong@"), plain)]:
            with self.assertRaisesRegex(InvalidStatus, "401"):
                await self.enterAsyncContext(by_password.connected(wrong_url, tls))
        await self.enterAsyncContext(by_password.connected(url.replace("//", f"//CP_16:{PASSWORD}@"), plain))
        await self.enterAsyncContext(by_certificate.connected(url, certified))
        self.assertEqual(await by_password.authorize("0012"), "Invalid")
        await self.kvarter("twin register city/card-2 --kind charging_token token=0012")
        await self.kvarter("twin register city/card-3 --kind charging_token token=LOST status=blocked")
        await self.kvarter("twin register garage/card-4 --kind charging_token token=OLD expiresAt=2020-01-01")
        for station in self.stations:
            statuses = [await station.authorize(token) for token in (CARD, "0012", "LOST", "OLD")]
            self.assertEqual(statuses, ["Accepted", "Accepted", "Blocked", "Expired"])
            self.assertEqual((await station.call("DataTransfer", vendor_id="x"))["status"], "UnknownVendorId")
            self.assertIn("current_time", await station.call("Heartbeat"))
            with self.assertRaises(NotSupportedError), self.assertLogs("ocpp"):
                await station.call("SignCertificate", csr="x")


def charger(station: Station) -> str:
    return f"garage/{station.name.lower().replace('_', '-')}-1"
