//! A change of a town's servers. All files are read and checked before the first is written, and no settings are lost.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use super::document::Document;
use super::references::{OF_EDGE, OF_PROFILE, References};
use super::roster::{JOIN, NamedHosts, RETIRED_DIR, Roster, Server, check_servers, entries};
use crate::certificates::Renewal;
use crate::certs::{self, DAYS_DEFAULT, Directory};
use crate::setup::EDGE_FILE;

/// Settings that often differ between servers.
const OWN_SETTINGS: [&str; 8] =
    ["zone", "machine", "peer.listen", "api.listen", "admin.listen", "page.listen", "page.address", "page.certificate"];
/// A new server gets its own.
const IDENTITY_FILES: [&str; 3] = ["ca.pem", "node.pem", "node.key"];

pub(crate) struct Change<'a> {
    roster: &'a Roster,
    /// The servers after the change.
    servers: Vec<Server>,
    /// By the name of each new server, the one whose files it gets.
    origins: BTreeMap<String, &'a Server>,
    /// A server, and the name of the one that gets its parts.
    succession: Option<(&'a Server, String)>,
    /// Outside the town's directory.
    pub(super) profiles: Vec<PathBuf>,
}

impl<'a> Change<'a> {
    pub(crate) fn new(roster: &'a Roster) -> Self {
        Self {
            roster,
            servers: roster.present.clone(),
            origins: BTreeMap::new(),
            succession: None,
            profiles: Vec::new(),
        }
    }

    /// Adds the `wanted` servers that are new, in exchange for those that are left out. The list may be from an old command,
    /// so it revives no server, and never shrinks the town.
    pub(crate) fn to(roster: &'a Roster, wanted: &[NamedHosts]) -> anyhow::Result<Self> {
        let mut change = Self::new(roster);
        let present = roster.listing(true).join(" ");
        for (name, hosts) in wanted {
            let is_present = roster.present.iter().any(|server| server.name == *name);
            let is_retired = roster.retired.iter().any(|server| server.is_called(name) || server.is_called(&hosts[0]));
            ensure!(
                is_present || !is_retired,
                "{name} is retired: name the present servers ({present}), or bring it back with `kvarter server add` or \
                 `kvarter server replace`"
            );
        }
        wanted.iter().try_for_each(|server| change.add(server))?;
        if !change.origins.is_empty() {
            change.servers.retain(|server| wanted.iter().any(|(name, _hosts)| *name == server.name));
        }
        ensure!(
            change.servers.len() >= roster.present.len(),
            "this would retire more servers than it adds: change the present ones ({present}) with `kvarter server`"
        );
        Ok(change)
    }

    pub(super) fn add(&mut self, new: &NamedHosts) -> anyhow::Result<()> {
        self.add_like(self.roster.present.first().context("there is no server to copy the settings from")?, new)
    }

    pub(super) fn retire(&mut self, old: &Server) {
        self.servers.retain(|server| server.dir != old.dir);
    }

    pub(super) fn replace(&mut self, old: &'a Server, new: &NamedHosts) -> anyhow::Result<()> {
        let (name, hosts) = new;
        if !old.is(name, hosts) {
            self.retire(old);
        }
        self.succession = Some((old, name.clone()));
        self.add_like(old, new)
    }

    fn add_like(&mut self, model: &'a Server, new: &NamedHosts) -> anyhow::Result<()> {
        let (name, hosts) = new;
        if let Some(known) = self.servers.iter().find(|server| server.name == *name) {
            ensure!(
                known.is(name, hosts),
                "{name} has other hosts: change them with `kvarter server replace {} {name} {name}={}`",
                self.roster.dir.display(),
                hosts.join(",")
            );
            return Ok(());
        }
        let origin = self.roster.retired.iter().rfind(|server| server.is(name, hosts)).unwrap_or(model);
        self.servers.push(origin.copy_as(new, &self.roster.dir)?);
        self.origins.insert(name.clone(), origin);
        Ok(())
    }

    /// Gives an `edge.toml` that is from the backup of other servers the endpoints of these.
    pub(crate) fn adopt_edge(&self) -> anyhow::Result<()> {
        let mut edge = Document::read(&self.roster.dir.join(EDGE_FILE))?;
        edge.set(OF_EDGE, self.servers.iter().map(Server::api_address).collect::<Vec<_>>())?;
        edge.write().with_context(|| edge.file.display().to_string())
    }

    /// Returns what has changed, and what the operator must do next.
    pub(crate) fn write(mut self) -> anyhow::Result<Vec<String>> {
        self.check()?;
        // The same order everywhere, since it gives the nodes of a restored cluster their ids.
        let join: Vec<String> = self.servers.iter().map(Server::peer_address).collect();
        self.servers.iter_mut().try_for_each(|server| server.settings.set(JOIN, join.clone()))?;
        let (documents, remarks) = self.updated_references()?;

        let mut lines = self.move_directories()?;
        let settings = self.servers.iter().map(|server| &server.settings);
        for document in settings.chain(&documents).filter(|document| document.is_changed) {
            document.write().with_context(|| document.file.display().to_string())?;
            lines.push(format!("updated {}", document.file.display()));
        }
        // Last, since a server without a certificate counts as missing when an interrupted command is repeated.
        if !self.origins.is_empty() {
            let holders = self.arriving().map(|server| certs::node(&server.name, &server.hosts, DAYS_DEFAULT));
            let issued = Directory::new(self.roster.dir.clone()).keep(holders.collect(), Renewal::default());
            issued.context("the files are changed, but the new certificate is missing until you repeat this")?;
        }
        let steps = if lines.is_empty() { Vec::new() } else { self.next_steps() };
        Ok([lines, remarks, steps].concat())
    }

    fn arriving(&self) -> impl Iterator<Item = &Server> {
        self.servers.iter().filter(|server| self.origins.contains_key(&server.name))
    }

    fn leaving(&self) -> impl Iterator<Item = &Server> {
        self.roster.present.iter().filter(|old| !self.servers.iter().any(|server| server.is(&old.name, &old.hosts)))
    }

    fn check(&self) -> anyhow::Result<()> {
        let servers: Vec<_> =
            self.servers.iter().map(|server| (server.name.clone(), server.hosts[0].clone())).collect();
        check_servers(&servers)?;
        let store = Directory::new(self.roster.dir.clone());
        self.arriving().try_for_each(|new| store.check_can_issue(&certs::node(&new.name, &new.hosts, DAYS_DEFAULT).1))
    }

    /// The edge's file and all profiles, with remarks on them.
    fn updated_references(&self) -> anyhow::Result<(Vec<Document>, Vec<String>)> {
        let Roster { dir, present, retired } = self.roster;
        let mut references = References {
            present: &self.servers,
            known: present.iter().chain(retired).collect(),
            succession: self.succession.as_ref().map(|(old, new)| (*old, new.as_str())),
            remarks: Vec::new(),
        };
        let mut documents = Vec::new();
        for file in [toml_files(&dir.join("edge"))?, toml_files(&dir.join("clients"))?, self.profiles.clone()].concat()
        {
            let mut document = Document::read(&file)?;
            if file == dir.join(EDGE_FILE) {
                references.update_endpoints(&mut document, OF_EDGE)?;
                references.update_parts(&mut document)?;
            } else if document.list(OF_PROFILE).is_some() {
                references.update_endpoints(&mut document, OF_PROFILE)?;
            } else {
                ensure!(
                    !self.profiles.contains(&file),
                    "{} is no client profile: it lacks `endpoints`",
                    file.display()
                );
            }
            documents.push(document);
        }
        Ok((documents, references.remarks))
    }

    fn move_directories(&self) -> anyhow::Result<Vec<String>> {
        let mut lines = Vec::new();
        let mut moved = BTreeMap::new();
        for old in self.leaving() {
            let aside = self.set_aside(old)?;
            let (name, place) = (&old.name, aside.display());
            lines.push(match self.arriving().find(|new| new.name == *name) {
                Some(new) => {
                    format!("changed the hosts of {name} to {}: its old files are in {place}", new.hosts.join(","))
                }
                None => format!("retired {name}: its files are in {place}, and return if you add it again"),
            });
            moved.insert(&old.dir, aside);
        }
        for new in self.arriving() {
            let Server { name, hosts, dir, settings } = new;
            if dir.exists() {
                lines.push(format!(
                    "moved {}, which had no certificate, to {}",
                    dir.display(),
                    self.set_aside(new)?.display()
                ));
            }
            let origin = self.origins[name];
            if origin.is(name, hosts) {
                std::fs::rename(&origin.dir, dir).with_context(|| dir.display().to_string())?;
                // It gets a new one: the authority may have changed, and the key was on a machine that has left.
                std::fs::remove_file(dir.join("node.pem")).with_context(|| dir.display().to_string())?;
                lines.push(format!("{name} has its earlier files again: repeat any later change of settings there"));
                continue;
            }
            let from = moved.get(&origin.dir).unwrap_or(&origin.dir);
            copy_directory(from, dir, &IDENTITY_FILES).with_context(|| dir.display().to_string())?;
            if origin.name != *name {
                lines.push(format!("added {name} with the settings of {}", origin.name));
            }
            for key in OWN_SETTINGS {
                if let Some(value) = settings.value(&key.split('.').collect::<Vec<_>>()) {
                    lines.push(format!("warning: check that {key} = {value} is right in {}", settings.file.display()));
                }
            }
        }
        Ok(lines)
    }

    /// Moves the directory of `server` to a free place among the retired ones, and returns that.
    fn set_aside(&self, server: &Server) -> anyhow::Result<PathBuf> {
        let retired = self.roster.dir.join(RETIRED_DIR);
        std::fs::create_dir_all(&retired).with_context(|| retired.display().to_string())?;
        let mut aside = retired.join(&server.name);
        let mut number = 1;
        while aside.exists() {
            number += 1;
            aside.set_extension(number.to_string());
        }
        std::fs::rename(&server.dir, &aside).with_context(|| server.dir.display().to_string())?;
        Ok(aside)
    }

    fn next_steps(&self) -> Vec<String> {
        let mut steps = Vec::new();
        if self.origins.len() == self.servers.len() {
            steps.push(
                "No server stays: restore a backup on the new ones, or they will begin an empty town.".to_owned(),
            );
        }
        if !self.origins.is_empty() {
            steps.push(
                "If you are restoring a backup, start nothing yet, and continue with \"Restore the whole town\" in the \
                 manual. The steps below are for a town that runs."
                    .to_owned(),
            );
        }
        for Server { hosts, dir, .. } in self.arriving() {
            let host = &hosts[0];
            steps.push(format!(
                "Install the package on {host}, copy {}/* to /etc/kvarter, and enable its units.",
                dir.display()
            ));
        }
        for Server { name, hosts, .. } in self.leaving() {
            let host = &hosts[0];
            steps.push(if self.origins.contains_key(name) {
                format!(
                    "If {host} has ever joined, and its disk does not move, disable its units, and run \
                     `kvarter cluster node lost {name}`."
                )
            } else {
                format!(
                    "If {host} has ever joined, run `kvarter cluster node remove {name} --wait`, and then disable its \
                     units."
                )
            });
        }
        steps.push(
            "Copy the updated files to their servers and clients, and reload kvarter-edge. Nodes need no restart."
                .to_owned(),
        );
        if self.profiles.is_empty() {
            steps.push("Update profiles that are kept elsewhere with `kvarter server update DIR PROFILE…`.".to_owned());
        }
        steps.iter().map(|step| format!("next: {step}")).collect()
    }
}

/// All below `dir`, but not in linked directories.
fn toml_files(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for path in entries(dir)? {
        if path.is_dir() && !path.is_symlink() {
            files.extend(toml_files(&path)?);
        } else if path.is_file() && path.extension().is_some_and(|extension| extension == "toml") {
            files.push(path);
        }
    }
    Ok(files)
}

/// Links stay links, except for the settings, which each server needs for itself.
fn copy_directory(from: &Path, to: &Path, except: &[&str]) -> anyhow::Result<()> {
    std::fs::create_dir(to)?;
    std::fs::set_permissions(to, from.metadata()?.permissions())?;
    for path in entries(from)?.iter().filter(|path| !except.iter().any(|name| path.ends_with(name))) {
        let copy = to.join(path.strip_prefix(from)?);
        if path.is_symlink() && !path.ends_with("node.toml") {
            symlink(path.read_link()?, copy)?;
        } else if path.is_dir() {
            copy_directory(path, &copy, &[])?;
        } else {
            std::fs::copy(path, copy)?;
        }
    }
    Ok(())
}
