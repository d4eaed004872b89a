//! Turns the tokens of a login into a person, and asks the provider's UserInfo endpoint for the claims that they lack.

use std::time::Duration;

use super::claims::{self, ClaimError};
use super::sources::{Tokens, Verifier};
use super::{Discovered, Provider, ProviderError, REQUEST_TIMEOUT, fetch_bytes, is_safe_endpoint};
use crate::{Account, Refusal};

/// How long a login waits for UserInfo if it needs only groups from there. A firewall may drop the request, and the
/// person may have no groups anyway.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(3);

impl Provider {
    /// The person whom `tokens` describe, if they answer the login with `nonce`.
    pub(super) async fn person(
        &self,
        tokens: &Tokens,
        nonce: &str,
        discovered: &Discovered,
        now_s: i64,
    ) -> Result<Account, Refusal> {
        let config = &self.config;
        let access_token_issuer = discovered.metadata.access_token_issuer.as_deref();
        let verifier = Verifier { config, keys: &discovered.keys, access_token_issuer, now_s };
        let invalid = |problem: String| Refusal::Unauthenticated(format!("the identity provider's ID token {problem}"));
        let mut sources = verifier.tokens(tokens, nonce).map_err(invalid)?;
        let timeout = match claims::account(&sources, config) {
            Ok(account) if !claims::lacks_list(&sources, config) => return Ok(account),
            Ok(_) => GROUPS_TIMEOUT,
            Err(_) => REQUEST_TIMEOUT,
        };

        let endpoint = discovered.metadata.userinfo_endpoint.as_deref();
        let mut is_unanswered = false;
        sources.user_info = match endpoint {
            None => Err("is not offered".to_owned()),
            Some(_) if tokens.access_token.is_empty() => Err("needs an access token".to_owned()),
            Some(endpoint) if !is_safe_endpoint(&config.issuer, endpoint) => Err("has no HTTPS address".to_owned()),
            Some(endpoint) => {
                let request = self.client.get(endpoint).bearer_auth(&tokens.access_token).timeout(timeout);
                let answer = fetch_bytes(request, endpoint).await;
                is_unanswered = matches!(answer, Err(ProviderError::Unanswered { .. }));
                // A provider may quote the token in its error.
                let failed = |error: ProviderError| format!("has failed: {error}").replace(&tokens.access_token, "…");
                let verified = answer.map_err(failed).and_then(|answer| verifier.user_info(&answer, &sources.id));
                verified.inspect_err(|problem| tracing::warn!("a login does not use UserInfo, since it {problem}"))
            }
        };

        claims::account(&sources, config).map_err(|error| {
            let problem = format!("{error}. {}", sources.claims_seen());
            match error {
                ClaimError::Missing { .. } if is_unanswered => Refusal::Unavailable(problem),
                ClaimError::Missing { .. } | ClaimError::Overage { .. } => Refusal::Forbidden(problem),
                ClaimError::Unverified => Refusal::Unverified(problem),
            }
        })
    }
}
