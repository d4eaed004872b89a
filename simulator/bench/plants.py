"""Held, renamed and moved pumps behind an MQTT and a Modbus connector, which `upgrade.py` takes through an upgrade.

Each connector runs as a client of its own, with the role `gateway` in the two districts.
"""

import json
import shutil
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

from local_processes import Launcher, Process, wait_for
from plant_devices import MODBUS_MAPPING, MQTT_MAPPING, ModbusPump, MqttPump, MqttPumps, Pump, modbus_server

MOSQUITTO = shutil.which("mosquitto") or shutil.which("/usr/sbin/mosquitto")
HOME = "old-works"
"""The district of the connectors, where all pumps begin."""
AWAY = "new-works"
MQTT, MODBUS = CONNECTORS = ("mqtt", "modbus")
PAUSE_S = 1
WAIT_MAX_S = 60
SPEED_RISE = 5
"""The order after the upgrade is this much above the one before."""


@dataclass(frozen=True)
class Case:
    """What happens to one pump of each connector before the upgrade."""

    name: str
    speed: int
    district: str = HOME
    is_renamed: bool = False
    is_under_repair: bool = False
    is_quiet: bool = False


CASES = (
    Case("unmoved", 30),
    Case("renamed", 40, is_renamed=True),
    Case("moved", 50, AWAY),
    Case("moved-renamed", 60, AWAY, is_renamed=True),
    Case("quiet", 70, AWAY, is_quiet=True),
    Case("repaired", 0, AWAY, is_under_repair=True),
)


@dataclass(frozen=True)
class Plant:
    case: Case
    connector: str
    address: str
    pump: Pump

    @property
    def first_name(self) -> str:
        return f"{HOME}/{self.connector}-{self.case.name}"

    @property
    def name(self) -> str:
        suffix = "-2" if self.case.is_renamed else ""
        return f"{self.case.district}/{self.connector}-{self.case.name}{suffix}"


def resource(name: str) -> str:
    district, device = name.split("/")
    return f"districts/{district}/devices/{device}"


def why_unavailable() -> str | None:
    return None if MOSQUITTO else "Mosquitto is not installed"


class Plants:
    def __init__(self, kvarter: Launcher) -> None:
        self.kvarter = kvarter
        """The program of the connectors, which also runs the commands."""
        self.plants: list[Plant] = []
        self.mqtt = MqttPumps()
        self.port = 0
        self.connectors = ExitStack()
        self.processes: list[Process] = []
        self.starts = 0

    @contextmanager
    def running(self) -> Iterator[None]:
        with ExitStack() as stack:
            self.start_broker(stack)
            for case in CASES:
                self.add_pumps(case, stack)
            stack.enter_context(self.mqtt.connected(self.port))
            stack.enter_context(self.connectors)
            self.enrol(MQTT, MQTT_MAPPING)
            self.enrol(MODBUS, MODBUS_MAPPING)
            self.start_connectors()
            self.hold_and_move()
            yield

    def start_broker(self, stack: ExitStack) -> None:
        assert MOSQUITTO
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        settings = self.kvarter.directory / "mosquitto.conf"
        settings.write_text(f"listener {self.port} 127.0.0.1\nallow_anonymous true\n")
        broker = stack.enter_context(self.kvarter.running("mosquitto", [MOSQUITTO, "-c", str(settings)]))
        wait_for("the broker", lambda: broker.has_logged(" running"))

    def add_pumps(self, case: Case, stack: ExitStack) -> None:
        """The MQTT connector registers its pump at the first message."""
        address = f"{MQTT}-{case.name}"
        self.mqtt.pumps[address] = MqttPump(case.is_quiet)
        self.plants.append(Plant(case, MQTT, address, self.mqtt.pumps[address]))
        if not case.is_quiet:
            pump = ModbusPump()
            plant = Plant(case, MODBUS, stack.enter_context(modbus_server(pump)), pump)
            self.kvarter.ask("twin", "register", plant.first_name, "--kind=pump", f"modbusAddress={plant.address}")
            self.plants.append(plant)

    def enrol(self, connector: str, mapping: str) -> None:
        directory = self.kvarter.directory / connector
        self.kvarter.ask("client", "add", connector, "--out", str(directory / "client.toml"))
        self.grant(connector, HOME)
        (directory / "mapping.yaml").write_text(mapping)

    def grant(self, connector: str, district: str) -> None:
        self.kvarter.ask("role", "grant", "gateway", f"client:{connector}", "--district", district)

    def start_connectors(self) -> None:
        self.starts += 1
        self.processes = []
        sources = {MQTT: f"--broker=mqtt://127.0.0.1:{self.port}", MODBUS: "--network=127.0.0.1/32"}
        for connector, source in sources.items():
            directory = self.kvarter.directory / connector
            command = [self.kvarter.program, "connect", connector, source, "--district", HOME, "--name", connector]
            command += [f"--mapping={directory}/mapping.yaml", f"--profile={directory}/client.toml"]
            running = self.kvarter.running(f"{connector}-{self.starts}", command)
            self.processes.append(self.connectors.enter_context(running))

    def hold_and_move(self) -> None:
        ask = self.kvarter.ask
        ask("twin", "register", f"{AWAY}/well", "--kind=flood_level")  # A district begins with its first device.
        first_names = {resource(plant.first_name) for plant in self.plants}
        wait_for("the pumps' twins", lambda: self.twins().keys() == first_names, PAUSE_S, WAIT_MAX_S)
        for plant in self.plants:
            ask("twin", "set", plant.first_name, f"speed={plant.case.speed}")
        self.expect("the first order", lambda plant, _: plant.pump.order == plant.case.speed, has_moved=False)
        for connector in CONNECTORS:
            self.grant(connector, AWAY)
        for plant in self.plants:
            if plant.name != plant.first_name:
                ask("twin", "move", plant.first_name, "--to", plant.name, "--with-holds", "--yes")
            if plant.case.is_under_repair:
                ask("twin", "take-out", plant.name, "--note=New impeller", "--for=2d", "--keep=all")
        self.check()

    def change(self, kvarter: Launcher) -> None:
        """Stops the connectors regularly, and starts them with this program."""
        print(f"the connectors change to {kvarter.program}", flush=True)
        self.connectors.close()
        self.kvarter = kvarter
        self.start_connectors()

    def twins(self) -> dict[str, Any]:
        lists = (self.kvarter.ask("twin", "list", "--kind=pump", "--json", "--district", one) for one in (HOME, AWAY))
        twins = (json.loads(line) for lines in lists for line in lines.splitlines())
        return {twin["device"]["name"]: twin for twin in twins}

    def expect(self, what: str, is_met: Callable[[Plant, Any], bool], has_moved: bool = True) -> None:
        """Waits until `is_met` holds for each plant and its twin. The error shows those for which it does not."""
        failures: list[str] = []

        def is_met_by_all() -> bool:
            for process in self.processes:
                process.check_running()
            twins = self.twins()
            failures.clear()
            for plant in self.plants:
                twin = twins.get(resource(plant.name if has_moved else plant.first_name))
                if not twin or not is_met(plant, twin):
                    failures.append(f"{plant.name} has had the orders {plant.pump.orders}; its twin: {twin}")
            return not failures

        try:
            wait_for(what, is_met_by_all, PAUSE_S, WAIT_MAX_S)
        except SystemExit as error:
            sys.exit("\n".join([str(error), *failures]))

    def check_no_strays(self) -> None:
        if others := self.twins().keys() - {resource(plant.name) for plant in self.plants}:
            sys.exit(f"pumps have second twins: {sorted(others)}")
        if self.mqtt.stray_topics:
            sys.exit(f"no pump has these topics: {self.mqtt.stray_topics}")

    def check(self) -> None:
        """No pump has had anything but its first order. A Modbus watchdog bridges the restart of its connector."""

        def is_steered(plant: Plant, twin: dict[str, Any]) -> bool:
            is_held = twin["desired"].get("speed") == plant.case.speed
            return is_held and twin["connected"] and bool(twin["out_of_service"]) == plant.case.is_under_repair

        self.expect("each twin is connected, and has its hold and its repair", is_steered)
        self.expect("each pump has kept its order", lambda plant, _: plant.pump.orders == [plant.case.speed])
        self.check_no_strays()
        print(f"all {len(self.plants)} pumps have kept their orders", flush=True)

    def check_upgraded(self) -> None:
        """Ends the repairs and the holds."""

        def is_bound(plant: Plant, twin: dict[str, Any]) -> bool:
            if not (binding := twin["binding"]):
                return False
            properties = twin["device"]["properties"]
            address = properties["modbusAddress"] if plant.connector == MODBUS else binding["address"]
            owner = (resource(f"{HOME}/{plant.connector}"), f"client:{plant.connector}")
            return bool((binding["connector"], binding["client"]) == owner and address == plant.address)

        def has_new_order(plant: Plant, twin: dict[str, Any]) -> bool:
            speed = plant.case.speed + SPEED_RISE
            return plant.pump.orders == [plant.case.speed, speed] and twin["reported"]["speed"]["value"] == speed

        def is_released(plant: Plant, twin: dict[str, Any]) -> bool:
            return plant.pump.orders[2:] == [None] and not twin["releases"]

        self.expect("each pump is bound to its connector, with its old address", is_bound)
        self.check()
        for plant in self.plants:
            if plant.case.is_under_repair:
                self.kvarter.ask("twin", "put-back", plant.name)
            self.kvarter.ask("twin", "set", plant.name, f"speed={plant.case.speed + SPEED_RISE}")
        self.expect("each pump gets and reports a new order", has_new_order)
        for plant in self.plants:
            self.kvarter.ask("twin", "release", plant.name, "speed")
        self.expect("each pump gets its release, and its connector confirms that", is_released)
        self.check_no_strays()
        print("all pumps are bound, and have followed a new order and its release", flush=True)
