//! Voters who log in by OpenID Connect. A login gives the person's code, so there is no session and no second ballot.

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use http::HeaderMap;
use http::header::SET_COOKIE;
use kvarter_login::{Attempt, OidcConfig, Provider, Refusal, cookies};
use kvarter_outbound::is_safe_address;
use kvarter_voting::Roll;

use super::ballot;
use super::boxes::{self, Standing};
use super::round::{Round, Stage};
use crate::{Answer, Problem, Visit, secret, text};

pub(super) const CALLBACK: &str = "/login/callback";
const COOKIE: &str = "vote";
/// Time that a person has at the provider.
const LOGIN_S: u32 = 900;

#[derive(Debug, clap::Args)]
pub(crate) struct VoterLoginArguments {
    /// OpenID Connect provider at which voters log in; its redirect URI is /login/callback at --public-url
    #[arg(long, value_name = "URL", env = "KVARTER_PORTAL_OIDC_ISSUER", requires = "oidc_client_id", value_parser = issuer)]
    oidc_issuer: Option<String>,
    /// The portal's client id at that provider
    #[arg(long, value_name = "ID", env = "KVARTER_PORTAL_OIDC_CLIENT_ID", requires = "oidc_issuer")]
    oidc_client_id: Option<String>,
    /// File with the client's secret. Default: a public client
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_OIDC_CLIENT_SECRET_FILE", requires = "oidc_issuer")]
    oidc_client_secret_file: Option<PathBuf>,
    /// Authority of the provider's certificate, PEM. Default: the system's
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_OIDC_CA", requires = "oidc_issuer")]
    oidc_ca: Option<PathBuf>,
    /// Scopes to ask for, separated by spaces
    #[arg(long, value_name = "SCOPES", env = "KVARTER_PORTAL_OIDC_SCOPES", default_value = "openid", value_parser = scopes)]
    oidc_scopes: String,
    /// The claim that identifies a person, in a token or at UserInfo: its name, or a JSON pointer
    #[arg(long, value_name = "CLAIM", env = "KVARTER_PORTAL_OIDC_CLAIM", default_value = "sub")]
    oidc_claim: String,
}

fn issuer(text: &str) -> Result<String, &'static str> {
    is_safe_address(text).then(|| text.to_owned()).ok_or("it must begin with https://, unless it is on this machine")
}

fn scopes(text: &str) -> Result<String, &'static str> {
    let has_openid = text.split(' ').any(|scope| scope == "openid");
    has_openid.then(|| text.to_owned()).ok_or("they must include `openid`, and have spaces between them")
}

impl VoterLoginArguments {
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        self.oidc_client_secret_file.iter().chain(&self.oidc_ca).cloned().collect()
    }

    pub(crate) fn provider(&self) -> anyhow::Result<Option<Provider>> {
        let Some((issuer, client_id)) = self.oidc_issuer.clone().zip(self.oidc_client_id.clone()) else {
            return Ok(None);
        };
        if let Some(file) = &self.oidc_client_secret_file {
            kvarter_kit::text_file::read(file)?;
        }
        let claim = &self.oidc_claim;
        let pointer = if claim.starts_with('/') {
            claim.clone()
        } else {
            format!("/{}", claim.replace('~', "~0").replace('/', "~1"))
        };
        Ok(Some(Provider::new(OidcConfig {
            issuer,
            client_id,
            client_secret_file: self.oidc_client_secret_file.clone().unwrap_or_default(),
            ca: self.oidc_ca.clone().unwrap_or_default(),
            scopes: self.oidc_scopes.clone(),
            name_claim: pointer.clone(),
            account_claim: pointer,
            groups_claim: String::new(),
            roles_claim: String::new(),
            session_hours: 0,
        })?))
    }
}

/// `None` unless people can log in to this round now.
pub(super) fn provider<'a>(visit: &'a Visit, round: &Round) -> Option<&'a Provider> {
    if round.stage(visit.now) != Stage::Open || round.code_key().is_some_and(|key| key.roll() == Roll::Numbered) {
        return None;
    }
    visit.portal.identity_provider.as_ref()
}

fn cookie(visit: &Visit, value: &str, age_s: u32) -> [(http::HeaderName, String); 1] {
    let secure = if visit.portal.is_https() { "; Secure" } else { "" };
    [(SET_COOKIE, format!("{COOKIE}={value}; Path={CALLBACK}; Max-Age={age_s}; SameSite=Lax; HttpOnly{secure}"))]
}

fn refused(visit: &Visit, refusal: &Refusal) -> Problem {
    visit.portal.vault.failure(format_args!("a login with the options --oidc-…: {refusal}"))
}

pub(super) async fn begin(visit: Visit, Path(id): Path<String>) -> Answer {
    let round = Round::find(visit.city(), &id).await?;
    let Some(provider) = provider(&visit, &round) else { return Ok(Redirect::to(&round.path()).into_response()) };
    let value = format!("{id}.{}", secret::random());
    let attempt = Attempt::new(&value, visit.portal.url(CALLBACK));
    // The provider asks again, since people share the computers of libraries and homes.
    let address = provider.login_address(&attempt, true, visit.now.as_second()).await;
    let address = address.map_err(|refusal| refused(&visit, &refusal))?;
    Ok((cookie(&visit, &value, LOGIN_S), Redirect::to(address.as_str())).into_response())
}

/// The round and the login that this browser has begun. Of several cookies, the one that leads to `state` counts.
fn begun_login<'a>(headers: &'a HeaderMap, state: &str, callback: &str) -> Option<(&'a str, Attempt)> {
    let logins = cookies(headers, COOKIE).filter_map(|value| {
        let (round, random) = value.rsplit_once('.')?;
        secret::is_well_formed(random).then(|| (round, Attempt::new(value, callback.to_owned())))
    });
    logins.max_by_key(|(_, attempt)| attempt.state == state)
}

pub(super) async fn finish(mut visit: Visit, headers: HeaderMap) -> Answer {
    // The page's links must not repeat the provider's code.
    let query = Arc::unwrap_or_clone(std::mem::take(&mut visit.query));
    let Some((id, attempt)) = begun_login(&headers, query.text("state"), &visit.portal.url(CALLBACK)) else {
        return Ok(Redirect::to("/vote").into_response());
    };
    let round = Round::find(visit.city(), id).await?;
    let Some(provider) = provider(&visit, &round) else { return Ok(Redirect::to(&round.path()).into_response()) };
    let failed = text!(visit, "portal-vote-login-failed");
    if query.text("state") != attempt.state || query.get("code").is_none() {
        return Ok(ballot::entrance(&visit, &round, Some(&failed)));
    }
    visit.portal.limits.ballots.admit(visit.client)?;
    let page = match provider.account(query.text("code"), &attempt, visit.now.as_second()).await {
        Ok(account) => admit(&visit, &round, &account.name).await?,
        Err(refusal) => {
            (refused(&visit, &refusal).status(), ballot::entrance(&visit, &round, Some(&failed))).into_response()
        }
    };
    Ok((cookie(&visit, "", 0), page).into_response())
}

async fn admit(visit: &Visit, round: &Round, person: &str) -> Answer {
    // A round with a key gets no first codes, so its kind of roll is final from here on.
    let round = super::custody::with_key(&visit.portal, round).await?;
    let code = match round.code_key() {
        Some(key) if key.roll() == Roll::Named => key.code(person),
        _ => visit.portal.vault.key(&round).await?.ticket(person),
    };
    Ok(match boxes::vote(&visit.portal, &round, &code, None).await? {
        Standing::UnknownCode => {
            let text = text!(visit, "portal-vote-not-on-list");
            ballot::entrance(visit, &round, Some(&text))
        }
        standing => ballot::answer(visit, &round, &code, &standing),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voters_login_is_found_among_foreign_cookies_of_the_same_name() {
        let ours = format!("parks.{}", secret::random());
        let state = Attempt::new(&ours, String::new()).state;
        let round = |line: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(http::header::COOKIE, http::HeaderValue::from_bytes(line.as_bytes()).unwrap());
            begun_login(&headers, &state, "").map(|(round, _)| round.to_owned())
        };
        let similar = format!("vote=poll.{}", secret::random());
        let line = format!("by=Århus; vote=4.5; {similar}; vote={ours}; {similar}");
        assert_eq!(round(&line).as_deref(), Some("parks"));
        assert_eq!(round("vote=4.5"), None);
    }
}
