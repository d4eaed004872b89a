"""A cluster for a test. `KVARTER` names the program to test with."""

import json
import os
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
KVARTER = os.environ.get("KVARTER", str(ROOT / "target/debug/kvarter"))
WAIT_MAX_S = 120.0
# A leader that waits for a processor stays the leader.
TIMEOUTS = {
    "KVARTER_NODE__CLUSTER__HEARTBEAT_MS": "400",
    "KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MIN_MS": "1000",
    "KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MAX_MS": "1500",
}


class OnCluster(unittest.TestCase):
    nodes = 3

    def setUp(self) -> None:
        self.data = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.profile = self.data / "client.toml"
        self.environment = os.environ | TIMEOUTS | {"KVARTER_PROFILE": str(self.profile)}
        command = [KVARTER, "dev", "--idle", "--nodes", str(self.nodes), "--data", str(self.data)]
        self.start(command, stdout=subprocess.DEVNULL)
        self.eventually(self.is_whole)

    def agree_on_kind(self, name: str) -> bool:
        """All nodes have the kind, in the same form."""
        addresses = [node["api_address"] for node in json.loads((self.data / "fleet.json").read_text())]
        answers = {self.ask("kind", "get", name, "--json", "--endpoint", address) for address in addresses}
        return len(answers) == 1 and None not in answers

    def put_kind(self, name: str, file: Path) -> None:
        """Returns when all nodes have it, since the next client may call any of them."""
        self.assertIsNotNone(self.ask("kind", "put", str(file)))
        self.eventually(lambda: self.agree_on_kind(name))

    def is_whole(self, without: int = 0) -> bool:
        """All nodes are up, none is the process `without`, and every shard has a leader."""
        status = self.profile.exists() and self.ask("cluster", "status", "--json")
        if not status or without in self.processes():
            return False
        cluster = json.loads(status)
        return cluster["healthy"] and all(node["reachable"] for node in cluster["nodes"])

    def processes(self) -> list[int]:
        """Of the nodes. `dev` starts one that ends again after 10 s."""
        return [node["pid"] for node in json.loads((self.data / "fleet.json").read_text())]

    def start(self, command: list[str], **options: object) -> subprocess.Popen[str]:
        process = subprocess.Popen(command, env=self.environment, text=True, **options)  # type: ignore[call-overload]

        def end() -> None:
            process.terminate()
            process.communicate(timeout=WAIT_MAX_S)

        self.addCleanup(end)
        return process

    def ask(self, *arguments: str) -> str | None:
        """What `kvarter` answers; `None` when it fails."""
        asked = subprocess.run([KVARTER, *arguments], env=self.environment, text=True, capture_output=True, check=False)
        return asked.stdout if asked.returncode == 0 else None

    def eventually(self, look: Callable[[], object]) -> None:
        give_up = time.monotonic() + WAIT_MAX_S
        while not look():
            self.assertLess(time.monotonic(), give_up, "it does not come about")
            time.sleep(0.1)
