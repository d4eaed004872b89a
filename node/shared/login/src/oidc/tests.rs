//! Tokens as Entra ID and Keycloak document them, bad tokens, and the provider's keys over time.

mod logins;

use kvarter_testing::FrozenTime;
use serde_json::json;

use super::sources::Verifier;
use super::test_harness::{TestProvider, config, ec_key, encoded, rsa_key, token, with};
use super::*;

const NOW_S: i64 = 1_798_000_000;
const ENTRA: &str = "https://login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0";
const KEYCLOAK: &str = "https://id.example/realms/city";

fn entra_config() -> OidcConfig {
    OidcConfig { name_claim: "/preferred_username".to_owned(), account_claim: "/oid".to_owned(), ..config(ENTRA) }
}

fn entra_claims() -> Value {
    json!({
        "ver": "2.0", "iss": ENTRA, "aud": "kvarter", "iat": NOW_S, "nbf": NOW_S, "exp": NOW_S + 3600, "nonce": "n",
        "sub": "AAAAAAAAAAAAAAAAAAAAAIkzqFVrSaSaFHy782bbtaQ", "oid": "00000000-0000-0000-66f3-3332eca7ea81",
        "tid": "9188040d-6c67-4c5b-b112-36a304b66dad", "name": "Ida Berg", "preferred_username": "Ida@city.example",
        "groups": ["0760b6cf-170e-4a14-91b3-4b78e0739963"], "roles": ["Kvarter.Operator"], "rh": "0.AQ", "uti": "x",
    })
}

fn keycloak_config() -> OidcConfig {
    OidcConfig { roles_claim: "/realm_access/roles".to_owned(), ..config(KEYCLOAK) }
}

fn keycloak_claims() -> Value {
    json!({
        "iss": KEYCLOAK, "aud": "kvarter", "azp": "kvarter", "typ": "ID", "iat": NOW_S, "exp": NOW_S + 300,
        "sub": "f81d4fae", "nonce": "n", "sid": "s", "email": "ida@city.example", "email_verified": true,
        "preferred_username": "ida", "groups": ["/lighting/night"],
    })
}

fn keycloak_access_claims() -> Value {
    let roles = json!({ "roles": ["operators"] });
    with(keycloak_claims(), &json!({ "aud": "account", "typ": "Bearer", "nonce": null, "realm_access": roles }))
}

fn signed(claims: &Value) -> String {
    token("RS256", "rsa", claims)
}

fn account(config: &OidcConfig, id_token: String, access_token: String) -> Result<Account, String> {
    let for_encryption = with(rsa_key("enc"), &json!({ "use": "enc", "alg": "RSA-OAEP" }));
    let keys = json!({ "keys": [for_encryption, { "kty": "oct", "k": "AA" }, 7, rsa_key("rsa"), ec_key("ec")] });
    let keys = Keys::read(&keys);
    let verifier = Verifier { config, keys: &keys, access_token_issuer: None, now_s: NOW_S };
    let sources = verifier.tokens(&Tokens { id_token, access_token }, "n")?;
    claims::account(&sources, config).map_err(|error| error.to_string())
}

#[test]
fn entra_id_names_a_person_by_oid_with_groups_and_app_roles() {
    // The access token is for Microsoft Graph, which alone can verify it.
    let graph = token("none", "rsa", &json!({ "roles": ["Directory.Read"] }));
    let ida = account(&entra_config(), signed(&entra_claims()), graph).unwrap();
    assert_eq!(ida.id, format!("{ENTRA} 00000000-0000-0000-66f3-3332eca7ea81"));
    assert_eq!(ida.name, "Ida@city.example");
    assert_eq!(ida.groups, ["0760b6cf-170e-4a14-91b3-4b78e0739963", "Kvarter.Operator"]);
}

#[test]
fn entra_ids_overage_is_refused_unless_only_roles_are_read() {
    let sources = json!({ "src1": { "endpoint": "https://graph.example/getMemberObjects" } });
    let markers =
        [json!({ "_claim_names": { "groups": "src1" }, "_claim_sources": sources }), json!({ "hasgroups": true })];
    for marker in markers {
        let token = signed(&with(with(entra_claims(), &json!({ "groups": null })), &marker));
        let refused = account(&entra_config(), token.clone(), String::new()).unwrap_err();
        assert!(refused.contains("app roles"), "{refused}");
        let only_roles = OidcConfig { groups_claim: String::new(), ..entra_config() };
        assert_eq!(account(&only_roles, token, String::new()).unwrap().groups, ["Kvarter.Operator"]);
    }
}

#[test]
fn keycloaks_roles_count_from_an_access_token_of_the_same_person_and_client() {
    let groups = |access| account(&keycloak_config(), signed(&keycloak_claims()), access).unwrap().groups;
    assert_eq!(groups(signed(&keycloak_access_claims())), ["/lighting/night", "operators"]);
    let others = [json!({ "sub": "other" }), json!({ "azp": "other" }), json!({ "iss": ENTRA }), json!({ "exp": 1 })];
    for other in others {
        assert_eq!(groups(signed(&with(keycloak_access_claims(), &other))), ["/lighting/night"], "{other}");
    }
    assert_eq!(groups(token("none", "rsa", &keycloak_access_claims())), ["/lighting/night"]);
}

#[test]
fn each_allowed_algorithm_is_verified() {
    for (algorithm, key) in [("RS256", "rsa"), ("PS256", "rsa"), ("ES256", "ec")] {
        let good = token(algorithm, key, &keycloak_claims());
        let parts: Vec<_> = good.split('.').collect();
        let other = with(keycloak_claims(), &json!({ "email": "boss@city.example" }));
        let altered = [parts[0], &encoded(other.to_string()), parts[2]].join(".");
        let names =
            [good.clone(), altered].map(|token| Some(account(&keycloak_config(), token, String::new()).ok()?.name));
        assert_eq!(names, [Some("ida@city.example".to_owned()), None], "{algorithm}");
    }
}

#[test]
fn a_bad_token_is_refused_with_its_reason() {
    let changed = |changes: Value| signed(&with(keycloak_claims(), &changes));
    let cases = [
        (String::new(), "is no JWT"),
        ("opaque".to_owned(), "is no JWT"),
        ("a.b.c".to_owned(), "malformed"),
        (token("none", "rsa", &keycloak_claims()), "malformed"),
        (token("HS256", "rsa", &keycloak_claims()), "signed with HS256"),
        (token("RS256", "unknown", &keycloak_claims()), "not signed with a key"),
        (token("RS256", "enc", &keycloak_claims()), "not signed with a key"),
        (token("ES256", "rsa", &keycloak_claims()), "not signed with a key"),
        (changed(json!({ "iss": ENTRA })), "another issuer"),
        (changed(json!({ "iss": null })), "`iss`"),
        (changed(json!({ "aud": ["account"] })), "another client"),
        (changed(json!({ "aud": null })), "`aud`"),
        (changed(json!({ "aud": ["other", "kvarter"], "azp": "other" })), "another client"),
        (changed(json!({ "exp": NOW_S - 121 })), "expired"),
        (changed(json!({ "exp": "never" })), ""),
        (changed(json!({ "exp": null })), "`exp`"),
        (changed(json!({ "nbf": NOW_S + 121 })), "not valid yet"),
        (changed(json!({ "nonce": "other" })), "another login"),
        (changed(json!({ "nonce": null })), "another login"),
        (changed(json!({ "sub": "" })), "`oidc.account_claim`"),
        (changed(json!({ "email": null })), "`oidc.name_claim`"),
        (changed(json!({ "email_verified": false })), "not verified"),
        (changed(json!({ "email_verified": null })), "`oidc.name_claim`"),
        (changed(json!({ "groups": [{ "id": 1 }] })), "`oidc.groups_claim`"),
    ];
    for (index, (token, reason)) in cases.into_iter().enumerate() {
        let refused = account(&keycloak_config(), token, String::new()).expect_err(reason);
        assert!(refused.contains(reason) && !refused.contains("ida"), "case {index}: {refused}");
    }
}

async fn log_in(server: &TestProvider, client: &Provider, now_s: i64) -> Result<String, Refusal> {
    let attempt = Attempt::new(&now_s.to_string(), "https://city.example/login/callback".to_owned());
    let (_, code) = server.log_in(client.login_address(&attempt, false, now_s).await?.as_str());
    client.account(&code, &attempt, now_s).await.map(|account| account.name)
}

#[tokio::test(start_paused = true)]
async fn a_new_key_is_fetched_at_once_and_unknown_ones_once_a_minute() {
    let _frozen = FrozenTime::begin();
    let server = TestProvider::start().await;
    let client = server.client();
    let steps = [
        (0, "one", "one", true, 1),
        (1, "two", "two", true, 2),
        (2, "two", "one", false, 2),
        (61, "two", "one", false, 3),
        (62, "three", "two", true, 3),
        (61 + KEYS_AGE_MAX_S, "three", "two", false, 5),
    ];
    for (now_s, published, signing, is_admitted, discoveries) in steps {
        server.state.lock().published_key = published.to_owned();
        server.state.lock().signing_key = signing.to_owned();
        let login = log_in(&server, &client, now_s).await;
        assert_eq!((login.is_ok(), server.state.lock().discoveries), (is_admitted, discoveries), "{now_s}: {login:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn known_keys_are_kept_while_discovery_fails() {
    let _frozen = FrozenTime::begin();
    let server = TestProvider::start().await;
    let client = server.client();
    server.state.lock().is_discovery_down = true;
    for now_s in [0, 1] {
        let refused = log_in(&server, &client, now_s).await.unwrap_err();
        assert!(matches!(&refused, Refusal::Unavailable(text) if text.contains("HTTP 502")), "{refused}");
    }
    assert_eq!(server.state.lock().discoveries, 1);
    for (now_s, is_down) in [(FAILURE_PAUSE_S, false), (2 * KEYS_AGE_MAX_S, true)] {
        server.state.lock().is_discovery_down = is_down;
        assert_eq!(log_in(&server, &client, now_s).await.as_deref(), Ok("ida@city.example"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_provider_with_another_name_is_not_used() {
    let _frozen = FrozenTime::begin();
    let server = TestProvider::start().await;
    let client = Provider { config: config(&format!("{}/", server.issuer)), ..server.client() };
    let refused = log_in(&server, &client, 0).await.unwrap_err().to_string();
    assert!(refused.contains(&format!("calls itself `{}`", server.issuer)), "{refused}");
}

#[test]
fn entra_ids_address_needs_a_verified_domain_only_if_it_is_the_name() {
    let claims = with(entra_claims(), &json!({ "email": "Ida@city.example" }));
    let verified = with(claims.clone(), &json!({ "xms_edov": true }));
    let is_admitted = |config: OidcConfig, claims: &Value| account(&config, signed(claims), String::new()).is_ok();
    assert!(is_admitted(entra_config(), &claims));
    assert_eq!([&claims, &verified].map(|claims| is_admitted(config(ENTRA), claims)), [false, true]);
}

#[tokio::test(start_paused = true)]
async fn the_secret_is_sent_in_the_form_if_the_provider_offers_that() {
    let _frozen = FrozenTime::begin();
    let server = TestProvider::start().await;
    let secret = tempfile::NamedTempFile::new().unwrap();
    for (methods, is_in_form) in [(vec![], false), (vec!["client_secret_basic", "client_secret_post"], true)] {
        server.state.lock().secret_methods = methods;
        let config = OidcConfig { client_secret_file: secret.path().to_owned(), ..config(&server.issuer) };
        log_in(&server, &Provider { config, ..server.client() }, 0).await.unwrap();
        assert_eq!(server.state.lock().had_secret_in_form, is_in_form);
    }
}

#[tokio::test]
async fn the_secret_is_read_as_windows_saves_it() {
    let secret = tempfile::NamedTempFile::new().unwrap();
    let utf_16: Vec<u8> = "\u{feff}s3cret\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(secret.path(), utf_16).unwrap();
    assert_eq!(read_client_secret(secret.path().to_owned()).await.unwrap().as_deref(), Some("s3cret"));
}

#[tokio::test]
async fn the_check_of_the_settings_names_the_key_that_lets_nobody_log_in() {
    async fn faulty_key(check: &SettingsCheck) -> Option<&'static str> {
        let ProviderError::Setting { key, .. } = check.fault().await? else { panic!("only settings are checked") };
        Some(key)
    }
    let server = TestProvider::start().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("missing");
    let without_ca = Provider::new(OidcConfig { ca: file.clone(), ..config(&server.issuer) });
    assert_eq!(faulty_key(&SettingsCheck::of(&without_ca)).await, Some("ca"));

    let config = OidcConfig { client_secret_file: file.clone(), ..config(&format!("{}/", server.issuer)) };
    let provider = Ok(Provider { config, ..server.client() });
    let check = SettingsCheck::of(&provider);
    assert_eq!(faulty_key(&check).await, Some("client_secret_file"));
    std::fs::write(file, "s3cret").unwrap();
    assert_eq!(faulty_key(&check).await, None);
    assert!(provider.as_ref().unwrap().discovered(None, NOW_S).await.is_err());
    assert_eq!(faulty_key(&check).await, Some("issuer"));
}

#[test]
fn a_refused_client_names_its_settings() {
    let refusal = |status: StatusCode, answer: Value| {
        let error = ProviderError::of_status(KEYCLOAK, status, answer.to_string().as_bytes());
        Refusal::from(error.at_token_endpoint())
    };
    let refused = refusal(StatusCode::UNAUTHORIZED, Value::Null);
    assert!(
        matches!(&refused, Refusal::Misconfigured(text) if text.contains("`oidc.client_secret_file`")),
        "{refused}"
    );
    let by_code = json!({ "error": "invalid_client" });
    assert!(matches!(refusal(StatusCode::BAD_REQUEST, by_code), Refusal::Misconfigured(_)));
    let only_in_words = json!({ "error": "invalid_grant", "error_description": "not invalid_client or HTTP 401" });
    assert!(matches!(refusal(StatusCode::BAD_REQUEST, only_in_words), Refusal::Unavailable(_)));
}
