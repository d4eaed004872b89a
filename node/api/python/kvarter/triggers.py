"""The facts that cause a step at once. Those that steps cause wait for the next one, or steps would never pause."""

from kvarter.client import PAGE_SIZE, Client, list_twins
from kvarter.v1 import feed_pb2, kind_pb2, service_pb2, twin_pb2


class Triggers:
    def __init__(self, client: Client, district: str) -> None:
        self._client = client
        self._district = district
        self._services: set[str] = set()
        self._derived: set[tuple[str, str]] = set()
        """Devices and attributes."""

    def includes(self, fact: feed_pb2.Fact) -> bool:
        attribute = fact.attribute_reported.attribute
        is_derived = attribute == "reason" or (fact.device, attribute) in self._derived
        return not is_derived and fact.device not in self._services

    def exclude_derived(self, step: service_pb2.StepServiceRequest) -> None:
        self._derived.update((derived.device, name) for derived in step.derived for name in derived.values)

    async def refresh(self) -> None:
        """Reads which twins of the district are services."""
        request = twin_pb2.ListTwinsRequest(parent=self._district, page_size=PAGE_SIZE)
        setattr(request, "class", kind_pb2.KIND_CLASS_SERVICE)
        async for twin in list_twins(self._client, request):
            self._services.add(twin.device.name)
