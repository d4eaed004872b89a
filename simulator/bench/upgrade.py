#!/usr/bin/env python3
"""Upgrades three nodes one by one under load, and checks that every promise holds.

The older program runs its simulated town, and `kvarter-chaos witness` adds a load of its own. The upgrade is
held. All nodes are upgraded, write history and a backup, and return to the older program, which must read both. Then
they are upgraded again, and the upgrade is finished.
If Mosquitto is installed, the town also has held and moved pumps behind an MQTT
and a Modbus connector. These change their program with the last node, and every pump must keep its order.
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
from contextlib import nullcontext
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from local_processes import Launcher, wait_for
from plants import Plants, why_unavailable

NODES = (1, 2, 3)
DATA = Path("cluster")
"""Where `Launcher` expects the cluster."""
BACKUPS = "backups"
PAUSE_S = 0.5
MIXED_S = 20
"""The cluster runs for this long after each change of a program."""
FILE_ROWS = 5_000
"""So few that each program writes files of history."""
DISTRICT = "drill-0"
"""The witness has devices there."""
NODE_SCRIPT = '#!/bin/sh\nnode=$1\nshift 2\nexec "./program$node" "$@"\n'


def listed(node: int, field: str) -> str:
    """Empty while the node has no process."""
    fleet = json.loads((DATA / "fleet.json").read_text())
    return next((str(one[field]) for one in fleet if one["id"] == node), "")


def is_healthy(kvarter: Launcher, node: int) -> bool:
    command = [kvarter.program, "cluster", "status", "--endpoint", listed(node, "api_address")]
    return subprocess.run(command, env=kvarter.environment, capture_output=True, check=False).returncode == 0


def install(node: int, kvarter: Launcher) -> None:
    """It takes effect when the node starts."""
    link = Path(f"program{node}")
    link.unlink(missing_ok=True)
    link.symlink_to(kvarter.program)


def change(node: int, kvarter: Launcher, plants: Plants | None) -> None:
    """The connectors run on the last node's server, so an upgrade reaches them after all nodes."""
    print(f"node {node} changes to {kvarter.program}", flush=True)
    install(node, kvarter)
    pid = listed(node, "pid")
    os.kill(int(pid), signal.SIGTERM)
    wait_for(f"a new process of node {node}", lambda: listed(node, "pid") not in ("", pid), PAUSE_S)
    wait_for(f"node {node} serves", lambda: is_healthy(kvarter, node), PAUSE_S)
    if plants and node == NODES[-1]:
        plants.check()
        plants.change(kvarter)
    time.sleep(MIXED_S)
    if plants:
        plants.check()


def let_buildings_advise(kvarter: Launcher) -> None:
    """The town makes each service automatic, and `buildings` would override the set points of the witness."""
    kind = kvarter.ask("kind", "get", "buildings", "--yaml")
    advising = kind.replace('"mode":"automatic"', '"mode":"advise"')
    if advising == kind:
        sys.exit(f"the kind `buildings` has no automatic mode to replace:\n{kind}")
    Path("buildings.yaml").write_text(advising)
    kvarter.ask("kind", "put", "buildings.yaml")


def wait_for_history_file(node: int, kvarter: Launcher) -> None:
    """Waits until the node's running program has written a file in the shard that `check_history` reads."""
    districts = json.loads(kvarter.ask("cluster", "status", "--json"))["districts"]
    shard = next(one["shard"] for one in districts if one["name"] == f"districts/{DISTRICT}")
    directory = DATA / f"node{node}/history/shard-{shard:05}"
    known = set(directory.glob("*.parquet"))
    wait_for(f"a new file in {directory}", lambda: set(directory.glob("*.parquet")) - known, PAUSE_S)
    print(f"node {node} has written a history file", flush=True)


def check_history(kvarter: Launcher) -> None:
    """Each node answers from its own files. The device keeps reporting, so each answer continues the one before."""
    export = ["twin", "history", f"{DISTRICT}/d-0", "--csv", "--since", "1h", "--endpoint"]
    known = ""
    for node in (*NODES, NODES[0]):
        answer = kvarter.ask(*export, listed(node, "api_address"))
        if not answer.startswith(known):
            sys.exit(f"node {node} has another history than the one before it")
        known = answer
    rows = len(known.splitlines()) - 1
    if rows < 1:
        sys.exit("the nodes have no history")
    print(f"all nodes have the same {rows} rows of history", flush=True)


def check_services(kvarter: Launcher) -> None:
    """Services of the city may have moved to other nodes."""
    since = datetime.now(UTC)

    def have_stepped() -> bool:
        times = [json.loads(line)["step_time"] for line in kvarter.ask("service", "list", "--json").splitlines()]
        return bool(times) and all(one and datetime.fromisoformat(one) > since for one in times)

    wait_for("every service takes a step", have_stepped, PAUSE_S)
    print("every service runs", flush=True)


def check_logs() -> None:
    """A leader with the older program may refuse what a service of the newer one reports."""
    logs = [(DATA / f"node{node}.log").read_text() for node in NODES]
    if failures := [line for log in logs for line in log.splitlines() if "the steps of a service fail" in line]:
        sys.exit("\n".join(failures))


def status(kvarter: Launcher, node: int) -> dict[str, Any]:
    return dict(json.loads(kvarter.ask("cluster", "status", "--json", "--endpoint", listed(node, "api_address"))))


def check_held(kvarter: Launcher, version: int) -> None:
    for node in NODES:
        seen = status(kvarter, node)
        if not seen["upgrade_held"] or seen["cluster_version"] != version:
            sys.exit(f"node {node} does not hold version {version}: {seen}")
        if not all(one["release"] for one in seen["nodes"]):
            sys.exit(f"node {node} does not know the release of every node: {seen}")
    print(f"all nodes are upgraded, and hold version {version}", flush=True)


def back_up(kvarter: Launcher) -> None:
    """Both programs continue the same series of backups."""
    kvarter.ask("backup", BACKUPS)
    kvarter.ask("check-backup", BACKUPS)
    print(f"{kvarter.program} has taken and checked a backup", flush=True)


def try_and_roll_back(older: Launcher, newer: Launcher, plants: Plants | None) -> int:
    """Returns the version that is held."""
    print(newer.ask("cluster", "upgrade", "hold"), end="", flush=True)
    change(1, newer, plants)
    version = int(status(newer, 1)["cluster_version"])
    for node in NODES[1:]:
        change(node, newer, plants)
    check_held(newer, version)
    wait_for_history_file(1, newer)
    back_up(newer)
    for node in NODES:
        change(node, older, plants)
    older.ask("check-backup", BACKUPS)
    back_up(older)
    check_history(older)
    return version


def upgrade(older: Launcher, newer: Launcher, rate: int, has_past: bool, plants: Plants | None) -> None:
    script = Path("launcher").absolute()
    script.write_text(NODE_SCRIPT)
    script.chmod(0o755)
    for node in NODES:
        install(node, older)
    dev = [older.program, "dev", "--data", str(DATA), "--launcher", str(script)]
    if not has_past:
        dev += ["--past", "0s"]
    load = [f"{newer.program}-chaos", "witness", "--rate", str(rate), "--devices", "200"]
    with older.running("town", dev) as town:
        wait_for("the town", lambda: town.has_logged("see the city"), PAUSE_S)
        let_buildings_advise(older)
        with plants.running() if plants else nullcontext(), newer.running("witness", load) as witness:
            wait_for("the witness", lambda: witness.has_logged("faults may begin"), PAUSE_S)
            held_version = try_and_roll_back(older, newer, plants)
            for node in NODES:
                change(node, newer, plants)
            check_held(newer, held_version)
            print(newer.ask("cluster", "upgrade", "finish"), end="", flush=True)
            wait_for("the end of the hold", lambda: not status(newer, 1)["upgrade_held"], PAUSE_S)
            back_up(newer)
            check_history(newer)
            check_services(newer)
            if plants:
                plants.check_upgraded()
    print(witness.log.read_text(), end="")
    if witness.popen.returncode:
        sys.exit("the witness has seen a broken promise")
    check_logs()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("older", type=Path, help="path of a released kvarter")
    parser.add_argument("newer", type=Path, help="path of kvarter, with kvarter-chaos beside it")
    parser.add_argument("--no-past", action="store_true", help="start sooner, with services that have learnt nothing")
    parser.add_argument("--no-plants", action="store_true", help="leave out the pumps and their connectors")
    parser.add_argument("--rate", type=int, default=2000, help="readings per second of the witness (2000)")
    options = parser.parse_args()
    older, newer = options.older.absolute(), options.newer.absolute()
    for program in (older, newer, f"{newer}-chaos"):
        if not shutil.which(program):
            parser.error(f"there is no program {program}")
    os.environ["KVARTER_NODE__HISTORY__FILE_ROWS"] = str(FILE_ROWS)
    os.environ["KVARTER_BACKUP_KEY"] = os.urandom(32).hex()
    directory = Path(tempfile.mkdtemp(prefix="kvarter-upgrade-"))
    os.chdir(directory)
    print(f"data and logs are in {directory}", flush=True)
    released = Launcher(str(older), directory)
    obstacle = "--no-plants is given" if options.no_plants else why_unavailable()
    if obstacle:
        print(f"the town has no pumps behind connectors: {obstacle}", flush=True)
    plants = None if obstacle else Plants(released)
    upgrade(released, Launcher(str(newer), directory), options.rate, not options.no_past, plants)
    shutil.rmtree(directory)
    print("passed")


if __name__ == "__main__":
    main()
