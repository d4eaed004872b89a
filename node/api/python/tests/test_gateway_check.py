"""`kvarter-chaos gateway` passes sound gateways, and names the flaw of each other one. The checks run concurrently."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree as ET
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from cluster import KVARTER, ROOT

CHAOS = str(Path(KVARTER).with_name("kvarter-chaos"))
FLAWED = [sys.executable, str(Path(__file__).with_name("flawed_gateway.py"))]
SOUND = {
    "rust": [os.environ.get("KVARTER_RUST_GATEWAY", str(Path(KVARTER).parent / "examples/pumps"))],
    "python": [sys.executable, str(ROOT / "node/api/python/examples/two_pumps.py")],
    "stubs": FLAWED,
}
FLAWS = {
    "no-pings": ("frozen-node", "did not attach its devices at another endpoint"),
    "counts-from-0": ("readings", "INVALID: readings.sequence"),
    "no-answers": ("commands", "was not acknowledged"),
    "forgets-batches": ("resume", "not again after that connection had ended"),
    "one-epoch": ("deposed-leader", "the valid command of shard"),
    "no-confirmations": ("hand-back", "no matching `ReleaseConfirmation`"),
    "reuses-numbers": ("restart", "READING_OUTCOME_ACCEPTED_EARLIER"),
    "no-timers": ("hold-in-outage", "within 20 s: it was `set districts/north/devices/pump-1 70`"),
    "keeps-timers": ("hold-in-outage", "left the held speed after"),
    "no-grace": ("hold-in-outage", "left the held speed after"),
    "new-times": ("expired-stream", "and was sent again with"),
    "always-first": ("resume", "with `first` set"),
    "milliseconds": ("readings", "must be microseconds"),
    "forgets-commands": ("repeated-command", "executed more than once"),
    "no-deadlines": ("late-command", "`late` was executed"),
    "forgets-epochs": ("deposed-leader", "stale: executed for epoch"),
    "exits-at-expiry": ("expired-stream", "the program has ended (exit status: 7)"),
    "no-window": ("back-pressure", "32 readings were in flight"),
}
"""The rule that each breaks, and words of what the check has seen. Those that take longest come first."""
CHECKS_MAX = 8
"""At a time. Each has its own node, and mostly waits."""


@dataclass
class Result:
    code: int
    report: dict
    directory: Path

    @property
    def outcomes(self):
        return {rule["key"]: rule["outcome"] for rule in self.report["rules"]}


def check(directory, *arguments):
    directory.mkdir()
    command = [CHAOS, "gateway", "--json", "--junit", "junit.xml", *arguments]
    environment = os.environ | {"XDG_STATE_HOME": str(directory)}
    ran = subprocess.run(command, cwd=directory, env=environment, capture_output=True, timeout=900, check=False)
    return Result(ran.returncode, json.loads(ran.stdout), directory)


class GatewayCheck(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        runs = {name: ["--", *program] for name, program in SOUND.items()}
        runs |= {flaw: ["--rule", rule, "--", *FLAWED, flaw] for flaw, (rule, _) in FLAWS.items()}
        runs["absent"] = ["--rule", "resume,restart", "--", "sh", "-c", "echo Error: no licence; echo v1"]
        runs["missing"] = ["--", "./missing"]
        with ThreadPoolExecutor(CHECKS_MAX) as pool:
            cls.results = dict(zip(runs, pool.map(lambda it: check(directory / it, *runs[it]), runs), strict=True))

    def test_sound_gateways_keep_every_rule(self):
        for name in SOUND:
            with self.subTest(name):
                result = self.results[name]
                self.assertEqual(result.code, 0, [it for it in result.report["rules"] if it["outcome"] != "passed"])
                self.assertEqual(result.outcomes, {rule: "passed" for rule, _ in FLAWS.values()})
                self.assertEqual(list((result.directory / "kvarter-chaos").iterdir()), [], "the cluster is deleted")

    def test_each_flaw_breaks_its_rule_and_the_reports_have_the_remedy(self):
        for flaw, (name, words) in FLAWS.items():
            with self.subTest(flaw):
                result = self.results[flaw]
                (rule,) = result.report["rules"]
                self.assertEqual((result.code, rule["outcome"]), (1, "failed"), rule)
                self.assertIn(words, "\n".join(rule["seen"]))
                junit = ET.parse(result.directory / "junit.xml")  # noqa: S314
                self.assertIn(rule["remedy"], junit.find(f".//testcase[@name='rule: {name}']/failure").text)
                remedy = re.sub("`(.*?)`", r"<code>\1</code>", rule["remedy"])
                self.assertIn(remedy, (result.directory / "gateway-report.html").read_text())
                self.assertIn("Open(OpenStream", (result.directory / f"gateway-report.logs/{name}.log").read_text())

    def test_a_rule_whose_situation_did_not_occur_is_not_checked(self):
        result = self.results["absent"]
        self.assertEqual((result.code, result.outcomes), (3, {"resume": "incomplete", "restart": "not_run"}))
        ending, error, _last = result.report["rules"][0]["seen"]
        self.assertIn("the program has ended", ending)
        self.assertIn("no licence", error)

    def test_nothing_runs_without_the_program(self):
        result = self.results["missing"]
        self.assertEqual(result.code, 2)
        self.assertIn("cannot run `./missing`", result.report["reason"])


if __name__ == "__main__":
    unittest.main()
