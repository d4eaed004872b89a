"""Tells apart what a device has measured, what is desired of it, and what cannot be trusted."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from kvarter.attribute import decode
from kvarter.v1 import kind_pb2, twin_pb2, value_pb2

_QUALITIES = {number: name.removeprefix("QUALITY_").lower() for name, number in value_pb2.Quality.items()}
_DOUBTS = {number: name.removeprefix("DOUBT_").lower() for name, number in twin_pb2.Doubt.items()}


@dataclass(frozen=True)
class AttributeState:
    """What a twin has for one attribute. Values are as `decode` gives them, and `None` where the twin has none."""

    reported: Any = None
    """The last value that the device reported or a service derived, whatever its quality."""
    quality: str | None = None
    """The quality of `reported`: `good`, `uncertain`, `out_of_range` or `stale`. Later releases may add others."""
    observed: datetime | None = None
    """When `reported` was observed, in UTC."""
    desired: Any = None
    """The desired value that is in force. The device may not have reached it."""
    setting: Any = None
    """The value that a person has set for a property."""
    doubt: str | None = None
    """Why a value that a service has computed is uncertain, such as `input_stale`. Later releases may add reasons."""
    doubted_input: str | None = None
    """The attribute of this twin that has failed, if `doubt` is about an input."""

    @property
    def measured(self) -> Any:  # noqa: ANN401
        """The reported value if its quality is good, and otherwise `None`."""
        return self.reported if self.quality == "good" else None


def twin_attributes(twin: twin_pb2.Twin, kind: kind_pb2.Kind) -> dict[str, AttributeState]:
    """The state of each attribute of `kind`, also of those without any value."""
    return {attribute.name: _state(twin, attribute) for attribute in kind.attributes}


def _state(twin: twin_pb2.Twin, attribute: kind_pb2.Attribute) -> AttributeState:
    name = attribute.name
    fields: dict[str, Any] = {}
    for reported in twin.reported:
        if reported.attribute == name:
            fields["reported"] = decode(attribute, reported.value)
            fields["quality"] = _QUALITIES.get(reported.quality, "unknown")
            fields["observed"] = reported.observe_time.ToDatetime(UTC)
            if reported.doubt != twin_pb2.DOUBT_UNSPECIFIED:
                fields["doubt"] = _DOUBTS.get(reported.doubt, "unknown")
                fields["doubted_input"] = reported.doubted_input or None
    for desired in twin.desired:
        if desired.attribute == name and not desired.bound:
            fields["desired"] = decode(attribute, desired.value)
    if name in twin.device.properties:
        fields["setting"] = decode(attribute, twin.device.properties[name])
    return AttributeState(**fields)
