//! The commands of node/docs/guide/switch-on.md and report.md, and the supervision tree of a real cluster.
use std::process::Stdio;

use kvarter_api::v1::service_steps_client::ServiceStepsClient;
use kvarter_api::v1::{GetServiceStateRequest, StepServiceRequest};
use serde_json::{Value as Json, json};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::test_harness::{ProcessCluster, SHARDS, TIMEOUT};
use crate::trace::channel;

const SERVICE: &str = "works/water-supply";

/// Whether a command succeeds, and its output.
async fn run(cluster: &ProcessCluster, command: &str, input: &str) -> (bool, String) {
    let mut program = cluster.program(&Vec::from_iter(command.split(' ')));
    let mut process = program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    process.stdin.take().unwrap().write_all(input.as_bytes()).await.unwrap();
    let ended = timeout(TIMEOUT, process.wait_with_output()).await.expect("it ends").unwrap();
    (ended.status.success(), String::from_utf8(ended.stdout).unwrap())
}

async fn succeed(cluster: &ProcessCluster, command: &str, input: &str) -> String {
    let (has_succeeded, text) = run(cluster, command, input).await;
    assert!(has_succeeded, "{command}: {text}");
    text
}

/// Takes the next step of an external service, as soon as the node knows its kind.
pub(crate) async fn take_step(cluster: &ProcessCluster, name: &str, kind: &str, step: StepServiceRequest) {
    let mut steps = ServiceStepsClient::new(channel(cluster.config()).await);
    let step = StepServiceRequest { name: name.to_owned(), kind: kind.to_owned(), ..step };
    let attempt = async || {
        let state = steps.get_service_state(GetServiceStateRequest { name: name.to_owned() }).await.ok()?.into_inner();
        let next = StepServiceRequest { expected: state.cursor, cursor: state.cursor, ..step.clone() };
        steps.step_service(next).await.ok()
    };
    cluster.eventually("the service takes a step", attempt).await;
}

/// A service of the town's own gains 30 EUR in December 2025 and loses 20 of them with another baseline.
async fn check_the_report(cluster: &ProcessCluster) {
    let kind = "{name: thrift, class: service, description: d, source: s, baseline: {en: waste}, \
                reasons: {timer: {en: 'a timer at {level} %'}}, \
                attributes: [{number: 100, name: gain, type: number, unit: EUR}]}";
    succeed(cluster, &format!("kind put {}", cluster.file("thrift.yaml", kind)), "").await;
    take_step(cluster, "districts/works/devices/thrift", "thrift", StepServiceRequest::default()).await;
    succeed(cluster, "service set works/thrift automatic", "").await;
    for (day, total) in [("2025-11-20", 500.0_f64), ("2025-12-10", 530.0), ("2025-12-20", 510.0), ("2026-01-10", 0.0)] {
        let baseline = if day < "2025-12-15" { "thrift.timer level=50" } else { "thrift.timer level=70" };
        let metrics = [("gain".to_owned(), total.into()), ("baseline".to_owned(), baseline.into())].into();
        let observe_time = Some(format!("{day}T12:00:00Z").parse().unwrap());
        let step = StepServiceRequest { figures: metrics, observe_time, ..StepServiceRequest::default() };
        take_step(cluster, "districts/works/devices/thrift", "thrift", step).await;
    }
    let out = cluster.profile().with_file_name("december.html");
    let command = format!("report --month 2025-12 --currency DKK --json --out {}", out.display());
    let has_kroner = async || {
        let report: Json = serde_json::from_str(&run(cluster, &command, "").await.1).ok()?;
        (report["achieved"]["money"] == 74.604 && report["days_with_data"] == 2).then_some(())
    };
    cluster.eventually("the report has 10 EUR in kroner", has_kroner).await;
    let page = std::fs::read_to_string(out).unwrap();
    for part in [
        "<strong>74.60 DKK</strong>",
        "<td>Works</td><td>20 December 2025</td><td>a timer at 70\u{a0}%</td>",
        "a timer at 50\u{a0}%",
    ] {
        assert!(page.contains(part), "{part}: {page}");
    }
    let out = cluster.profile().with_file_name("year.html");
    let year = succeed(cluster, &format!("report --year 2025 --json --out {}", out.display()), "").await;
    let year: Json = serde_json::from_str(&year).unwrap();
    assert_eq!((&year["achieved"]["money"], &year["days"]), (&json!(510.0), &json!(365)), "{year}");
    // It has the first gain too, and no row for the months without a value.
    let months = "twin history works/thrift gain --from 2025-10-01 --to 2026-04-01 --by month --csv";
    let months = succeed(cluster, months, "").await;
    assert!(months.contains("works/thrift,2025-11,500,") && months.contains("works/thrift,2025-12,10,"), "{months}");
    assert!(!months.contains("thrift,2025-10") && !months.contains("thrift,2026-02"), "{months}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_leads_from_an_empty_cluster_to_a_ready_service_and_notices_a_faulty_sensor() {
    let cluster = ProcessCluster::start().await;
    let (is_ready, text) = run(&cluster, "service check water-supply", "").await;
    assert!(!is_ready && text.contains("water_supply runs in a district with a water_tank"), "{text}");

    succeed(&cluster, "twin register works/tower --kind water_tank", "").await;
    succeed(&cluster, "twin register works/pump-1 --kind water_pump tank=tower", "").await;
    cluster.automate(SERVICE).await;
    let (is_ready, check) = run(&cluster, "service check", "").await;
    assert!(!is_ready, "{check}");
    for text in [check, succeed(&cluster, "service set water-supply automatic", "").await] {
        assert!(text.contains("kvarter twin set works/tower capacity=…  # in m³"), "{text}");
        assert!(text.contains("kvarter service set works/water-supply levelMin=…  # in %"), "{text}");
    }

    succeed(&cluster, "twin set works/tower capacity=500", "").await;
    succeed(&cluster, "service set works/water-supply levelMin=50 pumpsMax=1", "").await;
    succeed(&cluster, "device works/tower", "level=45\n").await;
    succeed(&cluster, "device works/pump-1", "running=false flow=0\n").await;
    let text = succeed(&cluster, "service check works/water_supply", "").await;
    assert!(text.starts_with("works/water-supply (automatic): ready"), "{text}");
    let text = succeed(&cluster, "service set water-supply automatic", "").await;
    assert_eq!(text.lines().count(), 2, "a line for the town, one for the district, and no warning: {text}");

    succeed(&cluster, "device works/tower", "level=-25\n").await;
    let (is_ready, text) = run(&cluster, "service check works/water-supply --json", "").await;
    let check: Json = serde_json::from_str(&text).unwrap();
    assert_eq!((is_ready, &check["released"]), (false, &json!(["works/pump-1", "works/tower"])));

    check_the_report(&cluster).await;
    Box::pin(check_the_towns_settings(&cluster)).await;
}

/// An external service inherits the town's settings, also in a district that is added later.
async fn check_the_towns_settings(cluster: &ProcessCluster) {
    let kind = "{name: airing, class: service, description: d, source: s, \
                attributes: [{number: 10, name: limit, type: integer, writable: true}]}";
    succeed(cluster, &format!("kind put {}", cluster.file("airing.yaml", kind)), "").await;
    let setting = async |district: &str, name: &str| {
        let shown = succeed(cluster, &format!("service get {district}/airing --json"), "").await;
        let shown: Json = serde_json::from_str(&shown).unwrap();
        format!("{} from {}", shown["settings"][name]["value"], shown["settings"][name]["origin"].as_str().unwrap())
    };
    take_step(cluster, "districts/works/devices/airing", "airing", StepServiceRequest::default()).await;
    succeed(cluster, "service set works/airing limit=1", "").await;
    succeed(cluster, "service set airing automatic limit=2", "").await;
    assert_eq!(setting("works", "limit").await, "2 from town");
    assert_eq!(setting("works", "mode").await, r#""automatic" from district"#);

    succeed(cluster, "twin register later/lamp-1 --kind luminaire", "").await;
    take_step(cluster, "districts/later/devices/airing", "airing", StepServiceRequest::default()).await;
    let inherits = async || (setting("later", "limit").await == "2 from town").then_some(());
    cluster.eventually("the new district has the town's value", inherits).await;
    assert!(setting("later", "mode").await.ends_with("from default"));

    succeed(cluster, "service set later/airing limit=3", "").await;
    let text = succeed(cluster, "service set airing limit=4 --town", "").await;
    assert!(text.contains("later/airing keeps its own value"), "{text}");
    let follows = async || (setting("works", "limit").await == "4 from town").then_some(());
    cluster.eventually("the district follows the town without a step", follows).await;
    assert_eq!(setting("later", "limit").await, "3 from district");
    succeed(cluster, "service reset later/airing limit", "").await;
    assert_eq!(setting("later", "limit").await, "4 from town");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_supervision_tree_has_all_shards_and_names_a_node_that_does_not_answer() {
    let mut cluster = ProcessCluster::start().await;
    succeed(&cluster, "twin register yard/lamp --kind luminaire", "").await;
    let is_whole = async || {
        let (has_succeeded, tree) = run(&cluster, "cluster actors --all", "").await;
        let has_shards = (1..=SHARDS).all(|shard| tree.matches(&format!("shard-{shard} ")).count() == 1);
        (has_succeeded && has_shards && tree.contains("yard/lighting") && tree.contains("scheduler")).then_some(())
    };
    cluster.eventually("a tree with every shard and the lamp's service", is_whole).await;

    cluster.kill(2).await;
    let (has_succeeded, tree) = run(&cluster, "cluster actors", "").await;
    assert!(!has_succeeded && tree.contains("node 2 did not answer") && tree.contains("node-3"), "{tree}");
}
