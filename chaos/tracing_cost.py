#!/usr/bin/env python3
"""Counts a node's instructions for one command and for one single reading, with tracing off and with nothing sampled.

    chaos/tracing_cost.py target/release/kvarter

It starts a cluster of one node under Callgrind for each case, and a receiver for OTLP on loopback. The node's idle
work is measured too, and subtracted. It needs Valgrind and the Python client, and takes a few minutes.
"""

import argparse
import asyncio
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

import grpc.aio

from kvarter import Client, Gateway, to_value
from kvarter.v1 import command_pb2, command_pb2_grpc

LAMPS = [f"quay/lamp-{number}" for number in range(50)]
ROUNDS = 20
LAUNCHER = """#!/bin/sh
shift
echo $$ >pid
exec valgrind --quiet --tool=callgrind --instr-atstart=no --callgrind-out-file=counts "$@"
"""


async def run(*words: str | Path) -> int:
    process = await asyncio.create_subprocess_exec(*words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return await process.wait()


async def count(folder: Path, work: Callable[[str, int], Awaitable[None]]) -> tuple[int, float]:
    """Returns the instructions and the seconds for all rounds."""
    pid = (folder / "pid").read_text().strip()
    await run("callgrind_control", "--zero", pid)
    begin_s = time.monotonic()
    for level in range(ROUNDS):
        for lamp in LAMPS:
            await work(lamp, level)
    await run("callgrind_control", "--dump", pid)
    return last_dump(folder), time.monotonic() - begin_s


def last_dump(folder: Path) -> int:
    lines = max(folder.glob("counts.*")).read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("totals:"))


async def measure(client: Client, gateway: Gateway, folder: Path) -> str:
    orders = gateway.orders()

    async def idle(_lamp: str, _level: int) -> None:
        await asyncio.sleep(0.02)

    async def reading(lamp: str, level: int) -> None:
        await gateway.report(lamp, dimmingLevel=level)

    async def command(lamp: str, level: int) -> None:
        request = command_pb2.IssueCommandRequest(device=f"districts/{lamp.replace('/', '/devices/')}")
        request.action = "set_level"
        request.arguments.add(name="level", value=to_value(level))
        await client.call(lambda node: command_pb2_grpc.CommandServiceStub(node).IssueCommand, request)
        while not (order := await anext(orders)).action:
            pass
        gateway.answer(order)
        await reading(lamp, level)

    await run("callgrind_control", "--instr=on", (folder / "pid").read_text().strip())
    idle_instructions, idle_s = await count(folder, idle)
    results = []
    for work in (reading, command):
        instructions, seconds = await count(folder, work)
        own = instructions - idle_instructions * seconds / idle_s
        results.append(f"{own / ROUNDS / len(LAMPS):,.0f} for a {work.__name__}")
    return ", ".join(results)


async def on_new_cluster(program: Path, folder: Path, variables: dict[str, str]) -> str:
    launcher = folder / "launcher"
    launcher.write_text(LAUNCHER)
    launcher.chmod(0o700)
    words = ["dev", "--idle", "--nodes=1", "--shards=1", f"--launcher={launcher}"]
    environment = {"PATH": os.environ["PATH"], **variables}
    dev = await asyncio.create_subprocess_exec(program, *words, cwd=folder, env=environment, stdout=subprocess.DEVNULL)
    try:
        profile = folder / ".kvarter/dev/client.toml"
        for _ in range(120):
            if await run(program, "alarm", "list", "--profile", profile) == 0:
                break
            await asyncio.sleep(1)
        async with Client.from_profile(profile) as client:
            for lamp in LAMPS:
                await client.register(lamp, "luminaire")
            async with Gateway(client, LAMPS) as gateway:
                return await measure(client, gateway, folder)
    finally:
        dev.send_signal(signal.SIGINT)
        await dev.wait()


async def main(program: Path) -> None:
    receiver = grpc.aio.server()
    port = receiver.add_insecure_port("127.0.0.1:0")
    await receiver.start()
    unsampled = {
        "KVARTER_NODE__TELEMETRY__OTLP_ENDPOINT": f"http://127.0.0.1:{port}",
        "KVARTER_NODE__TELEMETRY__TRACE_RATIO": "0.0",
        "OTEL_METRICS_EXPORTER": "none",
    }
    for case, variables in (("tracing off", {}), ("nothing sampled", unsampled)):
        with tempfile.TemporaryDirectory() as folder:
            print(f"{case}: {await on_new_cluster(program, Path(folder), variables)}", flush=True)
    await receiver.stop(None)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    asyncio.run(main(parser.parse_args().program.resolve()))
