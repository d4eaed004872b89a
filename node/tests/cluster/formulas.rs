//! Formulas on a town whose meters come in nightly files, and whose pumps report live.

use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use kvarter_api::v1::Quality;
use kvarter_cluster::Ports;
use kvarter_local::start_logged;
use prost_types::Timestamp;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Child;

use crate::test_harness::{ProcessCluster, kvarter};

const SCHOOL_USE: &str = "sum(use(energy) of heat_meter where building = this)";

struct Town {
    cluster: ProcessCluster,
    folder: PathBuf,
    _connector: Child,
    /// Three days ago, at the begin of an hour.
    start_s: i64,
}

impl Town {
    /// A school with the meters `a` and `b`, and a connector for files that state the use in each hour.
    async fn start(cluster: ProcessCluster) -> Self {
        cluster.register("quay/school", "building").await;
        cluster.command(&["twin", "set", "quay/school", "floorArea=100"]).await;
        for meter in ["quay/a", "quay/b"] {
            cluster.register(meter, "heat_meter").await;
            cluster.command(&["twin", "set", meter, "building=school"]).await;
        }
        let folder = cluster.profile().with_file_name("in");
        fs::create_dir(&folder).unwrap();
        let mut connect = kvarter();
        connect.args(["connect", "files", "--district", "quay", "--name", "heat", "--settle", "100ms"]);
        connect.args(["--per-interval", "--folder"]).arg(&folder).arg("--profile").arg(cluster.profile());
        let connector = start_logged(&mut connect, &folder.with_extension("log")).unwrap();
        let start_s = (Ports::system().clock.now().0 / 1_000_000 / 3_600 - 72) * 3_600;
        Self { cluster, folder, _connector: connector, start_s }
    }

    fn time(&self, hour: i64) -> Timestamp {
        Timestamp { seconds: self.start_s + hour * 3_600, nanos: 0 }
    }

    /// Delivers the use of each meter in the hours that begin at `hours`.
    async fn deliver(
        &self,
        name: &str,
        meters: &[&str],
        hours: std::ops::Range<i64>,
        amount: impl Fn(&str, i64) -> i64,
    ) {
        let mut content = "device,time,energy\n".to_owned();
        for (meter, hour) in meters.iter().flat_map(|meter| hours.clone().map(move |hour| (meter, hour))) {
            writeln!(content, "{meter},{},{}", self.time(hour), amount(meter, hour)).unwrap();
        }
        let path = self.folder.join(name);
        fs::write(path.with_extension("part"), content).unwrap();
        fs::rename(path.with_extension("part"), &path).unwrap();
        self.cluster.eventually("the file is put away", async || (!path.exists()).then_some(())).await;
    }

    /// The results of each hour, as the export has them.
    async fn hours(&self, device: &str, attribute: &str) -> Vec<f64> {
        let since = self.time(0).to_string();
        let csv = self
            .cluster
            .command(&["twin", "history", device, attribute, "--csv", "--by", "hour", "--since", &since])
            .await;
        let column = csv.lines().next().unwrap().split(',').position(|heading| heading.starts_with(attribute)).unwrap();
        csv.lines().skip(1).filter_map(|row| row.split(',').nth(column)?.parse().ok()).collect()
    }
}

async fn shows(cluster: &ProcessCluster, device: &str, attribute: &str, number: f64, quality: Quality) {
    let is_shown = async || {
        let twin = cluster.read(device).await?;
        let shown = twin.reported.iter().find(|reported| reported.attribute == attribute)?;
        let is_uncertain = |quality| quality == Quality::Uncertain;
        (shown.value.as_ref()?.number() == Some(number) && is_uncertain(shown.quality()) == is_uncertain(quality))
            .then_some(())
    };
    cluster.eventually(&format!("{device} has {attribute} = {number}"), is_shown).await;
}

async fn alarms(cluster: &ProcessCluster, rule: &str) -> usize {
    let alarms = cluster.command(&["alarm", "list"]).await;
    alarms.matches(&format!(" {rule}-quay-")).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sum_has_a_past_at_once_and_follows_corrections_moves_and_a_new_leader() {
    let mut town = Town::start(ProcessCluster::start().await).await;
    town.deliver("1.csv", &["a", "b"], 0..4, |meter, hour| if meter == "a" { 10 + hour } else { 100 }).await;
    let cluster = &town.cluster;
    cluster.command(&["formula", "put", "heat", "--kind", "building", SCHOOL_USE]).await;
    cluster.command(&["formula", "put", "perArea", "--kind", "building", "heat / floorArea"]).await;
    cluster
        .command(&["formula", "put", "rest", "--device", "hill/zone", "quay/school.heat - use(quay/b.energy)"])
        .await;
    assert_eq!(town.hours("quay/school", "heat").await, [110.0, 111.0, 112.0, 113.0]);
    assert_eq!(town.hours("quay/school", "perArea").await, [1.1, 1.11, 1.12, 1.13]);
    shows(cluster, "hill/zone", "rest", 13.0, Quality::Good).await;
    let shown = cluster.command(&["twin", "get", "quay/school"]).await;
    assert!(shown.contains(&format!("heat = {SCHOOL_USE}\n  quay/a.energy: 46 kWh at ")), "{shown}");

    town.deliver("2.csv", &["a"], 2..4, |_, _| 20).await;
    assert_eq!(town.hours("quay/school", "heat").await, [110.0, 111.0, 120.0, 120.0]);
    shows(cluster, "quay/school", "heat", 120.0, Quality::Good).await;

    // The meter has belonged to the school until now.
    cluster.register("quay/library", "building").await;
    cluster.command(&["twin", "set", "quay/b", "building=library"]).await;
    cluster.command(&["twin", "move", "quay/school", "--to", "quay/academy", "--yes"]).await;
    assert_eq!(town.hours("quay/academy", "heat").await, [110.0, 111.0, 120.0, 120.0]);
    assert!(town.hours("quay/library", "heat").await.is_empty());
    let is_followed = async || cluster.command(&["formula", "list"]).await.contains("quay/academy.heat").then_some(());
    cluster.eventually("the formula has the new name", is_followed).await;

    let leader = cluster.leader_of("city").await;
    town.cluster.kill(leader).await;
    town.deliver("3.csv", &["a", "b"], 4..6, |_, _| 7).await;
    shows(&town.cluster, "quay/academy", "heat", 14.0, Quality::Good).await;
    shows(&town.cluster, "hill/zone", "rest", 7.0, Quality::Good).await;

    town.cluster.command(&["twin", "erase-readings", "quay/b", "--until", &town.time(2).to_string(), "--yes"]).await;
    assert_eq!(town.hours("quay/academy", "heat").await[..1], [10.0]);
    town.cluster.command(&["twin", "set", "quay/b", "building=library", "--whole-past"]).await;
    assert_eq!(town.hours("quay/library", "heat").await, [100.0, 100.0, 7.0, 7.0]);
    town.cluster.command(&["twin", "set", "quay/library", "floorArea=10"]).await;
    town.cluster.command(&["twin", "retire", "quay/library"]).await;
    assert_eq!(town.hours("quay/library", "perArea").await, [10.0, 10.0, 0.7, 0.7]);
    town.cluster.command(&["formula", "remove", "rest"]).await;
    let is_cleared = async || town.cluster.read("hill/zone").await?.reported.is_empty().then_some(());
    town.cluster.eventually("the result is gone", is_cleared).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn alarms_follow_the_times_of_readings() {
    let town = Town::start(ProcessCluster::single().await).await;
    let cluster = &town.cluster;
    cluster.register("quay/pump", "pump").await;
    let no_flow = ["noFlow", "--kind", "pump", "--alarm", "high", "speed > 0 and flow < 1 for 2s"];
    let unused = ["unused", "--kind", "heat_meter", "--alarm", "low", "use(energy, 24h) = 0"];
    for formula in [&no_flow, &unused] {
        cluster.command(&[&["formula", "put"], &formula[..]].concat()).await;
    }
    let mut pump = cluster.device("quay/pump");
    pump.stdin.as_mut().unwrap().write_all(b"speed=50 flow=0\n").await.unwrap();
    cluster.eventually("the pump has an alarm", async || (alarms(cluster, "no-flow").await == 1).then_some(())).await;

    let is_idle = |meter: &str, hour| meter == "a" && (10..36).contains(&hour);
    town.deliver("1.csv", &["a", "b"], 0..48, |meter, hour| i64::from(!is_idle(meter, hour))).await;
    cluster.eventually("the meter has an alarm", async || (alarms(cluster, "unused").await == 1).then_some(())).await;
    let preview = cluster.json(&[&["formula", "put", "--dry-run", "--json"], &unused[..]].concat()).await;
    assert_eq!([&preview["raised_count"], &preview["checked_count"]], [1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alarm_ends_when_its_device_leaves_the_district_of_the_formula() {
    let cluster = ProcessCluster::single().await;
    cluster.register("quay/pump", "pump").await;
    let put = ["formula", "put", "noFlow", "--kind", "pump", "--district", "quay", "--alarm", "high", "flow < 1"];
    assert!(
        cluster
            .command(&[&put[..], &["--label", "duty=main"]].concat())
            .await
            .contains("no pump in quay has duty=main")
    );
    assert!(!cluster.command(&put).await.contains("no pump"));
    let mut pump = cluster.device("quay/pump");
    pump.stdin.as_mut().unwrap().write_all(b"flow=0\n").await.unwrap();
    let has_state = async |state: &str| {
        let is_so =
            async || (cluster.read("city/no-flow-quay-pump").await?.value("status")?.text()? == state).then_some(());
        cluster.eventually(state, is_so).await;
    };
    has_state("active").await;
    cluster.command(&["twin", "move", "quay/pump", "--to", "hill", "--yes"]).await;
    has_state("cleared").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_result_needs_the_right_to_its_inputs_until_an_admin_releases_it() {
    let town = Town::start(ProcessCluster::single().await).await;
    let cluster = &town.cluster;
    let flats = ["a", "b", "c", "d", "e"];
    for flat in &flats[2..] {
        cluster.register(&format!("quay/{flat}"), "heat_meter").await;
    }
    town.deliver("1.csv", &flats, 0..2, |_, _| 1).await;
    let put = ["formula", "put", "heat", "--device", "quay/zone", "sum(use(energy) of heat_meter)"];
    cluster.command(&put).await;
    shows(cluster, "quay/zone", "heat", 5.0, Quality::Good).await;

    let profile = cluster.profile().with_file_name("planner.toml").display().to_string();
    cluster.command(&["client", "add", "planner", "--out", &profile]).await;
    cluster.command(&["role", "grant", "engineer", "client:planner"]).await;
    let as_planner = async |arguments: &[&str]| {
        let output = kvarter().args(arguments).args(["--profile", &profile]).output().await.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let reads = async || {
        let twin = as_planner(&["twin", "get", "quay/zone", "--json"]).await;
        let history = as_planner(&["twin", "history", "quay/zone", "heat", "--since", "4d"]).await;
        [twin.contains("\"heat\""), history.contains("5 kWh"), as_planner(&["formula", "list"]).await.contains("sum(")]
    };
    assert_eq!(reads().await, [false; 3]);
    assert!(as_planner(&put).await.contains("devices that you may not read"));
    assert!(as_planner(&[&put[..], &["--dry-run"]].concat()).await.contains("devices that you may not read"));

    cluster.command(&["formula", "release", "heat"]).await;
    cluster.eventually("the planner reads the total", async || (reads().await == [true; 3]).then_some(())).await;
    assert!(!as_planner(&["twin", "get", "quay/zone"]).await.contains("quay/a.energy"));
    assert!(as_planner(&["formula", "put", "heat", "--device", "quay/zone", "quay/zone.heat"]).await.contains("cycle"));
    // Invented members would let the planner subtract all but one household.
    cluster.command(&["role", "grant", "engineer", "client:planner", "--district", "hill", "--about-people"]).await;
    for change in [&["twin", "register", "hill/f", "--kind", "heat_meter"][..], &["twin", "retire", "quay/zone"]] {
        let is_refused = async || as_planner(change).await.contains("the released total `heat`").then_some(());
        cluster.eventually("the change is refused", is_refused).await;
    }
    cluster
        .command(&["formula", "put", "heat", "--device", "quay/zone", "sum(use(energy) of heat_meter in quay)"])
        .await;
    assert_eq!(reads().await, [false; 3]);

    cluster.command(&["twin", "retire", "quay/zone"]).await;
    cluster.command(&put).await;
    shows(cluster, "quay/zone", "heat", 5.0, Quality::Good).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_town_with_only_imported_readings_can_release_a_total_and_erase_a_member_at_once() {
    let cluster = ProcessCluster::single().await;
    let run = async |command: &str| cluster.command(&Vec::from_iter(command.split(' '))).await;
    let mut readings = "device,time,energy\n".to_owned();
    for flat in 0..6 {
        cluster.register(&format!("quay/{flat}"), "heat_meter").await;
        writeln!(readings, "quay/{flat},2026-01-01T10:00:00Z,0\nquay/{flat},2026-01-01T11:00:00Z,7").unwrap();
    }
    let file = cluster.profile().with_file_name("readings.csv");
    fs::write(&file, readings).unwrap();
    run(&format!("import readings {}", file.display())).await;
    run("formula put heat --device quay/zone sum(use(energy)\tof\theat_meter)").await;
    run("formula release heat").await;
    run("twin erase-readings quay/0 --all --yes").await;
    let history = run("twin history quay/zone heat --since 2026-01-01 --until 2026-01-02").await;
    assert!(history.contains("42 kWh"), "{history}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_total_marks_an_erased_hour_whose_other_inputs_are_corrected() {
    let town = Town::start(ProcessCluster::single().await).await;
    let cluster = &town.cluster;
    let flats = ["a", "b", "c", "d", "e", "f"];
    for flat in &flats[2..] {
        cluster.register(&format!("quay/{flat}"), "heat_meter").await;
    }
    town.deliver("1.csv", &flats, 0..8, |_, _| 1).await;
    cluster.command(&["formula", "put", "heat", "--device", "quay/zone", "sum(use(energy) of heat_meter)"]).await;
    cluster.command(&["formula", "put", "twice", "--device", "quay/zone", "heat * 2"]).await;
    cluster.command(&["formula", "release", "heat"]).await;
    cluster.command(&["twin", "erase-readings", "quay/a", "--all", "--yes"]).await;
    let estimated = async || {
        let since = town.time(0).to_string();
        let csv = cluster
            .command(&["twin", "history", "quay/zone", "heat", "--csv", "--by", "hour", "--since", &since])
            .await;
        Vec::from_iter(csv.lines().skip(1).take(8).map(|row| row.contains("estimated")))
    };
    assert_eq!(estimated().await, [false; 8]);

    town.deliver("2.csv", &["b"], 4..5, |_, _| 9).await;
    cluster.eventually("the hour has its mark", async || estimated().await[4].then_some(())).await;
    assert_eq!(estimated().await[..3], [false; 3]);
    assert_eq!(town.hours("quay/zone", "heat").await[..8], [6.0; 8]);
    assert_eq!(town.hours("quay/zone", "twice").await[..8], [12.0; 8]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_guards_the_members_of_its_formula_and_trusts_it_only_with_all_inputs() {
    let cluster = ProcessCluster::single().await;
    let run = async |command: &str| cluster.command(&Vec::from_iter(command.split(' '))).await;
    run("twin register quay/pump --kind pump").await;
    let mut gauges = Vec::new();
    for (name, level) in [("quay/a", 1), ("quay/b", 2)] {
        run(&format!("twin register {name} --kind flood_level --label basin=east")).await;
        let gauge = gauges.push_mut(cluster.device(name));
        gauge.stdin.as_mut().unwrap().write_all(format!("currentLevel={level}\n").as_bytes()).await.unwrap();
    }
    let highest =
        "formula put highest --device quay/basin max(currentLevel\tof\tflood_level\twhere\tbasin=east,at\tleast\t50%)";
    run(highest).await;
    run("formula put margin --device quay/basin 3-highest").await;
    let condition = "basin.margin < 1.5 and b.currentLevel - a.currentLevel >= 1";
    cluster
        .command(&["schedule", "put", "quay/drain", "--device", "pump", "--set", "speed=100", "--when", condition])
        .await;
    let has_state = async |state: &str| {
        let is_so =
            async || (cluster.read("quay/schedule-drain").await?.value("state")?.text()? == state).then_some(());
        cluster.eventually(state, is_so).await;
    };
    has_state("on").await;
    run("twin register quay/silent --kind flood_level").await;
    let put =
        ["schedule", "put", "quay/other", "--device", "pump", "--set", "speed=1", "--dry-run", "--json", "--when"];
    let preview = cluster.command(&[&put[..], &["a.currentLevel > silent.currentLevel"]].concat()).await;
    let preview: serde_json::Value = serde_json::from_str(&preview).unwrap();
    let mut warnings = preview["warnings"].as_array().unwrap().iter();
    assert!(warnings.any(|it| it["subject"] == "quay/silent" && it["attribute"] == "currentLevel"), "{preview}");
    run("twin move quay/a --to quay/first --yes").await;
    assert!(run("schedule get quay/drain").await.contains("b.currentLevel - first.currentLevel >= 1"));

    let profile = cluster.profile().with_file_name("planner.toml").display().to_string();
    run(&format!("client add planner --out {profile}")).await;
    run("role grant engineer client:planner").await;
    let is_refused = async |command: &str| {
        let output = kvarter().args(command.split(' ')).args(["--profile", &profile]).output().await.unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.success(), !printed.contains("the schedule `quay/drain`"), "{command}: {printed}");
        !output.status.success()
    };
    run("twin register quay/probe --kind flood_level").await;
    let is_guarded = async || {
        let was_refused = is_refused("twin set quay/probe --label basin=east").await;
        run("twin set quay/probe --label basin=none").await;
        was_refused.then_some(())
    };
    cluster.eventually("the formula lists its schedule", is_guarded).await;
    for command in ["twin register quay/c --kind flood_level", "twin set quay/b --label owner=town"] {
        assert!(!is_refused(command).await, "{command}");
    }
    let edit = highest.replace("max", "min");
    for command in [
        "twin set quay/c --label basin=east",
        "twin set quay/b --label basin=west",
        "twin retire quay/b",
        "twin retire quay/basin",
        &edit,
    ] {
        assert!(is_refused(command).await, "{command}");
    }

    // The total is good with half of its members, but the schedule would not trust one that has never reported.
    run("twin set quay/c --label basin=east").await;
    has_state("handedBack").await;
    run("twin retire quay/c").await;
    has_state("on").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_comparison_counts_a_sub_meter_by_its_label_of_that_time_as_a_sum_does() {
    let town = Town::start(ProcessCluster::single().await).await;
    let cluster = &town.cluster;
    cluster.command(&["twin", "set", "quay/b", "--label", "upstream=a"]).await;
    town.deliver("1.csv", &["a", "b"], 0..48, |meter, _| if meter == "a" { 10 } else { 1 }).await;
    cluster.command(&["twin", "set", "quay/b", "--label", "upstream=elsewhere"]).await;
    cluster.command(&["formula", "put", "heat", "--kind", "building", SCHOOL_USE]).await;
    assert_eq!(town.hours("quay/school", "heat").await, [10.0; 48]);
    let earlier = cluster.read("quay/b").await.unwrap().earlier_references;
    assert!(earlier.iter().any(|it| it.attribute == "upstream" && it.target.ends_with("/a")), "{earlier:?}");
}
