"""Programs that were written against the client of the last release keep working with today's."""

import json
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path

import griffe

from cluster import ROOT, WAIT_MAX_S, OnCluster
from kvarter import Client, Gateway
from kvarter.blocking import wait, within

RELEASE = ROOT / "node/tests/released/0.3.0/python.tar.gz"
CHANGED = {
    "kvarter.client.Client.__init__(domain)",
    "kvarter.client.SHUNNED_S",
    "kvarter.gateway.UNCERTAIN_OFFSET",
    "kvarter.value.to_value(given)",
    "kvarter.value.to_value(plain)",
}
"""The names and parameters whose changes the changelog announces."""


def unpacked(test: unittest.TestCase) -> Path:
    folder = Path(test.enterContext(tempfile.TemporaryDirectory()))
    with tarfile.open(RELEASE) as archive:
        archive.extractall(folder, filter="data")
    return folder


def subject(change: griffe.Breakage) -> str:
    parameter = change.old_value or change.new_value
    return f"{change.obj.path}({parameter.name})" if isinstance(parameter, griffe.Parameter) else change.obj.path


class Signatures(unittest.TestCase):
    def test_released_names_and_parameters_are_still_there(self) -> None:
        folders = (unpacked(self), ROOT / "node/api/python")
        before, after = (griffe.load("kvarter", search_paths=[it], allow_inspection=False) for it in folders)
        self.assertEqual({subject(change) for change in griffe.find_breaking_changes(before, after)}, CHANGED)


class Examples(OnCluster):
    def test_the_released_gateway_dims_its_lamp(self) -> None:
        lamp = "quay/lamp"
        self.assertIsNotNone(self.ask("twin", "register", lamp, "--kind", "luminaire"))
        command = [sys.executable, "-I", unpacked(self) / "examples/lamp.py", lamp]
        printed = subprocess.check_output(command, env=self.environment, timeout=WAIT_MAX_S, text=True)
        self.assertIn(f"{lamp} has {{'dimmingLevel': 40.0", printed.splitlines()[-1])

    def test_the_released_service_counts_loud_readings(self) -> None:
        client = Client.from_profile(self.profile)
        self.addCleanup(lambda: wait(client.close()))
        examples, sensor = unpacked(self) / "examples", "quay/microphone"
        self.put_kind("loud_reports", examples / "loud_reports.yaml")
        self.assertIsNotNone(self.ask("twin", "register", sensor, "--kind", "noise"))
        self.start([sys.executable, "-I", str(examples / "loud_reports.py"), "quay"])
        with within(Gateway(client, [sensor])) as gateway:
            self.eventually(lambda: wait(gateway.report(sensor, LAeq=70.0)) and self.loudest())
        self.assertEqual(self.loudest(), "districts/quay/devices/microphone")

    def loudest(self) -> str | None:
        twin = json.loads(self.ask("twin", "get", "quay/loud-reports", "--json") or "{}")
        return twin.get("reported", {}).get("loudest", {}).get("value")


if __name__ == "__main__":
    unittest.main()
