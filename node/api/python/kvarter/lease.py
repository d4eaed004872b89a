"""One copy's claim to a service. `ServiceSteps` in the protos has the rules."""

import asyncio
import contextlib
import logging
import secrets
import socket
import traceback
from datetime import timedelta
from pathlib import Path

import grpc

from kvarter.client import Client, KvarterError
from kvarter.v1 import service_pb2, service_pb2_grpc

log = logging.getLogger("kvarter.service")

LEASE_S = 20.0
"""With it, another copy takes over within 30 s."""
STANDBY_POLL_S = 2.0
RESIGN_TIMEOUT_S = 2.0


def is_transient(error: Exception) -> bool:
    """Whether another copy has stepped, or the step was perhaps taken. The service's state then says how to go on."""
    return isinstance(error, KvarterError) and (error.reason == "VERSION_CONFLICT" or error.is_about_node)


def _describe(error: Exception) -> str:
    text = " ".join([f"{type(error).__name__}: {error}", *getattr(error, "__notes__", ())])
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if Path(frame.filename).parent != Path(__file__).parent]
    return f"{text} ({Path(own[-1].filename).name}, line {own[-1].lineno})" if own else text


class Lease:
    def __init__(self, client: Client, name: str, kind: str, holder: str, length_s: float) -> None:
        if not 1 <= length_s <= 60:
            raise ValueError("lease_s must be between 1 and 60")
        self._client = client
        self._name = name
        self._kind = kind
        self._holder = holder or f"{socket.gethostname()[:100]}-{secrets.token_hex(4)}"
        self._step = 0
        self.length_s = length_s

    async def wait_until_free(self) -> service_pb2.ServiceState:
        """Returns the state from which this copy may take the next step."""
        other = ""
        while (state := await self._read_state()).holder not in ("", self._holder):
            if state.holder != other:
                log.warning("%s stands by, since the copy %s holds it", self._name, state.holder)
            other = state.holder
            await asyncio.sleep(min(STANDBY_POLL_S, self.length_s / 4))
        if other:
            log.warning("%s takes over from the copy %s", self._name, other)
        log.info("%s steps as the copy %s", self._name, self._holder)
        return state

    async def commit(self, request: service_pb2.StepServiceRequest) -> service_pb2.StepServiceResponse:
        request.lease_time.FromTimedelta(timedelta(seconds=self.length_s))
        answer = await self._send(request)
        self._step = answer.step
        return answer

    async def report_failure(self, error: Exception) -> None:
        """Raises `error` if the cluster refuses even this, as for an unknown kind."""
        try:
            await self._send(service_pb2.StepServiceRequest(failure=_describe(error)))
        except KvarterError as refusal:
            if not is_transient(refusal):
                raise error from None

    async def resign(self) -> None:
        """Lets another copy take over at once. If that fails, the lease ends by itself."""
        with contextlib.suppress(KvarterError, TimeoutError, grpc.aio.UsageError):
            async with asyncio.timeout(RESIGN_TIMEOUT_S):
                state = await self._read_state()
                if state.holder == self._holder:
                    last = service_pb2.StepServiceRequest(expected=state.cursor, cursor=state.cursor)
                    last.lease_time.SetInParent()
                    await self._send(last)

    async def _read_state(self) -> service_pb2.ServiceState:
        state = await self._client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).GetServiceState,
            service_pb2.GetServiceStateRequest(name=self._name),
            device=self._name,
            is_repeatable=True,
        )
        self._step = state.step
        return state

    async def _send(self, request: service_pb2.StepServiceRequest) -> service_pb2.StepServiceResponse:
        request.name = self._name
        request.kind = self._kind
        request.holder = self._holder
        request.expected_step = self._step
        return await self._client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).StepService, request, device=self._name
        )
