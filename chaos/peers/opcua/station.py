"""A pump station behind an OPC UA server of `asyncua`.

`station.mjs` is the same on `node-opcua`, and `src/opcua.rs` describes both.
"""

import asyncio
import copy
import json
import logging
import ssl
import sys
import time
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Any, cast

from asyncua import Server, ua
from asyncua.common.connection import SecureConnection
from asyncua.crypto.permission_rules import User, UserRole
from asyncua.server.internal_session import InternalSession
from asyncua.server.uaprocessor import UaProcessor
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import Certificate

Json = dict[str, Any]

OPTIONS: Json = json.loads(sys.argv[1])
DIRECTORY = Path(OPTIONS["directory"])
CLOCK_ERROR = timedelta(seconds=OPTIONS["clock_error_s"])
AUTHORITY = ssl.PEM_cert_to_DER_cert((DIRECTORY / "authority.pem").read_text()) if OPTIONS["sends_chain"] else b""
VALUE = ua.AttributeIds.Value
# The library's own, which the station replaces.
WRITE = InternalSession.write


@dataclass
class Pump:
    """Follows its setpoint while its switch says remote. Only its watchdog, if it has one, ends that by itself."""

    watchdog_s: float | None
    fed_at: float = 0.0
    orders: list[tuple[float, float | None]] = field(default_factory=list)
    writes: int = 0


class Station:
    def __init__(self) -> None:
        self.server = Server(user_manager=self)
        self.namespace = 0
        self.pumps: dict[str, Pump] = {}
        self.unread: set[str] = set()
        self.delay_s = 0.0
        self.write_status: str | None = None
        # The faults of the controllers, by tag.
        self.faults: dict[str, Json] = {}
        self.counts = dict.fromkeys(
            ["sessions", "closed_sessions", "channel_tokens", "reads", "refused_reads", "values"], 0
        )

    async def start(self) -> None:
        server = self.server
        await server.init()
        await server.set_application_uri(OPTIONS["application_uri"])
        server.disable_clock()
        server.set_endpoint("opc.tcp://station.invalid:4840/")
        server.set_match_discovery_endpoint_url(False)
        server.set_match_discovery_client_ip(False)
        server.socket_address = ("127.0.0.1", 0)
        await server.load_certificate(DIRECTORY / "server.pem")
        await server.load_private_key(DIRECTORY / "server.key", format="pem")
        server.set_security_policy(security_policies())
        server.set_identity_tokens([ua.UserNameIdentityToken if OPTIONS["login"] else ua.AnonymousIdentityToken])
        server.set_certificate_validator(check_client)
        for number in range(OPTIONS["other_namespaces"]):
            await server.register_namespace(f"urn:example:other-{number}")
        self.namespace = await server.register_namespace(OPTIONS["namespace"])
        limit = OPTIONS["read_limit"] if OPTIONS["announces_read_limit"] else 0
        node = server.get_node(ua.ObjectIds.Server_ServerCapabilities_OperationLimits_MaxNodesPerRead)
        await node.write_value(limit, ua.VariantType.UInt32)
        self.intercept_services()
        self.intercept_channel()
        await server.start()
        for endpoint in server.iserver.endpoints:
            endpoint.ServerCertificate += AUTHORITY

    def get_user(
        self, _server: object, username: str | None, password: str | None, **_certificate: object
    ) -> User | None:
        if OPTIONS["login"] and [username, password] != OPTIONS["login"]:
            return None
        self.counts["sessions"] += 1
        return User(role=UserRole.User)

    def intercept_services(self) -> None:
        read, close = InternalSession.read, InternalSession.close_session

        async def on_read(session: InternalSession, request: ua.ReadParameters) -> object:
            own = [
                item.NodeId.Identifier for item in request.NodesToRead if item.NodeId.NamespaceIndex == self.namespace
            ]
            if not session.external or not own:
                return await read(session, request)
            if len(request.NodesToRead) > OPTIONS["read_limit"]:
                self.counts["refused_reads"] += 1
                raise ua.UaStatusCodeError(ua.StatusCodes.BadTooManyOperations)
            self.counts["reads"] += 1
            self.counts["values"] += len(own)
            await asyncio.sleep(self.delay_s)
            self.unread.difference_update(own)
            results = await read(session, request)
            return [await self.disturb(item, result) for item, result in zip(request.NodesToRead, results, strict=True)]

        async def on_write(session: InternalSession, request: ua.WriteParameters) -> object:
            if not session.external:
                return await WRITE(session, request)
            results = [await self.write(session, item) for item in request.NodesToWrite]
            await asyncio.sleep(self.delay_s)
            return results

        async def on_close(session: InternalSession, delete_subs: bool = True) -> None:
            self.counts["closed_sessions"] += session.is_activated()
            await close(session, delete_subs)

        InternalSession.read, InternalSession.write, InternalSession.close_session = on_read, on_write, on_close

    def intercept_channel(self) -> None:
        open_channel, send = SecureConnection.open, UaProcessor.send_response

        def on_open(connection: SecureConnection, request: ua.OpenSecureChannelParameters, server: object) -> object:
            self.counts["channel_tokens"] += 1
            connection.security_policy.host_certificate_chain = [AUTHORITY]
            request.RequestedLifetime = min(request.RequestedLifetime, OPTIONS["channel_lifetime_ms"])
            result = copy.deepcopy(open_channel(connection, request, server))
            result.SecurityToken.CreatedAt += CLOCK_ERROR
            return result

        def on_send(
            processor: UaProcessor, handle: int, header: object, response: ua.ServiceFault, *rest: object
        ) -> None:
            response.ResponseHeader.Timestamp += CLOCK_ERROR
            if isinstance(response, ua.CreateSessionResponse) and not OPTIONS["names_application_in_session"]:
                response.Parameters.ServerEndpoints = copy.deepcopy(response.Parameters.ServerEndpoints)
                for endpoint in response.Parameters.ServerEndpoints:
                    endpoint.Server.ApplicationUri = None
            send(processor, handle, header, response, *rest)

        SecureConnection.open, UaProcessor.send_response = on_open, on_send

    async def disturb(self, item: ua.ReadValueId, result: ua.DataValue) -> ua.DataValue:
        fault = self.faults.get(str(item.NodeId.Identifier).rpartition(".")[0])
        if not fault or item.AttributeId != VALUE:
            return result
        status = getattr(ua.StatusCodes, fault["status"])
        if fault["do"] == "refused_reads":
            raise ua.UaStatusCodeError(status)
        await asyncio.sleep(fault["seconds"])
        return ua.DataValue(result.Value, StatusCode=ua.StatusCode(status))

    async def write(self, session: InternalSession, item: ua.WriteValue) -> ua.StatusCode:
        if item.Value.SourceTimestamp or item.Value.ServerTimestamp:
            return ua.StatusCode(ua.StatusCodes.BadWriteNotSupported)
        if self.write_status:
            return ua.StatusCode(getattr(ua.StatusCodes, self.write_status))
        tag, _, point = str(item.NodeId.Identifier).rpartition(".")
        before = self.value(f"{tag}.{point}") if tag in self.pumps else None
        [status] = await WRITE(session, ua.WriteParameters(NodesToWrite=[item]))
        if status.is_good() and (pump := self.pumps.get(tag)):
            pump.writes += point != "Heartbeat"
            if point != "Setpoint" and item.Value.Value.Value != before:
                pump.fed_at = time.monotonic()
            await self.obey(tag)
        return status

    async def obey(self, tag: str) -> None:
        orders = self.pumps[tag].orders
        speed = self.value(f"{tag}.Setpoint") if self.value(f"{tag}.Remote") else None
        if speed != (orders[-1][1] if orders else None):
            orders.append((time.monotonic(), speed))
            await self.set({"name": f"{tag}.Speed", "value": speed or 0})

    async def watch(self) -> None:
        while True:
            await asyncio.sleep(0.05)
            for tag, pump in list(self.pumps.items()):
                if pump.watchdog_s and self.value(f"{tag}.Remote") and time.monotonic() - pump.fed_at > pump.watchdog_s:
                    await self.set({"name": f"{tag}.Remote", "value": False})
                    await self.obey(tag)

    def value(self, name: str) -> float:
        stored = self.server.iserver.aspace.read_attribute_value(ua.NodeId(name, self.namespace), VALUE)
        return cast("float", stored.Value.Value)

    async def add(self, request: Json) -> None:
        for tag in request["tags"]:
            folder = await self.server.nodes.objects.add_object(
                ua.NodeId(tag, self.namespace), ua.QualifiedName(tag, self.namespace)
            )
            for point in request["points"]:
                name = f"{tag}.{point['name']}"
                data_type = ua.NodeId(getattr(ua.ObjectIds, point["data_type"]))
                value = ua.Variant(point["value"], ua.VariantType[point["built_in"]])
                browse_name = ua.QualifiedName(point["name"], self.namespace)
                node = await folder.add_variable(
                    ua.NodeId(name, self.namespace), browse_name, value, datatype=data_type
                )
                await node.set_writable(point["is_writable"])
                if point["status"] != "Good":
                    await self.set({**point, "name": name})
            if request["is_pump"]:
                self.pumps[tag] = Pump(request["watchdog_s"])

    async def add_properties(self, request: Json) -> None:
        node = self.server.get_node(ua.NodeId(request["name"], self.namespace))
        units = "http://www.opcfoundation.org/UA/units/un/cefact"
        properties = {name: ua.Range(low, high) for name, low, high in request["ranges"]}
        properties["EngineeringUnits"] = ua.EUInformation(NamespaceUri=units, UnitId=request["unit_id"])
        for name, value in properties.items():
            node_id = ua.NodeId(f"{request['name']}.{name}", self.namespace)
            await node.add_property(node_id, ua.QualifiedName(name, 0), value)

    async def set(self, request: Json) -> None:
        name = request["name"]
        attribute = self.server.iserver.aspace[ua.NodeId(name, self.namespace)].attributes[VALUE]
        status = ua.StatusCode(getattr(ua.StatusCodes, request.get("status", "Good")))
        if (attribute.value.Value.Value, attribute.value.StatusCode) != (request["value"], status):
            attribute.value = ua.DataValue(
                ua.Variant(request["value"], attribute.value.Value.VariantType), StatusCode=status
            )
            self.unread.add(name)

    async def answer(self, request: Json) -> Json:
        match request["do"]:
            case "set":
                await self.set(request)
                return {"is_read": request["name"] not in self.unread}
            case "get":
                return {"value": self.value(request["name"])}
            case "pump":
                pump = self.pumps[request["tag"]]
                return {"orders": [(time.monotonic() - at, speed) for at, speed in pump.orders], "writes": pump.writes}
            case "counts":
                return self.counts
            case "port":
                return {"port": self.server.bserver.port}
        await self.change(request)
        return {}

    async def change(self, request: Json) -> None:
        match request["do"]:
            case "add":
                await self.add(request)
            case "delay":
                self.delay_s = request["seconds"]
            case "answer_writes":
                self.write_status = request["status"]
            case "end_sessions":
                for client in self.server.bserver.clients:
                    if client.processor.session:
                        await client.processor.session.close_session()
            case "add_properties":
                await self.add_properties(request)
            case _:
                await self.add_fault(request)

    async def add_fault(self, request: Json) -> None:
        match request["do"]:
            case "slow_values" | "refused_reads":
                self.faults.update(dict.fromkeys(request["tags"], request))
            case "state":
                node = self.server.get_node(ua.ObjectIds.Server_ServerStatus_State)
                await node.write_value(ua.ServerState[request["name"]].value, ua.VariantType.Int32)
            case "one_session":
                InternalSession.max_connections = 1
                # The library has no option for keeping a session that has no subscriptions.
                UaProcessor._should_close_session_on_transport_loss = lambda _processor: False  # noqa: SLF001
            case "empty_pages":
                begin_with_empty_pages()
            case other:
                raise ValueError(other)


def begin_with_empty_pages() -> None:
    browse, browse_next = InternalSession.browse, InternalSession.browse_next
    held_back: list[object] = []

    async def on_browse(session: InternalSession, request: ua.BrowseParameters) -> object:
        held_back.append(await browse(session, request))
        return [ua.BrowseResult(ContinuationPoint=b"held back")]

    async def on_browse_next(session: InternalSession, request: ua.BrowseNextParameters) -> object:
        return held_back.pop() if held_back else await browse_next(session, request)

    InternalSession.browse, InternalSession.browse_next = on_browse, on_browse_next


def security_policies() -> list[Any]:
    names = [
        f"{policy.replace('_', '')}_{mode}"
        for policy in OPTIONS["policies"]
        for mode in OPTIONS["modes"]
        if mode != "None"
    ]
    return [ua.SecurityPolicyType[name] for name in names] + [ua.SecurityPolicyType.NoSecurity] * (
        "None" in OPTIONS["modes"]
    )


async def check_client(certificate: Certificate, description: ua.ApplicationDescription) -> None:
    if not OPTIONS["trusts_clients"]:
        raise ua.UaStatusCodeError(ua.StatusCodes.BadCertificateUntrusted)
    if description.ApplicationUri.encode() not in certificate.public_bytes(Encoding.DER):
        raise ua.UaStatusCodeError(ua.StatusCodes.BadCertificateUriInvalid)


async def main() -> None:
    logging.disable(logging.ERROR)
    station = Station()
    await station.start()
    watching = asyncio.create_task(station.watch())
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await station.answer(json.loads(line))), flush=True)
    watching.cancel()


asyncio.run(main())
