//! The file `edge.toml`, read and checked. Start at [`Plan::read`].

use std::sync::Arc;

use kvarter_api::v1::AccessScope;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::part::{Grant, Needs, Settings, Sort};

use crate::credential;

/// The role with which a part writes its own twin, and the label that marks that twin.
const PART: &str = "part";

/// Which parts of the file count. Names are those of parts or of sorts.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Empty: all.
    pub only: Vec<String>,
    pub except: Vec<String>,
    /// Only the parts that this server runs. `None`: those of all servers.
    pub server: Option<String>,
}

/// A part whose settings and files are sound.
#[derive(Clone)]
pub struct PlannedPart {
    pub sort: Arc<Sort>,
    pub settings: Settings,
    pub needs: Needs,
    pub connection: ConnectionArguments,
    /// Empty: all.
    pub servers: Vec<String>,
    /// Changes when the part must restart: with its table, its credential and its files.
    pub fingerprint: u64,
}

impl PlannedPart {
    /// All roles that it needs, with that for its own twin.
    pub fn grants(&self) -> Vec<Grant> {
        let labels = [(PART.to_owned(), self.settings.name.clone())].into();
        let own_twin = Grant { role: PART, scope: AccessScope { labels, ..AccessScope::default() } };
        self.needs.grants.iter().cloned().chain([own_twin]).collect()
    }

    /// Its name in the cluster, unless it has a `profile`.
    pub fn subject(&self) -> String {
        credential::subject_of(&self.settings.name)
    }
}
