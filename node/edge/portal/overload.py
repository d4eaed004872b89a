#!/usr/bin/env python3
"""Measures a portal at ten times its limits: `overload.py KVARTER`. Needs Linux and Pillow.

It starts its own cluster and portal on loopback, caps the portal's memory, and ends by itself. It plays many clients as
a trusted proxy. Meanwhile a citizen loads a page, and an operator writes to the cluster.
"""

import asyncio
import collections
import contextlib
import functools
import io
import json
import os
import pathlib
import re
import resource
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator

from PIL import Image

PHASE_S = 6
MEMORY_BYTES = 512 << 20
# Below the default, so that this script can send ten times as much on a small machine.
RATE_MAX = 100
PAGE = "/report/lamp?at=56.15,10.21"

# The parts of the next request of the client with this number.
Requests = Callable[[int], list[bytes]]
# Durations in seconds, by status.
Outcomes = dict[str, list[float]]


def head(method: str, path: str, client: int, length: int = 0) -> bytes:
    return (
        f"{method} {path} HTTP/1.1\r\nhost: portal\r\nx-forwarded-for: 10.0.{client // 256}.{client % 256}\r\n"
        f"content-type: multipart/form-data; boundary=cut-here\r\ncontent-length: {length}\r\n\r\n"
    ).encode()


def report(client: int, photo: bytes = b"") -> list[bytes]:
    start = b'--cut-here\r\ncontent-disposition: form-data; name="media"; filename="a"\r\n\r\n'
    body = [start, photo, b"\r\n--cut-here--\r\n"]
    path = f"/open311/v2/requests.json?service_code=lamp&address_string={time.time_ns()}"
    return [head("POST", path, client, sum(map(len, body))), *body]


def picture(mode: str, side: int, encoding: str) -> bytes:
    file = io.BytesIO()
    Image.new(mode, (side, side)).save(file, encoding, progressive=True)
    return file.getvalue()


async def exchange(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, parts: list[bytes]) -> str:
    for part in parts:
        for start in range(0, len(part), 1 << 18):
            writer.write(part[start : start + (1 << 18)])
            await writer.drain()
    answer = await reader.readuntil(b"\r\n\r\n")
    await reader.readexactly(int(re.findall(rb"content-length: (\d+)", answer)[0]))
    return answer.split()[1].decode()


async def call(
    port: int, request: Callable[[], list[bytes]], outcomes: Outcomes, per_second: int | None, delay_s: float
) -> None:
    """Sends one request, or so many in a second until it is cancelled. Notes their times by status."""
    await asyncio.sleep(delay_s)
    began = time.monotonic()
    try:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        with contextlib.closing(writer):
            while True:
                status = await exchange(reader, writer, request())
                outcomes[status].append(time.monotonic() - began)
                if not per_second:
                    return
                await asyncio.sleep(began + 1 / per_second - time.monotonic())
                began = time.monotonic()
    except (OSError, asyncio.IncompleteReadError):
        outcomes["closed"].append(time.monotonic() - began)


async def write(program: str, level: int, outcomes: Outcomes) -> None:
    await asyncio.sleep(level * PHASE_S / 10)
    began = time.monotonic()
    words = ["twin", "set", "city/lamp", f"dimmingLevel={50 + level}"]
    process = await asyncio.create_subprocess_exec(program, *words, stdout=subprocess.DEVNULL)
    outcomes["failed" if await process.wait() else "ok"].append(time.monotonic() - began)


async def phase(program: str, port: int, clients: int, request: Requests, per_second: int | None) -> None:
    flood, citizen, operator = (collections.defaultdict[str, list[float]](list) for _ in range(3))
    calls = (call(port, functools.partial(request, n), flood, per_second, n / 1600) for n in range(clients))
    tasks = [asyncio.create_task(one) for one in calls]
    visits = (call(port, lambda: [head("GET", PAGE, 65000)], citizen, None, n * PHASE_S / 20) for n in range(20))
    await asyncio.gather(asyncio.sleep(PHASE_S), *visits, *(write(program, n, operator) for n in range(10)))
    for task in tasks:
        task.cancel()
    for who, outcomes in [("flood", flood), ("citizen", citizen), ("operator", operator)]:
        for status, times in sorted(outcomes.items()):
            print(f"  {who}: {len(times)} {status}, median {statistics.median(times) * 1000:.0f} ms")


def processor_s(pid: int) -> float:
    return sum(map(int, pathlib.Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def cluster_calls(admin: str) -> int:
    with urllib.request.urlopen(f"http://{admin}/metrics") as answer:
        return sum(map(int, re.findall(rb"cluster_calls_total{.*} (\d+)", answer.read())))


def measure(program: str, portal: subprocess.Popen[str], admin: str) -> None:
    assert portal.stdout
    port = int(portal.stdout.readline().rsplit(":", 1)[1])
    node = json.loads(pathlib.Path(".kvarter/dev/fleet.json").read_text())[0]["pid"]
    too_long = bytes(120 << 20)
    too_wide = picture("1", 14_143, "PNG")
    # The kind of photo that needs the most memory, at both limits.
    largest = picture("CMYK", 4_472, "JPEG").ljust(11 << 20, b"\0")
    phases: dict[str, tuple[int, Requests, int | None]] = {
        "no flood": (0, lambda _: [], None),
        "1,000 requests a second from one client": (100, lambda _: [head("GET", PAGE, 0)], 10),
        "1,000 requests a second from 500 clients": (500, lambda n: [head("GET", PAGE, n)], 2),
        "9,000 connections that stall": (9_000, lambda _: [b"GET / HTTP/1.1\r\nx: " + b"x" * 30_000], None),
        "40 photos of 120 MB": (40, lambda n: report(n, too_long), None),
        "40 photos of 200 megapixels": (40, lambda n: report(n, too_wide), None),
        "40 photos of 11 MB and 20 megapixels": (40, lambda n: report(n, largest), None),
        "6,000 reports": (200, report, 5),
    }
    for name, load in phases.items():
        print(name)
        calls, node_s, began = cluster_calls(admin), processor_s(node), time.monotonic()
        asyncio.run(phase(program, port, *load))
        share = (processor_s(node) - node_s) / (time.monotonic() - began)
        peak_kib = int(re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{portal.pid}/status").read_text())[0])
        print(f"  cluster: {cluster_calls(admin) - calls} calls, {share:.0%} of a core; portal: {peak_kib >> 10} MiB")


@contextlib.contextmanager
def running(*command: str) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)
            process.communicate()


def main(program: str) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (12_000, 12_000))
    with socket.create_server(("127.0.0.1", 0)) as free:
        admin = f"127.0.0.1:{free.getsockname()[1]}"
    with running(program, "dev", "--idle", "--nodes", "1") as cluster:
        assert cluster.stdout
        next(line for line in cluster.stdout if "see the city" in line)
        subprocess.run([program, "twin", "register", "city/lamp", "--kind", "luminaire"], check=True)
        options = ["--listen", "127.0.0.1:0", "--admin-listen", admin, "--trusted-proxy", "127.0.0.1"]
        options += ["--rate-max", str(RATE_MAX)]
        with running(program, "portal", *options, "--profile", ".kvarter/dev/dev-portal/client.toml") as portal:
            resource.prlimit(portal.pid, resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
            measure(program, portal, admin)


if __name__ == "__main__":
    kvarter = str(pathlib.Path(sys.argv[1]).resolve())
    # No setting may lead to another cluster.
    for variable in [name for name in os.environ if name.startswith("KVARTER_")]:
        del os.environ[variable]
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        main(kvarter)
