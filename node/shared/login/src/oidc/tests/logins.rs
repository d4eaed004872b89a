//! Whole logins at a mock provider that has its claims in the access token or at UserInfo, as AD FS and Authelia do.

use http::StatusCode;
use kvarter_testing::FrozenTime;
use serde_json::{Value, json};

use crate::oidc::test_harness::{TestProvider, config, token, with};
use crate::{Account, Attempt, OidcConfig, Provider, Refusal};

const AD_FS_TRUST: &str = "http://adfs.city.example/adfs/services/trust";

struct Login {
    server: TestProvider,
    config: OidcConfig,
    _frozen: FrozenTime,
}

impl Login {
    /// The ID token has a verified address, and no groups.
    async fn new() -> Self {
        let frozen = FrozenTime::begin();
        let server = TestProvider::start().await;
        Self { config: config(&server.issuer), server, _frozen: frozen }
    }

    /// The ID token says nothing about the person but `sub`.
    async fn at_authelia() -> Self {
        let login = Self::new().await;
        login.server.state.lock().id_claims = json!({ "email": null, "email_verified": null });
        login
    }

    async fn at_ad_fs() -> Self {
        let mut login = Self::new().await;
        login.config.name_claim = "/upn".to_owned();
        login.config.groups_claim = "/group".to_owned();
        login.server.state.lock().metadata = json!({ "access_token_issuer": AD_FS_TRUST });
        login.server.state.lock().id_claims = json!({ "email": null, "email_verified": null, "upn": "ida@ad.example" });
        login.set_user_info(&json!({ "sub": "1" }));
        login
    }

    fn set_user_info(&self, body: &impl ToString) {
        self.server.state.lock().user_info = Some((StatusCode::OK, body.to_string()));
    }

    fn set_access_token(&self, claims: &Value) {
        self.server.state.lock().access_token = Some(token("RS256", "one", claims));
    }

    async fn run(&self) -> Result<Account, Refusal> {
        let client = Provider { config: self.config.clone(), ..self.server.client() };
        let attempt = Attempt::new("secret", "https://city.example/login/callback".to_owned());
        let address = client.login_address(&attempt, false, 0).await?;
        let (_, code) = self.server.log_in(address.as_str());
        client.account(&code, &attempt, 0).await
    }

    /// The name, followed by the groups.
    async fn person(&self) -> Vec<String> {
        let account = self.run().await.unwrap();
        std::iter::once(account.name).chain(account.groups).collect()
    }
}

fn ida() -> Value {
    json!({ "sub": "1", "email": "ida@city.example", "email_verified": true, "groups": ["lighting"] })
}

fn ad_fs_access_claims() -> Value {
    json!({
        "iss": AD_FS_TRUST, "aud": "https://kvarter.example", "exp": 3600, "appid": "kvarter", "apptype": "Confidential",
        "upn": "ida@ad.example", "group": "Lighting",
    })
}

#[tokio::test(start_paused = true)]
async fn authelias_claims_come_from_plain_or_signed_user_info() {
    let login = Login::at_authelia().await;
    let addressed = with(ida(), &json!({ "iss": login.server.issuer, "aud": ["kvarter"] }));
    for body in [ida().to_string(), token("RS256", "one", &addressed)] {
        login.set_user_info(&body);
        assert_eq!(login.person().await, ["ida@city.example", "lighting"]);
    }
    assert_eq!(login.server.state.lock().user_info_requests, ["Bearer opaque"; 2]);
}

#[tokio::test(start_paused = true)]
async fn user_info_that_is_not_about_this_login_gives_no_name() {
    let login = Login::at_authelia().await;
    let signed = |changes: Value| token("RS256", "one", &with(ida(), &changes));
    let cases = [
        (with(ida(), &json!({ "sub": "2" })).to_string(), "the same `sub`"),
        (with(ida(), &json!({ "sub": null })).to_string(), "the same `sub`"),
        (signed(json!({ "sub": "2" })), "the same `sub`"),
        (signed(json!({ "aud": "other" })), "another client"),
        (signed(json!({ "iss": "https://other.example" })), "another issuer"),
        (token("RS256", "unknown", &ida()), "not signed with a key"),
        (token("none", "one", &ida()), "malformed"),
    ];
    for (body, reason) in cases {
        login.set_user_info(&body);
        let refused = login.run().await.unwrap_err().to_string();
        let (_, about_user_info) = refused.split_once("UserInfo is not used").unwrap();
        assert!(about_user_info.contains(reason), "{refused}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failure_of_user_info_refuses_only_a_login_that_has_no_name() {
    let login = Login::new().await;
    let answers = [
        Some((StatusCode::UNAUTHORIZED, json!({ "error": "invalid_token" }).to_string())),
        Some((StatusCode::OK, "<html>".to_owned())),
        Some((StatusCode::OK, json!({ "sub": "1", "roles": [{ "id": 7 }] }).to_string())),
        None,
    ];
    for answer in answers {
        login.server.state.lock().user_info = answer;
        assert_eq!(login.person().await, ["ida@city.example"]);
    }
    login.server.state.lock().id_claims = json!({ "email": null });
    assert!(matches!(login.run().await, Err(Refusal::Unavailable(_))));
}

#[tokio::test(start_paused = true)]
async fn user_info_is_asked_only_if_it_is_needed_and_its_address_is_safe() {
    let login = Login::new().await;
    login.server.state.lock().id_claims = json!({ "groups": [], "roles": [] });
    login.run().await.unwrap();

    let unsafe_endpoint = login.server.issuer.replace("http:", "ftp:");
    login.server.state.lock().metadata = json!({ "userinfo_endpoint": unsafe_endpoint });
    login.server.state.lock().id_claims = Value::Null;
    assert!(login.run().await.unwrap().claims_seen.ends_with("has no HTTPS address"));
    assert!(login.server.state.lock().user_info_requests.is_empty());
}

#[tokio::test(start_paused = true)]
async fn later_sources_change_neither_the_name_nor_the_groups_of_the_id_token() {
    let mut login = Login::new().await;
    login.server.state.lock().id_claims = json!({ "groups": ["staff"], "preferred_username": "bo@city.example" });
    let other = json!({ "sub": "1", "email": "bo@city.example", "email_verified": false, "groups": ["admins"] });
    login.set_access_token(&with(other.clone(), &json!({ "iss": login.server.issuer, "exp": 3600 })));
    login.set_user_info(&with(other, &json!({ "roles": ["night"] })));
    assert_eq!(login.person().await, ["ida@city.example", "staff", "night"]);
    login.config.name_claim = "/preferred_username".to_owned();
    assert_eq!(login.person().await, ["bo@city.example", "staff", "night"]);
}

#[tokio::test(start_paused = true)]
async fn an_address_is_verified_only_by_a_flag_beside_that_address() {
    let login = Login::new().await;
    let cases = [
        (json!({ "email_verified": null }), json!({}), true),
        (json!({ "email_verified": null }), json!({ "email": "own@city.example" }), false),
        (json!({ "email_verified": false }), json!({}), false),
        (json!({ "email": null }), json!({ "email_verified": null }), false),
        (json!({ "email": null }), json!({ "email_verified": false }), false),
    ];
    for (in_id_token, at_user_info, is_admitted) in cases {
        login.server.state.lock().id_claims = in_id_token.clone();
        login.set_user_info(&with(ida(), &at_user_info));
        assert_eq!(login.run().await.is_ok(), is_admitted, "{in_id_token} and {at_user_info}");
    }
}

#[tokio::test(start_paused = true)]
async fn ad_fs_has_groups_in_an_access_token_with_another_issuer_and_no_subject() {
    let mut login = Login::at_ad_fs().await;
    login.set_access_token(&ad_fs_access_claims());
    assert_eq!(login.person().await, ["ida@ad.example", "Lighting"]);

    let foreign = [
        json!({ "appid": "other" }),
        json!({ "appid": null }),
        json!({ "sub": "2" }),
        json!({ "upn": "bo@ad.example" }),
        json!({ "iss": "http://other.example/adfs/services/trust" }),
    ];
    for changes in foreign {
        login.set_access_token(&with(ad_fs_access_claims(), &changes));
        assert_eq!(login.person().await, ["ida@ad.example"], "{changes}");
    }

    login.config.name_claim = "/winaccountname".to_owned();
    login.config.roles_claim = "/https:~1~1city.example~1roles".to_owned();
    let more = json!({ "winaccountname": "ida", "https://city.example/roles": ["a", "b"] });
    login.set_access_token(&with(ad_fs_access_claims(), &more));
    assert_eq!(login.person().await, ["ida", "Lighting", "a", "b"]);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_names_the_claims_that_were_seen_and_shows_no_value() {
    let login = Login::at_authelia().await;
    login.set_access_token(&json!({
        "iss": login.server.issuer, "sub": "1", "exp": 3600, "realm_access": { "roles": ["private"] },
        "units": { "private": 1 },
    }));
    login.set_user_info(&json!({ "sub": "1", "https://city.example/mail": "private" }));
    let refused = login.run().await.unwrap_err().to_string();
    let seen = "Claims seen: the ID token has `/aud`, `/exp`, `/iss`, `/nonce`, `/sub`; the access token has `/exp`, \
        `/iss`, `/realm_access`, `/realm_access/roles`, `/sub`, `/units`; UserInfo has `/https:~1~1city.example~1mail`, \
        `/sub`";
    assert!(refused.ends_with(seen) && !refused.contains("private"), "{refused}");

    login.server.state.lock().access_token = Some("private".to_owned());
    let error = json!({ "error": "invalid_token", "error_description": "private is unknown" });
    login.server.state.lock().user_info = Some((StatusCode::UNAUTHORIZED, error.to_string()));
    let refused = login.run().await.unwrap_err().to_string();
    assert!(refused.contains("invalid_token") && !refused.contains("private"), "{refused}");
}
