//! An identity provider on a loopback port, and tokens shaped as real providers issue them.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::{Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{self, ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _, RsaKeyPair};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use url::{Url, form_urlencoded};

use super::{OidcConfig, Provider, hashed};

/// `ring` makes no RSA keys. This one protects nothing.
static RSA: LazyLock<RsaKeyPair> = LazyLock::new(|| {
    RsaKeyPair::from_pkcs8(&STANDARD.decode(include_str!("test_key.txt").replace('\n', "")).unwrap()).unwrap()
});
static EC: LazyLock<EcdsaKeyPair> = LazyLock::new(|| {
    let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
    EcdsaKeyPair::from_pkcs8(algorithm, EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap().as_ref(), &random)
        .unwrap()
});

pub fn encoded(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Without `alg`, as Entra ID publishes it.
pub fn rsa_key(id: &str) -> Value {
    let public = signature::RsaPublicKeyComponents::<Vec<u8>>::from(RSA.public());
    json!({ "kty": "RSA", "use": "sig", "kid": id, "x5t": id, "n": encoded(public.n), "e": encoded(public.e) })
}

pub fn ec_key(id: &str) -> Value {
    let (x, y) = EC.public_key().as_ref()[1..].split_at(32);
    json!({ "kty": "EC", "crv": "P-256", "kid": id, "x": encoded(x), "y": encoded(y) })
}

pub fn token(algorithm: &str, key: &str, claims: &Value) -> String {
    let header = json!({ "typ": "JWT", "alg": algorithm, "kid": key });
    let message = format!("{}.{}", encoded(header.to_string()), encoded(claims.to_string()));
    let random = SystemRandom::new();
    let mut signed = vec![0; RSA.public().modulus_len()];
    match algorithm {
        "RS256" => RSA.sign(&signature::RSA_PKCS1_SHA256, &random, message.as_bytes(), &mut signed).unwrap(),
        "PS256" => RSA.sign(&signature::RSA_PSS_SHA256, &random, message.as_bytes(), &mut signed).unwrap(),
        "ES256" => signed = EC.sign(&random, message.as_bytes()).unwrap().as_ref().to_vec(),
        _ => signed.clear(),
    }
    format!("{message}.{}", encoded(signed))
}

/// `object` with `changes`, in which a null removes a member.
pub fn with(mut object: Value, changes: &Value) -> Value {
    let members = object.as_object_mut().unwrap();
    members.extend(changes.as_object().cloned().unwrap_or_default());
    members.retain(|_, value| !value.is_null());
    object
}

/// With the default claims.
pub fn config(issuer: &str) -> OidcConfig {
    OidcConfig {
        issuer: issuer.to_owned(),
        client_id: "kvarter".to_owned(),
        client_secret_file: "".into(),
        ca: "".into(),
        scopes: "openid profile email".to_owned(),
        name_claim: "/email".to_owned(),
        account_claim: "/sub".to_owned(),
        groups_claim: "/groups".to_owned(),
        roles_claim: "/roles".to_owned(),
        session_hours: 12,
    }
}

#[derive(Default)]
pub struct ProviderState {
    /// Id of the key that it publishes.
    pub published_key: String,
    pub signing_key: String,
    pub is_discovery_down: bool,
    pub discoveries: usize,
    /// How it lets clients send their secret.
    pub secret_methods: Vec<&'static str>,
    /// Whether the last code came with the secret in the form.
    pub had_secret_in_form: bool,
    /// Claims that are added to the ID token, or replace its own. A null removes one.
    pub id_claims: Value,
    /// `None`: an opaque one.
    pub access_token: Option<String>,
    /// What is added to the discovery document, or replaced in it.
    pub metadata: Value,
    /// The status and the body of UserInfo. `None`: it closes the connection without an answer.
    pub user_info: Option<(StatusCode, String)>,
    /// The header `Authorization` of each request for UserInfo.
    pub user_info_requests: Vec<String>,
    /// The parameters of logins, by their codes.
    logins: BTreeMap<String, BTreeMap<String, String>>,
}

/// Logs everybody in as Ida.
pub struct TestProvider {
    pub issuer: String,
    pub state: Arc<Mutex<ProviderState>>,
    _serving: JoinSet<()>,
}

impl TestProvider {
    pub async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let state = ProviderState { published_key: "one".into(), signing_key: "one".into(), ..Default::default() };
        let state = Arc::new(Mutex::new(state));
        let shared = (issuer.clone(), Arc::clone(&state));
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((connection, _)) = listener.accept().await {
                let shared = shared.clone();
                let service = service_fn(move |request| answer(shared.clone(), request));
                connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(connection), service));
            }
        });
        Self { issuer, state, _serving: serving }
    }

    pub fn client(&self) -> Provider {
        // Another test may have installed it.
        #[expect(deprecated, reason = "the program uses this provider")]
        drop(rustls::crypto::ring::default_provider().install_default());
        Provider::new(config(&self.issuer)).unwrap()
    }

    /// Returns the address to which the browser is sent back, and the code in it.
    pub fn log_in(&self, address: &str) -> (String, String) {
        let login: BTreeMap<_, _> = Url::parse(address).unwrap().query_pairs().into_owned().collect();
        let code = hashed(address);
        let callback = format!("{}?code={code}&state={}", login["redirect_uri"], login["state"]);
        self.state.lock().logins.insert(code.clone(), login);
        (callback, code)
    }
}

fn respond(status: StatusCode, content: &Value) -> http::Result<Response<String>> {
    Response::builder().status(status).body(content.to_string())
}

async fn answer(
    (issuer, state): (String, Arc<Mutex<ProviderState>>),
    request: Request<Incoming>,
) -> http::Result<Response<String>> {
    let (request, body) = request.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    let form: BTreeMap<_, _> = form_urlencoded::parse(&body).into_owned().collect();
    let mut state = state.lock();
    match request.uri.path() {
        "/.well-known/openid-configuration" => {
            state.discoveries += 1;
            if state.is_discovery_down {
                return respond(StatusCode::BAD_GATEWAY, &Value::Null);
            }
            let metadata = json!({
                "issuer": issuer,
                "authorization_endpoint": format!("{issuer}/authorize"),
                "token_endpoint": format!("{issuer}/token"),
                "userinfo_endpoint": format!("{issuer}/userinfo"),
                "jwks_uri": format!("{issuer}/keys"),
                "token_endpoint_auth_methods_supported": state.secret_methods,
            });
            respond(StatusCode::OK, &with(metadata, &state.metadata))
        }
        "/userinfo" => {
            state.user_info_requests.push(request.headers["authorization"].to_str().unwrap().to_owned());
            match state.user_info.clone() {
                Some((status, body)) => Response::builder().status(status).body(body),
                // There is no such status, and hyper closes the connection after an error.
                None => Response::builder().status(0_u16).body(String::new()),
            }
        }
        "/keys" => respond(StatusCode::OK, &json!({ "keys": [rsa_key(&state.published_key)] })),
        _ => {
            state.had_secret_in_form = form.contains_key("client_secret");
            let login = state.logins.remove(&form["code"]);
            let Some(login) = login.filter(|login| login["code_challenge"] == hashed(&form["code_verifier"])) else {
                return respond(StatusCode::BAD_REQUEST, &json!({ "error": "invalid_grant" }));
            };
            let claims = json!({
                "iss": issuer, "aud": "kvarter", "sub": "1", "exp": 1_000_000, "nonce": login["nonce"],
                "email": "ida@city.example", "email_verified": true,
            });
            let id_token = token("RS256", &state.signing_key, &with(claims, &state.id_claims));
            let access_token = state.access_token.as_deref().unwrap_or("opaque");
            respond(StatusCode::OK, &json!({ "id_token": id_token, "access_token": access_token }))
        }
    }
}
