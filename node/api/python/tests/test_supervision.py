"""Copies of a service stand by, a failed step is restarted, and a service runs without a cluster."""

import asyncio
import json
import subprocess
import sys
import tempfile
import unittest
from datetime import timedelta
from pathlib import Path

import yaml

from cluster import KVARTER, WAIT_MAX_S, OnCluster
from kvarter import Client, Service
from kvarter.testing import ServiceTest

EXAMPLES = Path(__file__).resolve().parent.parent / "examples"
sys.path.insert(0, str(EXAMPLES))

from draining import Draining  # noqa: E402
from loud_reports import LoudReports  # noqa: E402


class Counter(Service):
    kind = "loud_reports"
    period_s = 0.2
    is_broken = False

    def __init__(self, client, committed):
        super().__init__(client, "yard")
        self.committed = committed

    def step(self, _step):
        self.memory["steps"] = self.memory.get("steps", 0) + 1
        if self.is_broken:
            raise ZeroDivisionError("on purpose")

    async def _commit(self, *arguments):
        stepped = await super()._commit(*arguments)
        self.committed.append((self.memory["steps"], self))
        return stepped


class Supervised(OnCluster):
    def twin(self, name):
        return json.loads(self.ask("twin", "get", name, "--json") or "{}")

    def reported(self, name, attribute):
        return self.twin(name).get("reported", {}).get(attribute, {}).get("value")

    async def until(self, look):
        await asyncio.to_thread(self.eventually, look)

    async def fail_over(self):
        committed = []
        async with Client.from_profile(self.profile) as client:
            copies = {
                copy: asyncio.create_task(copy.run(lease_s=2))
                for copy in [Counter(client, committed) for _ in range(2)]
            }
            await self.until(lambda: len(committed) >= 5)
            first = committed[-1][1]
            first.is_broken = True
            await self.until(lambda: committed[-1][1] is not first)

            second = committed[-1][1]
            second.is_broken = True
            await self.until(
                lambda: "ZeroDivisionError: on purpose (test_" in (self.ask("alarm", "list", "--json") or "")
            )
            await self.until(lambda: "restarting" in (self.ask("cluster", "actors") or ""))
            await self.until(lambda: self.ask("service", "check", "loud-reports") is None)
            second.is_broken = False
            await self.until(lambda: self.ask("service", "check", "loud-reports"))
            for task in copies.values():
                task.cancel()
            await asyncio.gather(*copies.values(), return_exceptions=True)
        return [steps for steps, _ in committed]

    def test_one_copy_steps_and_a_failed_step_changes_nothing(self):
        self.put_kind("loud_reports", EXAMPLES / "loud_reports.yaml")
        self.assertIsNotNone(self.ask("twin", "register", "yard/meter", "--kind", "noise"))
        with self.assertLogs("kvarter.service"):
            counts = asyncio.run(self.fail_over())
        self.assertEqual(counts, sorted(set(counts)))
        self.assertEqual(counts[0], 1)

    def test_two_services_that_renew_holds_and_report_do_not_cause_each_other_to_step(self):
        self.put_kind("loud_reports", EXAMPLES / "loud_reports.yaml")
        times = []

        class Holding(Service):
            kind = "loud_reports"
            period_s = 1

            def __init__(self, client, pump):
                super().__init__(client, "yard")
                self.name += f"-{pump}"
                self.pump = pump
                self.memory["steps"] = 0

            def step(self, step):
                times.append(step.time)
                step.hold(self.pump, timedelta(minutes=1), speed=50)
                self.memory["steps"] += 1
                step.report(reports=self.memory["steps"])

        async def run():
            async with Client.from_profile(self.profile) as client:
                for pump in "ab":
                    await client.register(f"yard/{pump}", "pump")
                tasks = [asyncio.create_task(Holding(client, pump).run()) for pump in "ab"]
                for pump in "ab":
                    await self.until(
                        lambda pump=pump: self.ask("twin", "set", f"yard/loud-reports-{pump}", "mode=automatic")
                    )
                await self.until(lambda: all(self.twin(f"yard/{pump}")["wishes"] for pump in "ab"))
                times.clear()
                await self.until(lambda: len(times) >= 10)
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)

        asyncio.run(run())
        self.assertGreater(times[9] - times[0], timedelta(seconds=1))

    def test_a_step_has_its_settings_and_gives_a_hold_a_reason_and_a_gain(self):
        self.put_kind("draining", EXAMPLES / "draining.yaml")
        self.assertIsNotNone(self.ask("twin", "register", "yard/gauge", "--kind", "flood_level"))
        self.assertIsNotNone(self.ask("twin", "register", "yard/pump", "--kind", "pump"))
        self.assertIsNotNone(self.ask("twin", "set", "yard/pump", "station=gauge"))
        self.start([sys.executable, str(EXAMPLES / "draining.py"), "yard"])
        gauge = self.start([KVARTER, "device", "yard/gauge"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.eventually(lambda: self.twin("yard/draining"))

        def report(level):
            gauge.stdin.write(f"currentLevel={level}\n")
            gauge.stdin.flush()

        report(0.804)
        self.eventually(lambda: self.reported("yard/pump", "reason") == "draining.low level=0.8 advice")
        self.eventually(lambda: self.reported("yard/draining", "possibleGain"))
        self.assertIsNone(self.reported("yard/draining", "gain"))

        self.assertIsNotNone(self.ask("twin", "set", "yard/draining", "startLevel=0.5", "mode=automatic"))
        report(0.81)
        self.eventually(lambda: self.reported("yard/pump", "reason") == "draining.high level=0.81")
        self.assertLess(self.reported("yard/draining", "gain"), 0)
        self.assertIn("until", self.ask("twin", "get", "yard/pump"))


class WithoutCluster(unittest.TestCase):
    def test_a_unit_test_gives_readings_and_sees_the_decisions(self):
        test = ServiceTest(Draining, settings={"startLevel": 1.0})
        test.report("pump-1", "pump", station="gauge-1")
        test.report("gauge-1", "flood_level", currentLevel=1.2)
        outcome = test.step()
        self.assertEqual(outcome.wishes, {"pump-1": {"speed": 100}})
        self.assertEqual(outcome.holds, {"pump-1": timedelta(minutes=5)})
        self.assertEqual(outcome.reasons, {"pump-1": ("high", {"level": 1.2})})
        test.report("gauge-1", "flood_level", currentLevel=0.4)
        self.assertEqual(test.step(after=timedelta(hours=1)).gain, 2.0)
        test.lose("gauge-1")
        self.assertEqual(test.step().wishes, {})

    def test_a_kind_gives_a_test_its_settings_inputs_and_reasons(self):
        def started(**changes):
            test = ServiceTest(Draining, kind=yaml.safe_load((EXAMPLES / "draining.yaml").read_text()) | changes)
            test.report("pump-1", "pump", station="gauge-1")
            test.report("gauge-1", "flood_level", currentLevel=1.2)
            return test

        test = started()
        self.assertTrue(test.step(after=timedelta(days=1)).wishes)
        self.assertEqual(test.step(after=timedelta(minutes=30)).wishes, {"pump-1": {"speed": 100}})
        self.assertEqual(test.step().wishes, {})
        self.assertRaisesRegex(ValueError, "no setting `level`", started(safe_state={"level": 1}).step)
        self.assertRaisesRegex(ValueError, "is no input", started(inputs=[]).step)
        self.assertRaisesRegex(ValueError, "no reason `high`", started(reasons={}).step)
        self.assertRaisesRegex(ValueError, "needs a `baseline`", started(baseline={}).step)

    def test_a_restarted_service_has_only_its_memory(self):
        test = ServiceTest(LoudReports)
        for _ in range(2):
            test.report("meter", "noise", LAeq=70.0)
            figures = test.step().figures
            test.restart()
        self.assertEqual(figures["reports"], 2)

    def replay(self, program):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "list.csv").write_text("id,kind,station\ngauge,flood_level,\npump,pump,gauge\n")
        levels = [0.40, 0.45, 0.60, 0.65, 0.45, 0.40, 0.41]
        rows = [f"gauge,2025-06-01 12:{5 * index:02},{level}\n" for index, level in enumerate(levels)]
        (folder / "levels.csv").write_text("device,time,currentLevel\n" + "".join(rows))
        (folder / "service.py").write_text(program)
        options = ["--kind-file", EXAMPLES / "draining.yaml", "--set", "draining.startLevel=0.5", "--json"]
        command = [KVARTER, "replay", "--devices", "list.csv", "levels.csv", *options]
        command += ["--", sys.executable, "-m", "kvarter.replay", "service.py"]
        return folder, subprocess.run(
            command, check=False, cwd=folder, capture_output=True, text=True, timeout=WAIT_MAX_S
        )

    def test_a_replay_lists_what_the_service_would_have_set(self):
        program = (EXAMPLES / "draining.py").read_text()
        folder, ended = self.replay(program + "\nprint('a careless line')")
        self.assertEqual(ended.returncode, 0, ended.stderr)
        rows = (folder / "replay.advice.csv").read_text(encoding="utf-8-sig").splitlines()
        self.assertEqual(rows[2], '2025-06-01 12:10:00,town/pump,speed,100,"Runs, since the water is at 0.6 m."')
        self.assertEqual(len(rows), 4)
        [own] = [it for it in json.loads(ended.stdout)["services"] if it["name"] == "town/draining"]
        self.assertAlmostEqual(own["possible_gain"], (4 - 2) * 2.0 * 5 / 60, places=3)

        _, ended = self.replay(program.replace('"low"', '"lower"'))
        self.assertIn("has no reason `lower`", ended.stderr)


if __name__ == "__main__":
    unittest.main()
