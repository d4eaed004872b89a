"""Parquet from the command line and over HTTP, as DuckDB and Arrow read it."""

import asyncio
import contextlib
import subprocess
from datetime import date

import duckdb
import pyarrow.parquet as pq

from cluster import KVARTER, ROOT, OnCluster
from kvarter import Client, KvarterError
from kvarter.tables import device_table, history_table

GUIDE = (ROOT / "node/docs/guide/sql.md").read_text()
READINGS = """device,time,energy,forwardTemperature,returnTemperature
quay/meter,2026-12-01T10:00:00Z,100,70,40
quay/meter,2026-12-01T11:00:00Z,130,60,40
quay/meter,2026-12-01T12:00:00Z,150,60,40
"""


class Tables(OnCluster):
    nodes = 1

    def export(self, name: str, command: str) -> None:
        with (self.data / name).open("wb") as file:
            subprocess.run([KVARTER, *command.split(), "--parquet"], env=self.environment, stdout=file, check=True)

    def test_the_guides_query_runs_and_a_client_gets_the_same_tables_within_its_rights(self) -> None:
        (self.data / "heat.csv").write_text(READINGS)
        profile = self.data / "anna/client.toml"
        for command in [
            "twin register quay/school --kind building floorArea=2000",
            "twin register quay/meter --kind heat_meter --label use=school building=school",
            "twin register hill/meter --kind heat_meter",
            f"import readings {self.data}/heat.csv",
            "formula put cooling --kind heat_meter forwardTemperature-returnTemperature",
            f"client add anna --out {profile}",
            "role grant reader client:anna --district quay --about-people",
        ]:
            self.assertIsNotNone(self.ask(*command.split()), command)
        self.export(
            "cooling.parquet", "twin history --kind heat_meter cooling --from 2026-12-01 --to 2026-12-02 --by hour"
        )
        self.export("meters.parquet", "twin list --kind heat_meter")
        query = GUIDE.split('```sql title="worst.sql"\n')[1].split("```")[0]
        with contextlib.chdir(self.data):
            [(building, meter, cooling)] = duckdb.sql(query).fetchall()
        self.assertEqual((building, meter), ("quay/school", "quay/meter"))
        self.assertTrue(20 < cooling < 30, cooling)
        asyncio.run(self.check_client(Client.from_profile(profile)))

    async def check_client(self, client: Client) -> None:
        async with client:
            day = {"since": date(2026, 12, 1), "until": date(2026, 12, 2)}
            hours = await history_table(client, kind="heat_meter", attribute="cooling", by="hour", **day)
            self.assertEqual(hours, pq.read_table(self.data / "cooling.parquet"))
            readings = await history_table(client, device="quay/meter", attribute=["energy", "cooling"], **day)
            self.assertEqual(readings["value"].to_pylist(), [100, 130, 150, 30, 20, 20])
            total = await history_table(
                client, kind="heat_meter", attribute="energy", by="day", group="district", **day
            )
            self.assertEqual(total.select(["group_name", "sum"]).to_pylist(), [{"group_name": "quay", "sum": 50}])
            buildings = await device_table(client, kind="building")
            self.assertEqual(buildings["floorArea"].to_pylist(), [2000])
            self.assertEqual(sorted((await device_table(client))["device"].to_pylist()), ["quay/meter", "quay/school"])
            with self.assertRaises(KvarterError) as refused:
                await history_table(client, device="hill/meter")
            self.assertEqual(refused.exception.reason, "NOT_FOUND")
