//! The user's `kubectl`, pinned to one configuration, context and namespace.
use std::env;
use std::path::{PathBuf, absolute};

use anyhow::{Context, bail, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tokio::process::Command;

use crate::children;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Kubectl {
    program: PathBuf,
    arguments: Vec<String>,
    /// As in KUBECONFIG. `None` leaves the choice to a wrapper, such as `k3s kubectl`.
    configs: Option<PathBuf>,
    pub(super) context: String,
    pub(super) namespace: String,
}

impl Kubectl {
    pub(super) async fn pin(namespace: &str, context: Option<&str>) -> anyhow::Result<Self> {
        let line = env::var_os("KUBECTL").unwrap_or_else(|| "kubectl".into());
        let words = split(line.to_str().context("KUBECTL is not UTF-8")?)?;
        let (program, arguments) = words.split_first().context("KUBECTL is empty")?;
        let mut kubectl = Self {
            program: locate(program)?,
            arguments: pin_arguments(arguments)?,
            configs: configs()?,
            context: context.unwrap_or_default().to_owned(),
            namespace: namespace.to_owned(),
        };
        // Unlike `config current-context`, this obeys and checks a `--context`.
        let chosen = kubectl.run(&["config", "view", "--minify", "--output=jsonpath={.current-context}"]).await;
        kubectl.context = chosen.context("kubectl needs a valid context: choose one with --context")?.trim().to_owned();
        Ok(kubectl)
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        match &self.configs {
            Some(configs) => command.env("KUBECONFIG", configs),
            None => command.env_remove("KUBECONFIG"),
        };
        command.args(&self.arguments);
        if !self.context.is_empty() {
            command.arg(format!("--context={}", self.context));
        }
        command.arg(format!("--namespace={}", self.namespace)).args(arguments);
        command
    }

    pub(super) async fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let title: Vec<_> = arguments.iter().copied().take_while(|word| !word.starts_with('-')).collect();
        children::run(&format!("kubectl {}", title.join(" ")), &mut self.command(arguments)).await
    }

    /// Reads `KIND/NAME`. Null if it does not exist.
    pub(super) async fn read(&self, object: &str) -> anyhow::Result<Json> {
        let text = self.run(&["get", object, "--ignore-not-found", "--output=json"]).await?;
        if text.trim().is_empty() {
            return Ok(Json::Null);
        }
        serde_json::from_str(&text).with_context(|| format!("kubectl printed no JSON for {object}"))
    }
}

fn locate(program: &str) -> anyhow::Result<PathBuf> {
    if program.contains('/') {
        return Ok(absolute(program)?);
    }
    let path = env::var_os("PATH").unwrap_or_default();
    let found = env::split_paths(&path).map(|directory| directory.join(program)).find(|file| file.is_file());
    Ok(absolute(found.with_context(|| format!("{program} is not installed: install it, or set KUBECTL"))?)?)
}

fn configs() -> anyhow::Result<Option<PathBuf>> {
    let named = env::var_os("KUBECONFIG").unwrap_or_default();
    if named.is_empty() {
        return Ok(env::home_dir().map(|home| home.join(".kube/config")).filter(|file| file.exists()));
    }
    let files = env::split_paths(&named).filter(|file| !file.as_os_str().is_empty());
    let files: Vec<_> = files.map(absolute).collect::<Result<_, _>>()?;
    Ok(Some(env::join_paths(files)?.into()))
}

fn pin_arguments(arguments: &[String]) -> anyhow::Result<Vec<String>> {
    let mut pinned = Vec::new();
    let mut words = arguments.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let (option, value) = word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value)));
        pinned.push(match option {
            "--token" | "--password" => bail!("KUBECTL is stored for `heal`: move {option} into a kubeconfig"),
            "--kubeconfig" | "--certificate-authority" | "--client-certificate" | "--client-key" => {
                let file = value.or_else(|| words.next()).with_context(|| format!("KUBECTL: {option} needs a file"))?;
                format!("{option}={}", absolute(file)?.display())
            }
            _ => word.to_owned(),
        });
    }
    Ok(pinned)
}

/// Splits at spaces that are not quoted or escaped. It expands nothing.
fn split(line: &str) -> anyhow::Result<Vec<String>> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, '\'' | '"') => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            (None | Some('"'), '\\') => word.extend(letters.next()),
            (None, _) if letter.is_whitespace() => words.push(std::mem::take(&mut word)),
            _ => word.push(letter),
        }
    }
    ensure!(quote.is_none(), "KUBECTL has a quote that is not closed");
    words.push(word);
    words.retain(|word| !word.is_empty());
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_arguments_have_absolute_paths_and_no_secrets() {
        let pin = |line| pin_arguments(&split(line)?);
        let config = format!("--kubeconfig={}/my town", env::current_dir().unwrap().display());
        assert_eq!(pin("kubectl  --kubeconfig 'my town' $HOME").unwrap(), ["kubectl", &config, "$HOME"]);
        assert_eq!(pin(r"--kubeconfig=my\ town").unwrap(), [config]);
        assert!(pin("--token=abc").unwrap_err().to_string().ends_with("move --token into a kubeconfig"));
    }
}
