#!/usr/bin/env python3
"""Measures a cluster that runs Copenhagen in real time: all services automatic, a map open, a connector running.

Every device first reports all its values, so that the twins are as large as after a day.
Starts its own cluster on loopback, and ends it. Needs Linux. The map is the stream that the page reads; a browser
would take the processors from the nodes. The connector gets ten messages a second by HTTP.
"""

import argparse
import json
import math
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from threading import Event
from urllib.parse import urljoin
from urllib.request import HTTPCookieProcessor, ProxyHandler, Request, build_opener

from city_restore import back_up, restore
from local_processes import WAIT_MAX_S, Launcher, Process, processor_s, resident_mb, wait_for
from node_work import read_metrics, show_work

CONNECTOR = "bins"
BINS = 100
MESSAGE_PAUSE_S = 0.1
SERVICES_START_S = 40
"""By then, the services of the city have their twins."""
PREPARED_DEVICES_PER_S_MIN = 500
"""A cluster that registers and fills devices more slowly than this counts as stuck."""
STREAM_DEVICES_MAX = 1_000_000
"""A gateway stream has 1,048,576 aliases. The rest is for road segments, which `--devices` does not count."""
LAG_MAX_S = 1
"""A node that is no further behind has caught up."""
READINGS_PER_SECOND_MAX = 100_000_000
"""The highest limit that a node allows for a client. With the default, filling the twins would take much longer."""
SHOWN_LINES_MAX = 10
"""Of each log, after a failure."""
FIRST_RECORDS = [
    "twin register city/report-1 --kind report --at 55.68,12.57 category=lamp description=Dark",
    "twin register city/idea-1 --kind idea proposedTitle=Benches proposal=Benches",
    "twin register city/incident-1 --kind incident --at 55.68,12.57",
    (
        "data publish bins --kind waste_container --attribute fillingLevel --title Bins --licence CC-BY-4.0"
        " --contact data@example.org --interval 1h --publisher Example"
    ),
]


def last_lines(lines: list[str]) -> str:
    return "\n".join(lines[-SHOWN_LINES_MAX:])


def show_warnings(directory: Path) -> None:
    """The logs are deleted with the directory."""
    for log in [*sorted(directory.glob("cluster/node*.log")), *directory.glob("city.log")]:
        warnings = [line for line in log.read_text().splitlines() if re.search(r"\b(WARN|ERROR)\b", line)]
        if warnings:
            print(f"the last of {len(warnings)} warnings in {log.name}:\n{last_lines(warnings)}", file=sys.stderr)


def watch_map(link: str, stop: Event) -> None:
    browser = build_opener(ProxyHandler({}), HTTPCookieProcessor())
    browser.open(link, timeout=WAIT_MAX_S).close()
    empty_message = bytes(5)
    headers = {"content-type": "application/connect+proto"}
    address = urljoin(link, "/kvarter.v1.MapService/WatchMap")
    request = Request(address, empty_message, headers)  # noqa: S310 (the page of its own cluster)
    with browser.open(request, timeout=WAIT_MAX_S) as updates:
        while not stop.is_set():
            if not updates.read1(1 << 20):
                raise SystemExit("the stream of the map has ended")


def post_levels(port: int, stop: Event) -> None:
    sensors = build_opener(ProxyHandler({}))
    count = 0
    while not stop.wait(MESSAGE_PAUSE_S):
        count += 1
        message = json.dumps({"fillingLevel": count % 53 / 100}).encode()
        sensors.open(f"http://127.0.0.1:{port}/devices/bin-{count % BINS}", message, WAIT_MAX_S).close()


def start_other_systems(launcher: Launcher) -> None:
    """These four start with a record, and not with the simulated devices."""
    for command in FIRST_RECORDS:
        launcher.ask(*command.split())


def set_automatic(launcher: Launcher, service: str, instances: int) -> None:
    """Does not wait for the command's check of the inputs, which reads most twins of the city."""
    with launcher.running("mode", [launcher.program, "service", "set", service, "automatic"]) as command:

        def is_set() -> bool:
            return command.log.read_text().count("mode=automatic") >= instances

        wait_for(service, lambda: is_set() or command.popen.poll() is not None)
        if not is_set():
            raise SystemExit(f"{service} was not set to automatic:\n{last_lines(command.log.read_text().splitlines())}")


def switch_on(launcher: Launcher) -> None:
    names = [json.loads(line)["device"]["name"] for line in launcher.ask("service", "list", "--json").splitlines()]
    services = Counter(sorted(name.rsplit("/", 1)[1] for name in names))
    for service, instances in services.items():
        set_automatic(launcher, service, instances)
    print(f"automatic: {len(names)} instances of {', '.join(services)}", flush=True)


@dataclass(frozen=True)
class Sample:
    at_s: float
    used_s: float
    """Processor time of all nodes so far."""
    largest_mb: float


def sample(pids: list[int]) -> Sample:
    return Sample(time.monotonic(), sum(map(processor_s, pids)), max(map(resident_mb, pids)))


def summary(samples: list[Sample]) -> str:
    seconds = samples[-1].at_s - samples[0].at_s
    cores = (samples[-1].used_s - samples[0].used_s) / seconds
    largest_mb = [one.largest_mb for one in samples]
    mean_mb = sum(largest_mb) / len(largest_mb)
    memory = f"largest node {mean_mb:.0f} MB, at most {max(largest_mb):.0f} MB"
    return f"over {seconds:.0f} s: {cores:.2f} cores in all; {memory}"


def measure(pids: list[int], duration_s: float) -> None:
    """Also prints both halves, which are alike in a steady state."""
    samples = [sample(pids)]
    while samples[-1].at_s < samples[0].at_s + duration_s:
        time.sleep(1)
        samples.append(sample(pids))
    print(summary(samples))
    middle = (len(samples) - 1) // 2
    if middle:
        print(f"  first half, {summary(samples[: middle + 1])}")
        print(f"  second half, {summary(samples[middle:])}")


def show_disk(node: Path) -> None:
    for part in sorted(node.glob("*/")):
        size_mb = sum(file.stat().st_size for file in part.rglob("*")) / 1e6
        print(f"on the disk of a node: {part.name} {size_mb:.0f} MB")


def applied_indexes(launcher: Launcher, address: str) -> list[int]:
    """Of the shards on one node. Empty unless that node answers and finds the cluster healthy."""
    command = [launcher.program, "cluster", "status", "--json", "--endpoint", address]
    answer = subprocess.run(command, env=launcher.environment, capture_output=True, check=False)
    status = json.loads(answer.stdout or "{}")
    return [shard["applied_index"] for shard in status["shards"]] if status.get("healthy") else []


def has_backlog(city: Process) -> bool:
    """Whether readings of the simulator's previous status line still wait."""
    *_, (sent, _), (_, acknowledged) = re.findall(r"sent +(\d+) +acknowledged +(\d+) ", city.log.read_text())
    return int(acknowledged) < int(sent)


def kill(launcher: Launcher, city: Process, pid: int, address: str, survivor_address: str) -> None:
    def has_caught_up() -> bool:
        targets = applied_indexes(launcher, survivor_address)
        time.sleep(LAG_MAX_S)
        applied = applied_indexes(launcher, address)
        return bool(targets and applied) and all(
            index >= target for index, target in zip(applied, targets, strict=True)
        )

    os.kill(pid, signal.SIGKILL)
    killed_s = time.monotonic()
    wait_for("the node has caught up", has_caught_up)
    print(f"a node has caught up {time.monotonic() - killed_s:.0f} s after its kill, of which it was down for 10")
    wait_for("the gateways have caught up", lambda: not has_backlog(city), 1)
    print(f"the gateways have caught up after {time.monotonic() - killed_s:.0f} s")


def wait_until_prepared(city: Process, devices: int) -> None:
    began_s = time.monotonic()
    wait_max_s = WAIT_MAX_S + devices // PREPARED_DEVICES_PER_S_MIN
    wait_for("the registration and the first values", lambda: city.has_logged("acknowledged"), 1, wait_max_s)
    print(f"the registration and the first values took {time.monotonic() - began_s:.0f} s", flush=True)


def finish_warm_up(warm_s: float, clients: list[Future[None]]) -> None:
    """Fails if a client has, since the load would then be too small."""
    spare_s = warm_s - time.monotonic()
    if spare_s < 0:
        print(f"the latencies include {-spare_s:.0f} s of switching services on: give a longer --warm-up", flush=True)
    time.sleep(max(spare_s, 0))
    for client in clients:
        if client.done():
            client.result()


def play(launcher: Launcher, options: argparse.Namespace) -> None:
    nodes = json.loads((launcher.directory / "cluster/fleet.json").read_text())
    pids = [node["pid"] for node in nodes]
    profile = launcher.directory / "connector.toml"
    launcher.add_connector(CONNECTOR, profile)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    connect = [launcher.program, "connect", "http", "--listen", f"127.0.0.1:{port}", "--profile", str(profile)]
    connect += ["--name", CONNECTOR, "--kind", "waste_container", "--district", "street"]
    simulate = [f"{launcher.program}-sim", "run", "--preset", "copenhagen", "--devices", str(options.devices)]
    simulate += [
        "--speed",
        "1",
        f"--streams={max(options.nodes, math.ceil(options.devices / STREAM_DEVICES_MAX))}",
        f"--warm-up={options.warm_up}s",
        f"--for={options.warm_up + options.seconds + WAIT_MAX_S}s",
    ]
    if not options.empty:
        simulate.append("--fill")
    stop = Event()
    with (
        launcher.running("city", simulate) as city,
        launcher.running("connector", connect) as connector,
        ThreadPoolExecutor() as pool,
    ):
        wait_for("the connector", lambda: connector.has_logged("listening on"))
        wait_until_prepared(city, options.devices)
        warm_s = time.monotonic() + options.warm_up
        link = json.loads(launcher.ask("page", "open", "--json"))["address"]
        clients = [pool.submit(watch_map, link, stop), pool.submit(post_levels, port, stop)]
        try:
            start_other_systems(launcher)
            time.sleep(SERVICES_START_S)
            switch_on(launcher)
            finish_warm_up(warm_s, clients)
            before = [read_metrics(node["pid"], node["admin_address"]) for node in nodes]
            measure(pids, options.seconds)
            print("the simulator's status:", city.log.read_text().splitlines()[-1], flush=True)
            show_work(before, [read_metrics(node["pid"], node["admin_address"]) for node in nodes])
        finally:
            stop.set()
        for client in clients:
            client.result()
        if options.kill:
            kill(launcher, city, pids[0], nodes[0]["api_address"], nodes[1]["api_address"])
        city.popen.send_signal(signal.SIGINT)
        city.popen.wait()
        print("the whole run, with latencies from the end of the warm-up:")
        print(city.log.read_text().rsplit("\n\n", 1)[-1], end="")
        if city.popen.returncode:
            raise SystemExit("the simulator has failed")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", help="path of kvarter, with kvarter-sim beside it")
    parser.add_argument("--devices", type=int, default=1_000_000, help="of the city")
    parser.add_argument("--nodes", type=int, default=3, help="of the cluster, 1 to 9; each gets a gateway stream")
    parser.add_argument("--shards", type=int, default=3, help="of the cluster; each has three replicas")
    left_out = f"seconds after the first values that are left out; more than {SERVICES_START_S}"
    parser.add_argument("--warm-up", type=int, default=300, help=left_out)
    parser.add_argument("--seconds", type=int, default=900, help="of the measurement; meters report every 900")
    parser.add_argument("--empty", action="store_true", help="begin with empty twins, as a new city does")
    parser.add_argument("--kill", action="store_true", help="then kill a node under the devices' load")
    parser.add_argument("--restore", action="store_true", help="then back up the city, delete it and restore it")
    options = parser.parse_args()
    for program in (options.program, f"{options.program}-sim"):
        if not shutil.which(program):
            parser.error(f"there is no program {program}: node/docs/reference/performance.md says how to build it")
    if options.warm_up <= SERVICES_START_S:
        parser.error(f"--warm-up must be above {SERVICES_START_S}, when the services are switched on")
    if options.seconds < 1:
        parser.error("--seconds must be at least 1")
    if options.kill and options.nodes != 3:
        parser.error("--kill needs three nodes, which each have every shard")
    with tempfile.TemporaryDirectory() as directory:
        launcher = Launcher(options.program, Path(directory))
        launcher.environment["KVARTER_NODE__ACCESS__READINGS_PER_SECOND"] = str(READINGS_PER_SECOND_MAX)
        with launcher.cluster(options.nodes, options.shards):
            try:
                play(launcher, options)
            except BaseException:
                show_warnings(launcher.directory)
                raise
            if options.restore:
                back_up(launcher)
        show_disk(launcher.directory / "cluster/node1")
        if options.restore:
            restore(launcher, options.nodes, options.shards)


if __name__ == "__main__":
    main()
