"""Programs that were written against a released client keep working with today's."""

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

RELEASES = sorted((ROOT / "node/tests/released").glob("*/python.tar.gz"))
ALIASES = {("kvarter.value.to_value", "plain")}
"""Parameters that a later release renamed. They are still accepted, by position and by their old name."""


def unpacked(test: unittest.TestCase, release: Path) -> Path:
    folder = Path(test.enterContext(tempfile.TemporaryDirectory()))
    with tarfile.open(release) as archive:
        archive.extractall(folder, filter="data")
    return folder


def district_of(release: Path) -> str:
    """A district for the examples of `release`. Names of districts cannot have dots."""
    return release.parent.name.replace(".", "-")


def breaking_changes(old: Path, new: Path) -> list[str]:
    before, after = (griffe.load("kvarter", search_paths=[it], allow_inspection=False) for it in (old, new))
    return [
        change.explain(griffe.ExplanationStyle.MARKDOWN)
        for change in griffe.find_breaking_changes(before, after)
        if not is_alias(change)
    ]


def is_alias(change: griffe.Breakage) -> bool:
    is_of_kind = change.kind == griffe.BreakageKind.PARAMETER_CHANGED_KIND
    return is_of_kind and (change.obj.path, change.old_value.name) in ALIASES


class Signatures(unittest.TestCase):
    def test_released_names_and_parameters_are_still_there(self) -> None:
        for release in RELEASES:
            with self.subTest(release.parent.name):
                self.assertEqual(breaking_changes(unpacked(self, release), ROOT / "node/api/python"), [])

    def test_a_renamed_parameter_is_noticed(self) -> None:
        by_commit = {release.parent.name: unpacked(self, release) for release in RELEASES}
        self.assertIn("to_value(plain)", "".join(breaking_changes(by_commit["21e0c95"], by_commit["ac5f61d"])))


class Examples(OnCluster):
    def test_released_gateways_dim_their_lamps(self) -> None:
        examples = {district_of(release): unpacked(self, release) / "examples/lamp.py" for release in RELEASES}
        del examples["21e0c95"]  # It had no such example.
        for district, example in examples.items():
            lamp = f"{district}/lamp"
            self.assertIsNotNone(self.ask("twin", "register", lamp, "--kind", "luminaire"))
            command = [sys.executable, "-I", example, lamp]
            printed = subprocess.check_output(command, env=self.environment, timeout=WAIT_MAX_S, text=True)
            self.assertIn(f"{lamp} has {{'dimmingLevel': 40.0", printed.splitlines()[-1])

    def test_released_services_count_loud_readings(self) -> None:
        client = Client.from_profile(self.profile)
        self.addCleanup(lambda: wait(client.close()))
        for release in RELEASES:
            district, examples = district_of(release), unpacked(self, release) / "examples"
            sensor = f"{district}/microphone"
            self.put_kind("loud_reports", examples / "loud_reports.yaml")
            self.assertIsNotNone(self.ask("twin", "register", sensor, "--kind", "noise"))
            self.start([sys.executable, "-I", str(examples / "loud_reports.py"), district])
            with within(Gateway(client, [sensor])) as gateway:
                self.eventually(lambda: wait(gateway.report(sensor, LAeq=70.0)) and self.loudest(district))
            self.assertEqual(self.loudest(district), f"districts/{district}/devices/microphone")

    def loudest(self, district: str) -> str | None:
        twin = json.loads(self.ask("twin", "get", f"{district}/loud-reports", "--json") or "{}")
        return twin.get("reported", {}).get("loudest", {}).get("value")


if __name__ == "__main__":
    unittest.main()
