"""A node has to prove that it is the one that is called."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import grpc

from cluster import KVARTER
from kvarter import Client, KvarterError

HOST = "127.0.0.2"
"""Of this machine, and in no certificate."""
LAMP = "yard/lamp"


class Names(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        made = [KVARTER, "certs", str(directory), "--node", "kv1.example", "--client", "operator"]
        subprocess.run(made, check=True, capture_output=True)
        ca, certificate, key = (
            (directory / "nodes/kv1" / name).read_bytes() for name in ("ca.pem", "node.pem", "node.key")
        )
        node = grpc.aio.server()
        credentials = grpc.ssl_server_credentials([(key, certificate)], ca, require_client_auth=True)
        self.address = f"{HOST}:{node.add_secure_port(f'{HOST}:0', credentials)}"
        await node.start()
        self.addAsyncCleanup(node.stop, None)
        self.profile = directory / "clients/operator/client.toml"

    async def ask(self, **profile: str) -> KvarterError:
        """What a client says of the node, which knows no method."""
        files = {"ca": "ca.pem", "certificate": "client.pem", "key": "client.key"}
        lines = [f'{name} = "{value}"' for name, value in (files | profile).items()]
        self.profile.write_text("\n".join([f'endpoints = ["{self.address}"]', *lines]))
        async with Client.from_profile(self.profile) as client:
            with self.assertRaises(KvarterError) as refused:
                await client.twin(LAMP)
        return refused.exception

    async def test_a_certificate_carries_the_address_or_the_name_that_is_set(self) -> None:
        with self.assertLogs("kvarter.client", "WARNING") as logs:
            for profile in ({}, {"server_name": "kv2.example"}, {"domain": "kv2.example"}):
                error = await self.ask(**profile)
                self.assertEqual(error.code, grpc.StatusCode.UNAVAILABLE)
                self.assertTrue(error.is_certainly_not_applied)
                self.assertIn(self.address, str(error))
                self.assertIn("`server_name`", str(error))
        self.assertEqual(len(logs.output), 1, "it is logged once")
        for name in ("server_name", "domain"):
            self.assertEqual((await self.ask(**{name: "kv1.example"})).code, grpc.StatusCode.UNIMPLEMENTED)


if __name__ == "__main__":
    unittest.main()
