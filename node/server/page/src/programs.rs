//! The addresses that programs call with a token, and the page with its session: the API's methods, their description,
//! and exports. Every error is JSON.

use std::net::IpAddr;

use axum::body::{Body, HttpBody as _};
use axum::response::{IntoResponse as _, Response};
use http::header::WWW_AUTHENTICATE;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode};
use tonic::Status;

use crate::Page;
use crate::connect::{HttpError, read};
use crate::files::Packed;
use crate::openapi::describe;
use crate::requester::{Proof, Requester};

const METHODS: &str = "/kvarter.v1.";
const DESCRIPTION: &str = "/openapi.json";

/// A body of this size is read before any answer. Otherwise the connection would be closed, and the client might see
/// that instead of its error.
const SHORT_BODY_BYTES: u64 = 64 << 10;

const BEARER: &str = r#"Bearer realm="Kvarter""#;
const BASIC: &str = r#"Basic realm="Kvarter", charset="UTF-8""#;

pub(crate) fn is_for_programs(path: &str) -> bool {
    path.starts_with(METHODS) || path.ends_with(".json") || is_table(path)
}

fn is_table(path: &str) -> bool {
    path.ends_with(".csv") || path.ends_with(".parquet")
}

impl Page {
    pub(crate) async fn answer_program(&self, request: Request<Body>, peer: IpAddr) -> Response {
        // A browser would answer the challenge `Basic` with a dialog, also in the page when its session has ended.
        let challenges: &[&'static str] = if is_table(request.uri().path()) { &[BASIC, BEARER] } else { &[BEARER] };
        let is_head = request.method() == Method::HEAD;
        let mut response = self.route(request, peer).await.into_response();
        if is_head {
            // With HTTP/2, hyper would send it.
            *response.body_mut() = Body::empty();
        }
        if response.status() == StatusCode::UNAUTHORIZED {
            for challenge in challenges {
                response.headers_mut().append(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
            }
        }
        response
    }

    async fn route(&self, request: Request<Body>, peer: IpAddr) -> Result<Response, HttpError> {
        let (request, body) = request.into_parts();
        let is_short = body.size_hint().upper().is_some_and(|bytes| bytes <= SHORT_BODY_BYTES);
        let body = if is_short { Body::from(read(body).await?) } else { body };
        let path = request.uri.path();
        if path.starts_with(METHODS) {
            let requester = self.requester(&request.headers, peer)?;
            return self.api.call(&request, body, &requester).await;
        }
        if request.method != Method::GET && request.method != Method::HEAD {
            return Err(HttpError::only("GET, HEAD"));
        }
        if path == DESCRIPTION {
            // It needs no token: it says nothing about the town, and generators fetch it without one.
            let packed = || Packed::new("openapi.json", describe(&self.api.pool).to_string().into());
            return Ok(self.description.get_or_init(packed).answer(&request.headers));
        }
        let requester = self.requester(&request.headers, peer)?;
        self.exports.answer(request.uri.clone(), self.api.routes_for(requester.clone()), &requester).await
    }

    /// A session comes first, since a proxy or an earlier download may have added a password to a browser's requests.
    fn requester(&self, headers: &HeaderMap, peer: IpAddr) -> Result<Requester, HttpError> {
        let Some(proof) = self.session(headers).map(Proof::Session).or_else(|| Proof::of_token(headers)) else {
            let text = "no token and no session: send the header `Authorization: Bearer TOKEN`, or log in. \
                A token in the address is not read";
            return Err(Status::unauthenticated(text).into());
        };
        if proof.is_token() && self.is_plain && !self.proxies.is_local_or_trusted(peer, headers) {
            let text = "this port has no TLS, so it takes tokens only from its own machine and from the proxies in \
                `page.proxies`: use HTTPS, and rotate the token if it has crossed a network in clear text";
            return Err(Status::permission_denied(text).into());
        }
        Ok(Requester { proof, from: self.proxies.browser(peer, headers) })
    }
}

#[cfg(test)]
mod tests;
