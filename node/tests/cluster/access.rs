//! Roles and credentials on a real cluster. Here is what the scenarios share.
mod audit;
mod bindings;
mod buildings;
mod diagnostics;
mod jobs;
mod leaving;
mod lists;
mod matrix;
mod orders;
mod over_http;
mod people;
mod reflected;
mod schedules;
mod scopes;
mod vendors;

use std::path::{Path, PathBuf};

use kvarter_api::v1::{Device, RegistrationOutcome};
use kvarter_api::{Client, DeviceName, Profile};
use kvarter_local::connected;

use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter};

/// A client with a token.
pub(crate) struct Program {
    pub(crate) client: Client,
    profile: PathBuf,
}

impl Program {
    /// Adds `client:{name}` with the bindings `grants`, each a role and its options. Returns when all nodes know them.
    pub(crate) async fn add(cluster: &ProcessCluster, name: &str, grants: &[&str]) -> Self {
        let profile = cluster.profile().with_file_name(format!("programs/{name}.toml"));
        cluster.command(&["client", "add", name, "--out", profile.to_str().unwrap()]).await;
        for grant in grants {
            let (role, options) = grant.split_once(' ').unwrap_or((grant, ""));
            run(cluster, &format!("role grant {role} client:{name} {options}")).await;
        }
        let config = Profile::load(&profile).unwrap().client_config().unwrap();
        Self { client: connected(config, TIMEOUT).await.unwrap(), profile }
    }

    fn at(&self, cluster: &ProcessCluster, node: u64) -> Client {
        self.client.only(&cluster.only(node).config().endpoints[0]).unwrap()
    }
}

/// Runs a command as the admin.
pub(crate) async fn run(cluster: &ProcessCluster, command: &str) -> String {
    cluster.command(&command.split_whitespace().collect::<Vec<_>>()).await
}

/// Runs a command as the admin, and returns all that it printed before it failed.
pub(crate) async fn run_failing(cluster: &ProcessCluster, command: &str) -> String {
    run_as(&cluster.profile(), command, false).await
}

/// Runs a command with `profile`, and returns all that it has printed.
pub(crate) async fn run_as(profile: &Path, command: &str, must_succeed: bool) -> String {
    let output = kvarter().args(command.split(' ')).env("KVARTER_PROFILE", profile).output().await.unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.success(), must_succeed, "{command}: {printed}");
    printed
}

fn name(short: &str) -> DeviceName {
    DeviceName::from_short(short).unwrap()
}

fn device(short: &str, kind: &str, vendor: &str) -> Device {
    let labels = [("vendor".to_owned(), vendor.to_owned())].into();
    Device { name: name(short).to_string(), kind: kind.to_owned(), labels, ..Device::default() }
}

async fn register(client: &Client, devices: impl IntoIterator<Item = Device>) {
    for registration in client.register(devices.into_iter().collect()).await.unwrap() {
        assert_ne!(registration.outcome(), RegistrationOutcome::Rejected, "{registration:?}");
    }
}
