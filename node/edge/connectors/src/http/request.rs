//! Answers one request. Errors are problem details (RFC 9457), with the types of NGSI-LD.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http::header::{ALLOW, AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, ORIGIN, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Method, Request, StatusCode};
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::body::{Body as _, Incoming};
use kvarter_kit::guard::{RateLimit, Tokens};
use kvarter_trace::{Span, SpanKind};
use percent_encoding::percent_decode_str;
use serde_json::{Value as Json, json};
use tokio::time::{Instant, timeout};

use super::ngsi::{self, Entities};
use crate::clock;
use crate::health::Health;
use crate::intake::{Intake, IntakeOutcome};
use crate::mapping::{Converted, Mapping};
use crate::observation::Message;

/// Maximum size of a request body.
const HTTP_BODY_BYTES_MAX: usize = 1 << 20;
const BODY_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a request waits for its commit. This is shorter than the 30 seconds that OS2iot waits by default.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(20);

type Response = http::Response<Full<Bytes>>;

pub(super) struct Endpoint {
    pub(super) mapping: Mapping,
    pub(super) entities: Entities,
    pub(super) tokens: Option<Tokens>,
    pub(super) rate: Mutex<RateLimit>,
    pub(super) intake: Intake,
    pub(super) health: Health,
}

struct Problem {
    status: StatusCode,
    detail: String,
}

fn problem(status: StatusCode, detail: impl Into<String>) -> Problem {
    Problem { status, detail: detail.into() }
}

impl Endpoint {
    pub(super) async fn answer(&self, request: Request<Incoming>) -> Response {
        if request.method() == Method::GET && request.uri().path() == "/health" {
            return response(StatusCode::OK, Some(&json!({ "status": "ok" })));
        }
        let path = request.uri().path().to_owned();
        // ChirpStack posts all its events to one URL, and names the type of event in the query parameter `event`.
        let mut parameters = request.uri().query().unwrap_or_default().split('&');
        let is_ignored =
            parameters.any(|it| it.strip_prefix("event=").is_some_and(|event| self.mapping.ignores(event)));
        let traceparent = request.headers().get("traceparent").cloned();
        let body = match self.admit(request).await {
            Ok(body) => body,
            Err(problem) => {
                // The connector's status lists recent refusals by their source. Use the HTTP status as the source here,
                // not the path. Otherwise an unauthenticated client could vary the path and push the refusals of real
                // devices off the list.
                self.health
                    .count_refused(&format!("a request with status {}", problem.status.as_u16()), &problem.detail);
                return problem.response();
            }
        };
        // The trace span starts only now, so that unauthenticated clients cannot create spans.
        let traceparent = traceparent.as_ref().and_then(|value| value.to_str().ok()).unwrap_or_default();
        let span = Span::child_of("POST", SpanKind::Server, traceparent);
        span.set("http.request.method", "POST");
        let answer = span.around(self.route(&path, &body, is_ignored)).await.unwrap_or_else(Problem::response);
        span.set_number("http.response.status_code", answer.status().as_u16());
        if answer.status().is_server_error() {
            span.fail("not_committed");
        }
        answer
    }

    async fn route(&self, path: &str, body: &[u8], is_ignored: bool) -> Result<Response, Problem> {
        if path.trim_end_matches('/').ends_with(ngsi::UPSERT_PATH) {
            self.upsert(body).await
        } else if path.contains("/ngsi-ld/") {
            let detail = format!("of NGSI-LD, only {} is supported", ngsi::UPSERT_PATH);
            Err(problem(StatusCode::UNPROCESSABLE_ENTITY, detail))
        } else if is_ignored {
            Ok(response(StatusCode::NO_CONTENT, None))
        } else {
            self.post(&percent_decode_str(path.trim_matches('/')).decode_utf8_lossy(), body).await
        }
    }

    /// Checks that a request is authorized and within the limits, and returns its body.
    async fn admit(&self, request: Request<Incoming>) -> Result<Bytes, Problem> {
        let header = |name| request.headers().get(name).map(|value| value.to_str().unwrap_or_default());
        match &self.tokens {
            Some(tokens) if !tokens.admit(header(AUTHORIZATION).unwrap_or_default()) => {
                return Err(problem(StatusCode::UNAUTHORIZED, "send a known token: `Authorization: Bearer TOKEN`"));
            }
            // Without tokens, refuse browsers: any web page can make a browser post to the loopback address.
            None if header(ORIGIN).is_some() => {
                return Err(problem(StatusCode::FORBIDDEN, "requests of browsers need a connector with --token-file"));
            }
            _ => {}
        }
        if request.method() != Method::POST {
            return Err(problem(StatusCode::METHOD_NOT_ALLOWED, "send messages with POST"));
        }
        if header(CONTENT_ENCODING).is_some_and(|encoding| !encoding.eq_ignore_ascii_case("identity")) {
            return Err(problem(StatusCode::UNSUPPORTED_MEDIA_TYPE, "send the body without compression"));
        }
        let too_large =
            || problem(StatusCode::PAYLOAD_TOO_LARGE, format!("a body may have {HTTP_BODY_BYTES_MAX} bytes"));
        let announced = usize::try_from(request.body().size_hint().lower()).unwrap_or(usize::MAX);
        if announced > HTTP_BODY_BYTES_MAX {
            return Err(too_large());
        }
        if !self.rate.lock().unwrap_or_else(PoisonError::into_inner).admit(Instant::now()) {
            return Err(problem(StatusCode::TOO_MANY_REQUESTS, "more requests in a second than --rate-max"));
        }
        if !self.intake.has_capacity(announced) {
            return Err(problem(StatusCode::TOO_MANY_REQUESTS, "too many messages wait for the cluster"));
        }
        match timeout(BODY_TIMEOUT, Limited::new(request.into_body(), HTTP_BODY_BYTES_MAX).collect()).await {
            Ok(Ok(body)) => Ok(body.to_bytes()),
            Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_large()),
            Ok(Err(_)) | Err(_) => Err(problem(StatusCode::REQUEST_TIMEOUT, "the body did not arrive completely")),
        }
    }

    async fn post(&self, topic: &str, body: &[u8]) -> Result<Response, Problem> {
        let Converted { mut message, wrong_clock } = self.mapping.convert(topic, body, self.intake.now());
        wrong_clock.iter().for_each(|notice| self.health.keep_notice(clock::SUBJECT, notice));
        if body.is_empty() {
            message = Message::refused(topic, "it has no body".to_owned());
        }
        // The connector's status lists refused messages by `origin`. Many devices may post to one path, so add the
        // device's id to tell them apart.
        let device = message.observations.iter().flatten().next().map(|observation| &observation.address.id);
        message.origin = match device {
            Some(id) if !topic.contains(id) => format!("/{topic} for {id}"),
            _ => format!("/{topic}"),
        };
        let outcome = self.commit(vec![message]).await?.pop().unwrap_or_default();
        if outcome.refusals.is_empty() {
            return Ok(response(StatusCode::NO_CONTENT, None));
        }
        let status = self.mapping.refusal_status().and_then(|status| StatusCode::from_u16(status).ok());
        Err(problem(status.unwrap_or(StatusCode::BAD_REQUEST), outcome.refusals.join("; ")))
    }

    /// Handles a batch upsert of NGSI-LD entities, as specified in clauses 5.6.8 and 6.15 of ETSI GS CIM 009.
    async fn upsert(&self, body: &[u8]) -> Result<Response, Problem> {
        if self.mapping.has_own_rules() {
            self.health.warn_once("NGSI-LD", "of the mapping, only `kind` applies to entities of NGSI-LD");
        }
        let messages = self.entities.convert(body).map_err(|refusal| {
            self.health.count_refused(ngsi::UPSERT_PATH, &refusal);
            problem(StatusCode::BAD_REQUEST, refusal)
        })?;
        let ids: Vec<_> = messages.iter().map(|message| message.origin.clone()).collect();
        let mut stored = Vec::new();
        let mut created = Vec::new();
        let mut errors = Vec::new();
        for (id, outcome) in ids.iter().zip(self.commit(messages).await?) {
            if outcome.refusals.is_empty() {
                stored.push(id);
                created.extend(outcome.has_new_device.then_some(id));
            } else {
                let error = problem(StatusCode::BAD_REQUEST, outcome.refusals.join("; "));
                errors.push(json!({ "entityId": id, "error": error.json() }));
            }
        }
        Ok(if !errors.is_empty() {
            response(StatusCode::MULTI_STATUS, Some(&json!({ "success": stored, "errors": errors })))
        } else if created.is_empty() {
            response(StatusCode::NO_CONTENT, None)
        } else {
            response(StatusCode::CREATED, Some(&json!(created)))
        })
    }

    async fn commit(&self, messages: Vec<Message>) -> Result<Vec<IntakeOutcome>, Problem> {
        let committing = async {
            let mut receipts = Vec::with_capacity(messages.len());
            for mut message in messages {
                if let Some(notice) = clock::correct(&mut message, self.intake.now()) {
                    self.health.keep_notice(clock::SUBJECT, &notice);
                }
                receipts.push(self.intake.submit(message).await);
            }
            futures::future::try_join_all(receipts).await.ok()
        };
        let outcomes = timeout(COMMIT_TIMEOUT, committing).await.ok().flatten();
        let detail = "the cluster has not confirmed the values, which may still be stored: send them again";
        outcomes.ok_or_else(|| problem(StatusCode::SERVICE_UNAVAILABLE, detail))
    }
}

impl Problem {
    fn json(&self) -> Json {
        let of_type = match self.status {
            StatusCode::BAD_REQUEST => "https://uri.etsi.org/ngsi-ld/errors/BadRequestData",
            StatusCode::UNPROCESSABLE_ENTITY => "https://uri.etsi.org/ngsi-ld/errors/OperationNotSupported",
            _ => "about:blank",
        };
        let title = self.status.canonical_reason();
        json!({ "type": of_type, "title": title, "status": self.status.as_u16(), "detail": self.detail })
    }

    fn response(self) -> Response {
        let mut response = response(self.status, Some(&self.json()));
        let (name, value) = match self.status {
            StatusCode::UNAUTHORIZED => (WWW_AUTHENTICATE, "Bearer"),
            StatusCode::METHOD_NOT_ALLOWED => (ALLOW, "POST"),
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => (RETRY_AFTER, "1"),
            _ => return response,
        };
        response.headers_mut().insert(name, HeaderValue::from_static(value));
        response
    }
}

fn response(status: StatusCode, json: Option<&Json>) -> Response {
    let mut response = Response::new(json.map(|json| format!("{json}\n")).unwrap_or_default().into());
    *response.status_mut() = status;
    if json.is_some() {
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json; charset=utf-8"));
    }
    response
}
