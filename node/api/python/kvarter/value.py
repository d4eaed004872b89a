"""Converts values of attributes between Python and the protos."""

from datetime import datetime
from decimal import Decimal
from numbers import Integral, Real
from typing import Any, SupportsFloat, TypeAlias

from kvarter.v1 import value_pb2

Plain: TypeAlias = bool | int | float | str | tuple[float, float]
Given: TypeAlias = Plain | SupportsFloat | datetime
"""Also times, decimals, fractions, and numbers and booleans of numpy."""


def to_value(given: Given) -> value_pb2.Value:
    """The message for a value. A pair is a place: latitude and longitude, degrees.

    A `datetime` needs a time zone, and becomes whole seconds since 1970.
    """
    value: Any = given
    # Numpy's booleans are neither `bool` nor numbers.
    if getattr(value, "ndim", None) == 0:
        value = value.item()
    match value:
        case bool():
            return value_pb2.Value(boolean=value)
        case Integral():
            return value_pb2.Value(integer=int(value))
        case Real() | Decimal():
            return value_pb2.Value(number=float(value))
        case str():
            return value_pb2.Value(text=value)
        case datetime() if value.utcoffset() is None:
            raise TypeError("a time needs a time zone: use datetime.now(UTC), or add .astimezone() to local time")
        case datetime():
            return value_pb2.Value(integer=int(value.timestamp()))
        case (latitude, longitude):
            return value_pb2.Value(point=value_pb2.Point(latitude=latitude, longitude=longitude))
    raise TypeError(f"a {type(value).__name__} is no value of an attribute")


def to_named_value(name: str, given: Given) -> value_pb2.Value:
    """The message for the value of an attribute. Errors contain its name."""
    try:
        return to_value(given)
    except (TypeError, ValueError, ArithmeticError) as error:
        raise TypeError(f"{name}={given!r}: {error}") from None


def from_value(value: value_pb2.Value) -> Plain | None:
    """The value in a message; `None` if it has none."""
    which = value.WhichOneof("kind")
    if which == "point":
        return value.point.latitude, value.point.longitude
    return getattr(value, which) if which else None
