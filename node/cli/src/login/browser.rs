//! Sends the person's browser to the page's login, and waits on a loopback port until it comes back with a code.

use std::cell::RefCell;
use std::io::{self, Write as _};
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use futures::stream::{FuturesUnordered, StreamExt as _};
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use reqwest::Url;
use tokio::net::TcpListener;
use tokio::time::timeout;

/// As long as a node lets a login take.
const WAIT_MAX: Duration = Duration::from_secs(15 * 60);

/// Returns what `redeem` makes of the code. The browser shows whether that has worked.
pub(super) async fn log_in<T>(
    page: &Url,
    challenge: &str,
    starts_browser: bool,
    redeem: impl AsyncFn(String) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let listener =
        TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("no port for the browser can be opened")?;
    let address = page.join(&format!("/login?port={}&challenge={challenge}", listener.local_addr()?.port()))?;
    writeln!(io::stderr(), "Log in with a browser on this machine:\n  {address}")?;
    if starts_browser && let Err(error) = start_browser(&address) {
        writeln!(io::stderr(), "No browser could be started ({error}): open the address yourself.")?;
    }

    let outcome = RefCell::new(None);
    let answer = async |request: Request<Incoming>| {
        let Some(code) = code_of(&request, challenge) else { return text(StatusCode::NOT_FOUND, "") };
        let redeemed = async { redeem(code?).await }.await;
        let response = match &redeemed {
            Ok(_) => text(StatusCode::OK, "The command line is logged in. You can close this tab."),
            Err(error) => text(StatusCode::FORBIDDEN, &format!("The login has failed: {error}")),
        };
        outcome.replace(Some(redeemed));
        response
    };
    let service = service_fn(|request| async { Ok::<_, !>(answer(request).await) });
    // Browsers also open connections that they never use.
    let mut connections = FuturesUnordered::new();
    let serving = async {
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    let connection = TokioIo::new(accepted?.0);
                    connections.push(http1::Builder::new().keep_alive(false).serve_connection(connection, service));
                }
                Some(_ended) = connections.next() => {
                    if let Some(outcome) = outcome.take() {
                        return outcome;
                    }
                }
            }
        }
    };
    timeout(WAIT_MAX, serving).await.context("the browser has not come back within 15 minutes: log in again")?
}

/// `None`: the request is not the answer to this login.
fn code_of<B>(request: &Request<B>, challenge: &str) -> Option<anyhow::Result<String>> {
    let address = Url::parse(&format!("http://127.0.0.1/?{}", request.uri().query()?)).ok()?;
    let parameter =
        |name: &str| address.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.into_owned());
    if parameter("state")? != challenge {
        return None;
    }
    parameter("code").map(Ok).or_else(|| Some(Err(anyhow!(parameter("error")?.replace(char::is_control, " ")))))
}

fn start_browser(address: &Url) -> io::Result<()> {
    let default_opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let mut browser = Command::new(std::env::var_os("BROWSER").unwrap_or_else(|| default_opener.into()));
    // It may outlive this command.
    browser.arg(address.as_str()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
}

fn text(status: StatusCode, text: &str) -> Response<String> {
    let mut response = Response::new(text.to_owned());
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}
