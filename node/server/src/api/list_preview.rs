//! `PreviewList`: parses an uploaded list of devices in a child process, since parsers of untrusted files must not run
//! inside a node.
//!
//! The child is this program's hidden command `read-list`. It receives a [`ListJob`], and then sends [`ListProgress`]
//! messages until one contains the preview. Each message on the pipes is prefixed with its length, a big-endian `u32`.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::{Output, Stdio};

use kvarter_api::v1::list_row;
use kvarter_api::v1::{BatchGetTwinsRequest, ListRow, PreviewListRequest, PreviewListResponse};
use kvarter_conventions::text::Encoding;
use kvarter_records::list_preview::{ListJob, ListProgress};
use kvarter_records::translation::shown;
use prost::Message;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tonic::Status;

use super::caller::Caller;
use super::twins::{batch, register};
use super::{name, status};

/// Maximum size of the uploaded file. It still fits into a request after encoding as JSON has expanded it.
const CONTENT_BYTES_MAX: usize = 2 << 20;
/// Maximum size of a message from the child process.
const PROGRESS_BYTES_MAX: u32 = 16 << 20;

pub(super) struct ListPreviews {
    /// Directory for the child's unnamed temporary files. It is passed explicitly because a node may have no other
    /// writable directory.
    directory: PathBuf,
    /// Locked while a child process runs, so that only one runs at a time.
    turn: Mutex<()>,
}

impl ListPreviews {
    pub(super) fn new(directory: PathBuf) -> Self {
        Self { directory, turn: Mutex::new(()) }
    }

    pub(super) async fn preview(
        &self,
        caller: &Caller,
        request: PreviewListRequest,
    ) -> Result<PreviewListResponse, Status> {
        if request.content.len() > CONTENT_BYTES_MAX {
            let problem = format!("the file is larger than {} MiB: use `kvarter twin import`", CONTENT_BYTES_MAX >> 20);
            return Err(status::invalid("content", problem));
        }
        if !request.district.is_empty() {
            name::parse_district(&request.district, "district")?;
        }
        if !request.encoding.is_empty() {
            request.encoding.parse::<Encoding>().map_err(|error| status::invalid("encoding", error.to_string()))?;
        }
        let job = ListJob {
            request: Some(request),
            kinds: caller.catalog().kinds().map(|one| shown(one, caller.languages())).collect(),
            time_zone: caller.time_zone().iana_name().unwrap_or("UTC").to_owned(),
        };
        let late = "the file was not read in time: repeat the call, split the file, or use `kvarter twin import`";
        let mut preview =
            timeout(caller.deadline(), self.read(caller, &job)).await.map_err(|_elapsed| status::limit(late))??;
        for rows in preview.rows.chunks_mut(register::DEVICES_MAX) {
            refuse_forbidden(caller, rows).await?;
        }
        Ok(preview)
    }

    /// Runs `job` in a child process. Dropping the future kills the child.
    async fn read(&self, caller: &Caller, job: &ListJob) -> Result<PreviewListResponse, Status> {
        let _turn = self.turn.lock().await;
        let not_started = |error| status::limit(format!("this node cannot start a process to read the file: {error}"));
        let mut command = Command::new(own_program().map_err(not_started)?);
        // Clear the child's environment, because the node's may contain secrets.
        command.arg("read-list").env_clear().env("TMPDIR", &self.directory).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(not_started)?;
        match exchange(caller, job, &mut child).await {
            Ok(answer) => answer,
            Err(error) => Err(broken_off(child, &error).await),
        }
    }
}

/// Sends `job` to the child and answers its requests for twins until it returns the preview. The outer error is an I/O
/// error on the pipes, which are closed on return.
async fn exchange(
    caller: &Caller,
    job: &ListJob,
    child: &mut Child,
) -> io::Result<Result<PreviewListResponse, Status>> {
    let mut input = child.stdin.take().expect("it is a pipe");
    let mut output = child.stdout.take().expect("it is a pipe");
    send(&mut input, job).await?;
    loop {
        let ListProgress { names, device_ids, preview } = receive(&mut output).await?;
        if let Some(preview) = preview {
            return Ok(Ok(preview));
        }
        match batch::get_with_moved(caller, BatchGetTwinsRequest { names, device_ids, consistency: None }).await {
            Ok(twins) => send(&mut input, &twins).await?,
            Err(status) => return Ok(Err(status)),
        }
    }
}

/// Returns the path of this program. On Linux it refers to the running version, even if an upgrade has replaced the
/// file.
fn own_program() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") { Ok(PathBuf::from("/proc/self/exe")) } else { std::env::current_exe() }
}

async fn send(input: &mut ChildStdin, message: &impl Message) -> io::Result<()> {
    input.write_u32(message.encoded_len().try_into().map_err(io::Error::other)?).await?;
    input.write_all(&message.encode_to_vec()).await
}

async fn receive(output: &mut ChildStdout) -> io::Result<ListProgress> {
    let length = output.read_u32().await?;
    if length > PROGRESS_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let mut bytes = vec![0; length as usize];
    output.read_exact(&mut bytes).await?;
    ListProgress::decode(bytes.as_slice()).map_err(io::Error::other)
}

/// Logs why the child ended early, and returns the status for the caller. Exit code 1 means a problem of this node: a
/// bad file ends the child only by a signal or a panic.
async fn broken_off(child: Child, error: &io::Error) -> Status {
    if let Ok(Output { status: exit, stderr, .. }) = child.wait_with_output().await {
        let stderr = String::from_utf8_lossy(&stderr);
        tracing::warn!(%error, %exit, stderr = stderr.trim(), "the process that reads a list has ended early");
        if exit.code() == Some(1) {
            return status::limit("this node cannot read files, and its log says why: use `kvarter twin import`");
        }
    }
    status::limit("the file is damaged, or too large when it is unpacked: save it as CSV, or use `kvarter twin import`")
}

/// Refuses the new and the changed rows that the caller's roles do not allow.
async fn refuse_forbidden(caller: &Caller, rows: &mut [ListRow]) -> Result<(), Status> {
    let is_written = |row: &&mut ListRow| matches!(row.outcome(), list_row::Outcome::New | list_row::Outcome::Changed);
    let rows: Vec<_> = rows.iter_mut().filter(is_written).collect();
    if rows.is_empty() {
        return Ok(());
    }
    let checked = register::check(caller, rows.iter().filter_map(|row| row.device.clone()).collect()).await?;
    let mut errors: BTreeMap<_, _> = checked.rejections.into_iter().map(|it| (it.name, it.error)).collect();
    for row in rows {
        if let Some(error) = row.device.as_ref().and_then(|device| errors.remove(&device.name)) {
            row.set_outcome(list_row::Outcome::Refused);
            row.refusal = error;
        }
    }
    Ok(())
}
