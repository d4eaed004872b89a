//! What `8de8d1ff` stored beyond devices and readings: a schedule, a trial, and two imports of which one is undone.
//! Its `backup.tar.gz` has the same, with history.

use serde_json::json;

use super::{Reopened, releases};

async fn check(city: Reopened) {
    assert_eq!(city.run("twin get village-0/luminaire-1").await[0]["desired"]["dimmingLevel"], 93.0);
    let feast = city.run("schedule get w/feast").await.remove(0);
    assert_eq!(feast["device_count"], 1);
    assert_eq!(feast["schedule"]["hours"], json!(["sunset..23:00"]));
    let trial = city.run("trial show village-0/trial-lighting-1").await.remove(0);
    assert_eq!(trial["plan"]["pairs"], 28);
    assert_eq!(trial["plan"]["seed"], "757980544");

    let imports = city.run("import list").await;
    let undone_by: Vec<_> = imports.iter().map(|import| [&import["id"], &import["undo_caller"]]).collect();
    assert_eq!(json!(undone_by), json!([["abf0f060", "client:dev"], ["bb69f0c2", ""]]));
    let history = city.run("twin history w/meter totalActiveEnergyImport --since 2026-11-30 --until 2026-12-05").await;
    let values: Vec<_> = history[0]["points"].as_array().unwrap().iter().map(|point| &point["value"]).collect();
    assert_eq!(json!(values), json!([41.0, 42.0, 44.0]));
    city.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_schedules_trials_and_imports_are_kept() {
    check(Reopened::start(&releases().join("8de8d1ff"), &["--idle"]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_backup_with_history_restores_whole() {
    check(Reopened::restore("8de8d1ff/backup.tar.gz").await).await;
}
