//! A utility's nightly files reach a town through a folder: once each, whatever happens to them or to the connector.
mod bad_files;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::path::PathBuf;

use kvarter_api::DeviceName;
use kvarter_api::v1::Device;
use kvarter_cluster::Ports;
use kvarter_local::start_logged;
use prost_types::Timestamp;
use serde_json::Value as Json;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use super::peer::{CONNECTOR_LOG, read_log};
use crate::test_harness::{ProcessCluster, kvarter};

const METERS: i64 = 300;
/// The hours in one file. A few are enough, and keep the test quick.
const HOURS: i64 = 4;
const VALUES: i64 = METERS * HOURS;
const CONNECTOR: &str = "schools/heat";

struct Town {
    cluster: ProcessCluster,
    dir: TempDir,
    /// The time of the first value in the first file.
    start_s: i64,
}

impl Town {
    /// The connector gets the roles that `kvarter edge enrol` would give it.
    async fn start() -> Self {
        let cluster = ProcessCluster::single().await;
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("in")).unwrap();
        let meter = |number| Device {
            name: DeviceName::new("schools", &format!("meter-{number}")).unwrap().to_string(),
            kind: "heat_meter".to_owned(),
            ..Device::default()
        };
        cluster.client().register((0..METERS).map(meter).collect()).await.unwrap();
        cluster.command(&["client", "add", "heat", "--out", dir.path().join("client.toml").to_str().unwrap()]).await;
        for role in ["gateway", "files"] {
            cluster.command(&["role", "grant", role, "client:heat", "--district", "schools", "--about-people"]).await;
        }
        let now_s = Ports::system().clock.now().0 / 1_000_000;
        Self { cluster, dir, start_s: (now_s / 3_600 - 24) * 3_600 }
    }

    fn connect(&self, options: &[&str]) -> Child {
        self.connect_with(kvarter(), options)
    }

    fn connect_with(&self, mut command: Command, options: &[&str]) -> Child {
        command.args(["connect", "files", "--district", "schools", "--name", "heat", "--settle", "100ms"]);
        command.arg("--folder").arg(self.path("")).arg("--profile").arg(self.dir.path().join("client.toml"));
        start_logged(command.args(options), &self.dir.path().join(CONNECTOR_LOG)).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join("in").join(name)
    }

    fn time(&self, hour: i64) -> Timestamp {
        Timestamp { seconds: self.start_s + hour * 3_600, nanos: 0 }
    }

    /// Each meter starts at 1,000 kWh, and counts 10 kWh an hour.
    fn night(&self, night: i64) -> String {
        let mut content = "device,time,energy (kWh)\n".to_owned();
        for meter in 0..METERS {
            for hour in night * HOURS..(night + 1) * HOURS {
                writeln!(content, "meter-{meter},{},{}", self.time(hour), 1_000 + 10 * hour).unwrap();
            }
        }
        content
    }

    fn upload(&self, name: &str, content: &str) {
        fs::write(self.path("upload.part"), content).unwrap();
        fs::rename(self.path("upload.part"), self.path(name)).unwrap();
    }

    /// Uploads a file, and waits until the connector has put it away.
    async fn deliver(&self, name: &str, content: &str) {
        self.upload(name, content);
        self.wait(&format!("{name} is put away"), async || !self.path(name).exists()).await;
    }

    /// Moves a file from `done/` into the folder, and waits until the connector has put it away again.
    async fn move_back(&self, name: &str, new_name: &str) {
        fs::rename(self.path(&format!("done/{name}")), self.path(new_name)).unwrap();
        self.wait(&format!("{new_name} is put away"), async || !self.path(new_name).exists()).await;
    }

    async fn listed(&self, command: &str) -> Vec<Json> {
        let lines = self.cluster.command(&Vec::from_iter(command.split(' '))).await;
        lines.lines().map(|line| line.parse().unwrap()).collect()
    }

    async fn deliveries(&self) -> Vec<Json> {
        self.listed("import deliveries --json").await
    }

    async fn delivery(&self, file: &str) -> Json {
        self.deliveries().await.into_iter().find(|delivery| delivery["file"] == file).expect(file)
    }

    async fn shows_energy(&self, meter: &str, expected: f64) {
        let energy = async || self.cluster.read(meter).await?.value("energy")?.number();
        self.wait(&format!("{meter} shows {expected}"), async || energy().await == Some(expected)).await;
    }

    async fn shows_delivery(&self, expected: &str) {
        let state = async || self.cluster.read(CONNECTOR).await?.value("delivery")?.text().map(str::to_owned);
        self.wait(&format!("the delivery is {expected}"), async || state().await.as_deref() == Some(expected)).await;
    }

    /// Waits until the district has exactly one alarm, which is the connector's and has these words.
    async fn has_only_alarm(&self, words: &str) {
        let is_it = |alarm: &Json| alarm["source"] == CONNECTOR && alarm["description"].to_string().contains(words);
        let is_alone = async || {
            let mut alarms = self.listed("alarm list --json").await;
            alarms.retain(|alarm| alarm.to_string().contains("schools"));
            matches!(&alarms[..], [alarm] if is_it(alarm))
        };
        self.wait(&format!("the only alarm says `{words}`"), is_alone).await;
    }

    async fn wait(&self, what: &str, is_reached: impl AsyncFn() -> bool) {
        let log = self.dir.path().join(CONNECTOR_LOG);
        kvarter_testing::eventually(std::fmt::from_fn(|f| write!(f, "{what}\n{}", read_log(&log))), async || {
            is_reached().await
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_file_counts_once_through_a_repeat_a_correction_an_undo_and_a_crash() {
    let town = Town::start().await;
    let mut connector = town.connect(&[]);
    let monday = town.night(0);
    town.deliver("monday.csv", &format!("{monday}stranger,{},5\n", town.time(0))).await;
    town.shows_energy("schools/meter-7", 1_030.0).await;
    let first = town.delivery("monday.csv").await;
    assert_eq!([&first["devices"], &first["new"]], [METERS, VALUES]);
    assert!(first["remarks"].to_string().contains("`stranger`"), "{first}");
    let binding = town.cluster.read("schools/meter-7").await.unwrap().binding.unwrap();
    assert_eq!(binding.connector, DeviceName::in_full(CONNECTOR));

    // A repeat of the first file must not take the correction back, and an undone file stays undone.
    let correction = format!("device,time,energy (kWh)\nmeter-7,{},1033\n", town.time(HOURS - 1));
    town.deliver("correction.csv", &correction).await;
    town.shows_energy("schools/meter-7", 1_033.0).await;
    let kept = town.path(&format!("done/monday.{}.csv", first["id"].as_str().unwrap()));
    town.deliver("monday-again.csv", &fs::read_to_string(kept).unwrap()).await;
    assert_eq!(town.delivery("monday.csv").await["repeats"], 1);
    town.shows_energy("schools/meter-7", 1_033.0).await;
    let corrected = town.delivery("correction.csv").await;
    assert_eq!(corrected["corrected"], 1);
    town.cluster.command(&["import", "undo", corrected["id"].as_str().unwrap()]).await;
    town.deliver("correction.csv", &correction).await;
    town.shows_energy("schools/meter-7", 1_030.0).await;
    assert_eq!(town.delivery("correction.csv").await["state"], "undone");

    // The connector is killed as soon as the first of three files has begun to arrive in the cluster.
    let nights = [(1, "night-1.csv"), (2, "night-2.csv"), (3, "night-3.csv")];
    for (night, file) in nights {
        town.upload(file, &town.night(night));
    }
    let energy = async || town.cluster.read("schools/meter-0").await?.value("energy")?.number();
    town.wait("the next night is being stored", async || energy().await > Some(1_030.0)).await;
    connector.kill().await.unwrap();
    let _restarted = town.connect(&[]);
    town.wait("all files are put away", async || nights.iter().all(|(_, file)| !town.path(file).exists())).await;
    for (_, file) in nights {
        let delivery = town.delivery(file).await;
        assert_eq!([&delivery["new"], &delivery["repeats"]], [VALUES, 0], "{delivery}");
    }
    assert_eq!(town.deliveries().await.len(), 5);
    let export = ["twin", "history", "--csv", "--kind", "heat_meter", "--since", "3d"];
    let rows = async || i64::try_from(town.cluster.command(&export).await.lines().skip(1).count()).unwrap();
    town.wait("history has each value once", async || rows().await == 4 * VALUES).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_or_refused_file_is_one_alarm_that_outlasts_a_restart() {
    let town = Town::start().await;
    let mut connector = town.connect(&["--every", "1s"]);
    town.deliver("monday.csv", &town.night(0)).await;
    town.has_only_alarm("no file with new values has come since").await;

    fs::create_dir(town.path("archive")).unwrap();
    town.upload("broken.csv", "device,energy (kWh)\nmeter-1,5\n");
    town.deliver("tuesday.csv", &town.night(1)).await;
    assert_eq!(town.delivery("tuesday.csv").await["state"], "stored");
    town.has_only_alarm("the file `broken.csv` was refused: the file has no column").await;
    let refused = format!("refused/broken.{}.csv", town.delivery("broken.csv").await["id"].as_str().unwrap());
    assert!(fs::read_to_string(town.path(&format!("{refused}.reason.txt"))).unwrap().contains("has no column"));

    // The new process finds the refused file and its reason, and the next good file does not end the alarm.
    connector.kill().await.unwrap();
    let _restarted = town.connect(&[]);
    town.deliver("wednesday.csv", &town.night(2)).await;
    let accepted = async || town.cluster.read(CONNECTOR).await?.value("messagesAccepted")?.number();
    town.wait("the new process has reported its file", async || accepted().await == Some(1.0)).await;
    town.shows_delivery("refused").await;
    town.has_only_alarm("`broken.csv`").await;
    fs::remove_file(town.path(&refused)).unwrap();
    town.shows_delivery("onTime").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_that_continues_after_its_file_was_read_corrects_the_cut_value() {
    let town = Town::start().await;
    let _connector = town.connect(&[]);
    let mut upload = fs::File::create(town.path("slow.csv")).unwrap();
    write!(upload, "device,time,energy (kWh)\nmeter-1,{},10", town.time(0)).unwrap();
    town.wait("the stalled file is put away", async || !town.path("slow.csv").exists()).await;
    assert!(town.delivery("slow.csv").await["remarks"].to_string().contains("no line break"));

    writeln!(upload, "00\nmeter-2,{},2000", town.time(0)).unwrap();
    town.shows_energy("schools/meter-1", 1_000.0).await;
    town.shows_energy("schools/meter-2", 2_000.0).await;
    town.wait("the complete file is listed", async || town.deliveries().await.len() == 2).await;
    assert!(town.deliveries().await.iter().all(|delivery| delivery["file"] == "slow.csv"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_announces_a_correction_and_a_cut_count_which_the_delivery_then_leaves_out() {
    let town = Town::start().await;
    let _connector = town.connect(&[]);
    town.deliver("monday.csv", &town.night(0)).await;
    let [last, next] = [HOURS - 1, HOURS].map(|hour| town.time(hour));
    let cut = format!("device,time,energy (kWh)\nmeter-1,{last},1033\nmeter-2,{next},10400\nmeter-3,{next},10");
    let tried = town.dir.path().join("tried.csv");
    fs::write(&tried, &cut).unwrap();
    let dry_run = ["connect", "files", "--district", "schools", "--try", tried.to_str().unwrap()];
    let report = town.cluster.command(&dry_run).await;
    assert!(report.contains("tried.csv: readings of 3 devices"), "{report}");
    assert!(report.contains("would store 1 new value and correct 1") && !report.contains("undo"), "{report}");

    town.deliver("cut.csv", &cut).await;
    let delivery = town.delivery("cut.csv").await;
    assert_eq!([&delivery["new"], &delivery["corrected"]], [1, 1]);
    for remark in ["schools/meter-3 in the last line", "schools/meter-2 is over 5 times", "had at least 300"] {
        assert!(delivery["remarks"].to_string().contains(remark), "{delivery}");
    }
    town.shows_energy("schools/meter-3", 1_030.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_original_that_arrives_after_its_correction_does_not_take_it_back() {
    let town = Town::start().await;
    let _connector = town.connect(&[]);
    let deliver_late = async |name: &str, content: &str, written: prost_types::Timestamp| {
        let mut file = fs::File::create(town.path("late.part")).unwrap();
        file.write_all(content.as_bytes()).unwrap();
        file.set_modified(written.try_into().unwrap()).unwrap();
        fs::rename(town.path("late.part"), town.path(name)).unwrap();
        town.wait("the file is put away", async || !town.path(name).exists()).await;
    };
    let correction = format!("device,time,energy (kWh)\nmeter-7,{},1033\n", town.time(HOURS - 1));
    // History shows the corrected value with the id of this older file, which has it too.
    deliver_late("draft.csv", &correction.replace(',', ";"), town.time(HOURS - 1)).await;
    town.deliver("correction.csv", &correction).await;
    deliver_late("monday.csv", &town.night(0), town.time(HOURS)).await;
    let delivery = town.delivery("monday.csv").await;
    assert_eq!([&delivery["new"], &delivery["corrected"], &delivery["stayed"]], [VALUES - 1, 0, 1]);
    town.shows_energy("schools/meter-7", 1_033.0).await;

    let stored = format!("monday.{}.csv", delivery["id"].as_str().unwrap());
    town.move_back(&stored, &format!("again-{stored}")).await;
    town.shows_energy("schools/meter-7", 1_030.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_cannot_be_moved_counts_once_and_blocks_no_other() {
    let town = Town::start().await;
    fs::write(town.path("done"), "").unwrap();
    town.upload("monday.csv", &town.night(0));
    let mut connector = town.connect(&[]);
    let error = async || town.cluster.read(CONNECTOR).await?.value("error")?.text().map(str::to_owned);
    town.wait("the twin names the cause", async || error().await.is_some_and(|it| it.contains("cannot be moved")))
        .await;

    connector.kill().await.unwrap();
    town.upload("tuesday.csv", &town.night(1));
    let _restarted = town.connect(&["--keep-done", "1s"]);
    town.shows_energy("schools/meter-7", 1_070.0).await;
    fs::remove_file(town.path("done")).unwrap();
    let is_emptied = async || {
        !town.path("tuesday.csv").exists() && fs::read_dir(town.path("done")).is_ok_and(|files| files.count() == 0)
    };
    town.wait("the files are moved, and deleted after their time", is_emptied).await;
    let repeats = Vec::from_iter(town.deliveries().await.iter().map(|delivery| delivery["repeats"].as_i64()));
    assert_eq!(repeats, [Some(0); 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exchanged_meter_continues_its_total_and_an_undone_file_is_stored_again_only_on_purpose() {
    let town = Town::start().await;
    let _connector = town.connect(&[]);
    town.deliver("monday.csv", &town.night(0)).await;
    town.shows_energy("schools/meter-7", 1_030.0).await;

    // The meters were swapped a day before the exchange is entered, and the old one has counted until then.
    town.cluster.command(&["twin", "exchange", "schools/meter-7", "--sensor", "new-7"]).await;
    let row = |id: &str, hour: i64, count: i64| format!("{id},{},{count}\n", town.time(HOURS + hour));
    let header = "device,time,energy (kWh)\n";
    let rows = [row("meter-7", 0, 1_032), row("new-7", 1, 5), row("new-7", 2, 8)];
    town.deliver("tuesday.csv", &format!("{header}{}", rows.concat())).await;
    town.shows_energy("schools/meter-7", 1_035.0).await;
    town.deliver("wednesday.csv", &format!("{header}{}", row("new-7", 3, 12))).await;
    town.shows_energy("schools/meter-7", 1_039.0).await;

    let undone = town.delivery("wednesday.csv").await;
    let id = undone["id"].as_str().unwrap();
    town.cluster.command(&["import", "undo", id]).await;
    town.shows_energy("schools/meter-7", 1_035.0).await;
    let name = format!("wednesday.{id}.csv");
    town.move_back(&name, &name).await;
    assert_eq!(town.deliveries().await.len(), 3);
    town.shows_energy("schools/meter-7", 1_035.0).await;
    town.move_back(&name, &format!("again-{name}")).await;
    town.shows_energy("schools/meter-7", 1_039.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_has_lost_an_undo_stores_only_the_files_that_were_in_force() {
    let mut town = Town::start().await;
    let mut connector = town.connect(&[]);
    let count = |hour, kwh| format!("device,time,energy (kWh)\nmeter-7,{},{kwh}\n", town.time(hour));
    let wrong = count(1, 4_444);
    for (file, content) in [("redone.csv", count(0, 1_000)), ("wrong.csv", wrong.clone())] {
        town.deliver(file, &content).await;
        let id = town.delivery(file).await["id"].as_str().unwrap().to_owned();
        town.cluster.command(&["import", "undo", &id]).await;
        town.wait("the undo is marked", async || town.path(&format!(".undone-{id}")).exists()).await;
    }
    let done = |town: &Town| {
        let entries = fs::read_dir(town.path("done")).unwrap();
        BTreeSet::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()))
    };
    let redone = done(&town).pop_first().unwrap();
    town.move_back(&redone, &format!("again-{redone}")).await;
    connector.kill().await.unwrap();

    // Like a backup from before the files, a new cluster knows nothing of them.
    let restored = Town::start().await;
    fs::rename(town.path(""), restored.path("")).unwrap();
    town = restored;
    let _connector = town.connect(&[]);
    let names = done(&town);
    for name in &names {
        town.move_back(name, name).await;
    }
    town.deliver("wrong.csv", &wrong).await;
    town.shows_energy("schools/meter-7", 1_000.0).await;
    assert_eq!((town.deliveries().await.len(), done(&town)), (1, names));

    // A backup from between a file and its undo has the delivery, and only the folder knows of the undo.
    let id = town.deliveries().await[0]["id"].as_str().unwrap().to_owned();
    fs::write(town.path(&format!(".undone-{id}")), "").unwrap();
    let advice = format!("run `kvarter import undo {id}`");
    let error = async || town.cluster.read(CONNECTOR).await?.value("error")?.text().map(str::to_owned);
    let advises = async || error().await.is_some_and(|error| error.contains(&advice));
    town.wait("the twin names the lost undo", advises).await;
    town.cluster.command(&["import", "undo", &id]).await;
    town.wait("the undo ends that", async || !advises().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_refusal_of_a_file_from_excel_names_the_setting_of_the_connector() {
    let town = Town::start().await;
    let _connector = town.connect(&[]);
    fs::write(town.path("excel.csv"), b"device;time;energy;vej\nmeter-7;2026-01-01;1;M\xf8llestien\n").unwrap();
    town.shows_delivery("refused").await;
    let delivery = town.delivery("excel.csv").await.to_string();
    assert!(delivery.contains(r#"add encoding = \"windows-1252\" in the connector's settings"#), "{delivery}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_with_personal_meters_that_the_connector_cannot_see_is_refused() {
    let town = Town::start().await;
    for line in [
        "twin declare not-personal schools/meter-0",
        "role revoke gateway client:heat",
        "role grant gateway client:heat --district schools",
    ] {
        town.cluster.command(&Vec::from_iter(line.split(' '))).await;
    }
    let _connector = town.connect(&[]);
    town.deliver("monday.csv", &town.night(0)).await;
    town.shows_delivery("refused").await;
}
