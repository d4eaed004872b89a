"""Publishes data sets in an empty cluster, and reads them from its portal with others' programs. See .ci/open-data."""

import json
import os
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode, urlsplit
from urllib.request import Request, urlopen

import frictionless
import ngsildclient
from ckanext.dcat.processors import RDFParser

PROGRAM = os.environ.get("KVARTER", "target/debug/kvarter")
TIMEOUT_S = 180
AUTHORITY = "http://publications.europa.eu/resource/authority"
TITLE = 'Bins "Å" <b> \\ .'
BIN = "urn:ngsi-ld:WasteContainer:centre:bin-"


def until(condition: Callable[[], object]) -> None:
    end = time.monotonic() + TIMEOUT_S
    while time.monotonic() < end:
        with suppress(OSError, ValueError):
            if condition():
                return
        time.sleep(0.5)
    assert condition(), f"not within {TIMEOUT_S} s"


class OpenData(unittest.TestCase):
    home: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.home = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        command = [PROGRAM, "dev", "--idle", "--nodes=1", "--shards=1", f"--data={cls.home}"]
        environment = {**os.environ, "KVARTER_NODE__DISK__FREE_MIN_PERCENT": "0"}
        cluster = cls.enterClassContext(subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL))
        cls.addClassCleanup(cluster.terminate)
        until(lambda: cls.get("/data/catalog.ttl"))
        # The last level is out of range.
        for number, level in enumerate([0.2, 0.9, 7], 1):
            cls.call(f"twin register centre/bin-{number} --kind waste_container --at 56.1{number},10.2")
            cls.call(f"device centre/bin-{number}", lines=f"fillingLevel={level} temperature=12\n")
        cls.call("twin register centre/charger --kind ev_charger")
        cls.publish("charging --kind ev_charger")
        cls.publish("indicators --kind city_figures")
        cls.publish("bins --kind waste_container --attribute fillingLevel")
        until(lambda: len(cls.bins(q="fillingLevel")) == 2)

    @classmethod
    def call(cls, words: str, *more: str, lines: str = "") -> None:
        command = [PROGRAM, *words.split(), *more, f"--profile={cls.home}/client.toml"]
        subprocess.run(command, input=lines, text=True, check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S)

    @classmethod
    def publish(cls, what: str) -> None:
        terms = "--licence CC-BY-4.0 --contact data@town.example --interval 1h --theme ENVI --description Levels"
        cls.call(f"data publish {what} {terms}", "--title", TITLE, "--publisher", "Ærø Kommune")

    @classmethod
    def url(cls, path: str = "") -> str:
        return (cls.home / "portal.url").read_text().strip() + path

    @classmethod
    def get(cls, path: str, **headers: str) -> bytes:
        with urlopen(Request(cls.url(path), headers=headers), timeout=TIMEOUT_S) as response:  # noqa: S310
            return bytes(response.read())

    @classmethod
    def bins(cls, **query: str) -> list[int]:
        found = json.loads(cls.get(f"/ngsi-ld/v1/entities?type=WasteContainer&{urlencode(query)}"))
        return [int(entity["id"].removeprefix(BIN)) for entity in found]

    def harvest(self, extension: str, syntax: str) -> list[dict[str, Any]]:
        parser = RDFParser(profiles=["euro_dcat_ap_3"])
        parser.parse(self.get(f"/data/catalog.{extension}").decode(), _format=syntax)
        return [{**one, **{extra["key"]: extra["value"] for extra in one["extras"]}} for one in parser.datasets()]

    def test_ckan_reads_each_field_of_both_forms(self) -> None:
        expected = {
            "title": TITLE,
            "notes": "Levels",
            "publisher_name": "Ærø Kommune",
            "contact_email": "data@town.example",
            "theme": json.dumps([f"{AUTHORITY}/data-theme/ENVI"]),
            "frequency": f"{AUTHORITY}/frequency/HOURLY",
            "access_rights": f"{AUTHORITY}/access-right/PUBLIC",
        }
        sets = self.harvest("ttl", "turtle") + self.harvest("jsonld", "json-ld")
        self.assertEqual(len(sets), 6)
        for one in sets:
            self.assertEqual({field: one.get(field) for field in expected}, expected)
            for field in ("url", "identifier", "issued", "tags", "resources"):
                self.assertTrue(one.get(field), field)
            for resource in one["resources"]:
                for field in ("name", "description", "download_url", "license", "format", "mimetype"):
                    self.assertTrue(resource.get(field), field)

    def test_each_csv_file_of_the_catalog_fits_its_schema(self) -> None:
        files = [file for one in self.harvest("ttl", "turtle") for file in one["resources"] if "conforms_to" in file]
        self.assertEqual(len(files), 6)
        for file in files:
            self.validate(urlsplit(file["url"]).path, urlsplit(json.loads(file["conforms_to"])[0]).path)

    def validate(self, table: str, schema: str) -> None:
        # The portal collects history in the background.
        until(lambda: self.get(table))
        fields = frictionless.Schema.from_descriptor(json.loads(self.get(schema)))
        report = frictionless.Resource(self.get(table), format="csv", schema=fields).validate()
        self.assertEqual(report.flatten(["message"]), [], table)

    def test_a_client_of_ngsi_ld_gets_only_what_is_published_and_good(self) -> None:
        address = urlsplit(self.url())
        client = ngsildclient.Client(address.hostname, address.port, verbose=False)
        self.assertEqual(client.types.list(), ["CityFigures", "WasteContainer"])
        self.assertEqual(client.count(type="WasteContainer"), 3)
        [full] = client.query(type="WasteContainer", q="fillingLevel>0.8")
        self.assertEqual(full.to_dict()["fillingLevel"]["value"], 0.9)
        self.assertEqual(set(client.get(f"{BIN}3").to_dict()), {"@context", "id", "type", "location"})
        self.assertEqual(self.bins(q="temperature"), [])

    def test_entities_are_found_by_area_and_in_pages(self) -> None:
        self.assertEqual(
            self.bins(georel="near;maxDistance==1200", geometry="Point", coordinates="[10.2,56.11]"), [1, 2]
        )
        triangle = "[[[10,56.125],[10.4,56.125],[10.2,57],[10,56.125]]]"
        self.assertEqual(self.bins(georel="within", geometry="Polygon", coordinates=triangle), [3])
        self.assertEqual(self.bins(limit="1", offset="1"), [2])
        simple = json.loads(self.get(f"/ngsi-ld/v1/entities/{BIN}1?options=keyValues&attrs=fillingLevel"))
        self.assertEqual(simple, {"id": f"{BIN}1", "type": "WasteContainer", "fillingLevel": 0.2})

    def test_what_ngsi_ld_cannot_answer_is_refused(self) -> None:
        refusals = {
            "entities": "BadRequestData",
            "entities?type=WasteContainer&idPattern=1": "BadRequestData",
            "entities?type=WasteContainer&georel=within": "BadRequestData",
            "entities?type=WasteContainer&limit=1001": "TooManyResults",
            "entities/urn:ngsi-ld:EvCharger:centre:charger": "ResourceNotFound",
            "subscriptions": "OperationNotSupported",
        }
        for path, error in refusals.items():
            with self.assertRaises(HTTPError, msg=path) as refused:
                self.get(f"/ngsi-ld/v1/{path}")
            self.assertEqual(json.load(refused.exception)["type"], f"https://uri.etsi.org/ngsi-ld/errors/{error}")


if __name__ == "__main__":
    unittest.main()
