//! Reads a person from the verified claims of a login. Pure.
//!
//! Each claim is taken from the first source that has it. The access token and UserInfo therefore never change or extend
//! what the ID token says.

use serde_json::Value;

use super::OidcConfig;
use super::sources::Sources;
use crate::Account;

/// The limit of OpenID Connect for `sub`.
const ACCOUNT_BYTES_MAX: usize = 255;

/// The texts have no personal data, since they are logged.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ClaimError {
    #[error("the identity provider has sent no {expected} at `{pointer}`: an admin has to check `oidc.{key}`")]
    Missing { key: &'static str, pointer: String, expected: &'static str },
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

/// The person whom `sources` describe.
pub(super) fn account(sources: &Sources, config: &OidcConfig) -> Result<Account, ClaimError> {
    let name = text(sources, "name_claim", &config.name_claim)?;
    if is_unverified(sources, &config.name_claim, name) {
        return Err(ClaimError::Unverified);
    }
    let account = text(sources, "account_claim", &config.account_claim)?;
    let mut groups = list(sources, "groups_claim", &config.groups_claim)?;
    groups.extend(list(sources, "roles_claim", &config.roles_claim)?);
    let id = format!("{} {account}", config.issuer);
    Ok(Account { id, name: name.to_owned(), groups, claims_seen: sources.claims_seen() })
}

/// Whether the settings name a list of groups or roles that no source has.
pub(super) fn lacks_list(sources: &Sources, config: &OidcConfig) -> bool {
    let is_lacking = |pointer: &str| sources.in_order().all(|claims| claims.pointer(pointer).is_none());
    [&config.groups_claim, &config.roles_claim].into_iter().any(|pointer| !pointer.is_empty() && is_lacking(pointer))
}

fn has_claim(claims: &Value, pointer: &str) -> bool {
    claims.pointer(pointer).is_some_and(|value| !value.is_null())
}

/// Whether `name`, which was found at `pointer`, is an e-mail address that anybody could have entered.
fn is_unverified(sources: &Sources, pointer: &str, name: &str) -> bool {
    if pointer == "/email" {
        return sources.in_order().find_map(|claims| verification(claims, name)) != Some(true);
    }
    // Another claim may have the same text, as Entra ID's `preferred_username` often does. It needs no proof, but is
    // refused if its own source, or one before that, calls the address unverified.
    let before = sources.in_order().take_while(|claims| !has_claim(claims, pointer)).count();
    sources.in_order().take(before + 1).find_map(|claims| verification(claims, name)) == Some(false)
}

/// Whether `claims` call `address` verified. A flag counts only for the address that stands beside it.
fn verification(claims: &Value, address: &str) -> Option<bool> {
    // Some providers write the flag as a text.
    let has_flag =
        |claim: &str, flag: bool| claims[claim] == flag || claims[claim] == if flag { "true" } else { "false" };
    if claims["email"] != address {
        None
    } else if has_flag("email_verified", true) || has_flag("xms_edov", true) {
        Some(true)
    } else {
        has_flag("email_verified", false).then_some(false)
    }
}

fn text<'a>(sources: &'a Sources, key: &'static str, pointer: &str) -> Result<&'a str, ClaimError> {
    let source = sources.in_order().find(|claims| has_claim(claims, pointer));
    let text = source.and_then(|claims| claims.pointer(pointer)?.as_str());
    let text = text.filter(|text| (1..=ACCOUNT_BYTES_MAX).contains(&text.len()));
    text.ok_or_else(|| ClaimError::Missing { key, pointer: pointer.to_owned(), expected: "text of 1 to 255 bytes" })
}

/// Providers leave out a list that is empty. A claim of another form is an error only in the ID token, because the other
/// sources also serve other programs.
fn list(sources: &Sources, key: &'static str, pointer: &str) -> Result<Vec<String>, ClaimError> {
    if pointer.is_empty() {
        return Ok(Vec::new());
    }
    let id = &sources.id;
    if let Some(claim) = id.pointer(pointer) {
        let malformed = || ClaimError::Missing { key, pointer: pointer.to_owned(), expected: "list of texts" };
        return texts(claim).ok_or_else(malformed);
    }
    let is_elsewhere = id["_claim_names"].pointer(pointer).is_some() || pointer == "/groups" && id["hasgroups"] == true;
    match sources.in_order().find_map(|claims| texts(claims.pointer(pointer)?)) {
        Some(found) => Ok(found),
        None if is_elsewhere => Err(ClaimError::Overage { key, pointer: pointer.to_owned() }),
        None => Ok(Vec::new()),
    }
}

/// AD FS writes a list with one item as a text.
fn texts(claim: &Value) -> Option<Vec<String>> {
    match claim {
        Value::Null => Some(Vec::new()),
        Value::String(one) => Some(vec![one.clone()]),
        Value::Array(items) => items.iter().map(|item| item.as_str().map(str::to_owned)).collect(),
        Value::Bool(_) | Value::Number(_) | Value::Object(_) => None,
    }
}

/// Reads four lines: a key set, a token, claims, and a pointer.
#[cfg(fuzzing)]
pub fn fuzz(input: &str) {
    use super::keys::Keys;
    use super::sources::{Tokens, Verifier};

    let mut lines = input.lines();
    let mut line = || lines.next().unwrap_or_default().to_owned();
    let json = |text: String| serde_json::from_str::<Value>(&text).unwrap_or_default();
    let (keys, token, claims, pointer) = (Keys::read(&json(line())), line(), line(), line());
    let config = OidcConfig { roles_claim: pointer, ..super::test_harness::config("https://id.example") };
    let verifier = Verifier { config: &config, keys: &keys, access_token_issuer: None, now_s: 0 };
    let tokens = Tokens { id_token: token.clone(), access_token: token };
    assert!(verifier.tokens(&tokens, "nonce").is_err(), "a token that nobody has signed counts");
    let id = json(claims.clone());
    let user_info = verifier.user_info(claims.as_bytes(), &id);
    if let Ok(account) = account(&Sources { id, access: Err(String::new()), user_info }, &config) {
        assert!(!account.name.is_empty() && account.id.len() > config.issuer.len() + 1, "a person has no name or id");
    }
}
