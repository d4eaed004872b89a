#!/usr/bin/env python3
"""Measures how long it takes to merge a district into one on another shard.

Each lamp has a place, a property and a schedule, and ten are held. Each size gets a new cluster of three nodes on
loopback, which the script starts and ends.
"""

import argparse
import json
import tempfile
import time
from pathlib import Path

from local_processes import Launcher

HELD = 10
MERGES = (("north", "quay"), ("quay", "south"), ("south", "west"))
"""One run each."""


def add_lamps(kvarter: Launcher, lamps: int) -> None:
    rows = (f"north/lamp-{number},luminaire,{56 + number / 1e6:.6f},10.2,40\n" for number in range(lamps))
    file = kvarter.directory / "lamps.csv"
    file.write_text("device,kind,latitude,longitude,powerRating\n" + "".join(rows))
    kvarter.ask("twin", "import", str(file))
    kvarter.ask("schedule", "put", "north/dimmed", "--kind=luminaire", "--weekdays=mon..sun", "--set=dimmingLevel=60")
    for number in range(HELD):
        kvarter.ask("twin", "set", f"north/lamp-{number}", "dimmingLevel=0")


def check_merge(kvarter: Launcher, old: str, new: str, lamps: int) -> None:
    districts = json.loads(kvarter.ask("cluster", "status", "--json"))["districts"]
    shards = {one["name"]: one["shard"] for one in districts}
    if shards[f"districts/{old}"] == shards[f"districts/{new}"]:
        raise SystemExit(f"{old} and {new} are on the same shard")
    selection = ["--district", new, "--kind", "luminaire", "--json"]
    arrived = len(kvarter.ask("twin", "list", *selection).splitlines())
    held = len(kvarter.ask("twin", "holds", *selection).splitlines())
    if arrived != lamps or held != HELD:
        raise SystemExit(f"{new} has {arrived} of {lamps} lamps, and {held} of {HELD} holds")


def measure(kvarter: Launcher, lamps: int) -> None:
    with kvarter.cluster(nodes=3):
        add_lamps(kvarter, lamps)
        for old, new in MERGES:
            began = time.monotonic()
            kvarter.ask("twin", "move", "--district", old, "--to", new, "--with-holds", "--yes")
            seconds = time.monotonic() - began
            check_merge(kvarter, old, new, lamps)
            print(f"{lamps} lamps from {old} to {new}: {seconds:.1f} s", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path, help="kvarter, e.g. target/release/kvarter")
    parser.add_argument("sizes", type=int, nargs="*", default=[1_000, 10_000], help="numbers of lamps")
    arguments = parser.parse_args()
    if min(arguments.sizes) < HELD:
        parser.error(f"a district needs at least {HELD} lamps")
    for size in arguments.sizes:
        with tempfile.TemporaryDirectory(prefix="kvarter-moves-") as directory:
            measure(Launcher(str(arguments.program.resolve()), Path(directory)), size)
