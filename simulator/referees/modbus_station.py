"""A controller or a gateway with several units, on PyPI's `pymodbus`. It listens on a free loopback port."""

import struct
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Any

from pymodbus import FramerType
from pymodbus.constants import ExcCodes
from pymodbus.pdu import ModbusPDU
from pymodbus.server import ModbusTcpServer
from pymodbus.simulator import DataType, SimData, SimDevice

WRITE_SINGLE = 6


def float_words(value: float) -> list[int]:
    """A float of 32 bits, with its high word first."""
    return list(struct.unpack(">HH", struct.pack(">f", value)))


class Unit:
    """Its input and holding registers are the same. It refuses a request with a register that it does not have."""

    def __init__(self, registers: Mapping[int, Sequence[int]], *, takes_single: bool = True) -> None:
        """`registers` has contents by the address of their first register."""
        self.registers: dict[int, int] = {}
        self.writes: list[tuple[int, list[int]]] = []
        self.reads = 0
        self._takes_single = takes_single
        for first, words in registers.items():
            self.put(first, words)

    def put(self, first: int, words: Sequence[int]) -> None:
        self.registers.update(enumerate(words, first))

    def device(self, number: int) -> SimDevice:
        data = [SimData(address, datatype=DataType.REGISTERS) for address in self.registers]
        return SimDevice(number, data, action=self._on_request)

    async def _on_request(
        self, function: int, first: int, address: int, _count: int, contents: list[int], written: list[Any] | None
    ) -> ExcCodes | None:
        if function == WRITE_SINGLE and not self._takes_single:
            return ExcCodes.ILLEGAL_FUNCTION
        if written:
            self.writes.append((address, list(written)))
            self.put(address, written)
        else:
            self.reads += 1
        for register, word in self.registers.items():
            contents[register - first] = word
        return None


class Station:
    """A unit that it does not have never answers, as behind a gateway to a serial line."""

    def __init__(self, units: Mapping[int, Unit], *, is_rtu: bool = False, host: str = "127.0.0.1") -> None:
        self.units = units
        self.address = ""
        self.connections = 0
        """All that it has accepted."""
        self.at_next_request: Callable[[], None] | None = None
        """Is called once, when a request has arrived and before it is answered."""
        self._host = host
        self._framer = FramerType.RTU if is_rtu else FramerType.SOCKET

    @asynccontextmanager
    async def serving(self) -> AsyncIterator[None]:
        server = ModbusTcpServer(
            [unit.device(number) for number, unit in self.units.items()],
            framer=self._framer,
            address=(self._host, 0),
            ignore_missing_devices=True,
            trace_pdu=self._on_message,
            trace_connect=self._on_connection,
        )
        await server.serve_forever(background=True)
        self.address = f"{self._host}:{server.transport.sockets[0].getsockname()[1]}"
        try:
            yield
        finally:
            await server.shutdown()

    def _on_message(self, is_reply: bool, message: ModbusPDU) -> ModbusPDU:
        if self.at_next_request and not is_reply:
            self.at_next_request()
            self.at_next_request = None
        return message

    def _on_connection(self, is_opened: bool) -> None:
        self.connections += is_opened
