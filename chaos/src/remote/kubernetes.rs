//! A release of Kvarter's chart, reached and controlled through `kubectl` alone.
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures::future::join_all;
use kvarter_api::{ClientConfig, TlsIdentity};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::forward::{Tunnel, forward};
use super::kubectl::Kubectl;
use super::{Access, Action, Node, Process, client_config};

const API_PORT: u16 = 7400;
const RELEASE_LABEL: &str = "app.kubernetes.io/instance";

/// How long a pod's status may still show a container that has ended.
const STATUS_LAG: Duration = Duration::from_secs(10);
const STATUS_INTERVAL: Duration = Duration::from_millis(250);

/// Prints the authority, the certificate and the key of a Secret as a JSON array.
const IDENTITY_OUTPUT: &str = r#"--output=go-template=[
    {{index .data "ca.crt" | base64decode | printf "%q"}},
    {{index .data "tls.crt" | base64decode | printf "%q"}},
    {{index .data "tls.key" | base64decode | printf "%q"}}]"#;

#[derive(Clone, Debug)]
pub(super) struct ReleaseName {
    namespace: String,
    release: String,
}

impl FromStr for ReleaseName {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = |name: &str| {
            name.starts_with(char::is_alphanumeric)
                && name.chars().all(|it| matches!(it, 'a'..='z' | '0'..='9' | '-' | '.'))
        };
        match text.split_once('/') {
            Some((namespace, release)) if is_name(namespace) && is_name(release) => {
                Ok(Self { namespace: namespace.to_owned(), release: release.to_owned() })
            }
            _ => Err("write NAMESPACE/RELEASE, such as city/kvarter"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HelmRelease {
    kubectl: Kubectl,
    name: String,
    /// Has the credentials to use instead of the admin's Secret.
    profile: Option<PathBuf>,
}

impl HelmRelease {
    pub(super) async fn new(
        name: &ReleaseName,
        context: Option<&str>,
        profile: Option<PathBuf>,
    ) -> anyhow::Result<Self> {
        Ok(Self { kubectl: Kubectl::pin(&name.namespace, context).await?, name: name.release.clone(), profile })
    }

    /// Succeeds if at least one pod can be reached.
    pub(super) async fn reach(&self) -> anyhow::Result<Access> {
        let prefix = self.prefix();
        let set = self.kubectl.read(&format!("statefulset/{prefix}")).await?;
        ensure!(self.owns(&set), "{self} does not exist: `helm list --all-namespaces` shows the releases");
        let mut tls = self.identity(&set).await?;
        tls.domain = format!("{prefix}.{}.svc", self.kubectl.namespace);

        let replicas = set["spec"]["replicas"].as_u64().context("the StatefulSet has no replicas")?;
        let pods: Vec<_> = (0..replicas).map(|index| format!("{prefix}-{index}")).collect();
        let port = format!(":{API_PORT}");
        let command = |pod: &str| self.kubectl.command(&["port-forward", pod, "--address=127.0.0.1", &port]);
        let mut commands: Vec<_> = pods.iter().map(|pod| command(pod)).collect();
        let tunnels = join_all(commands.iter_mut().map(Tunnel::open)).await;
        if tunnels.iter().all(Result::is_err) {
            let cause = tunnels.into_iter().find_map(Result::err).with_context(|| format!("{self} has no pods"))?;
            return Err(cause.context(format!("cannot reach any pod of {self}")));
        }

        let mut routes = BTreeMap::new();
        let mut forwarders = JoinSet::new();
        for (pod, tunnel) in pods.iter().zip(tunnels) {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            routes.insert(self.api_address(pod), listener.local_addr()?.to_string());
            forwarders.spawn(forward(listener, command(pod), tunnel));
        }
        let config = ClientConfig::new(routes.keys().cloned().collect(), tls);
        Ok(Access { config, routes, _forwarders: forwarders })
    }

    async fn identity(&self, set: &Json) -> anyhow::Result<TlsIdentity> {
        const REMEDY: &str = "cannot read the admin's certificate; --profile gives other credentials";
        if let Some(profile) = &self.profile {
            return Ok(client_config(profile)?.tls);
        }
        let secret = format!("secret/{}", admin_secret(set).context(REMEDY)?);
        let text = self.kubectl.run(&["get", &secret, IDENTITY_OUTPUT]).await.context(REMEDY)?;
        let files: [String; 3] = serde_json::from_str(&text).context(REMEDY)?;
        let [ca_pem, certificate_pem, key_pem] = files.map(String::into_bytes);
        Ok(TlsIdentity { ca_pem, certificate_pem, key_pem, domain: String::new() })
    }

    pub(super) async fn check(&self, node: &Node) -> anyhow::Result<()> {
        let name = self.pod(node)?;
        let pod = self.kubectl.read(&name).await?;
        ensure!(self.owns(&pod) && is_running(&pod), "{name} of {self} does not run");
        ensure!(
            pod["spec"]["shareProcessNamespace"] == true,
            "{name} lacks shareProcessNamespace: install it with Kvarter's own chart"
        );
        let found = self.exec(&name, &[]).await;
        match found.context("drills need the right to use pods/exec")? {
            None => bail!("{name} runs no node"),
            Some(process) => ensure!(!process.is_paused, "it is paused: `kvarter-chaos heal` undoes an earlier drill"),
        }
        // This signal does not affect a process that runs, and proves that signals are permitted.
        self.exec(&name, &["--signal=cont"]).await?;
        self.kubectl.run(&["delete", &name, "--dry-run=server", "--wait=false"]).await.map(drop)
    }

    pub(super) async fn process(&self, node: &Node) -> anyhow::Result<Option<Process>> {
        let name = self.pod(node)?;
        let deadline = Instant::now() + STATUS_LAG;
        loop {
            let found = self.exec(&name, &[]).await;
            if found.is_err() && !is_running(&self.kubectl.read(&name).await?) {
                return Ok(None);
            }
            if found.is_ok() || Instant::now() >= deadline {
                return found;
            }
            sleep(STATUS_INTERVAL).await;
        }
    }

    pub(super) async fn act(&self, node: &Node, action: Action) -> anyhow::Result<()> {
        let name = self.pod(node)?;
        match action {
            Action::Kill => Box::pin(self.kill(node)).await,
            Action::Restart => self.delete(&name).await,
            Action::Pause => self.exec(&name, &["--signal=stop"]).await.map(drop),
            Action::Resume => self.exec(&name, &["--signal=cont"]).await.map(drop),
        }
    }

    async fn kill(&self, node: &Node) -> anyhow::Result<()> {
        let name = self.pod(node)?;
        let (pod, victim) = tokio::try_join!(self.kubectl.read(&name), self.process(node))?;
        let victim = victim.with_context(|| format!("{name} runs no node"))?;
        // The command can end with its container, and then fails although it has worked.
        if let Err(error) = self.exec(&name, &["--signal=kill"]).await
            && self.process(node).await?.is_some_and(|now| now.id == victim.id)
        {
            return Err(error);
        }
        // The kubelet delays each restart after the first, by up to five minutes. A new pod starts at once.
        if container(&pod)["restartCount"] != 0 {
            self.delete(&name).await?;
        }
        Ok(())
    }

    async fn delete(&self, pod: &str) -> anyhow::Result<()> {
        self.kubectl.run(&["delete", pod, "--wait=false"]).await.map(drop)
    }

    async fn exec(&self, pod: &str, options: &[&str]) -> anyhow::Result<Option<Process>> {
        let command = ["exec", pod, "--container=node", "--", "kvarter", "kubernetes", "process"];
        let text = self.kubectl.run(&[&command, options].concat()).await?;
        serde_json::from_str(&text).with_context(|| format!("{pod} did not describe its process"))
    }

    /// As `kvarter.name` in the chart.
    fn prefix(&self) -> String {
        if self.name.contains("kvarter") { self.name.clone() } else { format!("{}-kvarter", self.name) }
    }

    fn api_address(&self, pod: &str) -> String {
        format!("{pod}.{}-nodes.{}.svc:{API_PORT}", self.prefix(), self.kubectl.namespace)
    }

    /// `pod/NAME`, if the node has the name and the address of a pod of this release.
    fn pod(&self, node: &Node) -> anyhow::Result<String> {
        let index = node.name.strip_prefix(&format!("{}-", self.prefix()));
        let is_pod =
            index.is_some_and(|it| it.parse::<u32>().is_ok()) && node.api_address == self.api_address(&node.name);
        ensure!(is_pod, "{} at {} is not a pod of {self}", node.name, node.api_address);
        Ok(format!("pod/{}", node.name))
    }

    fn owns(&self, object: &Json) -> bool {
        object["metadata"]["labels"][RELEASE_LABEL] == self.name
    }
}

impl fmt::Display for HelmRelease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Kubectl { namespace, context, .. } = &self.kubectl;
        write!(f, "the release {} in the namespace {namespace} (context {context})", self.name)
    }
}

fn items(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}

/// The Secret that `kvarter` uses within the nodes' pods.
fn admin_secret(set: &Json) -> Option<&str> {
    let volumes = items(&set["spec"]["template"]["spec"]["volumes"]);
    let mut secrets = volumes.flat_map(|volume| items(&volume["projected"]["sources"])).map(|source| &source["secret"]);
    secrets.find(|secret| items(&secret["items"]).any(|item| item["path"] == "client.key"))?["name"].as_str()
}

/// The status of the node's container, or null.
fn container(pod: &Json) -> &Json {
    items(&pod["status"]["containerStatuses"]).find(|status| status["name"] == "node").unwrap_or(&Json::Null)
}

fn is_running(pod: &Json) -> bool {
    container(pod)["state"]["running"].is_object()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_nodes_of_the_release_have_a_pod() {
        let kubectl = json!({ "program": "/bin/false", "arguments": [], "context": "c", "namespace": "city" });
        let release: HelmRelease = serde_json::from_value(json!({ "kubectl": kubectl, "name": "a" })).unwrap();
        let pod = |name: &str, namespace: &str| {
            let api_address = format!("{name}.a-kvarter-nodes.{namespace}.svc:7400");
            release.pod(&Node { name: name.to_owned(), api_address, ..Node::default() }).ok()
        };
        assert_eq!(pod("a-kvarter-1", "city").unwrap(), "pod/a-kvarter-1");
        assert_eq!(
            [pod("a-kvarter-1", "other"), pod("a-kvarter-edge-0", "city"), pod("--all", "city")],
            [None, None, None]
        );
    }
}
