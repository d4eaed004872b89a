//! Servers and networks that behave unlike the station. A relay in front of the station imitates them.
use std::time::Duration;

use kvarter_opcua::{UaError, UaLogin, UaNodeId, UaSecurity, UaSettings, UaStatus, UaValue};
use kvarter_peers::StationOptions;
use kvarter_testing::eventually;
use serde_json::json;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::test_harness::{POWER_KW, Site, node, power, reads_again};

#[derive(Clone, Copy, PartialEq)]
enum Quirk {
    /// Like Ignition: channels without security exist only at `/discovery`, and secure ones only at the base address.
    SeparateDiscovery,
    /// Like a small controller: a renewal of the keys takes this long.
    SlowRenewal(Duration),
    /// This policy is unreadable in answers that are not encrypted.
    HiddenPolicy(&'static str),
    /// The nonce of a session without security lacks its first byte.
    ShortNonce,
    /// Like a SCADA system that waits for a failed controller: no answer comes that has this value. Without security only.
    Withheld(f64),
    /// The first bytes are replaced by the second, which are as many. Without security only.
    Replaced(&'static [u8], &'static [u8]),
}

/// Leads `settings` through a relay, which runs until the result is dropped.
async fn relay(settings: &mut UaSettings, quirk: Quirk) -> JoinSet<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = settings.url.port;
    settings.url = format!("opc.tcp://{}", listener.local_addr().unwrap()).parse().unwrap();
    let mut serving = JoinSet::new();
    serving.spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((client, _)) = listener.accept().await {
            connections.spawn(carry(client, port, quirk));
        }
    });
    serving
}

async fn carry(mut client: TcpStream, port: u16, quirk: Quirk) -> std::io::Result<()> {
    const SECURITY_CHECKS_FAILED: &[u8] = b"ERRF\x10\0\0\0\0\0\x13\x80\xff\xff\xff\xff";
    let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
    let hello = frame(&mut client).await?;
    server.write_all(&hello).await?;
    client.write_all(&frame(&mut server).await?).await?;
    let opening = frame(&mut client).await?;
    if quirk == Quirk::SeparateDiscovery && hello.ends_with(b"/discovery") != find(&opening, b"#None").is_some() {
        return client.write_all(SECURITY_CHECKS_FAILED).await;
    }
    server.write_all(&opening).await?;
    client.write_all(&frame(&mut server).await?).await?;

    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let answering = async {
        let mut withheld_count = 0_u32;
        while let Ok(mut answer) = frame(&mut from_server).await {
            if let Quirk::Withheld(value) = quirk {
                if find(&answer, &value.to_le_bytes()).is_some() {
                    withheld_count += 1;
                    continue;
                }
                let sequence_number: &mut [u8; 4] = answer[16..].first_chunk_mut().unwrap();
                *sequence_number = (u32::from_le_bytes(*sequence_number) - withheld_count).to_le_bytes();
            }
            if let Quirk::SlowRenewal(delay) = quirk
                && answer.starts_with(b"OPN")
            {
                tokio::time::sleep(delay).await;
            }
            while let Quirk::HiddenPolicy(name) = quirk
                && let Some(start) = find(&answer, name.as_bytes())
            {
                answer[start] = b'?';
            }
            while let Quirk::Replaced(old, new) = quirk
                && let Some(start) = find(&answer, old)
            {
                answer[start..][..new.len()].copy_from_slice(new);
            }
            if quirk == Quirk::ShortNonce {
                shorten_nonce(&mut answer);
            }
            to_client.write_all(&answer).await?;
        }
        std::io::Result::Ok(())
    };
    tokio::select! {
        result = tokio::io::copy(&mut from_client, &mut to_server) => result.map(drop),
        result = answering => result,
    }
}

async fn frame(reader: &mut (impl AsyncRead + Unpin)) -> std::io::Result<Vec<u8>> {
    let mut header = [0; 8];
    reader.read_exact(&mut header).await?;
    let [_, _, _, _, size @ ..] = header;
    let mut body = vec![0; u32::from_le_bytes(size) as usize - header.len()];
    reader.read_exact(&mut body).await?;
    Ok([&header[..], &body].concat())
}

/// In the answer that creates a session, the nonce follows the session's timeout.
fn shorten_nonce(answer: &mut Vec<u8>) {
    let timeout_ms = 30_000_f64.to_le_bytes();
    let Some(start) = find(answer, &[&timeout_ms[..], &32_u32.to_le_bytes()].concat()) else { return };
    let length_offset = start + timeout_ms.len();
    answer[length_offset] = 31;
    answer.remove(length_offset + 4);
    let size = u32::try_from(answer.len()).unwrap();
    answer[4..8].copy_from_slice(&size.to_le_bytes());
}

fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

#[tokio::test]
async fn a_server_with_a_separate_path_for_discovery_is_reached_by_either_address() {
    let mut site = Site::start(StationOptions::default()).await;
    let _relay = relay(&mut site.settings, Quirk::SeparateDiscovery).await;
    site.try_with(|_| {}).await.unwrap();
    site.try_with(|settings| settings.url = format!("{}/discovery", settings.url).parse().unwrap()).await.unwrap();
}

#[tokio::test]
async fn a_renewal_of_the_keys_may_take_longer_than_a_request() {
    let mut site = Site::start(StationOptions { channel_lifetime_ms: 20_000, ..StationOptions::default() }).await;
    site.settings.timeout = Duration::from_secs(3);
    let _relay = relay(&mut site.settings, Quirk::SlowRenewal(Duration::from_secs(4))).await;
    let client = site.client();
    reads_again(&client).await;
    let before = site.station.counts().unwrap();
    let is_renewed = async || site.station.counts().unwrap().channel_tokens > before.channel_tokens;
    eventually("the server has renewed the keys", is_renewed).await;
    assert_eq!(power(&client).await, Ok(UaValue::Number(POWER_KW)));
    assert_eq!(site.station.counts().unwrap().sessions, before.sessions);
}

#[tokio::test]
async fn a_deprecated_policy_is_refused_if_the_network_has_hidden_a_better_one() {
    let policies = vec!["Basic256Sha256", "Basic256"];
    let mut site = Site::start(StationOptions { policies, ..StationOptions::default() }).await;
    let _relay = relay(&mut site.settings, Quirk::HiddenPolicy("Basic256Sha256")).await;
    let refusal = site.try_with(|settings| settings.allows_deprecated = true).await.unwrap_err();
    assert!(refusal.to_string().contains("it has a current policy"), "{refusal}");
}

#[tokio::test]
async fn a_password_is_not_encrypted_with_a_short_nonce_that_nobody_has_signed() {
    let modes = vec!["None", "SignAndEncrypt"];
    let options = StationOptions { modes, login: Some(("kvarter", "secret")), ..StationOptions::default() };
    let mut site = Site::start(options).await;
    let password_file = site.dir.path().join("password");
    std::fs::write(&password_file, "secret").unwrap();
    site.settings.login = Some(UaLogin { user: "kvarter".to_owned(), password_file, allows_plain_password: false });
    let _relay = relay(&mut site.settings, Quirk::ShortNonce).await;
    let refusal = site.try_with(|settings| settings.security = UaSecurity::None).await.unwrap_err();
    assert!(refusal.to_string().contains("its nonce is too short"), "{refusal}");
}

#[tokio::test]
async fn a_controller_that_holds_up_its_reads_does_not_fail_the_other_devices() {
    const STUCK_KW: f64 = 123.456;
    let mut site = Site::start(StationOptions { modes: vec!["None"], ..StationOptions::default() }).await;
    site.station.add_pumps(&["P2"], None).unwrap();
    site.station.offer("P2.Power", STUCK_KW, "Good").unwrap();
    let timeout = Duration::from_secs(3);
    site.settings = UaSettings { security: UaSecurity::None, timeout, ..site.settings.clone() };
    let _relay = relay(&mut site.settings, Quirk::Withheld(STUCK_KW)).await;
    let client = site.client();
    reads_again(&client).await;
    let stuck = [node("P2.Power")];
    let poll = async || tokio::join!(client.read(&stuck), power(&client));
    for _ in 0..2 {
        assert_eq!(poll().await, (Err(UaError::Timeout(timeout)), Ok(UaValue::Number(POWER_KW))));
    }
}

/// Starts a station without security, in whose answers the relay replaces `old` by `new`.
async fn replacing(old: &'static [u8], new: &'static [u8]) -> (Site, JoinSet<()>) {
    let options = StationOptions { modes: vec!["None"], needs_asyncua: true, ..StationOptions::default() };
    let mut site = Site::start(options).await;
    site.settings.security = UaSecurity::None;
    let relay = relay(&mut site.settings, Quirk::Replaced(old, new)).await;
    (site, relay)
}

#[tokio::test]
async fn a_text_that_is_not_utf_8_affects_only_its_own_value_or_folder() {
    let (site, _relay) = replacing(b"Torlob", b"T\xF8rl\xF8b").await;
    site.station.add_variables(&["Well"], &[("State", "String", json!("Torlob"))]).unwrap();
    site.station.add_variables(&["Tower"], &[("Torlob", "Boolean", json!(false))]).unwrap();
    let client = site.client();
    let readings = client.read(&[node("Well.State"), node("P1.Power")]).await.unwrap();
    assert!(matches!(&readings[0].status, UaStatus::Bad(cause) if cause.contains("UTF-8")), "{readings:?}");
    assert_eq!(readings[1].value, UaValue::Number(POWER_KW));

    let tree = client.browse(&UaNodeId::objects(), 2).await.unwrap();
    let found = |name| tree.nodes.iter().find(|found| found.id == node(name)).unwrap();
    assert_eq!(found("Well.State").variable.as_ref().unwrap().reading, readings[0]);
    assert_eq!(found("Tower").unlisted.as_deref(), Some("BadDecodingError"));
    assert_eq!(site.station.counts().unwrap().sessions, 1);
}

#[tokio::test]
async fn a_time_is_not_shifted_by_the_error_of_the_servers_clock() {
    /// 1 March 2026, in steps of 100 ns since 1601.
    const TICKS: i64 = 134_167_968_000_000_000;
    // The first byte gives the type of a value: Int64 becomes DateTime.
    let [old, new] = [8, 13].map(|type_id| &*[&[type_id][..], &TICKS.to_le_bytes()].concat().leak());
    let (site, _relay) = replacing(old, new).await;
    site.station.add_variables(&["Well"], &[("Serviced", "Int64", json!(TICKS))]).unwrap();
    let readings = site.client().read(&[node("Well.Serviced")]).await.unwrap();
    assert_eq!(readings[0].value, UaValue::Text("2026-03-01T00:00:00.000Z".to_owned()));
}
