#!/usr/bin/env python3
"""Measures the MQTT connector: ChirpStack's uplinks with QoS 1 through Mosquitto and the commit.

Starts its own cluster, broker and connector on loopback, and ends them. Needs Linux and Mosquitto. Each run publishes
all its messages as fast as the broker takes them, and ends when the connector has committed the last one.
"""

import argparse
import json
import socket
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from local_processes import WAIT_MAX_S, Launcher, processor_s, resident_mb, wait_for

TWIN_PAUSE_S = 0.5
"""Twins are polled less often than files, since that starts a process."""
DISTRICT_DEVICES = 10_000
MOSQUITTO_IN_FLIGHT = 20
"""The default of `max_inflight_messages`."""
READINGS_PER_SECOND = 1_000_000
"""For `access.readings_per_second`. A message has three readings, so the default would allow 6,667 messages."""
TOPIC = "application/{district}/device/{device}/event/up"
CONNECTOR = "bench"
ACKNOWLEDGEMENT_BYTES = 4


@dataclass(frozen=True)
class Run:
    title: str
    version: str
    in_flight: int
    messages: int


def uplink(number: int, devices: int, start_s: float) -> tuple[str, bytes]:
    """The topic and the payload, with the members of an uplink that one gateway has received."""
    device = number % devices
    district = f"district-{device // DISTRICT_DEVICES}"
    eui = f"70b3d57e{device:08x}"
    uuid = f"3ac7e3c4-4401-4b8d-9386-{number:012x}"
    received = datetime.fromtimestamp(start_s + number / 10_000, UTC).isoformat()
    names = {"tenantName": "Aarhus", "applicationName": "Waste", "deviceProfileName": "Bin sensor", "deviceName": eui}
    ids = {"tenantId": uuid, "applicationId": uuid, "deviceProfileId": uuid, "devEui": eui}
    radio = {"rssi": -97, "snr": 7.5, "channel": 3, "context": "EFwMtA==", "crcStatus": "CRC_OK"}
    gateway = {"gatewayId": "0016c001f153a14c", "uplinkId": number, "nsTime": received}
    modulation = {"lora": {"bandwidth": 125_000, "spreadingFactor": 7, "codeRate": "CR_4_5"}}
    message = {
        "deduplicationId": uuid,
        "time": received,
        "deviceInfo": names | ids | {"deviceClassEnabled": "CLASS_A", "tags": {}},
        "devAddr": eui[8:],
        "adr": True,
        "dr": 5,
        "fCnt": number // devices,
        "fPort": 1,
        "confirmed": False,
        "data": "AXVkA4JEBw==",
        "object": {"fillingLevel": number % 97 / 100, "temperature": number % 23, "batteryLevel": 90},
        "rxInfo": [gateway | radio | {"location": {"latitude": 56.15, "longitude": 10.21}}],
        "txInfo": {"frequency": 867_100_000, "modulation": modulation},
        "regionConfigId": "eu868",
    }
    return TOPIC.format(district=district, device=eui), json.dumps(message, separators=(",", ":")).encode()


def packet(first: int, body: bytes) -> bytes:
    """Of MQTT 3.1.1, for a body below 16 kB."""
    length = [len(body)] if len(body) < 0x80 else [len(body) & 0x7F | 0x80, len(body) >> 7]
    return bytes([first, *length]) + body


def publish_packet(index: int, topic: str, payload: bytes) -> bytes:
    packet_id = index % 0xFFFF + 1
    return packet(0x32, len(topic).to_bytes(2) + topic.encode() + packet_id.to_bytes(2) + payload)


def publish(port: int, packets: list[bytes]) -> None:
    """Returns when the broker has acknowledged all. Mosquitto's own clients publish to one topic only."""
    with socket.create_connection(("127.0.0.1", port), WAIT_MAX_S) as broker, ThreadPoolExecutor(1) as reader:
        expected_bytes = ACKNOWLEDGEMENT_BYTES * (1 + len(packets))
        answers = reader.submit(broker.makefile("rb").read, expected_bytes)
        broker.sendall(b"".join([packet(0x10, b"\0\4MQTT\4\2\0\0\0\0"), *packets]))
        if len(answers.result()) < expected_bytes:
            raise SystemExit("Mosquitto has closed the publisher's connection")


class Bench(Launcher):
    def __init__(self, program: str, mosquitto: str, directory: Path, devices: int) -> None:
        super().__init__(program, directory)
        self.mosquitto = mosquitto
        self.devices = devices
        self.published = 0
        self.start_s = time.time() - 3_600
        self.profile = directory / "connector.toml"
        self.environment["KVARTER_NODE__ACCESS__READINGS_PER_SECOND"] = str(READINGS_PER_SECOND)

    def counts(self) -> tuple[int, int]:
        """The connector's accepted and refused messages."""
        reported = json.loads(self.ask("twin", "get", f"city/{CONNECTOR}", "--json"))["reported"]
        accepted, refused = (reported.get(name, {}).get("value", 0) for name in ("messagesAccepted", "messagesRefused"))
        return accepted, refused

    def measure(self, run: Run) -> str:
        numbers = range(self.published, self.published + run.messages)
        self.published = numbers.stop
        packets = [publish_packet(number, *uplink(number, self.devices, self.start_s)) for number in numbers]
        # The connector logs a refusal when all earlier messages are committed.
        packets.append(publish_packet(numbers.stop, TOPIC.format(district="last", device="last"), b"not JSON"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        settings = self.directory / "mosquitto.conf"
        settings.write_text(
            f"listener {port} 127.0.0.1\nallow_anonymous true\nlog_type error\nlog_type subscribe\n"
            f"max_inflight_messages {run.in_flight}\nmax_queued_messages {len(packets)}\n"
        )
        source = ["--broker", f"127.0.0.1:{port}", "--mqtt-version", run.version, "--topic", TOPIC]
        own = ["--format", "chirpstack", "--kind", "waste_container", "--name", CONNECTOR]
        connect = [self.program, "connect", "mqtt", *source, *own, "--profile", str(self.profile)]
        with (
            self.running("mosquitto", [self.mosquitto, "-c", str(settings)]) as broker,
            self.running("connector", connect) as connector,
        ):
            wait_for("the subscription", lambda: connector.has_logged("connected") and broker.has_logged("event/up"))
            pid = connector.popen.pid
            used_s = processor_s(pid)
            began = time.monotonic()
            publish(port, packets)
            if numbers.start < self.devices:
                # The lines about new devices leave no room in the log for the refusal.
                wait_for("the registrations", lambda: self.counts()[1], TWIN_PAUSE_S)
            else:
                wait_for("the last message", lambda: connector.has_logged("refused application/last"))
            rate = run.messages / (time.monotonic() - began)
            message_us = (processor_s(pid) - used_s) / run.messages * 1e6
            memory_mb = resident_mb(pid)
            wait_for("all messages are counted", lambda: self.counts() == (run.messages, 1), TWIN_PAUSE_S)
        cells = [run.title, run.version, run.in_flight, run.messages]
        return row(*cells, f"{rate:.0f}", f"{message_us:.0f}", f"{memory_mb:.0f}")


def row(*cells: object) -> str:
    return "".join(f"{cell:>14}" for cell in cells)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", help="path of kvarter, from a release build")
    parser.add_argument("--mosquitto", default="/usr/sbin/mosquitto", help="path of the broker")
    parser.add_argument("--devices", type=int, default=50_000, help="they are registered by their first messages")
    parser.add_argument("--messages", type=int, default=200_000, help="of a run; a tenth with Mosquitto's default")
    parser.add_argument("--in-flight", type=int, default=1_000, help="Mosquitto's max_inflight_messages")
    parser.add_argument("--nodes", type=int, default=3, help="of the cluster")
    options = parser.parse_args()
    runs = [
        Run("new", "5", options.in_flight, options.devices),
        Run("known", "5", options.in_flight, options.messages),
        Run("known", "3.1.1", options.in_flight, options.messages),
        Run("known", "5", MOSQUITTO_IN_FLIGHT, options.messages // 10),
        Run("known", "3.1.1", MOSQUITTO_IN_FLIGHT, options.messages // 10),
    ]
    with tempfile.TemporaryDirectory() as directory:
        bench = Bench(options.program, options.mosquitto, Path(directory), options.devices)
        with bench.cluster(options.nodes):
            bench.add_connector(CONNECTOR, bench.profile)
            size = len(uplink(0, 1, bench.start_s)[1])
            print(f"{options.devices} devices, messages of {size} bytes with 3 readings, {options.nodes} nodes")
            print(row("devices", "MQTT", "max_inflight", "messages", "messages/s", "CPU µs each", "resident MB"))
            for run in runs:
                print(bench.measure(run), flush=True)


if __name__ == "__main__":
    main()
