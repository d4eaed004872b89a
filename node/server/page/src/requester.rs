//! Who makes a request of the API: a browser with its session, or a program with its token.
//!
//! The page does not check a token. It passes it on, and the API's boundary treats it as it does over gRPC.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::AUTHORIZATION;
use http::{Extensions, HeaderMap, HeaderValue};

use crate::session::has_signed_form;
use crate::{BrowserAddress, Session};

#[derive(Clone)]
pub(crate) struct Requester {
    pub(crate) proof: Proof,
    pub(crate) from: BrowserAddress,
}

/// Tokens are kept as the header `Bearer {token}`.
#[derive(Clone)]
pub(crate) enum Proof {
    Session(Session),
    Bearer(HeaderValue),
    /// A token as the password. It may only read, since a browser that has it adds it to requests of other sites.
    Basic(HeaderValue),
}

impl Proof {
    /// The token in the header `Authorization`. The expired pass of a page is none: the audit log would count it as a
    /// guess.
    pub(crate) fn of_token(headers: &HeaderMap) -> Option<Self> {
        let (scheme, credentials) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        let credentials = credentials.trim();
        if scheme.eq_ignore_ascii_case("basic") {
            let user_and_password = STANDARD.decode(credentials).ok()?;
            let colon = user_and_password.iter().position(|byte| *byte == b':')?;
            bearer(&user_and_password[colon + 1..]).map(Self::Basic)
        } else if scheme.eq_ignore_ascii_case("bearer") && !has_signed_form(credentials) {
            bearer(credentials.as_bytes()).map(Self::Bearer)
        } else {
            None
        }
    }

    pub(crate) fn is_token(&self) -> bool {
        !matches!(self, Self::Session(_))
    }

    /// Why it may change nothing, whatever its roles are.
    pub(crate) fn restriction(&self) -> Option<&'static str> {
        match self {
            Self::Session(session) if !session.control => {
                Some("this page may only read: open it with `kvarter page open --control`")
            }
            Self::Basic(_) => Some("a token that is sent as a password may only read: send `Authorization: Bearer`"),
            Self::Session(_) | Self::Bearer(_) => None,
        }
    }
}

impl Requester {
    /// Tells the API's boundary who makes a call.
    pub(crate) fn mark(&self, headers: &mut HeaderMap, extensions: &mut Extensions) {
        extensions.insert(self.from);
        match &self.proof {
            Proof::Session(session) => {
                extensions.insert(session.clone());
            }
            Proof::Bearer(token) | Proof::Basic(token) => {
                headers.insert(AUTHORIZATION, token.clone());
            }
        }
    }

    /// The same for all requests with one token, or of one subject's sessions.
    pub(crate) fn key(&self) -> &[u8] {
        match &self.proof {
            Proof::Session(session) => session.client.as_bytes(),
            Proof::Bearer(token) | Proof::Basic(token) => token.as_bytes(),
        }
    }
}

fn bearer(token: &[u8]) -> Option<HeaderValue> {
    let token = token.trim_ascii();
    if token.is_empty() {
        return None;
    }
    let mut header = HeaderValue::try_from([b"Bearer ".as_slice(), token].concat()).ok()?;
    header.set_sensitive(true);
    Some(header)
}
