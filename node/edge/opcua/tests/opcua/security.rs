//! Which sessions the client opens, and with whom.
use kvarter_opcua::{IdentityFiles, ServerTrust, UaCertificate, UaError, UaLogin, UaSecurity, UaSettings, discover};
use kvarter_peers::StationOptions;

use crate::test_harness::Site;

const PASSWORD: &str = "correct-horse";

#[tokio::test]
async fn the_best_policy_is_used_and_a_lower_security_only_on_request() {
    let policies = ["Aes256_Sha256_RsaPss", "Basic256Sha256", "Aes128_Sha256_RsaOaep", "Basic256", "Basic128Rsa15"];
    let offering = |policies: &[&'static str], modes: &[&'static str]| StationOptions {
        policies: policies.to_vec(),
        modes: modes.to_vec(),
        ..StationOptions::default()
    };
    let mut site = Site::start(offering(&policies, &["None", "Sign", "SignAndEncrypt"])).await;
    assert_eq!(site.try_with(|_| {}).await.unwrap(), "sign-and-encrypt with Aes256_Sha256_RsaPss");
    assert!(!site.station.has_overheard("P1.Power"));
    let signed = site.try_with(|settings| settings.security = UaSecurity::Sign).await;
    assert_eq!(signed.unwrap(), "sign with Aes256_Sha256_RsaPss");
    assert!(site.station.has_overheard("P1.Power"));
    let unprotected = |settings: &mut UaSettings| {
        *settings = UaSettings { security: UaSecurity::None, identity: None, trust: None, ..settings.clone() };
    };
    assert_eq!(site.try_with(unprotected).await.unwrap(), "none");

    site.station.restart(offering(&policies[2..], &["SignAndEncrypt"])).await.unwrap();
    site.add_pump();
    assert_eq!(site.try_with(|_| {}).await.unwrap(), "sign-and-encrypt with Aes128_Sha256_RsaOaep");

    site.station.restart(offering(&policies[3..], &["None", "SignAndEncrypt"])).await.unwrap();
    site.add_pump();
    let refusal = site.try_with(|_| {}).await.unwrap_err();
    assert!(matches!(&refusal, UaError::NoEndpoint { offered, .. } if offered.contains("Basic256 (deprecated)")));
    let deprecated = site.try_with(|settings| settings.allows_deprecated = true).await;
    assert_eq!(deprecated.unwrap(), "sign-and-encrypt with Basic256 (deprecated)");
}

#[tokio::test]
async fn only_a_server_that_the_operator_trusts_gets_a_session() {
    let site = Site::start(StationOptions::default()).await;
    let real = UaCertificate::load(&site.station.certificate_file()).unwrap().remove(0);
    let other = site.settings.identity.clone().unwrap().certificate;
    let authority = site.station.authority_file();
    let wrong_trusts = [
        None,
        Some(ServerTrust::Pinned(other.clone())),
        Some(ServerTrust::Pinned(authority.clone())),
        Some(ServerTrust::Authority(other)),
    ];
    for trust in wrong_trusts {
        let refusal = site.try_with(|settings| settings.trust = trust).await.unwrap_err();
        assert!(matches!(&refusal, UaError::Untrusted { fingerprint, .. } if real.has_fingerprint(fingerprint)));
    }
    let by_other_name = site.try_with(|settings| {
        settings.trust = Some(ServerTrust::Authority(authority.clone()));
        settings.url = site.station.url().replace("127.0.0.1", "localhost").parse().unwrap();
    });
    assert!(by_other_name.await.unwrap_err().to_string().contains("does not name the host localhost"));
    assert_eq!(site.try_with(|settings| settings.identity = None).await, Err(UaError::NoIdentity));
    assert_eq!(site.station.counts().unwrap().sessions, 0);

    site.try_with(|settings| settings.trust = Some(ServerTrust::Authority(authority))).await.unwrap();
    let saved = site.dir.path().join("saved.pem");
    let offer = discover(&site.settings.url, site.settings.timeout).await.unwrap();
    std::fs::write(&saved, offer.certificate.unwrap().to_pem()).unwrap();
    site.try_with(|settings| settings.trust = Some(ServerTrust::Pinned(saved))).await.unwrap();
}

#[tokio::test]
async fn a_server_with_the_certificate_of_another_application_gets_no_session_until_its_uri_is_accepted() {
    let mut site = Site::start(StationOptions::default()).await;
    let other =
        IdentityFiles { certificate: site.dir.path().join("other.der"), key: site.dir.path().join("other.key") };
    let certificate = other.create("urn:example:other").unwrap();
    let file = site.station.certificate_file();
    std::fs::write(&file, certificate.to_pem()).unwrap();
    std::fs::copy(&other.key, file.with_extension("key")).unwrap();
    site.station.restart(StationOptions::default()).await.unwrap();
    site.add_pump();

    let stated = Some("urn:example:station-server".to_owned());
    let certified = Some("urn:example:other".to_owned());
    assert_eq!(site.try_with(|_| {}).await, Err(UaError::OtherApplication { stated, certified }));
    let accepting = |uri: &str| Some(uri.to_owned());
    let refusal = site.try_with(|settings| settings.accepted_application_uri = accepting("urn:example:other")).await;
    assert!(matches!(refusal, Err(UaError::OtherApplication { .. })), "{refusal:?}");
    assert_eq!(site.station.counts().unwrap().sessions, 0);

    let offer = discover(&site.settings.url, site.settings.timeout).await.unwrap();
    site.try_with(|settings| settings.accepted_application_uri = accepting(&offer.application_uri)).await.unwrap();
}

#[tokio::test]
async fn an_older_server_may_name_its_application_only_before_the_session() {
    let site = Site::start(StationOptions { names_application_in_session: false, ..StationOptions::default() }).await;
    site.try_with(|_| {}).await.unwrap();
    assert_eq!(site.station.counts().unwrap().sessions, 1);
}

#[tokio::test]
async fn a_server_may_send_its_authority_with_its_certificate() {
    let mut site = Site::start(StationOptions { sends_chain: true, ..StationOptions::default() }).await;
    site.try_with(|_| {}).await.unwrap();
    site.settings.trust = Some(ServerTrust::Authority(site.station.authority_file()));
    site.try_with(|_| {}).await.unwrap();
}

#[tokio::test]
async fn a_server_that_does_not_trust_the_client_is_explained() {
    let site = Site::start(StationOptions { trusts_clients: false, ..StationOptions::default() }).await;
    let own = UaCertificate::load(&site.settings.identity.as_ref().unwrap().certificate).unwrap().remove(0);
    let refusal = site.try_with(|_| {}).await.unwrap_err();
    let is_explained =
        matches!(&refusal, UaError::IdentityRefused { fingerprint, .. } if own.has_fingerprint(fingerprint));
    assert!(is_explained, "{refusal}");
}

#[tokio::test]
async fn a_password_is_never_readable_on_the_network_unless_that_is_allowed() {
    let with_user = StationOptions { login: Some(("kvarter", PASSWORD)), ..StationOptions::default() };
    let mut site = Site::start(StationOptions { modes: vec!["None", "SignAndEncrypt"], ..with_user.clone() }).await;
    assert!(matches!(site.try_with(|_| {}).await, Err(UaError::LoginRefused(_))));
    let password_file = site.dir.path().join("password");
    let login =
        UaLogin { user: "kvarter".to_owned(), password_file: password_file.clone(), allows_plain_password: false };
    site.settings.login = Some(login.clone());
    std::fs::write(&password_file, "wrong").unwrap();
    assert!(matches!(site.try_with(|_| {}).await, Err(UaError::LoginRefused(_))));
    std::fs::write(&password_file, format!("{PASSWORD}\n")).unwrap();
    site.try_with(|_| {}).await.unwrap();

    site.settings.security = UaSecurity::None;
    site.try_with(|_| {}).await.unwrap();
    assert!(matches!(site.try_with(|settings| settings.trust = None).await, Err(UaError::Untrusted { .. })));

    site.station.restart(StationOptions { modes: vec!["None"], policies: vec![], ..with_user }).await.unwrap();
    site.add_pump();
    assert_eq!(site.try_with(|_| {}).await, Err(UaError::PlainPassword));
    assert!(!site.station.has_overheard(PASSWORD));
    site.settings.login = Some(UaLogin { allows_plain_password: true, ..login });
    site.try_with(|_| {}).await.unwrap();
    assert!(site.station.has_overheard(PASSWORD));
}
