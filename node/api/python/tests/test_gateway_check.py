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
RUST = str(Path(KVARTER).parent / "examples/pumps")
SOUND = {
    "rust": ["--certificate", "--", RUST],
    "python": ["--certificate", "--", sys.executable, str(ROOT / "node/api/python/examples/two_pumps.py")],
    "stubs": ["--", *FLAWED],
}
FLAWS = {
    "first": [
        ("repeated-command", "forgets-commands", "executed more than once"),
        ("frozen-node", "no-pings", "did not attach its devices at another endpoint"),
        ("readings", "milliseconds", "must be microseconds"),
    ],
    "second": [
        ("extended-hold", "skips-same-value", "left the held speed after"),
        ("hold-in-outage", "no-timers", "within 20 s: it was `set districts/north/devices/pump-1 70`"),
        ("resume", "always-first", "with `first` set"),
    ],
    "third": [
        ("expired-stream", "new-times", "and was sent again with"),
        ("back-pressure", "no-window", "32 readings were in flight"),
        ("deposed-leader", "one-epoch", "the valid command of shard"),
        ("readings", "counts-from-0", "INVALID: readings.sequence"),
    ],
    "fourth": [
        ("late-command", "no-deadlines", "after its deadline"),
        ("expired-stream", "exits-at-expiry", "the program has ended (exit status: 7)"),
        ("hold-in-outage", "keeps-timers", "left the held speed after"),
        ("hand-back", "no-confirmations", "no matching `ReleaseConfirmation`"),
        ("commands", "no-answers", "was not acknowledged"),
    ],
    "fifth": [
        ("deposed-leader", "forgets-epochs", "stale: executed for epoch"),
        ("hold-in-outage", "no-grace", "left the held speed after"),
        ("restart", "reuses-numbers", "READING_OUTCOME_ACCEPTED_EARLIER"),
        ("resume", "forgets-batches", "not again after that connection had ended"),
    ],
    "sixth": [
        ("expired-stream", "keeps-counting", "INVALID: readings.sequence"),
        ("back-pressure", "large-batches", "`batch_readings_max` was 4"),
        ("resume", "ignores-indexes", "only one shard acknowledged its part"),
    ],
}
"""The rules of each check, with the flaw that breaks each, and words of what the check has seen.

Flaws share a check, since each check starts three nodes. A rule that others depend on ends its check, so it comes last.
"""
CASES = [(run, *case) for run, cases in FLAWS.items() for case in cases]
CHECKS_MAX = 4
"""At a time. More would slow each other on a busy machine, while their idle nodes use CPU time."""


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
        runs = dict(SOUND)
        for run, cases in FLAWS.items():
            rules = ",".join(rule for rule, _, _ in cases)
            runs[run] = ["--rule", rules, "--", *FLAWED, *(f"{rule}={flaw}" for rule, flaw, _ in cases)]
        runs["absent"] = ["--rule", "resume,restart", "--", "sh", "-c", "echo Error: no licence; echo v1"]
        runs["missing"] = ["--", "./missing"]
        with ThreadPoolExecutor(CHECKS_MAX) as pool:
            cls.results = dict(zip(runs, pool.map(lambda it: check(directory / it, *runs[it]), runs), strict=True))

    def test_sound_gateways_keep_every_rule(self):
        for name in SOUND:
            with self.subTest(name):
                result = self.results[name]
                self.assertEqual(result.code, 0, [it for it in result.report["rules"] if it["outcome"] != "passed"])
                self.assertEqual(result.outcomes, {rule: "passed" for _, rule, _, _ in CASES})
                self.assertEqual(list((result.directory / "kvarter-chaos").iterdir()), [], "the cluster is deleted")

    def test_each_flaw_breaks_its_rule_and_the_reports_have_the_remedy(self):
        for run, name, flaw, words in CASES:
            with self.subTest(flaw):
                result = self.results[run]
                (rule,) = (it for it in result.report["rules"] if it["key"] == name)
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
