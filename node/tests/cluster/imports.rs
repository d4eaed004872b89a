//! Imports several lists of devices, one after the other.
use std::collections::BTreeMap;

use kvarter_api::v1::{ListPublishedTwinsRequest, Point};
use serde_json::{Value as Json, json};

use crate::test_harness::{ProcessCluster, set};

#[tokio::test(flavor = "multi_thread")]
async fn an_import_keeps_unmentioned_values_and_can_be_undone() {
    let cluster = ProcessCluster::single().await;
    for list in [
        "device,kind,latitude,longitude,street\nharbour/lamp-1,luminaire,56.15,10.2,Algade\n",
        "device,kind,label:pole\nharbour/lamp-1,luminaire,0042\n",
    ] {
        cluster.command(&["twin", "import", &cluster.file("list.csv", list)]).await;
    }
    let device = cluster.read("harbour/lamp-1").await.unwrap().device.unwrap();
    assert_eq!(device.location, Some(Point { latitude: 56.15, longitude: 10.2 }));
    let labels = [("pole", "0042"), ("street", "Algade")].map(|(key, value)| (key.to_owned(), value.to_owned()));
    assert_eq!(device.labels, BTreeMap::from(labels));

    let wrong = cluster.file(
        "wrong.csv",
        "device,kind,label:pole,minimumLevel\nharbour/lamp-1,luminaire,7,3\nquay/new,luminaire,8,3\n",
    );
    let totals: Json = cluster.command(&["twin", "import", &wrong, "--json"]).await.parse().unwrap();
    let id = totals["import_id"].as_str().unwrap();
    assert_eq!(cluster.command(&["import", "list"]).await.matches(id).count(), 2);
    cluster.command(&["twin", "set", "quay/new", "minimumLevel=40"]).await;
    let undone = cluster.command(&["import", "undo", id]).await;
    assert!(
        undone.contains("quay/new: is new, but was used or changed since, or it or another listed device was moved"),
        "{undone}"
    );
    assert_eq!(cluster.read("harbour/lamp-1").await.unwrap().device.unwrap(), device);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customer_from_a_list_is_neither_audited_nor_published_unless_titles_are_chosen_and_can_be_removed() {
    let cluster = ProcessCluster::single().await;
    let run = async |line: &str| cluster.command(&Vec::from_iter(line.split(' '))).await;
    let list = cluster.file("list.csv", "Nr;Navn;binCapacity\nb1;Anna Berg;240\nb2;Bo Holm;660\n");
    run(&format!("twin import {list} --kind waste_container --district east --label Navn")).await;
    let audited = run("audit --twin east/b1").await;
    assert!(audited.contains("navn=…") && audited.contains("=240") && !audited.contains("=660"), "{audited}");

    let titles = async || {
        let data_set = "districts/city/devices/data-bins".to_owned();
        let request = ListPublishedTwinsRequest { data_set, ..ListPublishedTwinsRequest::default() };
        let twins = cluster.client().published_twins(request).await.unwrap().twins;
        twins.into_iter().filter_map(|twin| twin.device?.title).collect::<Vec<_>>()
    };
    let terms = "--title Bins --licence CC0 --contact data@example.org --interval 1h --publisher Town";
    run(&format!("data publish bins --kind waste_container {terms}")).await;
    assert_eq!(titles().await, [""; 0]);
    let unstated = ["twin", "register", "city/data-other", "--kind", "data_set", "status=withdrawn"];
    let refusal = cluster.program(&unstated).output().await.unwrap().stderr;
    assert!(String::from_utf8(refusal).unwrap().contains("set `withTitles`"));
    run("data publish bins --with-titles").await;
    run("data publish bins --theme ENVI").await;
    assert_eq!(titles().await, ["Anna Berg", "Bo Holm"]);

    run("twin unlabel navn --titles --kind waste_container").await;
    let bin = cluster.read("east/b1").await.unwrap().device.unwrap();
    assert_eq!((bin.title, bin.labels.len(), bin.properties.len()), (None, 0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_is_checked_before_anything_is_registered_and_its_export_changes_nothing() {
    let cluster = ProcessCluster::start_with(|settings| set(settings, "city", "district_devices_max", 4)).await;
    // The exit code, the last line of the result, and the error.
    let import = async |list: &str, options: &[&str]| {
        let mut command = cluster.program(&["twin", "import", "--json", "--district", "works"]);
        let output = command.arg(cluster.file("list", list)).args(options).output().await.unwrap();
        let last = String::from_utf8(output.stdout).unwrap().lines().last().map(|line| line.parse::<Json>().unwrap());
        (output.status.code().unwrap(), last.unwrap_or_default(), String::from_utf8(output.stderr).unwrap())
    };

    let list =
        "id;kind;capacity (l);tank\np1;water_pump;;t1\np2;water_pump;;t9\nt1;water_tank;800.000,0\nt2;water_tank;5\n";
    let (code, _, error) = import(list, &["--strict"]).await;
    assert!(code == 1 && error.contains("nothing was changed"), "{error}");
    let (code, totals, _) = import(list, &[]).await;
    assert_eq!((code, &totals["new"], &totals["refused"]), (1, &json!(3), &json!(1)));
    let missing = "row 3: tank refers to `works/t9`, which is neither registered nor in this file";
    assert_eq!(totals["warnings"].as_array().unwrap().last().unwrap(), missing);
    assert_eq!(cluster.read("works/t1").await.unwrap().value("capacity"), Some(&800.0.into()));

    let (code, _, error) = import("id\nl1\nl2\n", &["--kind", "luminaire"]).await;
    assert!(code == 1 && error.contains("would have 5 devices, and may have 4"), "{error}");
    let (_, plan, _) = import("id,kind,tank\np3,water_pump,p1\np2,water_pump,t1\nt1,luminaire\n", &["--dry-run"]).await;
    assert_eq!((&plan["new"], &plan["changed"], &plan["refused"]), (&json!(1), &json!(1), &json!(1)));
    assert_eq!(plan["warnings"], json!(["row 2: tank refers to `works/p1`, which is no water_tank"]));

    for format in ["--csv", "--geojson"] {
        let (code, totals, error) = import(&cluster.command(&["twin", "list", format]).await, &[]).await;
        assert_eq!((code, &totals["registered"], &totals["unchanged"]), (0, &json!(0), &json!(3)), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edited_name_in_an_export_is_refused_until_its_device_is_retired() {
    let cluster = ProcessCluster::single().await;
    cluster.register("harbour/lamp-1", "luminaire").await;
    let export = cluster.command(&["twin", "list", "--kind", "luminaire", "--csv"]).await;
    let edited = cluster.file("list.csv", &export.replace("harbour/lamp-1", "quay/lamp-2"));

    let output = cluster.program(&["twin", "import", &edited]).output().await.unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(printed.contains("`kvarter twin move harbour/lamp-1 --to quay/lamp-2`"), "{printed}");
    assert!(!output.status.success() && cluster.read("quay/lamp-2").await.is_none());

    cluster.command(&["twin", "retire", "harbour/lamp-1"]).await;
    let imported = cluster.command(&["twin", "import", &edited]).await;
    assert!(imported.contains("1 devices registered"), "{imported}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_correction_names_the_imports_with_the_wrong_offset_and_repeating_them_gives_the_right_totals() {
    let cluster = ProcessCluster::single().await;
    let import = async |device: &str| {
        let rows = [(3, 100), (2, 1), (1, 2)].map(|(hours, count)| {
            format!("{device},{},{count}\n", jiff::Timestamp::now() - jiff::SignedDuration::from_hours(hours))
        });
        let file = cluster.file("counts.csv", &format!("device,time,waterConsumption\n{}", rows.concat()));
        let report = cluster.json(&["import", "readings", &file, "--counts", "own", "--json"]).await;
        report["import_id"].as_str().unwrap().to_owned()
    };
    let exchange =
        async |options: &[&str]| cluster.command(&[&["twin", "exchange", "a/meter"], options].concat()).await;
    let await_totals = async |expected: &[&str]| {
        let check = async || {
            let history = cluster.command(&["twin", "history", "a/meter", "waterConsumption", "--csv"]).await;
            let totals = history.lines().filter(|line| line.starts_with("a/meter")).map(|line| line.split(',').nth(2));
            totals.flatten().eq(expected.iter().copied()).then_some(())
        };
        cluster.eventually("history has the totals", check).await;
    };
    cluster.register("a/meter", "water_meter").await;
    cluster.register("a/other", "water_meter").await;
    exchange(&["--old", "waterConsumption=110", "--new", "waterConsumption=0"]).await;
    let wrong = import("a/meter").await;
    let unrelated = import("a/other").await;
    await_totals(&["100", "111", "112"]).await;

    let advice = exchange(&["--correct", "--old", "waterConsumption=101"]).await;
    assert!(advice.contains(&format!("kvarter import undo {wrong}")) && !advice.contains(&unrelated), "{advice}");
    cluster.command(&["import", "undo", &wrong]).await;
    await_totals(&[]).await;
    import("a/meter").await;
    await_totals(&["100", "102", "103"]).await;
}
