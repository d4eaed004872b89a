//! The three places in which a provider describes a person, and the checks that each has to pass. Pure.
//!
//! Only the ID token proves a login. The access token and UserInfo add claims if they belong to that login. Otherwise
//! they are left out and the login goes on, since many providers issue access tokens that only their own API can read.

use serde::Deserialize;
use serde_json::Value;

use super::OidcConfig;
use super::keys::Keys;

/// How far the clocks of provider and node may differ.
const CLOCK_SKEW_MAX_S: i64 = 120;
/// A refusal lists this many claims of each source, and counts the others.
const LISTED_CLAIMS_MAX: usize = 60;

/// The answer of the token endpoint.
#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) id_token: String,
    #[serde(default)]
    pub(super) access_token: String,
}

/// The claims of one login. An error says why a source is not used, and continues the word "it".
pub(super) struct Sources {
    pub(super) id: Value,
    pub(super) access: Result<Value, String>,
    pub(super) user_info: Result<Value, String>,
}

impl Sources {
    /// The sources that count, in the order in which they are searched for a claim.
    pub(super) fn in_order(&self) -> impl Iterator<Item = &Value> {
        std::iter::once(&self.id).chain(&self.access).chain(&self.user_info)
    }

    /// Tells an admin which claims each source has, written as the settings need them. It shows no values.
    pub(super) fn claims_seen(&self) -> String {
        let describe = |source: &Result<Value, String>| match source {
            Ok(claims) => format!("has {}", listed(claims)),
            Err(problem) => format!("is not used, since it {problem}"),
        };
        format!(
            "Claims seen: the ID token has {}; the access token {}; UserInfo {}",
            listed(&self.id),
            describe(&self.access),
            describe(&self.user_info)
        )
    }
}

fn listed(claims: &Value) -> String {
    let mut pointers = Vec::new();
    add_pointers(claims, "", &mut pointers);
    pointers.sort();
    let quoted = |pointer: &String| format!("`{}`", pointer.escape_debug());
    let mut names: Vec<String> = pointers.iter().take(LISTED_CLAIMS_MAX).map(quoted).collect();
    if pointers.len() > names.len() {
        names.push(format!("and {} more", pointers.len() - names.len()));
    }
    names.join(", ")
}

/// Adds the JSON pointer of each claim. Nested claims are added only if they are called `groups` or `roles`, because
/// other keys can themselves be personal data.
fn add_pointers(claims: &Value, parent: &str, pointers: &mut Vec<String>) {
    for (name, value) in claims.as_object().into_iter().flatten() {
        let pointer = format!("{parent}/{}", name.replace('~', "~0").replace('/', "~1"));
        if matches!(name.as_str(), "groups" | "roles") {
            pointers.push(pointer);
            continue;
        }
        add_pointers(value, &pointer, pointers);
        if parent.is_empty() {
            pointers.push(pointer);
        }
    }
}

/// Checks what a provider says during one login. Its errors continue the word "it".
pub(super) struct Verifier<'a> {
    pub(super) config: &'a OidcConfig,
    pub(super) keys: &'a Keys,
    /// AD FS has a second name, under which it issues access tokens.
    pub(super) access_token_issuer: Option<&'a str>,
    pub(super) now_s: i64,
}

impl Verifier<'_> {
    /// The claims of `tokens`, if the ID token answers the login with `nonce`. UserInfo is not asked yet.
    pub(super) fn tokens(&self, tokens: &Tokens, nonce: &str) -> Result<Sources, String> {
        let id = self.for_this_client(&tokens.id_token, &["exp", "iss", "sub", "aud"])?;
        if id["nonce"] != nonce {
            return Err("belongs to another login".to_owned());
        }
        let access = self.access_token(&tokens.access_token, &id);
        Ok(Sources { id, access, user_info: Err("was not needed".to_owned()) })
    }

    /// The claims in the `answer` of UserInfo, which is JSON or a signed token, if they are about the person of `id`.
    pub(super) fn user_info(&self, answer: &[u8], id: &Value) -> Result<Value, String> {
        let answer = String::from_utf8_lossy(answer);
        let answer = answer.trim();
        let claims: Value = if answer.starts_with('{') {
            serde_json::from_str(answer).map_err(|error| format!("is malformed ({error})"))?
        } else {
            self.for_this_client(answer, &[])?
        };
        check_subject(&claims, id)?;
        Ok(claims)
    }

    fn for_this_client(&self, token: &str, required: &[&str]) -> Result<Value, String> {
        let issuers = [self.config.issuer.as_str()];
        let claims = self.keys.verify(token, &issuers, Some(self.config.client_id.as_str()), required)?;
        self.check_current(&claims)?;
        Ok(claims)
    }

    /// Its audience is not checked, since that is an API and not this client: Keycloak's is `account`.
    fn access_token(&self, token: &str, id: &Value) -> Result<Value, String> {
        let mut issuers = vec![self.config.issuer.as_str()];
        issuers.extend(self.access_token_issuer);
        let claims = self.keys.verify(token, &issuers, None, &["exp", "iss"])?;
        self.check_current(&claims)?;
        self.check_client(&claims, "appid")?;
        self.check_client(&claims, "client_id")?;
        // AD FS writes `appid`, but usually no `sub`. Its token belongs to this login since it came with the ID token.
        let is_of_ad_fs = claims["sub"].is_null() && !claims["appid"].is_null();
        if !is_of_ad_fs {
            check_subject(&claims, id)?;
        } else if let (Some(one), Some(other)) = (claims["upn"].as_str(), id["upn"].as_str())
            && !one.eq_ignore_ascii_case(other)
        {
            return Err("has another `upn` than the ID token".to_owned());
        }
        Ok(claims)
    }

    fn check_current(&self, claims: &Value) -> Result<(), &'static str> {
        let is_reached = |claim: &str, now_s: i64| claims[claim].as_f64().is_some_and(|time_s| time_s <= now_s as f64);
        if is_reached("exp", self.now_s - CLOCK_SKEW_MAX_S) {
            Err("has expired: check the clocks of the node and the provider")
        } else if !claims["nbf"].is_null() && !is_reached("nbf", self.now_s + CLOCK_SKEW_MAX_S) {
            Err("is not valid yet: check the clocks of the node and the provider")
        } else {
            self.check_client(claims, "azp")
        }
    }

    fn check_client(&self, claims: &Value, claim: &str) -> Result<(), &'static str> {
        if claims[claim].is_null() || claims[claim] == self.config.client_id {
            Ok(())
        } else {
            Err("was issued to another client than `oidc.client_id`")
        }
    }
}

fn check_subject(claims: &Value, id: &Value) -> Result<(), &'static str> {
    if claims["sub"] == id["sub"] { Ok(()) } else { Err("does not have the same `sub` as the ID token") }
}
