//! A token over HTTPS has the rights and the audit entries that it has over gRPC, and gets the command line's CSV.
use std::collections::BTreeSet;

use reqwest::{Certificate, RequestBuilder};
use serde_json::{Value as Json, json};

use super::{Program, run};
use crate::test_harness::{ProcessCluster, kvarter, set};

const READINGS: &str = "\
device,time,availableSpotNumber
centre/garage-1,2025-12-01 08:00,0
centre/garage-1,2025-12-01 08:30,25
harbour/garage-2,2025-12-01 09:00,7
";
/// What the proxy of these calls says about their origin.
const AGENCY_ADDRESS: &str = "192.0.2.1";

struct Agency {
    http: reqwest::Client,
    page: String,
    token: String,
}

impl Agency {
    /// It has only the files of its profile.
    fn new(cluster: &ProcessCluster, program: &Program) -> Self {
        let ca = std::fs::read(program.profile.with_extension("ca.pem")).unwrap();
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([Certificate::from_pem(&ca).unwrap()]);
        let token = std::fs::read_to_string(program.profile.with_extension("token")).unwrap();
        Self {
            http: http.build().unwrap(),
            page: format!("https://{}", cluster.page(1)),
            token: token.trim().to_owned(),
        }
    }

    async fn call(&self, method: &str, message: &Json) -> (u16, Json) {
        let request = self.http.post(format!("{}/kvarter.v1.{method}", self.page)).bearer_auth(&self.token);
        let (status, body) = send(request.header("content-type", "application/json").body(message.to_string())).await;
        (status, serde_json::from_slice(&body).unwrap())
    }

    /// As a spreadsheet does.
    async fn file(&self, address: &str) -> (u16, String) {
        let (status, body) =
            send(self.http.get(format!("{}{address}", self.page)).basic_auth("", Some(&self.token))).await;
        (status, String::from_utf8(body).unwrap())
    }
}

async fn send(request: RequestBuilder) -> (u16, Vec<u8>) {
    let response = request.header("x-forwarded-for", AGENCY_ADDRESS).send().await.unwrap();
    (response.status().as_u16(), response.bytes().await.unwrap().to_vec())
}

/// Waits until the file at `address` has `row`, and is what `command` prints for the same token.
async fn check_file(cluster: &ProcessCluster, program: &Program, address: &str, command: &str, row: &str) {
    let agency = Agency::new(cluster, program);
    let is_same = async || {
        let output = kvarter().args(command.split(' ')).env("KVARTER_PROFILE", &program.profile).output().await;
        let (status, file) = agency.file(address).await;
        assert!(status == 200 || status > 500, "{file}");
        (file.contains(row) && !file.contains("lamp") && file.as_bytes() == output.unwrap().stdout).then_some(())
    };
    cluster.eventually(address, is_same).await;
}

/// The error for an unknown parameter lists those that a file has.
async fn check_described_parameters(agency: &Agency, file: &str) {
    let description: Json = serde_json::from_str(&agency.file("/openapi.json").await.1).unwrap();
    let described = description["paths"][file]["get"]["parameters"].as_array().unwrap();
    let described: BTreeSet<_> = described.iter().map(|parameter| parameter["name"].as_str().unwrap()).collect();
    let error: Json = serde_json::from_str(&agency.file(&format!("{file}?unknown=1")).await.1).unwrap();
    let (_, names) = error["message"].as_str().unwrap().split_once("there are ").unwrap();
    let without_aliases: BTreeSet<_> = names.split(", ").filter(|name| !matches!(*name, "from" | "to")).collect();
    assert_eq!(described, without_aliases);
}

async fn check_audit(cluster: &ProcessCluster) {
    let is_recorded = async || {
        let output = cluster.program(&["audit", "--denied"]).output().await.unwrap();
        let log = String::from_utf8(output.stdout).unwrap();
        let has = |words: [&str; 3]| log.lines().any(|line| words.iter().all(|word| line.contains(word)));
        let has_write = has(["client:agency", AGENCY_ADDRESS, "RetireDevice"]);
        (has_write && has([AGENCY_ADDRESS, "ListKinds", "UNAUTHENTICATED"])).then_some(())
    };
    cluster.eventually("the denials are in the audit log", is_recorded).await;
}

#[tokio::test]
async fn an_agency_reads_only_the_garages_as_json_and_as_the_csv_of_the_command_line() {
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "page", "plain", false);
        set(settings, "page", "proxies", vec!["127.0.0.1"]);
    });
    let cluster = cluster.await;
    run(&cluster, "twin register centre/garage-1 --kind garage --title =1+1 --at 56.15,10.21 totalSpotNumber=400")
        .await;
    cluster.register("harbour/garage-2", "garage").await;
    let lamp = cluster.register("centre/lamp-1", "luminaire").await.to_string();
    run(&cluster, &format!("import readings {}", cluster.file("free.csv", READINGS))).await;
    let program = Program::add(&cluster, "agency", &["reader --kind garage"]).await;
    let agency = Agency::new(&cluster, &program);

    let list = json!({ "parent": "districts/-", "class": "KIND_CLASS_DEVICE" });
    let listed = async || Some(agency.call("TwinService/ListTwins", &list).await).filter(|(status, _)| *status == 200);
    let (_, listed) = cluster.eventually("a list", listed).await;
    let twins = listed["twins"].as_array().unwrap();
    assert!(!twins.is_empty() && twins.iter().all(|twin| twin["device"]["kind"] == "garage"), "{listed}");
    assert_eq!(twins[0]["connectivity"]["connected"], false);
    let (status, error) = agency.call("TwinService/RetireDevice", &json!({ "name": lamp })).await;
    assert_eq!((status, error["reason"].as_str()), (403, Some("FORBIDDEN")));
    let (status, error) = agency.call("TwinService/GetTwin", &json!({ "name": "lamp" })).await;
    assert_eq!((status, error["field"].as_str()), (400, Some("name")));

    let has_garage = |(_, file): &(u16, String)| file.contains("garage;'=1+1;56,15;10,21");
    let twins = async || Some(agency.file("/twins.csv?kind=garage&decimal-comma=true").await).filter(has_garage);
    let (_, file) = cluster.eventually("the file of the twins", twins).await;
    assert!(file.contains(";quality:occupancy;"), "{file}");
    assert!(!agency.file("/twins.csv").await.1.contains("lamp"));
    let address = "/history.csv?kind=garage&attribute=availableSpotNumber&from=2025-12-01&to=2025-12-02&by=hour";
    let command = "twin history --kind garage availableSpotNumber --from 2025-12-01 --to 2025-12-02 --by hour --csv";
    check_file(&cluster, &program, address, command, "centre/garage-1,2025-12-01 08:00:00,12.5,0,25,2,").await;
    assert_eq!(agency.file("/twins.csv?kind=garages").await.0, 400);
    assert_eq!(agency.file("/history.csv?device=centre/lamp-1").await.0, 404);
    assert_eq!(agency.file("/twins.json").await.0, 404);
    check_described_parameters(&agency, "/twins.csv").await;
    check_described_parameters(&agency, "/history.csv").await;
    check_described_parameters(&agency, "/twins.parquet").await;
    check_described_parameters(&agency, "/history.parquet").await;
    assert_eq!(agency.file("/history.parquet?device=centre/lamp-1").await.0, 404);
    check_described_parameters(&agency, "/compare.csv").await;
    check_described_parameters(&agency, "/compare.json").await;

    let stranger = Agency { token: "kvt_guessed".to_owned(), ..agency };
    assert_eq!(stranger.file("/twins.csv").await.0, 401);
    check_audit(&cluster).await;
}
