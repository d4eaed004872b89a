"""An integrator's program runs with the installed package alone."""

import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from cluster import WAIT_MAX_S, OnCluster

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


if __name__ == "__main__":
    unittest.main()
