//! Supplies [`kvarter_formulas`] with twins and history. It checks no rights.
//!
//! `loading` reads the devices of a formula, and `inputs` the history of its inputs. `past` answers history queries for
//! results, in the form that `points` gives them. `runner` keeps the newest results in twins, and `supervisor` runs one
//! runner for each formula. `removal` clears up after a formula, and `users` finds what acts on its results.

mod inputs;
mod loading;
mod past;
mod points;
mod progress;
mod removal;
mod runner;
mod supervisor;
mod users;

use kvarter_actors::formula::Formulas;
use kvarter_actors::{City, FormulaDocument};
use kvarter_cluster::MetaError;
use prost::Message as _;

pub(crate) use self::loading::{Subjects, named_device};
pub(crate) use self::points::HistoryBuilder;
pub(crate) use self::progress::Progress;
use crate::history::History;

/// Where formulas find their inputs.
#[derive(Clone)]
pub(crate) struct FormulaSource {
    pub(crate) city: City,
    pub(crate) history: History,
}

impl FormulaSource {
    /// Stores the `documents` of formulas, unless the meta group's documents have changed since `documents_version`.
    pub(crate) async fn store(&self, documents: &[FormulaDocument], documents_version: u64) -> Result<u64, MetaError> {
        let entry =
            |document: &FormulaDocument| (Formulas::document_key(document), Some(document.encode_to_vec().into()));
        self.city.cluster().put_documents(documents.iter().map(entry).collect(), Some(documents_version)).await
    }

    fn now_us(&self) -> i64 {
        self.city.cluster().ports().clock.now().0
    }
}
