//! A town polls a parking vendor's paged API: each count is stored once, also those from while the connector was down, and
//! those that a restore has lost.
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};

use kvarter_api::Subscription;
use kvarter_api::v1::{FeedFilter, HistoryChangeCause, SubscribeRequest, fact};
use kvarter_cluster::Ports;
use kvarter_local::start_logged;
use kvarter_testing::eventually;
use prost_types::Timestamp;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::hand_back::run;
use super::peer::{CONNECTOR_LOG, read_log};
use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter, terminate};

const KEY: &str = "0123456789abcdef";
const PAGE_ROWS: usize = 5;
const MAPPING: &str = "kind: garage\neach: /items\ndevice: /site\ntime: /at\nattributes: {occupiedSpotNumber: /cars}\n";

#[derive(Default)]
struct Counts {
    /// The time of each count in seconds. Its index is its number of cars.
    times_s: Vec<i64>,
    /// The numbers of cars that the vendor has revised, by index.
    revised: BTreeMap<usize, usize>,
    /// Where each poll's window began.
    windows_s: Vec<i64>,
}

/// Answers `/counts/SINCE/OFFSET` with the newest counts first.
async fn serve(stream: TcpStream, counts: &Mutex<Counts>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut request = String::new();
    while stream.read_line(&mut request).await? > "\r\n".len() {}
    if !request.contains(&format!("x-api-key: {KEY}")) {
        return stream.write_all(b"HTTP/1.1 401 Unauthorized\r\nConnection: close\r\n\r\n").await;
    }
    let body = page(request.split(' ').nth(1).unwrap(), &mut counts.lock().unwrap());
    let reply = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    stream.write_all(reply.as_bytes()).await
}

fn page(path: &str, counts: &mut Counts) -> String {
    let (since, offset) = path.strip_prefix("/counts/").unwrap().split_once('/').unwrap();
    let since_s: i64 = since.parse().unwrap();
    let offset: usize = offset.parse().unwrap();
    if offset == 0 {
        counts.windows_s.push(since_s);
    }
    let rows = counts.times_s.iter().enumerate().rev().filter(|(_, at_s)| **at_s >= since_s);
    let item = |(cars, at_s): (usize, &i64)| json!({ "site": "north", "at": Timestamp { seconds: *at_s, nanos: 0 }.to_string(), "cars": counts.revised.get(&cars).unwrap_or(&cars) });
    let items: Vec<_> = rows.skip(offset).take(PAGE_ROWS).map(item).collect();
    let next = (items.len() == PAGE_ROWS).then(|| format!("/counts/{since}/{}", offset + PAGE_ROWS));
    json!({ "items": items, "next": next }).to_string()
}

/// Stands for an announced revision among the numbers of cars.
const REVISED: f64 = -1.0;

/// Returns the next numbers of cars in the feed, up to `last`.
async fn stored_until(feed: &mut Subscription, last: impl Into<f64> + Copy) -> Vec<f64> {
    let mut cars = Vec::new();
    while !cars.contains(&last.into()) {
        for fact in timeout(TIMEOUT, feed.next()).await.expect("the counts are stored").unwrap().facts {
            match fact.fact {
                Some(fact::Fact::AttributeReported(reading)) if reading.attribute == "occupiedSpotNumber" => {
                    cars.push(reading.value.as_ref().unwrap().number().unwrap());
                }
                Some(fact::Fact::HistoryChanged(changed)) if changed.cause() == HistoryChangeCause::Revised => {
                    cars.push(REVISED);
                }
                _ => {}
            }
        }
    }
    cars
}

#[tokio::test(flavor = "multi_thread")]
async fn a_try_does_not_wait_for_a_new_district_in_each_row() {
    let cluster = ProcessCluster::single().await;
    let row = |index| json!({ "site": format!("site-{index}"), "at": "2026-01-05T08:00:00Z", "cars": 7 });
    let answer = cluster.file("answer.json", &json!({ "items": Vec::from_iter((0..1_200).map(row)) }).to_string());
    let mapping = cluster.file("garages.yaml", MAPPING);
    // A node waits half a second for an unknown district, so a call for each row would take ten minutes.
    let arguments = ["connect", "poll", "--try", &answer, "--mapping", &mapping, "--district", "centre"];
    let tried = timeout(TIMEOUT, cluster.command(&arguments)).await.expect("the twins are read together");
    assert_eq!(tried.matches("a new garage").count(), 1_200, "{tried}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paged_api_is_tried_polled_revised_and_continued_from_its_stored_position() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str| dir.path().join(name).display().to_string();
    std::fs::write(file("garages.yaml"), MAPPING).unwrap();
    std::fs::write(file("key"), format!("X-Api-Key: {KEY}\n")).unwrap();
    cluster.command(&["client", "add", "parking", "--out", &file("client.toml")]).await;
    cluster.command(&["role", "grant", "gateway", "client:parking", "--district", "centre"]).await;
    let labels = [("connector".to_owned(), "parking".to_owned())].into();
    let filter = Some(FeedFilter { labels, ..FeedFilter::default() });
    let mut feed =
        cluster.client().subscribe(SubscribeRequest { filter, ..SubscribeRequest::default() }).await.unwrap();

    // With the delay of an hour, each window has all twelve counts, which is more than a node remembers of a device.
    let start_s = Ports::system().clock.now().0 / 1_000_000;
    let times_s = (0..12).map(|index| start_s - 1_200 + index).collect();
    let counts = Arc::new(Mutex::new(Counts { times_s, ..Counts::default() }));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/counts/{{since}}/0", listener.local_addr().unwrap());
    let shared = Arc::clone(&counts);
    let mut serving = JoinSet::new();
    serving.spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            // The connector may be killed in a call.
            drop(serve(stream, &shared).await);
        }
    });
    let line = format!(
        "connect poll --url {url} --window-format %s --next-page /next --mapping {} --header-file {} --every 200ms \
         --delay 1h --district centre --name parking",
        file("garages.yaml"),
        file("key")
    );
    let arguments = Vec::from_iter(line.split(' '));

    let tried = cluster.command(&[arguments.as_slice(), &["--try-live"]].concat()).await;
    assert_eq!(tried.matches("centre/north, a new garage").count(), 12, "{tried}");
    assert!(cluster.read("centre/north").await.is_none() && cluster.read("centre/parking").await.is_none());

    let log = dir.path().join(CONNECTOR_LOG);
    let connect = || start_logged(kvarter().args(&arguments).arg("--profile").arg(file("client.toml")), &log).unwrap();
    let mut connector = connect();
    assert_eq!(stored_until(&mut feed, 11).await, Vec::from_iter((0..12_u32).map(f64::from)));
    let polls = counts.lock().unwrap().windows_s.len();
    eventually("it polls again", async || counts.lock().unwrap().windows_s.len() > polls + 1).await;
    counts.lock().unwrap().times_s.push(start_s - 600);
    assert_eq!(stored_until(&mut feed, 12).await, [12.0]);

    // An old count and the newest one each change and change back.
    for (index, cars) in [(3, 900), (3, 3), (12, 900), (12, 12), (5, 55)] {
        counts.lock().unwrap().revised.insert(index, cars);
        assert_eq!(stored_until(&mut feed, REVISED).await, [cars as f64, REVISED]);
    }

    let position_s = async || cluster.read("centre/parking").await?.value("polledUntil")?.number();
    eventually("the twin has the position", async || position_s().await >= Some(start_s as f64)).await;
    connector.kill().await.unwrap();
    counts.lock().unwrap().times_s.push(start_s - 300);
    counts.lock().unwrap().windows_s.clear();
    counts.lock().unwrap().revised.insert(7, 77);
    let _restarted = connect();
    let mut after_restart = stored_until(&mut feed, 13).await;
    if !after_restart.contains(&REVISED) {
        after_restart.extend(stored_until(&mut feed, REVISED).await);
    }
    after_restart.sort_by(f64::total_cmp);
    assert_eq!(after_restart, [REVISED, 13.0, 77.0], "the unchanged counts are not stored again");
    // Without the stored position, a window would begin an hour earlier, as the very first one does.
    let since_s = counts.lock().unwrap().windows_s.iter().copied().min().unwrap();
    assert!(since_s >= start_s - 3_900, "{since_s} for a start at {start_s}");
    let export = ["twin", "history", "centre/north", "occupiedSpotNumber", "--csv", "--since", "1h"];
    let export = cluster.command(&export).await;
    let cars = Vec::from_iter(export.lines().skip(1).map(|line| line.split(',').nth(2).unwrap()));
    assert_eq!(cars.join(" "), "0 1 2 3 4 55 6 77 8 9 10 11 12 13");
    assert!(!read_log(&log).contains(KEY));
}

/// Starts a server that gives `answer` the path of each request, and returns its origin.
async fn start_api(answer: impl Fn(&str) -> (u16, String) + Send + 'static) -> (String, JoinSet<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let mut serving = JoinSet::new();
    serving.spawn(async move {
        loop {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut request = String::new();
            while stream.read_line(&mut request).await.is_ok_and(|bytes| bytes > "\r\n".len()) {}
            let Some(path) = request.split(' ').nth(1) else { continue };
            let (status, body) = answer(path);
            let head = format!("HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n\r\n", body.len());
            // The connector may be killed in a call.
            drop(stream.write_all((head + &body).as_bytes()).await);
        }
    });
    (origin, serving)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_poll_fetches_again_what_a_restore_has_lost() {
    let mut cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str| dir.path().join(name).display().to_string();
    cluster.command(&["client", "add", "parking", "--out", &file("client.toml")]).await;
    cluster.command(&["role", "grant", "gateway", "client:parking", "--district", "centre"]).await;

    // The API has a count for every ten minutes of three hours. At first, it answers only for the first hour.
    let first_s = Ports::system().clock.now().0 / 1_000_000 - 3 * 3_600 + 300;
    let limit_s = Arc::new(AtomicI64::new(first_s + 3_600));
    let shared = Arc::clone(&limit_s);
    let (origin, _serving) = start_api(move |path| {
        let ends: Vec<i64> = path.split('/').skip(1).map(|end| end.parse().unwrap()).collect();
        let counts = (0..18).map(|cars| (cars, first_s + cars * 600)).filter(|(_, at)| (ends[0]..ends[1]).contains(at));
        let items: Vec<_> = counts.map(|(cars, at)| json!({ "site": "north", "at": at, "cars": cars })).collect();
        (if ends[1] > shared.load(Ordering::SeqCst) { 503 } else { 200 }, json!({ "items": items }).to_string())
    })
    .await;
    let line = format!(
        "connect poll --url {origin}/{{since}}/{{until}} --window-format %s --backfill 3h --step 1h --every 200ms \
         --mapping {} --district centre --name parking --profile {}",
        cluster.file("garages.yaml", MAPPING),
        file("client.toml")
    );
    let _connector = start_logged(kvarter().args(line.split(' ')), &dir.path().join(CONNECTOR_LOG)).unwrap();
    let position_after = async |cluster: &ProcessCluster, time_s: i64| {
        let position_s = async || cluster.read("centre/parking").await?.value("polledUntil")?.number();
        eventually("the position advances", async || position_s().await > Some(time_s as f64)).await;
    };
    position_after(&cluster, first_s).await;
    cluster.command(&["backup", &file("backups"), "--unencrypted"]).await;
    limit_s.store(i64::MAX, Ordering::SeqCst);
    position_after(&cluster, first_s + 17 * 600).await;

    cluster.restore_in_place(&file("backups")).await;
    let export = ["twin", "history", "centre/north", "occupiedSpotNumber", "--csv", "--since", "1d"];
    let has_all = async || {
        let export = cluster.succeed(&export).await;
        let cars = export.lines().skip(1).map(|line| line.split(',').nth(2).unwrap().parse::<i64>().unwrap());
        cars.eq(0..18)
    };
    eventually("history has each count once", has_all).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn polls_that_started_before_and_after_a_merge_go_on_when_a_restore_undoes_it() {
    let mut cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str| dir.path().join(name).display().to_string();
    run(&cluster, &format!("client add parking --out {}", file("client.toml"))).await;
    run(&cluster, "role grant gateway client:parking --district centre").await;
    run(&cluster, "twin register quay/late --kind garage").await;

    // Each site has a count for every second, so that readings are under way during the restore.
    let now_s = || Ports::system().clock.now().0 / 1_000_000;
    let first_s = now_s();
    let (origin, _serving) = start_api(move |path| {
        let (site, until_s) = path[1..].split_once('/').unwrap();
        let until_s: i64 = until_s.rsplit('/').next().unwrap().parse().unwrap();
        let items = (first_s..until_s).map(|at| json!({ "site": site, "at": at, "cars": at - first_s }));
        (200, json!({ "items": Vec::from_iter(items) }).to_string())
    })
    .await;
    let mapping = cluster.file("garages.yaml", MAPPING);
    let connect = |site: &str| {
        let line = format!(
            "connect poll --url {origin}/{site}/{{since}}/{{until}} --window-format %s --every 200ms --mapping {mapping} \
             --district centre --name poll-{site} --profile {}",
            file("client.toml")
        );
        start_logged(kvarter().args(line.split(' ')), &dir.path().join(site)).unwrap()
    };
    let log = |site: &str| read_log(&dir.path().join(site));
    let logs = std::fmt::from_fn(|f| write!(f, "{}\n{}", log("early"), log("late")));
    // Waits for a new count and for all earlier ones, and returns the permanent id of their twin.
    let counted_in = async |cluster: &ProcessCluster, name: &str| {
        let count_min = usize::try_from(now_s() - first_s).unwrap() + 1;
        let has_all = async || {
            let twin = cluster.read(name).await?;
            let export = run(cluster, &format!("twin history {name} occupiedSpotNumber --csv --since 1h")).await;
            let cars = Vec::from_iter(export.lines().skip(1).map(|line| line.split(',').nth(2).unwrap().to_owned()));
            let is_complete = cars.iter().enumerate().all(|(index, cars)| *cars == index.to_string());
            (is_complete && cars.len() >= count_min).then_some(twin.device_id)
        };
        eventually(std::fmt::from_fn(|f| write!(f, "{name} has each count once\n{logs}")), has_all).await
    };

    let mut early = connect("early");
    let late = connect("late");
    let ids = [counted_in(&cluster, "centre/early").await, counted_in(&cluster, "centre/late").await];
    run(&cluster, &format!("backup {} --unencrypted", file("backups"))).await;
    run(&cluster, "twin move --district centre --to quay --prefix centre- --yes").await;
    terminate(late).await;
    let mut late = connect("late");
    assert_eq!([counted_in(&cluster, "quay/early").await, counted_in(&cluster, "quay/centre-late").await], ids);

    cluster.restore_in_place(&file("backups")).await;
    assert_eq!([counted_in(&cluster, "centre/early").await, counted_in(&cluster, "centre/late").await], ids);
    for (site, connector) in [("early", &mut early), ("late", &mut late)] {
        let restored_s = now_s() as f64;
        let position_s = async || cluster.read(&format!("centre/poll-{site}")).await?.value("polledUntil")?.number();
        eventually(&logs, async || position_s().await > Some(restored_s)).await;
        assert!(connector.try_wait().unwrap().is_none(), "{logs}");
    }
    let twin = cluster.read("centre/poll-early").await.unwrap();
    assert_eq!(twin.value("messagesRefused").unwrap().number(), Some(0.0), "{logs}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_station_that_is_installed_again_is_online_before_it_reports() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let reported_s = Ports::system().clock.now().0 / 1_000_000 - 600;
    let installed = Arc::new(AtomicI64::new(1));
    let shared = Arc::clone(&installed);
    let (origin, _serving) = start_api(move |_| {
        let installed = shared.load(Ordering::SeqCst);
        let station = json!({ "station_id": "quay", "num_bikes_available": 4, "is_installed": installed, "last_reported": reported_s });
        (200, json!({ "data": { "stations": [station] } }).to_string())
    })
    .await;
    let line = format!("connect poll --format gbfs --url {origin} --every 200ms --district centre");
    let mut command = cluster.program(&Vec::from_iter(line.split(' ')));
    let _connector = start_logged(&mut command, &dir.path().join(CONNECTOR_LOG)).unwrap();
    let value = async |name| cluster.read("centre/quay").await?.value(name).cloned();
    eventually("the station has its count", async || value("numVehiclesAvailable").await.is_some()).await;
    for is_offline in [true, false] {
        installed.store(i64::from(!is_offline), Ordering::SeqCst);
        eventually("the twin follows the feed", async || value("offline").await == Some(is_offline.into())).await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_page_of_tiny_objects_is_read_or_refused_within_ten_seconds_and_300_megabytes() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let mapping = cluster.file("rows.yaml", "kind: garage\ndevice: /a\n");
    let wide = Vec::from_iter(('a'..='l').map(|name| format!(r#""{name}":"""#))).join(",");
    // The first two pages are too large to be parsed. The others are nearly the largest of their shape that are.
    let cases = [
        (r#"{"a":1}"#.to_owned(), 1_000_000, "bytes of memory"),
        ("[]".to_owned(), 2_700_000, "bytes of memory"),
        ("1".to_owned(), 2_200_000, "the limit is 200000"),
        (r#"{"a":1}"#.to_owned(), 183_000, "refused 1:"),
        (format!("{{{wide}}}").replacen(r#""""#, "1", 1), 57_000, "refused 1:"),
    ];
    for (index, (row, count, line)) in cases.into_iter().enumerate() {
        let page = format!("[{}]", vec![row; count].join(","));
        let (origin, _serving) = start_api(move |_| (200, page.clone())).await;
        let log = dir.path().join(format!("{index}.log"));
        let name = format!("poll-{index}");
        let arguments = ["connect", "poll", "--url", &origin, "--mapping", &mapping, "--district", "centre"];
        let mut command = cluster.program(&[arguments.as_slice(), &["--name", &name, "--every", "1h"]].concat());
        let connector = start_logged(&mut command, &log).unwrap();
        eventually(line, async || read_log(&log).contains(line)).await;

        let process =
            |file: &str| std::fs::read_to_string(format!("/proc/{}/{file}", connector.id().unwrap())).unwrap();
        let status = process("status");
        let size_kb = |field: &str| -> u64 {
            status.lines().find_map(|line| line.strip_prefix(field)?.trim().strip_suffix(" kB")?.parse().ok()).unwrap()
        };
        // The code of an unoptimised program takes over 100 MB.
        let peak_kb = size_kb("VmHWM:") - size_kb("RssFile:");
        // Fields 14 and 15 are the CPU time in hundredths of a second. Even that grows when the processor is busy.
        let cpu_cs: u64 = process("stat").split(' ').skip(13).take(2).map(|ticks| ticks.parse::<u64>().unwrap()).sum();
        assert!(peak_kb < 290_000 && cpu_cs < 1_000, "page {index}: {peak_kb} kB and {cpu_cs} cs");
    }
}
