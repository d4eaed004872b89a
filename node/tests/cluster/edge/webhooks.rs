//! Publishers whose webhook refuses their batches, and those that lose their server, their position or their role.
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{ExtendImportRequest, ImportedReading};
use kvarter_local::start_logged;
use serde_json::Value as Json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::Town;
use super::publishing::{BINS, Bins, levels_of};
use crate::feed::cursors;
use crate::gap::{cluster_with_short_log, outrun};
use crate::test_harness::{ProcessCluster, set, terminate};

/// How long a test watches a publisher that must not send.
const SILENCE: Duration = Duration::from_secs(8);

struct Webhook {
    url: String,
    state: Arc<Mutex<WebhookState>>,
    _serving: JoinSet<()>,
}

#[derive(Default)]
struct WebhookState {
    is_refusing: bool,
    accepted: Vec<Json>,
    refused: Vec<Json>,
    revisions: Vec<Json>,
    /// What it has got as an NGSI-LD broker.
    entities: Vec<Json>,
}

impl Webhook {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let state = Arc::<Mutex<WebhookState>>::default();
        let shared = Arc::clone(&state);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            loop {
                // The publisher may be killed in a request.
                drop(answer(listener.accept().await.unwrap().0, &shared).await);
            }
        });
        Self { url, state, _serving: serving }
    }

    fn set_refusing(&self, is_refusing: bool) {
        self.state.lock().unwrap().is_refusing = is_refusing;
    }

    fn accepted(&self) -> Vec<Json> {
        self.state.lock().unwrap().accepted.clone()
    }

    fn refused(&self) -> Vec<Json> {
        self.state.lock().unwrap().refused.clone()
    }

    fn revisions(&self) -> Vec<Json> {
        self.state.lock().unwrap().revisions.clone()
    }

    /// The total of the intervals that remain when the revisions of one meter are applied in their order.
    fn billed(&self) -> f64 {
        let at = |time: &Json| time.as_str().unwrap().parse::<Timestamp>().unwrap();
        let mut intervals: Vec<Json> = Vec::new();
        for revision in self.revisions() {
            intervals
                .retain(|interval| !(at(&revision["begin"])..at(&revision["end"])).contains(&at(&interval["end"])));
            intervals.extend_from_slice(revision["use"].as_array().unwrap());
        }
        intervals.iter().map(|interval| interval["amount"].as_f64().unwrap()).sum()
    }

    /// Waits for the last of `expected` from each bin, and checks that exactly these levels have come, in their order.
    async fn expect_levels(&self, cluster: &ProcessCluster, expected: impl IntoIterator<Item = u64>) {
        let expected = Vec::from_iter(expected);
        let levels = || Vec::from_iter(levels_of(self.accepted()).into_values());
        let is_complete = || levels().iter().filter(|own| own.last() == expected.last()).count() == BINS.len();
        cluster.eventually(&format!("the levels {expected:?}"), async || is_complete().then_some(())).await;
        assert_eq!(levels(), vec![expected; BINS.len()]);
    }
}

async fn answer(stream: TcpStream, state: &Mutex<WebhookState>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    stream.read_exact(&mut body).await?;
    let body: Json = serde_json::from_slice(&body)?;
    let status = state.lock().unwrap().receive(&body);
    stream.write_all(format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n").as_bytes()).await
}

impl WebhookState {
    /// Returns the status of the answer.
    fn receive(&mut self, body: &Json) -> &'static str {
        if let Some(entities) = body.as_array() {
            self.entities.extend_from_slice(entities);
            return "204 No Content";
        }
        let readings = body["readings"].as_array().unwrap();
        if self.is_refusing {
            self.refused.extend_from_slice(readings);
            return "503 Busy";
        }
        self.accepted.extend_from_slice(readings);
        self.revisions.extend(body["revisions"].as_array().into_iter().flatten().cloned());
        "200 OK"
    }
}

fn distinct(readings: &[Json], field: &str) -> BTreeSet<String> {
    readings.iter().map(|reading| reading[field].as_str().unwrap().to_owned()).collect()
}

/// Delivers the level of `bin-1` in `district` as a connector for files does. It replaces a level of that time.
async fn deliver_level(cluster: &ProcessCluster, district: &str, id: &str, time: Timestamp, level: f64) {
    let readings = vec![ImportedReading {
        device: "bin-1".to_owned(),
        attribute: "fillingLevel".to_owned(),
        observe_time: Some(kvarter_kit::time::to_message(time)),
        value: Some(level.into()),
        replaces: true,
        ..ImportedReading::default()
    }];
    let parent = format!("districts/{district}");
    let connector = format!("{parent}/devices/files");
    let request = ExtendImportRequest { parent, id: id.to_owned(), readings, connector, ..Default::default() };
    cluster.client().extend_import(request).await.unwrap();
}

fn ago(hours: i64) -> Timestamp {
    kvarter_kit::time::now() - SignedDuration::from_hours(hours)
}

fn levels_in(revision: &Json) -> Json {
    revision["values"].as_array().unwrap().iter().map(|it| it["value"].clone()).collect()
}

/// Waits until the twin of the publisher `name` has at least this `number` in `attribute`.
async fn expect_stored(cluster: &ProcessCluster, name: &str, attribute: &str, number: f64) {
    let is_stored = async || {
        let twin = cluster.read(&format!("city/part-{name}")).await?;
        (twin.desired.iter().find(|it| it.attribute == attribute)?.value.as_ref()?.number()? >= number).then_some(())
    };
    cluster.eventually(&format!("`{attribute}` of {name}"), is_stored).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusing_target_raises_an_alarm_delays_no_other_and_gets_its_readings_after_a_failover() {
    let town = Town::start().await;
    let cluster = &town.cluster;
    let bins = Bins::register(cluster).await;
    bins.report(0..1).await;
    let sound = Webhook::start().await;
    let faulty = Webhook::start().await;
    let table = |name: &str, webhook: &Webhook| format!("[publish.{name}]\nwebhook = '{}'", webhook.url);
    town.write(&[&table("sound", &sound), &table("faulty", &faulty)]);
    town.enrol("--yes").await;
    let mut first = town.start_server("kv1");
    sound.expect_levels(cluster, 0..1).await;
    expect_stored(cluster, "faulty", "publishedReadings", BINS.len() as f64).await;

    faulty.set_refusing(true);
    bins.report(1..2).await;
    town.wait_until("a refused batch", || !faulty.refused().is_empty()).await;
    bins.report(2..5).await;
    sound.expect_levels(cluster, 0..5).await;
    let alarms = async || cluster.command(&["alarm", "list", "--json"]).await;
    let with_alarm = async || Some(alarms().await).filter(|listed| listed.contains("part_failing"));
    let alarms = cluster.eventually("the alarm", with_alarm).await;
    assert!(alarms.contains("part-faulty") && alarms.contains("503") && !alarms.contains("part-sound"), "{alarms}");

    // The sound target's last readings are acknowledged, but their position may not be stored yet.
    bins.report(5..7).await;
    sound.expect_levels(cluster, 0..7).await;
    first.process.kill().await.unwrap();
    faulty.set_refusing(false);
    bins.report(7..9).await;
    let _second = town.start_server("kv2");
    sound.expect_levels(cluster, 0..9).await;
    faulty.expect_levels(cluster, 0..9).await;
    assert!(distinct(&faulty.refused(), "id").is_subset(&distinct(&faulty.accepted(), "id")));
    // All kinds of things are selected, and the parts have renewed their leases all the time.
    assert_eq!(Vec::from_iter(distinct(&sound.accepted(), "attribute")), ["fillingLevel"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publisher_reports_a_gap_and_then_repeats_the_current_values() {
    let cluster = &cluster_with_short_log().await;
    let hall = cluster.register("street/hall", "building").await;
    let bins = Bins::register(cluster).await;
    bins.report(0..1).await;
    let webhook = Webhook::start().await;
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("publisher.log");
    let arguments = ["publish", "--name", "levels", "--kind", "waste_container", "--webhook", &webhook.url];
    let publisher = start_logged(&mut cluster.program(&arguments), &log).unwrap();
    expect_stored(cluster, "levels", "publishedReadings", BINS.len() as f64).await;
    assert!(terminate(publisher).await.success());

    bins.report(1..3).await;
    deliver_level(cluster, "street", "old", ago(10 * 24), 0.5).await;
    cluster.command(&["twin", "erase-readings", "street/bin-2", "--until", &ago(20 * 24).to_string(), "--yes"]).await;
    outrun(cluster, &hall, &cursors(cluster.client()).await).await;
    let _publisher = start_logged(&mut cluster.program(&arguments), &log).unwrap();
    expect_stored(cluster, "levels", "gaps", 1.0).await;
    let repeated = || {
        let mut readings = webhook.accepted();
        readings.retain(|reading| reading["type"] == "current" && reading["value"] == 2);
        (distinct(&readings, "device").len() == BINS.len()).then_some(())
    };
    cluster.eventually("the current values", async || repeated()).await;
    assert!(std::fs::read_to_string(&log).unwrap().contains("has missed changes between"));
    let mut resent = webhook.revisions();
    resent.retain(|revision| revision["cause"] == "gap" && revision["attribute"] == "fillingLevel");
    let mut resent = Vec::from_iter(resent.iter().map(|it| levels_in(it).to_string()));
    resent.sort();
    assert_eq!(resent, ["[0,1,2]", "[0,1,2]", "[0.5,0,1,2]"]);
    let mut erased = webhook.revisions();
    erased.retain(|revision| revision["cause"] == "erased");
    assert_eq!(Vec::from_iter(distinct(&erased, "device")), ["street/bin-2"]);

    // The shard of `quay` has kept its log, so only the bins of `street` lack a reading.
    bins.report(3..4).await;
    let has_new = || levels_of(webhook.accepted()).values().all(|levels| levels.last() == Some(&3));
    cluster.eventually("the new levels", async || has_new().then_some(())).await;
    let mut levels = Vec::from_iter(levels_of(webhook.accepted()).into_values());
    levels.sort();
    assert_eq!(levels, [vec![0, 1, 2, 3], vec![0, 2, 3], vec![0, 2, 3]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_billing_system_gets_the_corrected_use_of_a_personal_meter_and_the_undo_of_the_correction() {
    let town = Town::start().await;
    let cluster = &town.cluster;
    cluster.register("street/home", "heat_meter").await;
    let webhook = Webhook::start().await;
    town.write(&[&format!(
        "[publish.billing]\nwebhook = '{}'\nkind = ['heat_meter']\nabout_people = true",
        webhook.url
    )]);
    town.enrol("--yes").await;
    let server = town.start_server("kv1");
    town.wait_until("the publisher", || server.log().contains("has sent the current values")).await;
    let folder = town.path("in");
    std::fs::create_dir(&folder).unwrap();
    let options = "connect files --district street --name heat --settle 200ms --per-interval --interval-length 1d";
    let mut connect = cluster.program(&Vec::from_iter(options.split(' ').chain(["--time-zone", "UTC"])));
    let _connector = start_logged(connect.arg("--folder").arg(&folder), &town.path("files.log")).unwrap();

    let now = kvarter_kit::time::now();
    let deliver = |name: &str, days_ago: &[i64], amount: u32| {
        let day = |ago: &i64| (now - SignedDuration::from_hours(24 * ago)).strftime("%F");
        let rows = Vec::from_iter(days_ago.iter().map(|ago| format!("home,{}T00:00:00Z,{amount}\n", day(ago))));
        std::fs::write(town.path(name), format!("device,time,energy\n{}", rows.concat())).unwrap();
        std::fs::rename(town.path(name), folder.join(name)).unwrap();
    };
    let expect_billed = async |total: f64| {
        town.wait_until(&format!("a bill of {total}"), || (webhook.billed() - total).abs() < 1e-9).await;
    };
    deliver("first.csv", &[5, 4, 3], 100);
    expect_billed(300.0).await;
    let readings = webhook.accepted();
    deliver("correction.csv", &[4], 40);
    expect_billed(240.0).await;
    assert_eq!(webhook.accepted(), readings, "a correction is no reading");

    let id = async || {
        let mut names = std::fs::read_dir(folder.join("done")).ok()?.flatten().map(|file| file.file_name());
        names.find_map(|name| Some(name.to_str()?.strip_prefix("correction.")?.strip_suffix(".csv")?.to_owned()))
    };
    cluster.command(&["import", "undo", &cluster.eventually("the delivery's id", id).await]).await;
    expect_billed(300.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_mqtt_broker_gets_revisions_and_an_ngsi_ld_broker_only_current_values() {
    let town = Town::start().await;
    let cluster = &town.cluster;
    cluster.register("street/bin-1", "waste_container").await;
    let platform = Webhook::start().await;
    let _recorder = town.broker.record("kvarter-revisions/street/bin-1/fillingLevel", &town.path("recording"));
    town.wait_until("the recorder", || town.broker.logged("Sending SUBACK to recorder") > 0).await;
    town.write(&[
        &format!("[publish.levels]\nbroker = '{}'", town.broker.url),
        &format!("[publish.platform]\nngsi_ld = '{}'", platform.url),
    ]);
    town.enrol("--yes").await;
    let server = town.start_server("kv1");
    town.wait_until("the publishers", || server.log().matches("has sent the current values").count() == 2).await;
    // The first two levels are from different days, and their times are whole seconds.
    let earlier = Timestamp::from_second(ago(27).as_second()).unwrap();
    let expect_revised = async |cause: &str, level: f64| {
        let at = |time: &Json| time.as_str().unwrap().parse::<Timestamp>().unwrap();
        // Revisions of other times may follow in any order.
        let last = || {
            let recording = std::fs::read_to_string(town.path("recording")).ok()?;
            let mut revisions = recording.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
            revisions.rfind(|it| at(&it["begin"]) <= earlier && earlier < at(&it["end"]))
        };
        // Changes that follow each other within a second may share one revision, which then has later levels too.
        let is_expected = |it: Json| it["cause"] == cause && levels_in(&it)[0] == level;
        town.wait_until(&format!("the revision to {level}"), || last().is_some_and(is_expected)).await;
    };
    let shown = || {
        let state = platform.state.lock().unwrap();
        Vec::from_iter(state.entities.iter().map(|entity| entity["fillingLevel"]["value"].as_f64().unwrap()))
    };

    deliver_level(cluster, "street", "first", earlier, 0.125).await;
    town.wait_until("the first level", || shown() == [0.125]).await;
    deliver_level(cluster, "street", "second", ago(2), 0.25).await;
    town.wait_until("the second level", || shown().contains(&0.25)).await;
    deliver_level(cluster, "street", "correction", earlier, 0.75).await;
    expect_revised("replaced", 0.75).await;
    cluster.command(&["import", "undo", "correction"]).await;
    expect_revised("undone", 0.125).await;
    deliver_level(cluster, "street", "third", ago(1), 0.5).await;
    town.wait_until("the third level", || shown().contains(&0.5)).await;
    assert_eq!(shown(), [0.125, 0.25, 0.5]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_approval_for_personal_devices_follows_a_merge_and_ends_with_a_move_except_for_erasures() {
    let town = Town::start().await;
    let cluster = &town.cluster;
    let run = async |line: &str| cluster.command(&Vec::from_iter(line.split(' '))).await;
    let report = async |name: &str, energy: u32| {
        let mut meter = cluster.device(name);
        meter.stdin.take().unwrap().write_all(format!("energy={energy}\n").as_bytes()).await.unwrap();
        assert!(meter.wait().await.unwrap().success());
    };
    for name in ["north/home", "quay/neighbour"] {
        cluster.register(name, "heat_meter").await;
    }
    let webhook = Webhook::start().await;
    let selection = "district = ['north']\nkind = ['heat_meter']\nabout_people = true";
    town.write(&[&format!("[publish.billing]\nwebhook = '{}'\n{selection}", webhook.url)]);
    town.enrol("--yes").await;
    let server = town.start_server("kv1");
    town.wait_until("the publisher", || server.log().contains("has sent the current values")).await;

    let merge = run("twin move --district north --to quay --dry-run").await;
    assert!(!merge.contains("discloser"), "{merge}");
    run("twin move --district north --to quay --yes").await;
    report("quay/neighbour", 5).await;
    report("quay/home", 7).await;
    town.wait_until("the count", || !webhook.accepted().is_empty()).await;
    let erase = async |until: Timestamp| run(&format!("twin erase-readings quay/home --until {until} --yes")).await;
    // The count is the neighbour of this span, which only the right to its history shows.
    erase(ago(1)).await;
    town.wait_until("the neighbour", || webhook.revisions().iter().any(|it| levels_in(it) == Json::from([7]))).await;

    run("twin move quay/home --to hill --yes").await;
    report("hill/home", 9).await;
    run("twin erase-readings hill/home --all --yes").await;
    let is_withdrawn = |it: &Json| it["attribute"] == "energy" && it["values"] == Json::Array(Vec::new());
    town.wait_until("the withdrawal", || webhook.revisions().iter().any(is_withdrawn)).await;
    let named = distinct(&[webhook.accepted(), webhook.revisions()].concat(), "device");
    assert_eq!(Vec::from_iter(named), ["quay/home"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publisher_waits_until_a_restore_is_confirmed_and_counts_it_as_one_gap() {
    let place = tempfile::tempdir().unwrap();
    let to = place.path().to_str().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("publisher.log");
    let webhook = Webhook::start().await;
    let arguments = ["publish", "--name", "levels", "--kind", "waste_container", "--webhook", &webhook.url];
    let cluster = ProcessCluster::start().await;
    let bins = Bins::register(&cluster).await;
    bins.report(0..1).await;
    let publisher = start_logged(&mut cluster.program(&arguments), &log).unwrap();
    expect_stored(&cluster, "levels", "publishedReadings", BINS.len() as f64).await;
    assert!(terminate(publisher).await.success());
    cluster.command(&["backup", to, "--unencrypted"]).await;
    drop((bins, cluster));
    let sent = webhook.accepted().len();

    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "restore_from", to);
    })
    .await;
    let publisher = start_logged(&mut cluster.program(&arguments), &log).unwrap();
    let is_waiting = || std::fs::read_to_string(&log).unwrap().contains("waits for `kvarter restore confirm`");
    cluster.eventually("the publisher's warning", async || is_waiting().then_some(())).await;
    sleep(SILENCE).await;
    assert_eq!(webhook.accepted().len(), sent);

    cluster.command(&["restore", "confirm"]).await;
    expect_stored(&cluster, "levels", "publishedReadings", (sent + BINS.len()) as f64).await;
    assert!(terminate(publisher).await.success());
    let twin = cluster.read("city/part-levels").await.unwrap();
    let gaps = twin.desired.iter().find(|it| it.attribute == "gaps").unwrap();
    assert_eq!(gaps.value.as_ref().unwrap().number(), Some(1.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_role_stops_a_publisher_whose_queue_is_full() {
    let town = Town::start().await;
    let cluster = &town.cluster;
    let bins = Bins::register(cluster).await;
    bins.report(0..1).await;
    let webhook = Webhook::start().await;
    let selection = "kind = ['waste_container']\nabout_people = true";
    town.write(&[&format!("[publish.billing]\nwebhook = '{}'\n{selection}", webhook.url)]);
    town.enrol("--yes").await;
    let server = town.start_server("kv1");
    webhook.expect_levels(cluster, 0..1).await;

    webhook.set_refusing(true);
    let sent = webhook.accepted().len();
    bins.report(1..2).await;
    town.wait_until("a refused batch", || !webhook.refused().is_empty()).await;
    // These 4,500 readings are more than the queue holds.
    for _round in 0..15 {
        bins.report_hundred().await;
    }
    cluster.command(&["role", "revoke", "discloser", "client:edge-billing"]).await;
    town.wait_until("the missing role", || server.log().contains("data about people need the role")).await;
    webhook.set_refusing(false);
    sleep(SILENCE).await;
    assert_eq!(webhook.accepted().len(), sent);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publisher_that_lags_behind_an_erasure_neither_sends_nor_keeps_the_erased_data() {
    const ANNA: &str = "anna.holm@example.org";
    const HER_BIN: &str = "street/bin-9";
    let town = Town::start().await;
    let cluster = &town.cluster;
    let bins = Bins::register(cluster).await;
    bins.report(0..1).await;
    let billing = Webhook::start().await;
    let platform = Webhook::start().await;
    let about_people = "kind = ['waste_container']\nabout_people = true";
    town.write(&[
        &format!("[publish.billing]\nwebhook = '{}'\n{about_people}", billing.url),
        &format!("[publish.platform]\nwebhook = '{}'", platform.url),
    ]);
    town.enrol("--yes").await;
    let server = town.start_server("kv1");
    let webhooks = [&billing, &platform];
    for webhook in webhooks {
        webhook.expect_levels(cluster, 0..1).await;
        webhook.set_refusing(true);
    }
    bins.report(1..2).await;
    town.wait_until("the refused batches", || webhooks.iter().all(|webhook| !webhook.refused().is_empty())).await;

    cluster
        .command(&["twin", "register", "street/order-1", "--kind", "work_order", &format!("assignedTo={ANNA}")])
        .await;
    let label = format!("owner={ANNA}");
    cluster.command(&["twin", "register", HER_BIN, "--kind", "waste_container", "--label", &label]).await;
    let mut her_bin = cluster.device(HER_BIN);
    her_bin.stdin.take().unwrap().write_all(b"fillingLevel=50\n").await.unwrap();
    assert!(her_bin.wait().await.unwrap().success());
    cluster.command(&["twin", "retire", HER_BIN, "--yes"]).await;
    let erasure = cluster.command(&["erase", ANNA]).await;
    assert!(erasure.contains("assignedTo") && erasure.contains("label:owner"), "{erasure}");

    let alarms = async || cluster.command(&["alarm", "list", "--json"]).await;
    let with_alarm = async || Some(alarms().await).filter(|listed| listed.contains("part-billing"));
    let mut texts = vec![cluster.eventually("the alarm", with_alarm).await];
    texts.push(cluster.twin("city/part-billing").await.to_string());
    for webhook in webhooks {
        webhook.set_refusing(false);
        // An erasure removes no readings, so the last one of her bin still arrives.
        town.wait_until("the level of her bin", || distinct(&webhook.accepted(), "device").contains(HER_BIN)).await;
        texts.push(Json::from([webhook.accepted(), webhook.refused()].concat()).to_string());
    }
    texts.push(server.log());
    for text in texts {
        assert!(!text.contains(ANNA), "{text}");
    }

    // No option or role lets a publisher select the records, which have the personal values.
    let of_records =
        ["publish", "--name", "orders", "--kind", "work_order", "--about-people", "--webhook", &billing.url];
    let refusal = cluster.program(&of_records).output().await.unwrap();
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("only devices have readings"), "{refusal:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_changes_neither_the_devices_of_a_publisher_nor_those_of_a_saved_view() {
    let cluster = &ProcessCluster::single().await;
    let run = async |line: &str| cluster.command(&Vec::from_iter(line.split(' '))).await;
    for district in ["north", "quay"] {
        cluster.register(&format!("{district}/meter-of-{district}"), "heat_meter").await;
        cluster.register(&format!("{district}/bin-of-{district}"), "waste_container").await;
        run(&format!("compare save {district} --title {district} --rows devices --district {district}")).await;
    }
    let webhook = Webhook::start().await;
    let dir = tempfile::tempdir().unwrap();
    let arguments = ["publish", "--name", "levels", "--district", "north", "--webhook", &webhook.url];
    let _publisher = start_logged(&mut cluster.program(&arguments), &dir.path().join("publisher.log")).unwrap();
    expect_stored(cluster, "levels", "completeUntil", 1.0).await;

    run("twin move --district north --to quay --yes").await;
    for name in ["quay/bin-of-quay", "quay/bin-of-north"] {
        let mut bin = cluster.device(name);
        bin.stdin.take().unwrap().write_all(b"fillingLevel=1\n").await.unwrap();
        assert!(bin.wait().await.unwrap().success());
    }
    let devices = async || Some(distinct(&webhook.accepted(), "device")).filter(|devices| !devices.is_empty());
    assert_eq!(Vec::from_iter(cluster.eventually("a reading", devices).await), ["quay/bin-of-north"]);
    for (view, other) in [("north", "quay"), ("quay", "north")] {
        let table = run(&format!("compare show {view} --json")).await;
        assert!(
            table.contains(&format!("meter-of-{view}")) && !table.contains(&format!("meter-of-{other}")),
            "{table}"
        );
    }
}
