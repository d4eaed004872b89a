"""Kvarter for Python: a client of a cluster, services that run outside it, and gateways for devices.

Start at `Client.from_profile`, `Service` and `Gateway`, or without `await` at `kvarter.blocking`. The modules of
`kvarter.v1` are generated from the protos: all requests, with their documentation.
"""

from kvarter.attribute import attribute_of, decode, encode, twin_values
from kvarter.client import Client, KvarterError
from kvarter.gateway import Confirmation, Gateway, Order
from kvarter.history import read_history
from kvarter.service import Service, Step
from kvarter.state import AttributeState, twin_attributes
from kvarter.trace import continue_trace
from kvarter.value import from_value, to_value

__all__ = [
    "AttributeState",
    "Client",
    "Confirmation",
    "Gateway",
    "KvarterError",
    "Order",
    "Service",
    "Step",
    "attribute_of",
    "continue_trace",
    "decode",
    "encode",
    "from_value",
    "read_history",
    "to_value",
    "twin_attributes",
    "twin_values",
]
