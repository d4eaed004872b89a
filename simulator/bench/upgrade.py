#!/usr/bin/env python3
"""Upgrades three nodes one by one under load, and checks that every promise holds.

The older program runs its simulated town, and `kvarter-chaos witness` adds a load of its own. The first node is
upgraded, returns to the older program, and must then read the history that the newer one wrote. Then all are upgraded.
Starts its own cluster on loopback, and ends it. A run that fails keeps its directory.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

NODES = (1, 2, 3)
WAIT_MAX_S = 600
MIXED_S = 20
"""The cluster runs for this long after each change of a program."""
FILE_ROWS = 5_000
"""So few that each program writes files of history."""
LAUNCHER = '#!/bin/sh\nnode=$1\nshift 2\nexec "./program$node" "$@"\n'


def wait_for(what: str, is_reached: Callable[[], object]) -> None:
    give_up = time.monotonic() + WAIT_MAX_S
    while not is_reached():
        if time.monotonic() > give_up:
            sys.exit(f"not within {WAIT_MAX_S} s: {what}")
        time.sleep(0.5)


@contextmanager
def running(name: str, command: list[str], ready: str) -> Iterator[subprocess.Popen[bytes]]:
    """Waits until the program has logged `ready`."""
    log = Path(f"{name}.log")

    def is_ready() -> bool:
        if process.poll() is not None:
            sys.exit(f"{name} has ended:\n{log.read_text()}")
        return ready in log.read_text()

    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            wait_for(name, is_ready)
            yield process
        finally:
            process.terminate()


def ask(program: Path, *arguments: str) -> str:
    return subprocess.run([program, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def listed(node: int, field: str) -> str:
    """Empty while the node has no process."""
    fleet = json.loads(Path(".kvarter/dev/fleet.json").read_text())
    return next((str(one[field]) for one in fleet if one["id"] == node), "")


def is_healthy(program: Path, node: int) -> bool:
    command = [str(program), "cluster", "status", "--endpoint", listed(node, "api_address")]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def install(node: int, program: Path) -> None:
    """It takes effect when the node starts."""
    link = Path(f"program{node}")
    link.unlink(missing_ok=True)
    link.symlink_to(program)


def change(node: int, program: Path) -> None:
    print(f"node {node} changes to {program}", flush=True)
    install(node, program)
    pid = listed(node, "pid")
    os.kill(int(pid), signal.SIGTERM)
    wait_for(f"a new process of node {node}", lambda: listed(node, "pid") not in ("", pid))
    wait_for(f"node {node} serves", lambda: is_healthy(program, node))
    time.sleep(MIXED_S)


def let_buildings_advise(program: Path) -> None:
    """The town makes each service automatic, and `buildings` would override the set points of the witness."""
    kind = ask(program, "kind", "get", "buildings", "--yaml")
    Path("buildings.yaml").write_text(kind.replace('"mode":"automatic"', '"mode":"advise"'))
    ask(program, "kind", "put", "buildings.yaml")


def check_history(program: Path) -> None:
    """Each node answers from its own files. The device keeps reporting, so each answer continues the one before."""
    export = ["twin", "history", "drill-0/d-0", "--csv", "--since", "1h", "--endpoint"]
    known = ""
    for node in (*NODES, NODES[0]):
        answer = ask(program, *export, listed(node, "api_address"))
        if not answer.startswith(known):
            sys.exit(f"node {node} has another history than the one before it")
        known = answer
    rows = len(known.splitlines()) - 1
    if rows < 1:
        sys.exit("the nodes have no history")
    print(f"all nodes have the same {rows} rows of history", flush=True)


def check_services(program: Path) -> None:
    """Services of the city may have moved to other nodes."""
    since = datetime.now(UTC)

    def have_stepped() -> bool:
        times = [json.loads(line)["step_time"] for line in ask(program, "service", "list", "--json").splitlines()]
        return bool(times) and all(one and datetime.fromisoformat(one) > since for one in times)

    wait_for("every service takes a step", have_stepped)
    print("every service runs", flush=True)


def check_logs() -> None:
    """A leader with the older program may refuse what a service of the newer one reports."""
    logs = [Path(f".kvarter/dev/node{node}.log").read_text() for node in NODES]
    if failures := [line for log in logs for line in log.splitlines() if "the steps of a service fail" in line]:
        sys.exit("\n".join(failures))


def upgrade(older: Path, newer: Path) -> None:
    launcher = Path("launcher").absolute()
    launcher.write_text(LAUNCHER)
    launcher.chmod(0o755)
    for node in NODES:
        install(node, older)
    town = [str(older), "dev", "--launcher", str(launcher)]
    load = [f"{newer}-chaos", "witness", "--rate", "2000", "--devices", "200"]
    with running("town", town, "see the city"):
        let_buildings_advise(older)
        with running("witness", load, "faults may begin") as witness:
            change(1, newer)
            change(1, older)
            check_history(older)
            for node in NODES:
                change(node, newer)
            check_history(newer)
            check_services(newer)
    print(Path("witness.log").read_text(), end="")
    if witness.returncode:
        sys.exit("the witness has seen a broken promise")
    check_logs()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("older", type=Path, help="path of a released kvarter")
    parser.add_argument("newer", type=Path, help="path of kvarter, with kvarter-chaos beside it")
    options = parser.parse_args()
    older, newer = options.older.absolute(), options.newer.absolute()
    for program in (older, newer, f"{newer}-chaos"):
        if not shutil.which(program):
            parser.error(f"there is no program {program}")
    for name in ("KVARTER_PROFILE", "KVARTER_ENDPOINT"):
        os.environ.pop(name, None)
    os.environ["KVARTER_NODE__HISTORY__FILE_ROWS"] = str(FILE_ROWS)
    directory = tempfile.mkdtemp(prefix="kvarter-upgrade-")
    os.chdir(directory)
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit("interrupted"))
    print(f"data and logs are in {directory}", flush=True)
    upgrade(older, newer)
    shutil.rmtree(directory)
    print("passed")


if __name__ == "__main__":
    main()
