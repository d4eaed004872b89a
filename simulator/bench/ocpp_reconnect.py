"""Measures how soon `kvarter connect ocpp`, on one core, serves stations that all connect at once. Needs Linux.

Start a cluster with `kvarter dev --idle` first. The stations use TLS and passwords, and half of them OCPP 2.0.1. One is
served when its boot and its status are answered. From the second round on, it also needs both charging profiles.
"""

import asyncio
import asyncio.sslproto
import gc
import json
import os
import resource
import ssl
import subprocess
import tempfile
import time
import uuid
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Iterator
from contextlib import AsyncExitStack, contextmanager
from datetime import UTC, datetime
from pathlib import Path

from websockets.asyncio.client import connect

KVARTER = os.environ.get("KVARTER", "kvarter")
PASSWORD = uuid.uuid4().hex
TIMEOUT_S = 300
CALL = 2
CALL_RESULT = 3


class Crowd:
    """What the stations of one round share."""

    def __init__(self, handshakes: int) -> None:
        self.handshakes = asyncio.Semaphore(handshakes)
        self.sockets = AsyncExitStack()


@contextmanager
def connector(files: Path, district: str) -> Iterator[tuple[int, str]]:
    """Its process and its address. It is killed in the end."""
    core = str(min(os.sched_getaffinity(0)))
    security = [f"--certificate={files}/host.pem", f"--key={files}/host.key", f"--password-file={files}/stations"]
    command = ["taskset", "-c", core, KVARTER, "connect", "ocpp", "--district", district, "--listen", "127.0.0.1:0"]
    with subprocess.Popen([*command, *security], stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr
        try:
            line = next(line for line in process.stderr if line.startswith("listening on "))
            process.stderr.close()
            yield process.pid, line.split("//")[1].strip()
        finally:
            process.kill()


async def station(number: int, address: str, tls: ssl.SSLContext, profiles: int, crowd: Crowd) -> None:
    """Returns when it is served, and stays connected."""
    status = {"connectorId": 1, "timestamp": datetime.now(UTC).isoformat()}
    if number % 2:
        version = "ocpp2.0.1"
        boot = {"reason": "PowerUp", "chargingStation": {"model": "Load", "vendorName": "Kvarter"}}
        status |= {"evseId": 1, "connectorStatus": "Available"}
    else:
        version = "ocpp1.6"
        boot = {"chargePointModel": "Load", "chargePointVendor": "Kvarter"}
        status |= {"errorCode": "NoError", "status": "Available"}
    url = f"wss://cp{number}:{PASSWORD}@{address}/cp{number}"
    opening = connect(url, ssl=tls, subprotocols=[version], proxy=None, open_timeout=None, ping_interval=None)
    async with crowd.handshakes:
        socket = await opening
    crowd.sockets.callback(socket.transport.abort)
    await socket.send(json.dumps([CALL, "boot", "BootNotification", boot]))
    is_stored = False
    while profiles > 0 or not is_stored:
        sort, call_id, content, *_ = json.loads(await socket.recv())
        assert sort in (CALL, CALL_RESULT), content
        if sort == CALL:
            profiles -= content == "SetChargingProfile"
            await socket.send(json.dumps([CALL_RESULT, call_id, {"status": "Accepted"}]))
        elif call_id == "boot":
            await socket.send(json.dumps([CALL, "status", "StatusNotification", status]))
        else:
            is_stored = True


def processor_s(process: int) -> float:
    fields = Path(f"/proc/{process}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def resident_mib(process: int) -> int:
    return int(Path(f"/proc/{process}/statm").read_text().split()[1]) * resource.getpagesize() >> 20


async def measure(name: str, running: tuple[int, str], tls: ssl.SSLContext, options: Namespace, profiles: int) -> None:
    process, address = running
    before = [time.monotonic(), processor_s(process), time.process_time()]
    crowd = Crowd(options.handshakes or options.stations)
    async with crowd.sockets, asyncio.timeout(TIMEOUT_S):
        await asyncio.gather(*(station(number, address, tls, profiles, crowd) for number in range(options.stations)))
        after = [time.monotonic(), processor_s(process), time.process_time()]
        memory_mib = resident_mib(process)
    times = (f"{end - begin:14.1f}" for begin, end in zip(before, after, strict=True))
    print(f"{name:26}", *times, f"{memory_mib:14}", flush=True)


def kvarter(*arguments: str) -> str:
    return subprocess.run([KVARTER, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def main() -> None:
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("--stations", type=int, default=5_000, help="how many (5000)")
    parser.add_argument("--handshakes", type=int, help="at a time, if this script is too slow for all in 30 s (all)")
    options = parser.parse_args()
    stations = options.stations
    resource.setrlimit(resource.RLIMIT_NOFILE, (stations + 1_000, stations + 1_000))
    # Otherwise the stations spend their time on buffers of 256 KiB, and on collecting garbage.
    asyncio.sslproto.SSLProtocol.max_size = 4_096
    gc.disable()
    district = f"stations-{uuid.uuid4().hex[:8]}"
    with tempfile.TemporaryDirectory() as directory:
        files = Path(directory)
        key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout host.key -out host.pem"
        request = f"openssl req -x509 {key} -subj /CN=host -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(request.split(), cwd=files, check=True, capture_output=True)
        (files / "stations").write_text("".join(f"cp{number} {PASSWORD}\n" for number in range(stations)))
        tls = ssl.create_default_context(cafile=files / "host.pem")
        print(f"{'':26}", *(f"{it:>14}" for it in ("served, s", "its CPU, s", "their CPU, s", "its MiB")))
        with connector(files, district) as running:
            asyncio.run(measure("first boot", running, tls, options, profiles=0))
        kvarter("service", "set", f"{district}/charging", "automatic", f"connectionLimit={5 * stations}")
        while "chargingLimit" not in json.loads(kvarter("twin", "get", f"{district}/cp0-1", "--json"))["desired"]:
            time.sleep(2)
        with connector(files, district) as running:
            asyncio.run(measure("the connector was killed", running, tls, options, profiles=2))
            asyncio.run(measure("the network was down", running, tls, options, profiles=2))


if __name__ == "__main__":
    main()
