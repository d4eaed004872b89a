"""Calls, reports and deliveries keep their traces. No cluster is needed."""

import asyncio
import subprocess
import sys
import time
import unittest

import grpc
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from kvarter import Client, Gateway, continue_trace, to_value
from kvarter.blocking import wait
from kvarter.trace import sampled_traceparent, step_span
from kvarter.v1 import gateway_pb2, kind_pb2

PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
LAMP = "districts/park/devices/lamp-1"
ENDED = InMemorySpanExporter()


def setUpModule() -> None:
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(ENDED))
    trace.set_tracer_provider(provider)


def outcomes() -> list[str]:
    attributes = [span.attributes for span in ENDED.get_finished_spans()]
    return [it.get("error.type") or it.get("kvarter.delivery.skipped", "ok") for it in attributes]


async def received_traceparent() -> str:
    async def echo(_, call) -> bytes:
        return dict(call.invocation_metadata()).get("traceparent", "").encode()

    handlers = {"Echo": grpc.unary_unary_rpc_method_handler(echo)}
    node = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("Node", handlers)])
    address = f"127.0.0.1:{node.add_insecure_port('127.0.0.1:0')}"
    await node.start()
    async with grpc.aio.insecure_channel(address) as channel, Client([address], b"", b"", b"") as client:
        answer = await client.call(lambda _: channel.unary_unary("/Node/Echo"), b"")
    await node.stop(None)
    return answer.decode()


class Calls(unittest.TestCase):
    def test_a_blocking_call_carries_the_context_of_its_thread(self) -> None:
        unsampled = PARENT[:-1] + "0"
        for given, received in [(PARENT, PARENT), (unsampled, unsampled), ("", ""), ("00-wrong", "")]:
            with self.subTest(given), continue_trace(given):
                self.assertEqual(wait(received_traceparent()), received)

    def test_a_failed_step_records_no_message(self) -> None:
        ENDED.clear()
        with self.assertRaises(ValueError), step_span(LAMP):
            within = sampled_traceparent()
            raise ValueError("secret")
        [span] = ENDED.get_finished_spans()
        self.assertIn(f"{span.context.span_id:016x}", within)
        self.assertEqual(outcomes(), ["ValueError"])
        self.assertNotIn("secret", span.to_json())

    def test_opentelemetry_is_optional(self) -> None:
        program = f"""
import sys
sys.modules["opentelemetry"] = None
from kvarter.trace import *
with continue_trace("{PARENT}"), step_span("{LAMP}"):
    assert not trace_metadata() and not sampled_traceparent()
assert DeliverySpan(gateway_pb2.DesiredState(traceparent="{PARENT}"), "{LAMP}").traceparent == "{PARENT}"
"""
        subprocess.run([sys.executable, "-c", program], check=True)


class Deliveries(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        ENDED.clear()
        self.gateway = Gateway(Client([], b"", b"", b""), [LAMP])
        self.gateway._attributes[LAMP] = {"level": kind_pb2.Attribute(number=1, name="level")}
        self.gateway._running = asyncio.Future()

    def command(self, name: str, epoch: int = 2, left_s: int = 600) -> None:
        deadline = {"seconds": int(time.time()) + left_s}
        self.gateway._deliver(gateway_pb2.CommandDelivery(id=name, epoch=epoch, deadline=deadline, traceparent=PARENT))

    async def test_each_delivery_has_a_span_with_its_outcome(self) -> None:
        self.command("once")
        self.command("old", epoch=1)
        self.command("once")
        self.command("late", left_s=-5)
        for level in (1.0, 2.0):
            attributes = [{"attribute": 1, "value": to_value(level)}]
            self.gateway._deliver(gateway_pb2.DesiredState(attributes=attributes, epoch=2, traceparent=PARENT))
        self.command("open")
        orders = self.gateway.orders()
        command, desired, _ = [await anext(orders) for _ in range(3)]
        self.gateway.answer(command, "jammed")
        self.gateway._spans.expire(time.time() + 601)
        self.assertEqual(outcomes(), ["deposed_leader", "superseded", "repeated", "late", "ok", "failed", "unanswered"])
        for span, order in zip(ENDED.get_finished_spans()[4:6], [desired, command], strict=True):
            self.assertIn(f"{span.parent.span_id:016x}", PARENT)
            self.assertIn(f"{span.context.span_id:016x}", order.traceparent)

    async def test_only_a_batch_with_a_sampled_report_has_a_trace(self) -> None:
        self.gateway._opened = gateway_pb2.StreamOpened(batch_readings_max=9, readings_in_flight_max=9)
        for given, sent in [(PARENT, PARENT), (PARENT[:-1] + "0", "")]:
            with continue_trace(given):
                report = asyncio.create_task(self.gateway.report(LAMP, level=1.0))
            await asyncio.sleep(0)
            self.assertEqual(self.gateway._next_batch().traceparent, sent)
            report.cancel()
