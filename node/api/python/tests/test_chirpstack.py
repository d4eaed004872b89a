"""The MQTT connector's format `chirpstack`, against ChirpStack's own message types and through Mosquitto."""

import json
import socket
import subprocess
import time

from chirpstack_api import common, gw, integration
from google.protobuf import json_format
from google.protobuf.message import Message

from cluster import KVARTER, WAIT_MAX_S, OnCluster

APPLICATION = "17c82e96-be03-4f38-aef3-f83d48582d97"
EUI = "70b3d57ed0000001"
TOPIC = f"application/{APPLICATION}/device/{EUI}"
LAMP = f"street/{EUI}"
DEVICE = integration.DeviceInfo(
    application_id=APPLICATION, device_name="Algade 1", dev_eui=EUI, tags={"latitude": "56.15", "longitude": "10.21"}
)


def uplink(decoded: dict[str, object]) -> Message:
    gateway = gw.UplinkRxInfo(gateway_id="0016c001f153a14c", location=common.Location(latitude=55, longitude=12))
    event = integration.UplinkEvent(device_info=DEVICE, f_port=1, data=b"\x28", rx_info=[gateway])
    event.time.FromNanoseconds(1_750_000_000_123_456_789)
    event.object.update(decoded)
    return event


class ChirpStack(OnCluster):
    nodes = 1

    def setUp(self) -> None:
        super().setUp()
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = str(free.getsockname()[1])
        self.start(["/usr/sbin/mosquitto", "-p", self.port], stderr=subprocess.DEVNULL)
        # The broker keeps the downlinks for this session.
        self.eventually(lambda: self.subscribe("-E").returncode == 0)
        source = ["--broker", f"mqtt://127.0.0.1:{self.port}", "--format", "chirpstack", "--kind", "luminaire"]
        self.start([KVARTER, "connect", "mqtt", *source, "--district", "street"], stderr=subprocess.DEVNULL)

    def mosquitto(self, program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [program, "-h", "127.0.0.1", "-p", self.port, "-q", "1", *arguments]
        return subprocess.run(command, text=True, capture_output=True, check=False, timeout=WAIT_MAX_S)

    def subscribe(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return self.mosquitto("mosquitto_sub", "-c", "-i", "chirpstack", "-t", f"{TOPIC}/command/down", *arguments)

    def publish(self, event: Message) -> None:
        """Retained, since the connector may not have subscribed yet."""
        message = json_format.MessageToJson(event)
        self.mosquitto("mosquitto_pub", "-r", "-t", f"{TOPIC}/event/up", "-m", message).check_returncode()

    def test_an_uplink_becomes_a_twin_and_a_command_a_downlink(self) -> None:
        self.publish(uplink({"dimming_level": 40, "powerState": "on"}))
        self.eventually(lambda: "powerState" in (self.ask("twin", "get", LAMP, "--json") or ""))
        twin = json.loads(self.ask("twin", "get", LAMP, "--json"))
        values = {name: reported["value"] for name, reported in twin["reported"].items() if name != "reason"}
        self.assertEqual(values, {"dimmingLevel": 40, "powerState": "on"})
        self.assertEqual(twin["reported"]["powerState"]["observe_time"], "2025-06-15T15:06:40.123456Z")
        self.assertEqual(twin["device"]["title"], "Algade 1")
        self.assertEqual(twin["device"]["location"], {"latitude": 56.15, "longitude": 10.21}, "not the gateway's")

        self.publish(integration.UplinkEvent(device_info=DEVICE, data=b"\x28"))
        connector = ["twin", "get", "street/mqtt-chirpstack-luminaire", "--json"]
        self.eventually(lambda: "Set a codec" in (self.ask(*connector) or ""))

        before_s = int(time.time())
        self.assertTrue(self.ask("command", "send", LAMP, "set_level", "level=70", "--timeout", "10m", "--watch"))
        # Fails for a field that ChirpStack does not know.
        downlink = json_format.Parse(self.subscribe("-C", "1").stdout, integration.DownlinkCommand())
        self.assertEqual((downlink.dev_eui, downlink.f_port, dict(downlink.object)), (EUI, 1, {"dimmingLevel": 70}))
        self.assertTrue(before_s <= downlink.expires_at.seconds - 600 <= time.time(), downlink.expires_at)
