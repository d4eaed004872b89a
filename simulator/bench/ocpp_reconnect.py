"""Measures how soon `kvarter connect ocpp`, on one core, serves stations that all connect at once. Needs Linux.

Start a cluster with `kvarter dev --idle` first. The stations use TLS and passwords, and half of them OCPP 2.0.1. One is
served when its boot and its status are answered. From the second round on, it also needs both charging profiles.

The script runs on the other cores. To need less time than the connector, it uses neither asyncio nor a WebSocket
library, and does not verify the certificate that it has made. Use a Python with a recent OpenSSL, such as
conda-forge's: with OpenSSL 3.0, the script takes several times as long as with 3.6.
"""

import base64
import json
import os
import resource
import select
import socket
import ssl
import subprocess
import tempfile
import time
import uuid
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TypeAlias, TypeVar
from urllib.parse import urlsplit

from local_processes import processor_s

KVARTER = os.environ.get("KVARTER", "kvarter")
PASSWORD = uuid.uuid4().hex
TIMEOUT_S = 300
OUTAGE_S = 5
"""Long enough for the connector to report the stations as offline."""
CALL = 2
CALL_RESULT = 3
CORES = sorted(os.sched_getaffinity(0))
# From RFC 6455.
TEXT_FRAME = 0x81
MASKED = 0x80
LONG = 126

T = TypeVar("T")
Waiting: TypeAlias = Generator[None, None, T]
"""Yields until its socket is ready."""


def when_ready(operation: Callable[[], T]) -> Waiting[T]:
    while True:
        try:
            return operation()
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            yield


class WebSocket:
    """For whole frames of less than 64 KiB."""

    def __init__(self, connection: ssl.SSLSocket) -> None:
        self._connection = connection
        self._received = b""

    def open(self, name: str, version: str) -> Waiting[None]:
        yield from when_ready(self._connection.do_handshake)
        credentials = base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
        self._connection.sendall(
            f"GET /ocpp/{name} HTTP/1.1\r\nHost: host\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Protocol: {version}\r\n"
            f"Authorization: Basic {credentials}\r\n\r\n".encode()
        )
        while b"\r\n\r\n" not in self._received:
            yield from self._read()
        head, self._received = self._received.split(b"\r\n\r\n", 1)
        assert head.startswith(b"HTTP/1.1 101"), head

    def send(self, *message: object) -> None:
        text = json.dumps(message).encode()
        length = [MASKED | len(text)] if len(text) < LONG else [MASKED | LONG, *len(text).to_bytes(2)]
        mask = bytes(4)
        self._connection.sendall(bytes([TEXT_FRAME, *length]) + mask + text)

    def receive(self) -> Waiting[bytes]:
        while True:
            sort, length = yield from self._take(2)
            if length == LONG:
                length = int.from_bytes((yield from self._take(2)))
            payload = yield from self._take(length)
            if sort == TEXT_FRAME:
                return payload

    def _take(self, count: int) -> Waiting[bytes]:
        while len(self._received) < count:
            yield from self._read()
        taken = self._received[:count]
        self._received = self._received[count:]
        return taken

    def _read(self) -> Waiting[None]:
        received = yield from when_ready(self._connection.recv)
        assert received, "the connector has closed a connection"
        self._received += received


@contextmanager
def connector(files: Path, district: str) -> Iterator[tuple[int, str]]:
    """Its process and its URL. It is killed in the end."""
    core = str(CORES[0])
    security = [f"--certificate={files}/host.pem", f"--key={files}/host.key", f"--password-file={files}/stations"]
    command = ["taskset", "-c", core, KVARTER, "connect", "ocpp", "--district", district, "--listen", "127.0.0.1:0"]
    with subprocess.Popen([*command, *security], stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr
        try:
            line = next(line for line in process.stderr if line.startswith("listening on "))
            process.stderr.close()
            yield process.pid, line.split()[-1]
        finally:
            process.kill()


def station(number: int, link: WebSocket, profiles: int, at: datetime) -> Waiting[None]:
    """Returns when it is served."""
    status = {"connectorId": 1, "timestamp": at.isoformat()}
    if number % 2:
        version = "ocpp2.0.1"
        boot = {"reason": "PowerUp", "chargingStation": {"model": "Load", "vendorName": "Kvarter"}}
        status |= {"evseId": 1, "connectorStatus": "Available"}
    else:
        version = "ocpp1.6"
        boot = {"chargePointModel": "Load", "chargePointVendor": "Kvarter"}
        status |= {"errorCode": "NoError", "status": "Available"}
    yield from link.open(f"cp{number}", version)
    link.send(CALL, "boot", "BootNotification", boot)
    is_stored = False
    while profiles > 0 or not is_stored:
        sort, call_id, content, *_ = json.loads((yield from link.receive()))
        assert sort in (CALL, CALL_RESULT), content
        if sort == CALL:
            profiles -= content == "SetChargingProfile"
            link.send(CALL_RESULT, call_id, {"status": "Accepted"})
        elif call_id == "boot":
            link.send(CALL, "status", "StatusNotification", status)
        else:
            is_stored = True


def serve_all(url: str, stations: int, profiles: int, sockets: ExitStack) -> None:
    """All stations connect before the first one is served. They stay connected until `sockets` is closed."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE
    # The service decides once in a minute of the stations' time. After an early first boot, it need not wait for one.
    at = datetime.now(UTC) - timedelta(minutes=0 if profiles else 2)
    poll = sockets.enter_context(select.epoll())

    def connect(number: int, tcp: socket.socket) -> Waiting[None]:
        connection = sockets.enter_context(tls.wrap_socket(tcp, do_handshake_on_connect=False))
        yield from station(number, WebSocket(connection), profiles, at)

    waiting = {}
    for number in range(stations):
        tcp = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        tcp.connect_ex(("127.0.0.1", urlsplit(url).port))
        poll.register(tcp, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)
        waiting[tcp.fileno()] = connect(number, tcp)
    deadline = time.monotonic() + TIMEOUT_S
    while waiting:
        assert time.monotonic() < deadline, f"{len(waiting)} stations were not served"
        for descriptor, _ in poll.poll(1):
            try:
                next(waiting[descriptor])
            except StopIteration:
                poll.unregister(descriptor)
                del waiting[descriptor]


def resident_mib(process: int) -> int:
    return int(Path(f"/proc/{process}/statm").read_text().split()[1]) * resource.getpagesize() >> 20


def measure(name: str, running: tuple[int, str], stations: int, profiles: int) -> None:
    process, url = running
    before = [time.monotonic(), processor_s(process), time.process_time()]
    with ExitStack() as sockets:
        serve_all(url, stations, profiles, sockets)
        after = [time.monotonic(), processor_s(process), time.process_time()]
        memory_mib = resident_mib(process)
    times = (f"{end - begin:14.1f}" for begin, end in zip(before, after, strict=True))
    print(f"{name:26}", *times, f"{memory_mib:14}", flush=True)


def kvarter(*arguments: str) -> str:
    return subprocess.run([KVARTER, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def set_limits(url: str, district: str, stations: int) -> None:
    """Returns when the service has decided, which the status of one station prompts."""
    kvarter("service", "set", f"{district}/charging", "automatic", f"connectionLimit={5 * stations}")
    with ExitStack() as sockets:
        serve_all(url, stations=1, profiles=2, sockets=sockets)


def main() -> None:
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("--stations", type=int, default=5_000, help="how many (5000)")
    stations = parser.parse_args().stations
    resource.setrlimit(resource.RLIMIT_NOFILE, (stations + 1_000, stations + 1_000))
    os.sched_setaffinity(0, CORES[1:] or CORES)
    district = f"stations-{uuid.uuid4().hex[:8]}"
    with tempfile.TemporaryDirectory() as directory:
        files = Path(directory)
        key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout host.key -out host.pem"
        request = f"openssl req -x509 {key} -subj /CN=host -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(request.split(), cwd=files, check=True, capture_output=True)
        (files / "stations").write_text("".join(f"cp{number} {PASSWORD}\n" for number in range(stations)))
        print(f"{'':26}", *(f"{it:>14}" for it in ("served, s", "its CPU, s", "their CPU, s", "its MiB")))
        with connector(files, district) as running:
            measure("first boot", running, stations, profiles=0)
        with connector(files, district) as (_, url):
            set_limits(url, district, stations)
        with connector(files, district) as running:
            measure("the connector was killed", running, stations, profiles=2)
            time.sleep(OUTAGE_S)
            measure("the network was down", running, stations, profiles=2)


if __name__ == "__main__":
    main()
