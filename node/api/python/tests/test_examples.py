"""An integrator's program runs with the installed package alone."""

import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from cluster import ROOT, WAIT_MAX_S, OnCluster

EXAMPLES = Path(__file__).resolve().parent.parent / "examples"
LAMP = "harbour/lamp-9"


class Outside(OnCluster):
    def test_the_example_dims_its_lamp(self) -> None:
        self.assertIsNotNone(self.ask("twin", "register", LAMP, "--kind", "luminaire"))
        program = shutil.copy(EXAMPLES / "lamp.py", self.data)
        # Isolated, Python finds no module of the checkout.
        command = [sys.executable, "-I", program, LAMP]
        ran = subprocess.run(
            command,
            cwd=self.data,
            env=self.environment,
            timeout=WAIT_MAX_S,
            text=True,
            capture_output=True,
            check=False,
        )
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertIn(f"{LAMP} has {{'dimmingLevel': 40.0", ran.stdout.splitlines()[-1])

    def test_the_call_in_the_readme_holds_its_lamp(self) -> None:
        lamp = "village-0/luminaire-1"
        self.assertIsNotNone(self.ask("twin", "register", lamp, "--kind", "luminaire"))
        program = (ROOT / "README.md").read_text().split("```python\n")[1].split("```")[0]
        command = [sys.executable, "-I", "-c", program]
        printed = subprocess.check_output(command, env=self.environment, timeout=WAIT_MAX_S, text=True)
        self.assertIn("number: 93", printed)
        self.assertIn("dimmingLevel is held at 93", self.ask("twin", "get", lamp) or "")


if __name__ == "__main__":
    unittest.main()
