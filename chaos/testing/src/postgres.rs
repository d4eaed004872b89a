//! A PostgreSQL server of a test's own. It needs Debian's package `postgresql`, or the server's programs on the path.

use std::fs::{self, Permissions};
use std::io::Write as _;
use std::net::Ipv4Addr;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use tempfile::TempDir;

use crate::Authority;

const DEBIANS_VERSIONS: &str = "/usr/lib/postgresql";
/// The server refuses to run as root.
const NOBODY: u32 = 65_534;
/// Each server has a loopback address of its own, so all can have this port.
const PORT: &str = "15432";

/// A server with the database `town`, which the user `kvarter` owns. Its socket trusts everybody, whereas TCP needs TLS and
/// that user's password. Dropping this value stops the server.
pub struct Postgres {
    folder: TempDir,
    host: Ipv4Addr,
    is_root: bool,
}

impl Postgres {
    pub fn start() -> Self {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let number = std::process::id() * 4 + STARTED.fetch_add(1, Ordering::Relaxed) % 4;
        let host = Ipv4Addr::from_bits(127 << 24 | number);
        let folder = tempfile::tempdir().expect("there is a temporary folder");
        let is_root = folder.path().metadata().expect("it exists").uid() == 0;
        let server = Self { folder, host, is_root };
        server.give_away("");
        server.run(
            "initdb",
            &["--pgdata=data", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync"],
        );
        let identity = Authority::new().issue("database", &[&host.to_string()]);
        let settings = format!(
            "listen_addresses = '{host}'\nport = {PORT}\nunix_socket_directories = '{}'\nssl = on\nfsync = off\ntimezone = UTC\n",
            server.folder.path().display()
        );
        for (name, content) in [
            ("ca.pem", &identity.ca_pem[..]),
            ("password", b"s3cret"),
            ("data/server.crt", &identity.certificate_pem),
            ("data/server.key", &identity.key_pem),
            ("data/postgresql.auto.conf", settings.as_bytes()),
            ("data/pg_hba.conf", b"local all all trust\nhostssl all all all scram-sha-256\n"),
        ] {
            fs::write(server.file(name), content).expect("the folder is writable");
            fs::set_permissions(server.file(name), Permissions::from_mode(0o600)).expect("it exists");
            server.give_away(name);
        }
        server.restart();
        let setup = "CREATE ROLE kvarter LOGIN PASSWORD 's3cret'; CREATE DATABASE town OWNER kvarter";
        server.psql("postgres", "postgres", setup).expect("the superuser may do that");
        server
    }

    /// An address that needs the files `ca.pem` and `password`.
    pub fn address(&self) -> String {
        format!("postgres://kvarter@{}:{PORT}/town", self.host)
    }

    pub fn socket_address(&self) -> String {
        format!("postgres:///town?user=kvarter&port={PORT}&host={}", self.folder.path().display())
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs `statements` as `user`. Returns the rows with `|` between their cells, or the error.
    pub fn query(&self, user: &str, statements: &str) -> Result<String, String> {
        self.psql(user, "town", statements)
    }

    /// Ends the server without a checkpoint.
    pub fn crash(&self) {
        self.run("pg_ctl", &["stop", "--pgdata=data", "--mode=immediate"]);
    }

    pub fn restart(&self) {
        self.run("pg_ctl", &["start", "--pgdata=data", "--log=log"]);
    }

    /// Returns a dump of the database.
    pub fn back_up(&self) -> String {
        self.run("pg_dump", &[&self.socket_address()])
    }

    /// Replaces the database, and ends its connections.
    pub fn restore(&self, dump: &str) {
        // No publisher may find the empty database.
        self.psql("postgres", "postgres", "CREATE DATABASE restored OWNER kvarter").expect("the name is free");
        self.psql("kvarter", "restored", dump).expect("a dump can be restored");
        let replace = "DROP DATABASE town WITH (FORCE); ALTER DATABASE restored RENAME TO town";
        self.psql("postgres", "postgres", replace).expect("the superuser may do that");
    }

    fn psql(&self, user: &str, database: &str, statements: &str) -> Result<String, String> {
        let mut psql = self.command("psql");
        psql.args(["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", "--port", PORT]);
        psql.arg("--host").arg(self.folder.path()).args([database, user]);
        let mut psql =
            psql.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("psql starts");
        // `psql` ends early if it cannot connect, and then says why.
        drop(psql.stdin.take().expect("it is piped").write_all(statements.as_bytes()));
        let output = psql.wait_with_output().expect("psql ends");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end().to_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    fn run(&self, program: &str, arguments: &[&str]) -> String {
        let output = self.command(program).args(arguments).output().expect("PostgreSQL is installed: see .ci/tools");
        let log = fs::read_to_string(self.file("log")).unwrap_or_default();
        assert!(output.status.success(), "{program}: {}\n{log}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn command(&self, program: &str) -> Command {
        let versions =
            fs::read_dir(DEBIANS_VERSIONS).into_iter().flatten().flatten().map(|version| version.path().join("bin"));
        let folder = versions.filter(|folder| folder.join("initdb").exists()).max().unwrap_or_default();
        let mut command = Command::new(folder.join(program));
        command.current_dir(self.folder.path()).env("HOME", self.folder.path());
        if self.is_root {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    fn give_away(&self, name: &str) {
        if self.is_root {
            chown(self.file(name), Some(NOBODY), Some(NOBODY)).expect("root may do that");
        }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // The test may have crashed the server already.
        drop(self.command("pg_ctl").args(["stop", "--pgdata=data", "--mode=immediate"]).output());
    }
}
