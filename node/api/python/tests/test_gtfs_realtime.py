"""From a GTFS file and a feed of positions to a departure board, and to feeds that `gtfs-rt-validator` accepts."""

import gzip
import json
import re
import subprocess
import sys
import threading
import time
import urllib.request
import zipfile
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from gtfs_rt_validator.proto.decode import decode
from gtfs_rt_validator.proto.encode import encode
from gtfs_rt_validator.proto.schema_current import SCHEMA

from cluster import KVARTER, WAIT_MAX_S, OnCluster

KEY = "s3cret"
DAY_S = 86_400
RUN_S = 600
LATITUDES = {"DK:Torv/1": 56.15, "7": 56.17, "Ø 3": 56.19}
# Out and back.
ROUTE = ["DK:Torv/1", "7", "Ø 3", "7", "DK:Torv/1"]
TRIPS = ["Tur:1 Ø", "back", "often"]
FEEDS = {"-tu": "trip-updates.pb", "-vp": "vehicle-positions.pb", "-sa": "alerts.pb"}
PLAYBOOK = """name: fire
title: {en: Fire, da: Brand}
signs: [{alarm: burning, needed: 1}]
steps:
  - title: Warn
    warn: {category: Fire, urgency: Immediate, severity: Moderate, certainty: Likely,
           headline: {en: Smoke, da: Røg}, instruction: Keep away.}
"""


class Operator(BaseHTTPRequestHandler):
    """Its trips began 15 minutes ago, which was between 24:00 and 25:00 of the day before in its time zone."""

    start_s = 0
    key = ""
    cancelled = ""

    @classmethod
    def hours_behind_utc(cls) -> int:
        return (cls.start_s // 3600 + 12) % 24 - 12

    @classmethod
    def day(cls) -> str:
        return time.strftime("%Y%m%d", time.gmtime(cls.start_s - 3600 * cls.hours_behind_utc() - DAY_S))

    @classmethod
    def clock(cls, after_s: int) -> str:
        seconds = cls.start_s % 3600 + DAY_S + after_s
        return f"{seconds // 3600}:{seconds // 60 % 60:02}:{seconds % 60:02}"

    @classmethod
    def write_timetable(cls, file: Path) -> None:
        cls.start_s = int(time.time()) - 900
        visits = [f"{cls.clock(n * RUN_S)},{cls.clock(n * RUN_S)},{stop},{n * 5}" for n, stop in enumerate(ROUTE)]
        zone = f"Etc/GMT{cls.hours_behind_utc():+}"
        tables = {
            "agency": ["agency_name,agency_url,agency_timezone", f"Buses,https://example.org,{zone}"],
            "routes": ["route_id,route_short_name,route_type", "R:2,2A,3"],
            "stops": ["stop_id,stop_name,stop_lat,stop_lon", *(f"{k},Stop {k},{v},10.2" for k, v in LATITUDES.items())],
            "trips": ["route_id,service_id,trip_id,trip_headsign,direction_id"]
            + [f"R:2,s,{trip},Torvet,{int(trip == 'back')}" for trip in TRIPS],
            "stop_times": ["trip_id,arrival_time,departure_time,stop_id,stop_sequence"]
            + [f"{trip},{visit}" for trip in TRIPS for visit in visits],
            "frequencies": ["trip_id,start_time,end_time,headway_secs", f"often,{cls.clock(0)},{cls.clock(1200)},600"],
            "calendar_dates": ["service_id,date,exception_type", f"s,{cls.day()},1"],
        }
        with zipfile.ZipFile(file, "w") as archive:
            for name, rows in tables.items():
                archive.writestr(f"{name}.txt", "\n".join(rows))

    @classmethod
    def positions(cls) -> bytes:
        def bus(trip: str, late_s: int, **more: object) -> dict[str, object]:
            latitude = 56.19 - 0.02 * abs(2 - (time.time() - cls.start_s - late_s) / RUN_S)
            return {"trip": {"trip_id": trip}, "position": {"latitude": latitude, "longitude": 10.2}, **more}

        buses = [
            bus("Tur:1 Ø", 840),
            bus("back", -360, vehicle={"id": "7"}, current_stop_sequence=15, timestamp=int(time.time())),
            bus("often", 0),
            bus("often", 600),
            bus("extra", 0),
        ]
        buses[1]["trip"] = {"route_id": "R:2", "direction_id": 1, "start_time": cls.clock(0)}
        entities = [{"id": str(number), "vehicle": vehicle} for number, vehicle in enumerate(buses)]
        return gzip.compress(encode({"header": {"gtfs_realtime_version": "1.0"}, "entity": entities}, SCHEMA))

    @classmethod
    def trip_updates(cls) -> bytes:
        trip = {"trip_id": cls.cancelled, "start_date": cls.day(), "schedule_relationship": 3}
        entities = [{"id": "1", "trip_update": {"trip": trip}}] if cls.cancelled else []
        return encode({"header": {"gtfs_realtime_version": "2.0"}, "entity": entities}, SCHEMA)

    def do_GET(self) -> None:
        is_allowed = self.headers["X-Api-Key"] == self.key and self.headers["Accept"].startswith(
            "application/x-protobuf"
        )
        self.send_response(200 if is_allowed else 401)
        self.end_headers()
        feed = self.trip_updates if self.path == "/updates" else self.positions
        self.wfile.write(feed() if is_allowed else f"{KEY} is not valid yet".encode())

    def log_message(self, *_: object) -> None:
        pass


class GtfsRealtime(OnCluster):
    nodes = 1

    def kvarter(self, line: str, typed: str = "") -> str:
        return subprocess.check_output([KVARTER, *line.split()], env=self.environment, text=True, input=typed)

    def start_logged(self, line: str) -> Path:
        log = self.data / f"{line.split(maxsplit=1)[0]}.log"
        self.start([KVARTER, *line.split()], stderr=self.enterContext(log.open("w")))
        return log

    def get(self, path: str) -> bytes:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(self.portal + path, timeout=WAIT_MAX_S) as response:
            return response.read()

    def entities(self, option: str, field: str) -> list:
        feed = decode(self.get(f"/gtfs-realtime/transit/{FEEDS[option]}"), SCHEMA)
        return [entity.get(field) for entity in feed.get("entity")]

    def visits(self, trip: str) -> list[tuple[str, int]]:
        [update] = [it for it in self.entities("-tu", "trip_update") if it.get("trip").get("trip_id") == trip]
        return [(it.get("stop_id"), it.get("arrival").get("time")) for it in update.get("stop_time_update")]

    def connect(self) -> None:
        """The connector says what it lacks, and goes on when it gets that."""
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), Operator))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        (self.data / "key.txt").write_text(f"X-Api-Key: {KEY}\r\n", encoding="utf-16")
        source = f"--url http://127.0.0.1:{server.server_port}/{KEY}?key={KEY} --header-file {self.data}/key.txt"
        source += f" --trip-updates-url http://127.0.0.1:{server.server_port}/updates"
        log = self.start_logged(f"connect gtfs-realtime {source} --district transit --poll-every 1")
        self.eventually(lambda: "401 Unauthorized" in log.read_text())
        Operator.write_timetable(self.data / "gtfs.zip")
        Operator.key = KEY
        self.eventually(lambda: "run `kvarter import gtfs" in log.read_text())
        self.kvarter(f"import gtfs {self.data}/gtfs.zip --district transit")
        self.eventually(lambda: "the timetable lacks: extra\n" in log.read_text())
        self.assertNotIn(KEY, log.read_text() + self.kvarter("twin get transit/gtfs-realtime --json"))

    def prepare_warning(self) -> None:
        (self.data / "fire.yaml").write_text(PLAYBOOK, encoding="utf-8")
        self.kvarter(f"incident playbook apply {self.data}/fire.yaml")
        self.kvarter("twin register park/bin --kind waste_container --at 56.19,10.2")
        self.kvarter("device park/bin", "status=burning\n")

    def validate(self) -> None:
        command = [Path(sys.executable).with_name("gtfs-rt-validator"), "-gtfs", "gtfs.zip", "--fail-on-error"]
        for option, file in FEEDS.items():
            (self.data / file).write_bytes(self.get(f"/gtfs-realtime/transit/{file}"))
            command += [option, file]
        result = subprocess.run([*command, "--out", "."], cwd=self.data, capture_output=True, text=True, check=False)
        report = self.data / "report.json"
        self.assertEqual(result.returncode, 0, report.read_text() if report.exists() else result.stderr)
        self.assertEqual(json.loads((self.data / "system_errors.json").read_text())["notices"], [])

    def test_bare_positions_become_a_board_and_three_valid_feeds(self) -> None:
        self.prepare_warning()
        log = self.start_logged("portal --listen 127.0.0.1:0 --no-photos")
        self.connect()
        self.eventually(lambda: re.search(r"listening on \S+\n", log.read_text()))
        [self.portal] = re.findall(r"listening on (\S+)", log.read_text())
        self.eventually(lambda: b"14 min late" in self.get("/stops/transit/7?lang=en"))
        self.eventually(lambda: len(self.entities("-tu", "trip_update")) == 4)
        for number, (stop, arrival_s) in enumerate(self.visits("Tur:1 Ø"), 1):
            self.assertEqual(stop, ROUTE[number])
            self.assertAlmostEqual(arrival_s, Operator.start_s + number * RUN_S + 840, delta=30)
        buses = {it.get("vehicle").get("id"): it.get("trip") for it in self.entities("-vp", "vehicle")}
        self.assertEqual((buses["7"].get("trip_id"), buses["7"].get("start_date")), ("back", Operator.day()))
        self.assertEqual({it.get("start_time") for it in buses.values()}, {"", Operator.clock(0), Operator.clock(600)})

        self.eventually(lambda: self.ask("service", "set", "city/public-transport", "automatic"))
        self.eventually(lambda: self.ask("service", "set", "city/operations", "sender=town.example", "exercise=false"))
        self.eventually(lambda: self.ask("incident", "warning", "release", "1", "1", "--dry-run"))
        self.assertEqual(self.entities("-sa", "alert"), [], "nobody has released it")
        self.kvarter("incident warning release 1 1")
        self.eventually(lambda: self.entities("-sa", "alert"))
        [alert] = self.entities("-sa", "alert")
        self.assertEqual([it.get("stop_id") for it in alert.get("informed_entity")], ["Ø 3"])
        self.assertEqual([it.get("text") for it in alert.get("header_text").get("translation")], ["Røg", "Smoke"])

        def has_the_prediction() -> bool:
            stop = json.loads(self.kvarter("twin get transit/7 --json"))
            return str(self.visits("Tur:1 Ø")[0][1]) in json.dumps(stop["desired"])

        self.eventually(has_the_prediction)
        self.assertNotIn("cannot send", (self.data / "connect.log").read_text())
        self.validate()
        self.kvarter("incident warning cancel 1 1")
        self.eventually(lambda: not self.entities("-sa", "alert"))

        Operator.cancelled = "Tur:1 Ø"
        self.eventually(lambda: b"Cancelled" in self.get("/stops/transit/7?lang=en"))
        self.eventually(
            lambda: 3 in [it.get("trip").get("schedule_relationship") for it in self.entities("-tu", "trip_update")]
        )
