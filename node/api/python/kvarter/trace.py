"""W3C trace context and spans, if `opentelemetry-api` is installed. Spans hold codes, never values or messages."""

from collections.abc import Iterator
from contextlib import contextmanager

from kvarter.name import in_short
from kvarter.v1 import gateway_pb2

try:
    from opentelemetry import context, trace
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
except ImportError:
    _IS_INSTALLED = False
else:
    _IS_INSTALLED = True
    # Not the global one, which would also send the program's baggage.
    _PROPAGATOR = TraceContextTextMapPropagator()
    _TRACER = trace.get_tracer("kvarter")


def trace_metadata() -> tuple[tuple[str, str], ...]:
    """The current context for a call, sampled or not."""
    headers: dict[str, str] = {}
    if _IS_INSTALLED:
        _PROPAGATOR.inject(headers)
    return tuple(headers.items())


def sampled_traceparent() -> str:
    """That of the current span; empty unless it is sampled."""
    return _traceparent(trace.get_current_span()) if _IS_INSTALLED else ""


@contextmanager
def continue_trace(traceparent: str) -> Iterator[None]:
    """Makes `traceparent` the parent of the spans, calls and reports within. Ignores an empty or malformed one."""
    if not _IS_INSTALLED or not traceparent:
        yield
        return
    token = context.attach(_PROPAGATOR.extract({"traceparent": traceparent}, context.get_current()))
    try:
        yield
    finally:
        context.detach(token)


@contextmanager
def step_span(service: str) -> Iterator[None]:
    """Surrounds one step of the service with this full name."""
    if not _IS_INSTALLED:
        yield
        return
    # Each step begins a trace, also if the service was started within one.
    span = _TRACER.start_span("service step", context.Context(), attributes={"kvarter.service": in_short(service)})
    try:
        with trace.use_span(span, record_exception=False, set_status_on_exception=False):
            yield
    except Exception as error:
        _fail(span, type(error).__name__)
        raise
    finally:
        span.end()


class DeliverySpan:
    """The span of a delivery, from its arrival. It records nothing unless the delivery is sampled."""

    def __init__(self, delivery: gateway_pb2.CommandDelivery | gateway_pb2.DesiredState, device: str) -> None:
        self.traceparent = delivery.traceparent
        self._span: trace.Span | None = None
        if not _IS_INSTALLED or not self.traceparent:
            return
        parent = _PROPAGATOR.extract({"traceparent": self.traceparent})
        if not _traceparent(trace.get_current_span(parent)):
            return
        name = "apply desired values"
        attributes: dict[str, str | int] = {"kvarter.device": in_short(device), "kvarter.shard": delivery.shard}
        if isinstance(delivery, gateway_pb2.CommandDelivery):
            name = "execute command"
            attributes["kvarter.command.action"] = delivery.action
        self._span = _TRACER.start_span(name, parent, trace.SpanKind.CONSUMER, attributes)
        self.traceparent = _traceparent(self._span) or self.traceparent

    def end(self, *, error_type: str = "", skipped: str = "") -> None:
        """Only the first call counts. `skipped` says why the delivery was needless."""
        if self._span is None:
            return
        if error_type:
            _fail(self._span, error_type)
        if skipped:
            self._span.set_attribute("kvarter.delivery.skipped", skipped)
        self._span.end()
        self._span = None


class OpenSpans:
    """The spans of a gateway's deliveries that wait for its program."""

    def __init__(self) -> None:
        self._commands: dict[tuple[int, str], tuple[float, DeliverySpan]] = {}
        """With their deadlines, by alias and id."""
        self._desired: dict[int, DeliverySpan] = {}
        """By alias."""
        self._taken: list[DeliverySpan] = []

    def add_command(self, key: tuple[int, str], deadline_s: float, span: DeliverySpan) -> None:
        if span.traceparent:
            self._commands[key] = deadline_s, span

    def end_command(self, key: tuple[int, str], error_type: str) -> None:
        if key in self._commands:
            _, span = self._commands.pop(key)
            span.end(error_type=error_type)

    def expire(self, now_s: float) -> None:
        for key in [key for key, (deadline_s, _) in self._commands.items() if deadline_s < now_s]:
            self.end_command(key, "unanswered")

    def add_desired(self, alias: int, span: DeliverySpan) -> None:
        if span.traceparent:
            if earlier := self._desired.get(alias):
                earlier.end(skipped="superseded")
            self._desired[alias] = span

    def take_desired(self, alias: int, *, is_last: bool) -> str:
        """The `traceparent` for one of the orders that a delivery has become."""
        span = self._desired.get(alias)
        if span and is_last:
            self._taken.append(self._desired.pop(alias))
        return span.traceparent if span else ""

    def end_taken(self) -> None:
        while self._taken:
            self._taken.pop().end()

    def close(self) -> None:
        self.expire(float("inf"))
        self.end_taken()
        for span in self._desired.values():
            span.end()


def _traceparent(span: "trace.Span") -> str:
    ids = span.get_span_context()
    return f"00-{ids.trace_id:032x}-{ids.span_id:016x}-{ids.trace_flags:02x}" if ids.trace_flags.sampled else ""


def _fail(span: "trace.Span", error_type: str) -> None:
    span.set_attribute("error.type", error_type)
    span.set_status(trace.StatusCode.ERROR)
