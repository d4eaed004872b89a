"""History and devices as Arrow tables. They need the extra `tables`, and a client with a token.

A node makes the Parquet file of a table, and this module downloads it from the address of the node's web page.
"""

import asyncio
import json
import ssl
from collections.abc import Mapping, Sequence
from datetime import date
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from urllib.parse import urlencode, urlsplit

import grpc
import pyarrow as pa
import pyarrow.parquet as pq

from kvarter.client import Client, KvarterError
from kvarter.resolver import is_loopback
from kvarter.v1.cluster_admin_pb2 import GetClusterStatusRequest
from kvarter.v1.cluster_admin_pb2_grpc import ClusterAdminStub

Parameter = str | float | date | Sequence[str]

SILENCE_MAX_S = 600.0
"""An export of groups sends nothing until it has read all devices."""


async def history_table(client: Client, *, page: str = "", **parameters: Parameter) -> pa.Table:
    """The table `/history.parquet`, as in `history_table(client, kind="heat_meter", since="30d", by="hour")`.

    `page` replaces the address that the node states for its page. Raises `KvarterError` if the table is not whole.
    """
    return await _table(client, page, "history", parameters)


async def device_table(client: Client, *, page: str = "", **parameters: Parameter) -> pa.Table:
    """The table `/twins.parquet`, as in `device_table(client, kind="building")`."""
    return await _table(client, page, "twins", parameters)


async def _table(client: Client, page: str, name: str, parameters: Mapping[str, Parameter]) -> pa.Table:
    if client.token is None:
        raise ValueError("tables need a profile with a token: `kvarter client add` makes one")
    if not page:
        status = await client.call(lambda node: ClusterAdminStub(node).GetClusterStatus, GetClusterStatusRequest())
        page = status.page_address
    texts = {key: value.isoformat() if isinstance(value, date) else value for key, value in parameters.items()}
    path = f"{urlsplit(page).path.rstrip('/')}/{name}.parquet?{urlencode(texts, doseq=True)}"
    return await asyncio.to_thread(_download, _connection(page, client.authority), path, client.token.current())


def _connection(page: str, authority: bytes) -> HTTPConnection:
    address = urlsplit(page)
    if address.scheme == "https":
        trust = ssl.create_default_context()
        trust.load_verify_locations(cadata=authority.decode())
        return HTTPSConnection(address.netloc, timeout=SILENCE_MAX_S, context=trust)
    if address.scheme == "http" and is_loopback(f"{address.hostname}:{address.port}"):
        return HTTPConnection(address.netloc, timeout=SILENCE_MAX_S)
    raise ValueError(f"the token goes only to HTTPS or to this machine, and the page is at `{page}`: set `page`")


def _download(connection: HTTPConnection, path: str, token: str) -> pa.Table:
    try:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        response = connection.getresponse()
        content = response.read()
    except (OSError, HTTPException) as error:
        message = f"the download from {connection.host} has failed: {error!r}"
        raise KvarterError(grpc.StatusCode.UNAVAILABLE, "", message).for_read() from error
    finally:
        connection.close()
    if response.status == HTTPStatus.OK:
        return pq.read_table(pa.BufferReader(content))
    if "json" not in response.getheader("Content-Type", ""):
        raise KvarterError(grpc.StatusCode.UNKNOWN, "", f"{connection.host} answers {response.status}").for_read()
    refusal = json.loads(content)
    code = grpc.StatusCode.__members__.get(refusal["code"].upper(), grpc.StatusCode.UNKNOWN)
    raise KvarterError(code, refusal.get("reason", ""), refusal["message"]).for_read()
