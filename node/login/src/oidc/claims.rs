//! Checks the tokens of a login, and reads the person from their claims. Pure.

use serde::Deserialize;
use serde_json::Value;

use super::OidcConfig;
use super::keys::Keys;
use crate::Account;

/// How far the clocks of provider and node may differ.
const CLOCK_SKEW_MAX_S: i64 = 120;
/// The limit of OpenID Connect for `sub`.
const ACCOUNT_BYTES_MAX: usize = 255;

/// The answer of the token endpoint.
#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) id_token: String,
    #[serde(default)]
    pub(super) access_token: String,
}

/// The texts have no personal data, since they are logged.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum TokenError {
    #[error("the identity provider's ID token {problem}")]
    Invalid { problem: String },
    #[error("the identity provider's token has no {expected} at `{pointer}`: an admin has to check `oidc.{key}`")]
    Claim { key: &'static str, pointer: String, expected: &'static str },
    #[error(
        "the identity provider has not verified your e-mail address, or does not say so: verify it there, and log in again. \
         An admin can instead set `oidc.name_claim` to another claim that people cannot set themselves"
    )]
    Unverified,
    #[error(
        "the identity provider has left out `{pointer}`, as Entra ID does for people with more than 200 groups. An admin \
         can use app roles instead and empty `oidc.{key}`, or let it send only the groups assigned to the application"
    )]
    Overage { key: &'static str, pointer: String },
}

/// The person whom `tokens` describe, if they answer the login with `nonce`.
pub(super) fn account(
    tokens: &Tokens,
    keys: &Keys,
    config: &OidcConfig,
    nonce: &str,
    now_s: i64,
) -> Result<Account, TokenError> {
    let invalid = |problem: String| TokenError::Invalid { problem };
    let id = keys.verify(&tokens.id_token, &config.issuer, Some(&config.client_id)).map_err(invalid)?;
    check_current(&id, config, now_s).map_err(|problem| invalid(problem.to_owned()))?;
    if id["nonce"] != nonce {
        return Err(invalid("belongs to another login".to_owned()));
    }
    // Keycloak has roles only in the access token, which is for another audience. Entra ID's cannot be verified.
    let access = keys.verify(&tokens.access_token, &config.issuer, None).ok();
    let access = access.filter(|access| access["sub"] == id["sub"] && check_current(access, config, now_s).is_ok());
    read(&id, &access.unwrap_or_default(), config)
}

fn check_current(claims: &Value, config: &OidcConfig, now_s: i64) -> Result<(), &'static str> {
    let is_reached = |claim: &str, now_s: i64| claims[claim].as_f64().is_some_and(|time_s| time_s <= now_s as f64);
    if is_reached("exp", now_s - CLOCK_SKEW_MAX_S) {
        Err("has expired: check the clocks of the node and the provider")
    } else if !claims["nbf"].is_null() && !is_reached("nbf", now_s + CLOCK_SKEW_MAX_S) {
        Err("is not valid yet: check the clocks of the node and the provider")
    } else if !claims["azp"].is_null() && claims["azp"] != config.client_id {
        Err("was issued to another client than `oidc.client_id`")
    } else {
        Ok(())
    }
}

/// Name and account are always the ID token's.
fn read(id: &Value, access: &Value, config: &OidcConfig) -> Result<Account, TokenError> {
    let name = text(id, "name_claim", &config.name_claim)?;
    // Some providers write the flag as a text.
    let has_flag = |claim: &str, value: bool| id[claim] == value || id[claim] == if value { "true" } else { "false" };
    let is_verified = has_flag("email_verified", true) || has_flag("xms_edov", true);
    // Another claim may have the same text, as Entra ID's `preferred_username` often does.
    let needs_proof = config.name_claim == "/email" || id["email"] == name && has_flag("email_verified", false);
    if needs_proof && !is_verified {
        return Err(TokenError::Unverified);
    }
    let account = text(id, "account_claim", &config.account_claim)?;
    let mut groups = list(id, access, "groups_claim", &config.groups_claim)?;
    groups.extend(list(id, access, "roles_claim", &config.roles_claim)?);
    Ok(Account { id: format!("{} {account}", config.issuer), name: name.to_owned(), groups })
}

fn text<'a>(claims: &'a Value, key: &'static str, pointer: &str) -> Result<&'a str, TokenError> {
    let text = claims.pointer(pointer).and_then(Value::as_str);
    let text = text.filter(|text| (1..=ACCOUNT_BYTES_MAX).contains(&text.len()));
    text.ok_or_else(|| TokenError::Claim { key, pointer: pointer.to_owned(), expected: "text of 1 to 255 bytes" })
}

/// Providers leave out a list that is empty.
fn list(id: &Value, access: &Value, key: &'static str, pointer: &str) -> Result<Vec<String>, TokenError> {
    if pointer.is_empty() {
        return Ok(Vec::new());
    }
    let is_elsewhere = id["_claim_names"].pointer(pointer).is_some() || pointer == "/groups" && id["hasgroups"] == true;
    let texts = match id.pointer(pointer).or_else(|| access.pointer(pointer)) {
        None if is_elsewhere => return Err(TokenError::Overage { key, pointer: pointer.to_owned() }),
        None | Some(Value::Null) => &[],
        Some(Value::Array(texts)) => texts.as_slice(),
        Some(one) => std::slice::from_ref(one),
    };
    let texts: Option<_> = texts.iter().map(|text| text.as_str().map(str::to_owned)).collect();
    texts.ok_or_else(|| TokenError::Claim { key, pointer: pointer.to_owned(), expected: "list of texts" })
}

/// Reads four lines: a key set, a token, claims, and a pointer.
#[cfg(fuzzing)]
pub fn fuzz(input: &str) {
    let mut lines = input.lines();
    let mut line = || lines.next().unwrap_or_default().to_owned();
    let json = |text: String| serde_json::from_str::<Value>(&text).unwrap_or_default();
    let (keys, token, claims, pointer) = (Keys::read(&json(line())), line(), json(line()), line());
    let config = OidcConfig { roles_claim: pointer, ..super::test_harness::config("https://id.example") };
    let tokens = Tokens { id_token: token.clone(), access_token: token };
    assert!(account(&tokens, &keys, &config, "nonce", 0).is_err(), "a token that nobody has signed counts");
    if check_current(&claims, &config, 0).is_ok()
        && let Ok(account) = read(&claims, &claims, &config)
    {
        assert!(!account.name.is_empty() && account.id.len() > config.issuer.len() + 1, "a person has no name or id");
    }
}
