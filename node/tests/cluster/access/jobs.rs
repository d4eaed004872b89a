//! What admins do: lock out a gateway, end the rights of all certificates, restore a backup, and limit a greedy client.
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::v1::{CredentialState, ErrorReason, ReadingRejectionReason, RevokeRoleRequest, SubscribeRequest};
use kvarter_api::{ApiError, Client, ClientConfig, GatewayEvent, GatewayOptions, GatewayStream, Profile};
use tokio::time::{Instant, timeout};

use super::scopes::{attach, report};
use super::{Program, device, name, register, run, run_failing};
use crate::feed::first_error;
use crate::test_harness::{NODES, ProcessCluster, TIMEOUT, set};

/// Waits until all nodes refuse `client` for `reason`.
async fn refused_everywhere(cluster: &ProcessCluster, client: &Client, reason: ErrorReason) {
    let refuses = async |node: &Client| node.kinds().await.is_err_and(|error| error.reason() == Some(reason));
    cluster.everywhere(client, "a refusal", refuses).await;
}

/// For a cluster with `client:stolen`, and a probe with the label `vendor=a`.
async fn mistyped_names_are_pointed_out(cluster: &ProcessCluster) {
    let out = cluster.profile().with_file_name("mistyped.toml").display().to_string();
    for (command, expected) in [
        (&*format!("client add Stolen --out {out}"), "differs only in case from client:stolen"),
        (&format!("client rotate Stolen --out {out}"), "did you mean stolen?"),
        ("client revoke stolne", "no known credential was revoked; did you mean stolen?"),
        ("twin release-all --label vendor=A", "no device matches: a label similar to `vendor=A` is `vendor=a`"),
        ("command send-all set_level level=30 --kind luminaire", "no device matches"),
    ] {
        let printed = run_failing(cluster, command).await;
        assert!(printed.contains(expected), "{command}: {printed}");
    }
    let is_listed = async || run(cluster, "client list").await.contains("client:stolne").then_some(());
    cluster.eventually("the revoked name is listed", is_listed).await;
    let granted = run(cluster, "role grant reader client:Stolen --label vender=a").await;
    assert!(granted.contains("did you mean client:stolen?"), "{granted}");
    assert!(granted.contains("no twin is in this scope now; a label similar to `vender=a` is `vendor=a`"), "{granted}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_token_ends_its_streams_on_every_node_and_a_new_one_works() {
    let cluster = ProcessCluster::start().await;
    register(cluster.client(), [device("quay/probe", "probe", "a")]).await;
    let stolen = Program::add(&cluster, "stolen", &["gateway --kind probe"]).await;
    mistyped_names_are_pointed_out(&cluster).await;
    let mut streams = Vec::new();
    for node in NODES {
        let client = stolen.at(&cluster, node);
        let feed = client.subscribe(SubscribeRequest::default()).await.unwrap();
        let map = client.watch_map().await.unwrap();
        let (gateway, events) = GatewayStream::open(&client, GatewayOptions::default()).await.unwrap();
        assert_eq!(attach(&gateway, &["quay/probe"]).await, [true]);
        streams.push((feed, map, gateway, events));
    }

    let began = Instant::now();
    let ends = streams.into_iter().map(async |(mut feed, mut map, _gateway, mut events)| {
        let of_feed = first_error(async || feed.next().await);
        let of_map = first_error(async || map.message().await.map_err(ApiError::from));
        let of_gateway = async {
            loop {
                if let GatewayEvent::Failed(error) = events.next().await.unwrap() {
                    break error;
                }
            }
        };
        let errors: [ApiError; 3] = tokio::join!(of_feed, of_map, of_gateway).into();
        assert_eq!(errors.each_ref().map(ApiError::reason), [Some(ErrorReason::Unauthenticated); 3], "{errors:?}");
        began.elapsed()
    });
    let revoking = cluster.client().revoke_credentials("client:stolen", "");
    let (revoked, ends) = tokio::join!(revoking, timeout(TIMEOUT, join_all(ends)));
    println!("feed, map and gateway stream have ended on the three nodes after {:?}", ends.unwrap());
    assert!(revoked.unwrap().iter().all(|it| it.state() == CredentialState::Revoked && it.last_use_time.is_some()));

    cluster.command(&["client", "rotate", "stolen", "--out", stolen.profile.to_str().unwrap()]).await;
    let renewed = Profile::load(&stolen.profile).unwrap().connect().await.unwrap();
    let read = async || renewed.twin(&name("quay/probe"), Duration::ZERO).await.ok();
    cluster.eventually("the new token works", read).await;
    refused_everywhere(&cluster, &stolen.client, ErrorReason::Unauthenticated).await;

    Box::pin(super::leaving::an_admin_leaves_and_her_work_stays_in_force(&cluster)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_lose_their_rights_by_one_command_also_in_a_restored_cluster() {
    let cluster = ProcessCluster::start().await;
    let request =
        RevokeRoleRequest { subject: "certificates".to_owned(), role: "admin".to_owned(), ..Default::default() };
    assert!(!cluster.client().cluster_status().await.unwrap().open_to_certificates);
    run(&cluster, "role grant admin certificates").await;
    assert!(run(&cluster, "cluster status").await.contains("kvarter role revoke admin certificates"));

    let admin = Program::add(&cluster, "root", &["admin"]).await.client;
    run(&cluster, "role grant backup client:dev").await;
    run(&cluster, "role grant reader name@town.example --district quay --until 2d").await;
    run(&cluster, "role grant crew client:dev").await;
    run(&cluster, "twin register quay/order --kind work_order assignedTo=anna@example.org").await;
    let export =
        async || Some(run(&cluster, "config export").await).filter(|it| it.contains("person:name@town.example"));
    let exported = cluster.eventually("the export has the person's role", export).await;
    assert!(!exported.contains("certificates"), "{exported}");
    admin.revoke_role(request).await.unwrap();
    let is_closed =
        async |cluster: &ProcessCluster, node| !cluster.only(node).cluster_status().await.unwrap().open_to_certificates;
    for node in NODES {
        assert!(is_closed(&cluster, node).await);
    }

    let place = tempfile::tempdir().unwrap();
    let place = place.path().to_str().unwrap();
    let first = cluster.json(&["backup", place, "--unencrypted", "--json"]).await;
    assert_eq!(admin.erase_personal_data("anna@example.org", false).await.unwrap().value_count, 1);
    cluster.command(&["backup", place, "--unencrypted"]).await;
    let town = admin.cluster_status().await.unwrap().town;
    admin.revoke_credentials("client:dev", "").await.unwrap();
    refused_everywhere(&cluster, cluster.client(), ErrorReason::Unauthenticated).await;
    drop(cluster);
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "restore_from", place);
        set(settings, "cluster", "restore_at", first["time"].as_str().unwrap());
    })
    .await;
    assert!(is_closed(&cluster, 1).await);
    let is_erased = async || (!run(&cluster, "twin get quay/order").await.contains("anna")).then_some(());
    cluster.eventually("the later erasure is repeated", is_erased).await;

    let client = cluster.only(1);
    client.keep_to_town(&town);
    assert_eq!(client.cluster_status().await.unwrap().cluster, client.cluster_id());
    client.keep_to_town("another");
    assert_eq!(client.caller().await.unwrap_err().reason(), Some(ErrorReason::OtherTown));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_cut_off_keeps_its_bindings_and_gateways_go_on() {
    let mut cluster = ProcessCluster::start().await;
    register(cluster.client(), [device("quay/own", "probe", "a"), device("quay/other", "probe", "b")]).await;
    let vendor = Program::add(&cluster, "vendor", &["gateway --label vendor=a"]).await;
    let (stream, mut events) = GatewayStream::open(&vendor.client, GatewayOptions::default()).await.unwrap();
    attach(&stream, &["quay/own"]).await;
    cluster.kill(2).await;
    assert_eq!(report(&stream, &mut events, 0).await, ReadingRejectionReason::Unspecified);

    cluster.kill(3).await;
    let alone = vendor.at(&cluster, 1);
    let stale = Duration::from_secs(600);
    assert!(alone.twin(&name("quay/own"), stale).await.is_ok());
    assert!(alone.twin(&name("quay/other"), stale).await.unwrap_err().is_not_found());
    cluster.restart(2);
    assert_eq!(report(&stream, &mut events, 0).await, ReadingRejectionReason::Unspecified);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_above_its_limit_is_refused_and_another_is_served() {
    let cluster = ProcessCluster::start_with(|settings| set(settings, "access", "calls_per_second", 10)).await;
    let once = async |name| {
        let config = Program::add(&cluster, name, &["reader"]).await.at(&cluster, 1).config().clone();
        let config = ClientConfig { attempts_max: 1, deadline: TIMEOUT, attempt_deadline: TIMEOUT, ..config };
        Client::connect(ClientConfig { keep_alive_deadline: TIMEOUT, ..config }).await.unwrap()
    };
    let (greedy, modest) = (once("greedy").await, once("modest").await);
    let began = Instant::now();
    let (answers, other) = tokio::join!(join_all((0..500).map(|_| greedy.kind("probe"))), modest.kind("probe"));
    assert_eq!(other.unwrap().name, "probe");
    let mut errors = answers.iter().filter_map(|answer| answer.as_ref().err());
    assert!(errors.all(|error| error.reason() == Some(ErrorReason::Overloaded)));
    let served = u64::try_from(answers.iter().flatten().count()).unwrap();
    assert!((1..=10 * (began.elapsed().as_secs() + 4)).contains(&served), "{served} in {:?}", began.elapsed());
}
