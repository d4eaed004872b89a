"""Clients with a token: what their roles allow, and what happens to their streams when roles and tokens change."""

import asyncio
import json
import tempfile
import tomllib
import unittest
from collections.abc import AsyncIterator
from pathlib import Path

from cluster import ROOT, WAIT_MAX_S, OnCluster
from kvarter import Client, Gateway, KvarterError, Service, Step
from kvarter.blocking import wait, within
from kvarter.text_file import read_text
from kvarter.v1 import access_pb2, access_pb2_grpc, feed_pb2

OWN, FOREIGN = "quay/lamp-1", "school/lamp-1"
STORED = {"dimmingLevel": "STORED"}


class Dimmer(Service):
    kind = "loud_reports"
    period_s = 0.5

    def step(self, step: Step) -> None:
        self.memory["steps"] = self.memory.get("steps", 0) + 1
        step.report(reports=self.memory["steps"])
        step.wish("lamp-1", dimmingLevel=30)


async def next_level(feed: AsyncIterator[feed_pb2.FeedMessage]) -> float:
    async for message in feed:
        for fact in message.facts:
            if fact.attribute_reported.attribute == "dimmingLevel":
                return fact.attribute_reported.value.number
    raise AssertionError("the feed has ended")


class Vendor(OnCluster):
    nodes = 1

    def setUp(self) -> None:
        super().setUp()
        self.vendor = self.data / "vendor.toml"
        self.admin("client", "add", "vendor", "--out", str(self.vendor))
        self.client = Client.from_profile(self.vendor)
        self.addCleanup(lambda: wait(self.client.close()))

    def admin(self, *arguments: str) -> str:
        answer = self.ask(*arguments)
        self.assertIsNotNone(answer, arguments)
        return answer

    def grant(self, role: str, district: str) -> None:
        self.admin("role", "grant", role, "client:vendor", "--district", district)

    def soon(self, work):
        return wait(asyncio.wait_for(work, WAIT_MAX_S))

    def test_a_gateway_registers_and_connects_only_the_devices_of_its_role(self) -> None:
        with self.assertRaisesRegex(KvarterError, "FORBIDDEN: client:vendor has no role"):
            self.soon(self.client.twin(OWN))
        self.admin("twin", "register", FOREIGN, "--kind", "luminaire")
        self.grant("gateway", "quay")
        for is_first_start in (True, False):
            registering = self.client.register(OWN, "luminaire", location=(56.15, 10.21), labels={"vendor": "a"})
            self.assertEqual(self.soon(registering), is_first_start)
        with within(Gateway(self.client, [OWN])) as gateway:
            self.assertEqual(self.soon(gateway.report(OWN, dimmingLevel=40)), STORED)
        with self.assertRaisesRegex(KvarterError, "permission `register`"):
            self.soon(self.client.register("school/lamp-2", "luminaire"))
        with (
            self.assertRaisesRegex(KeyError, "school/devices/lamp-1.*this client's roles"),
            within(Gateway(self.client, [OWN, FOREIGN])),
        ):
            pass

        self.grant("reader", "school")
        with self.assertLogs("kvarter.gateway") as logs, within(Gateway(self.client, [OWN, FOREIGN])) as gateway:
            self.assertEqual(self.soon(gateway.report(FOREIGN, dimmingLevel=1)), {"dimmingLevel": "UNKNOWN_DEVICE"})
            self.assertEqual(self.soon(gateway.report(OWN, dimmingLevel=41)), STORED)
            self.eventually(lambda: logs.output)
        self.assertRegex(logs.output[0], f"{FOREIGN} .*permission `report`")

    def test_streams_outlast_new_roles_and_a_rotation_and_end_with_a_revocation(self) -> None:
        self.admin("twin", "register", OWN, "--kind", "luminaire")
        self.grant("gateway", "quay")
        feed = self.client.feed(["quay"])
        self.soon(anext(feed))
        changes = [
            ("role", "grant", "reader", "client:vendor", "--district", "park"),
            ("client", "rotate", "vendor", "--out", str(self.vendor), "--grace", "0s"),
        ]
        with within(Gateway(self.client, [OWN])) as gateway:
            self.assertEqual(self.soon(gateway.report(OWN, dimmingLevel=0)), STORED)
            self.assertEqual(self.soon(next_level(feed)), 0)
            for level, change in enumerate(changes, 1):
                self.admin(*change)
                outcomes = self.soon(gateway.report(OWN, dimmingLevel=level))
                self.assertIn(outcomes["dimmingLevel"], ("STORED", "ACCEPTED_EARLIER"))
                self.assertEqual(self.soon(next_level(feed)), level)

            self.admin("client", "revoke", "vendor")
            for work in (anext(gateway.orders()), gateway.report(OWN, dimmingLevel=9), next_level(feed)):
                with self.assertRaisesRegex(KvarterError, "UNAUTHENTICATED: the token .*was revoked"):
                    self.soon(work)
        with self.assertRaisesRegex(KvarterError, "UNAUTHENTICATED: the token .*was revoked"):
            self.soon(self.client.twin(OWN))

    def test_a_revoked_gateway_ends_its_hold_before_it_fails(self) -> None:
        self.admin("twin", "register", "quay/pump", "--kind", "pump")
        self.grant("gateway", "quay")
        with within(Gateway(self.client, ["quay/pump"])) as gateway:
            orders = gateway.orders()
            self.soon(gateway.report("quay/pump", flow=1))
            self.admin("twin", "set", "quay/pump", "speed=80", "--for", "15s")
            self.assertEqual(self.soon(anext(orders)).values, {"speed": 80})
            self.admin("client", "revoke", "vendor")
            while not self.soon(anext(orders)).is_released:
                pass
            with self.assertRaisesRegex(KvarterError, "UNAUTHENTICATED"):
                self.soon(anext(orders))

    def test_a_service_runs_until_its_role_is_revoked(self) -> None:
        self.admin("kind", "put", str(ROOT / "node/api/python/examples/loud_reports.yaml"))
        self.admin("twin", "register", OWN, "--kind", "luminaire")
        self.grant("service", "quay")

        def has_stepped() -> bool:
            twin = json.loads(self.ask("twin", "get", "quay/loud-reports", "--json") or "{}")
            return "reports" in twin.get("reported", {})

        async def run() -> None:
            running = asyncio.create_task(Dimmer(self.client, "quay").run())
            await asyncio.to_thread(self.eventually, lambda: running.done() or has_stepped())
            self.assertFalse(running.done(), running)
            await asyncio.to_thread(self.admin, "role", "revoke", "service", "client:vendor")
            await running

        with self.assertRaisesRegex(KvarterError, "FORBIDDEN: client:vendor has no role"):
            self.soon(run())

    def test_the_last_token_stays_in_use_while_its_file_has_none(self) -> None:
        token_file = self.data / tomllib.loads(self.vendor.read_text())["token"]
        token_file.write_text("")
        with self.assertLogs("kvarter.bearer") as logs:
            for _ in range(2):
                asking = self.client.call(
                    lambda node: access_pb2_grpc.AccessServiceStub(node).GetCaller, access_pb2.GetCallerRequest()
                )
                self.assertEqual(self.soon(asking).subject, "client:vendor")
        self.assertEqual(len(logs.output), 1, "it is logged once")


class BadProfiles(unittest.TestCase):
    def test_a_profile_without_a_usable_credential_is_refused_without_showing_the_secret(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "ca.pem").write_text("")
        profile, start = folder / "client.toml", 'endpoints = ["localhost:1"]\nca = "ca.pem"\n'
        profile.write_text(start)
        with self.assertRaisesRegex(ValueError, "needs `token`, or `certificate` and `key`"):
            Client.from_profile(profile)
        profile.write_text(start + 'token = "token"\n')
        for content, cause in (
            (b"", "has no token"),
            (b"secret\nsecret", "has no token"),
            (b"secret\xff", "not UTF-8"),
        ):
            (folder / "token").write_bytes(content)
            with self.assertRaisesRegex(ValueError, cause) as refused:
                Client.from_profile(profile)
            self.assertNotIn("secret", str(refused.exception))

    def test_files_are_read_as_windows_saves_them(self) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "ca.pem"
        for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
            file.write_bytes("\ufeffone\r\n\ufefftwo".encode(encoding))
            self.assertEqual(read_text(file), "one\r\ntwo")

    def test_another_encoding_is_refused_with_its_line_except_in_comments_of_certificates(self) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "client.toml"
        file.write_bytes("one\n# S\u00f8ndre\n".encode("cp1252"))
        with self.assertRaisesRegex(ValueError, "client.toml: line 2: the text is not UTF-8: save it as UTF-8"):
            read_text(file)
        self.assertTrue(read_text(file, is_pem=True).startswith("one\n"))


if __name__ == "__main__":
    unittest.main()
