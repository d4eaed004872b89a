//! The portal of a development cluster: a process of its own, with a token that has only the role `portal`.
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::{ErrorReason, RoleBinding};
use kvarter_api::{Client, Profile};
use kvarter_local::start_logged;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use super::home::{Home, PORTAL};

const SUBJECT: &str = "client:dev-portal";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_PAUSE: Duration = Duration::from_millis(50);

/// Resolves when the portal answers. It ends with this program, or when the child is dropped.
pub(super) fn start(
    home: &Home,
    program: &Path,
    client: &Client,
) -> impl Future<Output = anyhow::Result<Child>> + use<> {
    let dir = home.dir().join(PORTAL);
    let profile = dir.join("client.toml");
    let address = home.portal_address();
    let mut serve = Command::new(program);
    serve.args(["portal", "--stop-with-stdin", "--listen", &address.to_string(), "--profile"]).arg(&profile);
    serve
        .arg("--no-vote-escrow")
        .arg("--photos")
        .arg(home.portal_store())
        .stdin(Stdio::piped())
        .process_group(0)
        .env_remove("KVARTER_ENDPOINT");
    if let Some(map) = home.map_file() {
        serve.arg("--map").arg(map);
    }
    let admission = admit(Command::new(program), client.clone(), home.cluster().client_profile(), profile);
    let start = async move {
        admission.await?;
        let log = dir.join("portal.log");
        let mut child = start_logged(&mut serve, &log)?;
        while child.try_wait()?.is_none() {
            if ask(address).await.is_ok() {
                return Ok(child);
            }
            sleep(POLL_PAUSE).await;
        }
        let output = std::fs::read_to_string(&log)?;
        bail!("{} (from {})", output.lines().last().unwrap_or_default(), log.display())
    };
    async { timeout(START_TIMEOUT, start).await.context("it takes too long")? }
}

/// The portal binds its port before it checks the cluster and its store, so a connection proves nothing.
async fn ask(address: SocketAddr) -> io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(b"HEAD / HTTP/1.0\r\n\r\n").await?;
    stream.read_u8().await.map(drop)
}

/// Grants the role, and writes `profile` unless it has a token that the cluster accepts.
async fn admit(mut program: Command, client: Client, admin_profile: PathBuf, profile: PathBuf) -> anyhow::Result<()> {
    if profile.exists() && is_refused(&profile).await? {
        std::fs::remove_file(&profile)?;
    }
    if !profile.exists() {
        // A restored cluster knows the client, but its token is gone.
        let is_known = client.credentials("").await?.credentials.iter().any(|known| known.subject == SUBJECT);
        let verb = if is_known { "rotate" } else { "add" };
        program.args(["client", verb, SUBJECT, "--out"]).arg(&profile).arg("--profile").arg(admin_profile);
        let added = program.env_remove("KVARTER_ENDPOINT").kill_on_drop(true).output().await?;
        ensure!(added.status.success(), "{}", String::from_utf8_lossy(&added.stderr).trim());
    }
    let binding = RoleBinding { subject: SUBJECT.to_owned(), role: "portal".to_owned(), ..RoleBinding::default() };
    client.grant_role(binding).await?;
    // The portal calls any node, and exits if that one does not know its role yet.
    let portal = Profile::load(&profile)?.connect().await?;
    for address in &portal.config().endpoints {
        while lacks_role(&portal.only(address)?).await {
            sleep(POLL_PAUSE).await;
        }
    }
    Ok(())
}

async fn lacks_role(client: &Client) -> bool {
    let answer = client.caller().await.map(|caller| caller.bindings.is_empty());
    answer.unwrap_or_else(|error| error.reason() == Some(ErrorReason::Unauthenticated))
}

/// Its token may be that of a cluster whose data was deleted.
async fn is_refused(profile: &Path) -> anyhow::Result<bool> {
    let answer = Profile::load(profile)?.connect().await?.kinds().await;
    Ok(answer.is_err_and(|error| error.reason() == Some(ErrorReason::Unauthenticated)))
}
