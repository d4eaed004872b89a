//! Publishers to a real PostgreSQL server, with the roles that an enrolment gives them.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use jiff::{SignedDuration, Timestamp};
use kvarter_local::{Signal, start_logged};
use kvarter_testing::Postgres;
use tokio::io::AsyncWriteExt as _;

use super::{Server, Town};
use crate::feed::cursors;
use crate::gap::{cluster_with_short_log, outrun};
use crate::test_harness::ProcessCluster;

const GUIDE: &str = include_str!("../../../docs/guide/sql.md");

/// A cluster with its database.
struct Pair<'a> {
    cluster: &'a ProcessCluster,
    database: &'a Postgres,
}

/// The begin of the hour that was so many hours ago.
fn hours_ago(hours: i64) -> Timestamp {
    Timestamp::from_second(kvarter_kit::time::now().as_second() / 3_600 * 3_600).unwrap()
        - SignedDuration::from_hours(hours)
}

impl Pair<'_> {
    async fn run(&self, line: &str) -> String {
        self.cluster.command(&Vec::from_iter(line.split(' '))).await
    }

    fn query(&self, statements: &str) -> String {
        self.database.query("kvarter", statements).unwrap()
    }

    async fn expect(&self, query: &str, expected: &str) {
        let is_so = async || (self.database.query("kvarter", query).as_deref() == Ok(expected)).then_some(());
        self.cluster.eventually(&format!("`{query}` gives `{expected}`"), is_so).await;
    }

    async fn catch_up(&self) {
        self.expect(&format!("SELECT complete_until > '{}' FROM kvarter.status", kvarter_kit::time::now()), "t").await;
    }

    fn start_publisher(&self, name: &str) -> Server {
        let log = self.cluster.profile().with_file_name(format!("{name}.log"));
        let mut publish =
            self.cluster.program(&["publish", "--name", "sql", "--postgres", &self.database.socket_address()]);
        Server { process: start_logged(&mut publish, &log).unwrap(), log }
    }

    async fn report(&self, device: &str, values: &str) {
        let mut device = self.cluster.device(device);
        device.stdin.take().unwrap().write_all(format!("{values}\n").as_bytes()).await.unwrap();
        assert!(device.wait().await.unwrap().success());
    }

    /// Imports `rows` below `heading`, and returns the id of the import.
    async fn import(&self, heading: &str, rows: &str) -> String {
        let file = self.cluster.file("readings.csv", &format!("device,time,{heading}\n{rows}"));
        self.run(&format!("import readings {file}")).await;
        let request = kvarter_api::v1::ListImportsRequest { parent: "districts/-".to_owned(), id: String::new() };
        self.cluster.client().imports(request).await.unwrap().imports.remove(0).id
    }

    /// Checks that a `column` of `view` has the first figure of the export by hour, up to the last whole hour.
    async fn expect_export(&self, kind: &str, attribute: &str, view: &str, column: &str) {
        self.catch_up().await;
        let (since, until) = (hours_ago(100), hours_ago(0));
        let export = format!(
            "twin history --kind {kind} {attribute} --csv --by hour --time-zone UTC --from {since} --to {until}"
        );
        let query = format!(
            "SELECT device, begin_time::timestamp, {column} FROM kvarter.{view} WHERE attribute = '{attribute}' AND begin_time < '{until}'"
        );
        let figures = |rows: &str, separator| {
            let figure = |row: &str| {
                let cells = Vec::from_iter(row.split(separator));
                Some(format!("{} {:.5}", cells[..2].join(" "), cells[2].parse::<f64>().ok()?))
            };
            BTreeSet::from_iter(rows.lines().filter_map(figure))
        };
        let exported = figures(&self.run(&export).await, ',');
        assert!(!exported.is_empty());
        let stored = figures(&self.query(&query), '|');
        assert!(
            stored == exported,
            "{attribute}: it has {:?} instead of {:?}",
            &stored - &exported,
            &exported - &stored
        );
    }

    async fn expect_heat(&self) {
        self.expect_export("heat_meter", "energy", "use", "amount").await;
        self.expect_export("heat_meter", "cooling", "hourly_means", "mean").await;
        self.expect_export("building", "heatUse", "use", "amount").await;
    }
}

/// Readings of a heat meter at a quarter past each of `hours`, which count from `start`.
fn heat(meter: &str, start: Timestamp, hours: std::ops::Range<i64>, rate: i64) -> String {
    let mut rows = String::new();
    for hour in hours {
        let time = start + SignedDuration::from_mins(hour * 60 + 15);
        writeln!(rows, "{meter},{time},{},{},40", hour * rate, 60 + rate + hour % 3).unwrap();
    }
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_has_what_the_export_has_and_shows_each_reader_only_its_grants() {
    const HEADING: &str = "energy,forwardTemperature,returnTemperature";
    let town = Town::start().await;
    let database = Postgres::start();
    let pair = Pair { cluster: &town.cluster, database: &database };
    pair.run("twin register quay/school --kind building --title O'Neill\"School floorArea=2000").await;
    for meter in ["quay/a", "quay/b"] {
        pair.run(&format!("twin register {meter} --kind heat_meter --label owner=Berg building=school")).await;
    }
    pair.run("twin register quay/pump --kind pump").await;
    pair.run("twin register hill/pump --kind pump").await;
    let start = hours_ago(60);
    pair.import(HEADING, &(heat("quay/a", start, 0..30, 10) + &heat("quay/b", start, 0..30, 3))).await;
    pair.run("formula put cooling --kind heat_meter forwardTemperature-returnTemperature").await;
    pair.run("formula put noFlow --kind pump --alarm high flow<1").await;
    town.write(&[&format!(
        "[publish.sql]\npostgres = '{}'\nuser = 'kvarter'\npassword_file = {:?}\nca = {:?}\n\
        kind = ['heat_meter', 'building', 'pump']\nabout_people = true\nkeep_days = 400",
        database.address(),
        database.file("password"),
        database.file("ca.pem")
    )]);
    town.enrol("--yes").await;
    let _server = town.start_server("kv1");
    pair.expect_export("heat_meter", "energy", "use", "amount").await;

    pair.run("formula put heatUse --kind building sum(use(energy)\tof\theat_meter\twhere\tbuilding=this)").await;
    let wrong = pair.import(HEADING, &heat("quay/a", start, 30..50, 11)).await;
    pair.expect("SELECT count(*) > 0 FROM kvarter.use WHERE attribute = 'heatUse'", "t").await;
    pair.expect_heat().await;
    pair.run(&format!("import undo {wrong}")).await;
    pair.run(&format!("twin erase-readings quay/b --until {} --yes", start + SignedDuration::from_mins(630))).await;
    pair.run("twin move quay/school --to quay/academy --yes").await;
    pair.expect("SELECT count(*) FROM kvarter.readings WHERE attribute = 'cooling'", "49").await;
    pair.expect_heat().await;
    check_erasure_between_rare_readings(&pair, start).await;
    let of_meters = "SELECT meter.device, building.title, \"floorArea\" + 1 FROM kvarter_kinds.heat_meter meter
        JOIN kvarter_kinds.building ON building.device = meter.building WHERE meter.district = 'quay' ORDER BY 1";
    pair.expect(of_meters, "quay/a|O'Neill\"School|2001\nquay/b|O'Neill\"School|2001").await;
    assert_eq!(pair.query("SELECT count(target_id) FROM kvarter.device_references"), "3");

    for flow in [0, 5, 0] {
        pair.report("quay/pump", &format!("flow={flow}")).await;
        let last =
            "SELECT clear_time IS NULL FROM kvarter.alarms WHERE device = 'quay/pump' ORDER BY raise_time DESC LIMIT 1";
        pair.expect(last, if flow == 0 { "t" } else { "f" }).await;
    }
    // An alarm that returns so soon is the same one.
    assert_eq!(pair.query("SELECT count(*), count(description) FROM kvarter.alarms"), "1|1");
    pair.run("twin register quay/order --kind work_order status=open device=pump assignedTo=Berg description=Leak")
        .await;
    pair.expect("SELECT device, status, description FROM kvarter.work_orders", "quay/pump|open|Leak").await;
    pair.expect("SELECT value FROM kvarter.current_values WHERE attribute = 'flow'", "0").await;

    check_grants(&pair);
    let queries =
        GUIDE.split("```sql\nSELECT").skip(1).map(|rest| format!("SELECT{}", rest.split("```").next().unwrap()));
    assert!(queries.inspect(|query| assert_ne!(pair.query(query), "", "{query}")).count() >= 4);

    for meter in ["quay/a", "quay/b"] {
        pair.run(&format!("twin retire {meter}")).await;
    }
    pair.expect("SELECT count(retire_time) FROM kvarter.devices", "2").await;
    pair.run("formula remove cooling").await;
    pair.expect("SELECT count(*) FROM kvarter.readings WHERE attribute = 'cooling'", "0").await;
    pair.run("erase Berg").await;
    // The first thing that a new connection does is to list all devices.
    database.crash();
    database.restart();
    pair.expect("SELECT count(*) FROM kvarter.devices WHERE labels ? 'owner'", "0").await;
    assert!(!database.back_up().contains("Berg"));
    pair.expect_export("heat_meter", "energy", "use", "amount").await;
}

/// The use after an erased span would reveal the erased count.
async fn check_erasure_between_rare_readings(pair: &Pair<'_>, start: Timestamp) {
    const TOTAL: &str = "SELECT round(sum(amount)) FROM kvarter.use WHERE district = 'hill' GROUP BY device";
    pair.run("twin register hill/hut --kind building").await;
    pair.run("twin register hill/rare --kind heat_meter building=hut").await;
    let rows = [(-400, 100), (0, 1_000), (1, 1_001)]
        .map(|(hours, count)| format!("hill/rare,{},{count}\n", start + SignedDuration::from_hours(hours)));
    pair.import("energy", &rows.concat()).await;
    pair.expect(TOTAL, "901\n901").await;
    pair.run(&format!("twin erase-readings hill/rare --until {} --yes", start - SignedDuration::from_hours(350))).await;
    pair.expect(TOTAL, "1\n1").await;
}

fn check_grants(pair: &Pair<'_>) {
    pair.database
        .query("postgres", "CREATE ROLE anna LOGIN; CREATE ROLE curious LOGIN IN ROLE pg_read_all_data")
        .unwrap();
    let relations =
        "SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM pg_class WHERE relkind IN ('r', 'p', 'v')
        AND relnamespace::regnamespace::text LIKE 'kvarter%' AND relname <> 'status'";
    let counts = pair.query(relations).lines().map(|name| format!("(SELECT count(*) FROM {name})")).collect::<Vec<_>>();
    assert!(counts.len() > 20);
    assert_eq!(pair.database.query("curious", &format!("SELECT {}", counts.join(" + "))).as_deref(), Ok("0"));
    let seen = || {
        let query =
            "SELECT string_agg(device, ' ' ORDER BY device), (SELECT count(DISTINCT device) FROM kvarter.readings)
            FROM kvarter.devices";
        pair.database.query("anna", query).unwrap()
    };
    assert_eq!(seen(), "|0");
    assert!(pair.database.query("anna", "TABLE kvarter_store.reading").is_err());
    assert!(pair.database.query("anna", "INSERT INTO kvarter.grants VALUES ('anna', '*')").is_err());
    pair.query("INSERT INTO kvarter.grants VALUES ('anna', 'quay')");
    assert_eq!(seen(), "quay/pump|1");
    pair.query("UPDATE kvarter.grants SET about_people = true");
    assert_eq!(seen(), "quay/a quay/academy quay/b quay/pump|4");
    let undescribed = "SELECT attrelid::regclass, attname FROM pg_attribute JOIN pg_class ON oid = attrelid
        WHERE relkind = 'v' AND relnamespace::regnamespace::text IN ('kvarter', 'kvarter_kinds') AND col_description(oid, attnum) IS NULL";
    assert_eq!(pair.query(undescribed), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_loses_and_doubles_nothing_through_crashes_a_gap_and_restores_of_both_sides() {
    const LEVELS: &str = "SELECT string_agg(value::text, ' ' ORDER BY time) FROM kvarter.readings";
    let mut cluster = cluster_with_short_log().await;
    let database = Postgres::start();
    let pair = Pair { cluster: &cluster, database: &database };
    let building = cluster.register("quay/hall", "building").await;
    cluster.register("quay/pump", "pump").await;
    pair.import("flow", &format!("quay/pump,{},1\n", hours_ago(2_000))).await;
    let wrong = pair.import("flow", &format!("quay/pump,{},2\n", hours_ago(90))).await;
    pair.import("flow", &format!("quay/pump,{},3\n", hours_ago(80))).await;
    let publisher = pair.start_publisher("first");
    pair.expect(LEVELS, "1 2 3").await;
    let early = database.back_up();

    database.crash();
    pair.report("quay/pump", "flow=4").await;
    database.restart();
    pair.expect(LEVELS, "1 2 3 4").await;

    publisher.signal(Signal::KILL);
    let begin = cursors(cluster.client()).await;
    pair.run(&format!("twin erase-readings quay/pump --until {} --yes", hours_ago(1_000))).await;
    pair.run(&format!("import undo {wrong}")).await;
    pair.report("quay/pump", "flow=5").await;
    outrun(&cluster, &building, &begin).await;
    database.restore(&early);
    let publisher = pair.start_publisher("second");
    pair.expect(LEVELS, "3 4 5").await;
    assert!(publisher.log().contains("has missed changes"));
    pair.expect_export("pump", "flow", "hourly_means", "mean").await;
    assert_eq!(
        pair.query(&format!("SELECT count(*) FROM kvarter.hourly_means WHERE begin_time < '{}'", hours_ago(100))),
        "0"
    );

    let backup = tempfile::tempdir().unwrap();
    let backup = backup.path().to_str().unwrap();
    pair.run(&format!("backup {backup} --unencrypted")).await;
    pair.report("quay/pump", "flow=6").await;
    pair.expect(LEVELS, "3 4 5 6").await;
    publisher.signal(Signal::KILL);
    cluster.restore_in_place(backup).await;
    let pair = Pair { cluster: &cluster, database: &database };
    pair.report("quay/pump", "flow=7").await;
    let _publisher = pair.start_publisher("third");
    pair.catch_up().await;
    assert_eq!(pair.query(LEVELS), "3 4 5 6 7");

    let other = ["publish", "--name", "other", "--postgres", &database.socket_address()];
    let refused = cluster.program(&other).output().await.unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("belongs to the publisher `sql`"));
}
