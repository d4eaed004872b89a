//! The formulas of a town, which the meta group stores as one document each, and the kinds that they extend.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;

use super::check::Names;
use super::{Formula, FormulaError};
use crate::message::{FormulaDocument, NamedDevice};
use crate::{AttributeNumber, Kind, KindError};

/// Each formula has a task that reads the feeds of all shards.
const FORMULAS_MAX: usize = 200;
/// Bounds the recursion through formulas that use each other.
const NESTING_MAX: usize = 8;
/// A formula takes an even number of this range and the next one. The kinds of towns count from 1.
const NUMBERS: Range<u16> = 3_000..4_094;

type Kinds = BTreeMap<String, Arc<Kind>>;

#[derive(Debug, Default)]
pub struct Formulas {
    by_name: BTreeMap<String, StoredFormula>,
    /// Removed formulas whose results twins may still have.
    removed: Vec<FormulaDocument>,
    /// The kinds that have formulas, with their attributes.
    kinds: Kinds,
}

#[derive(Debug)]
pub struct StoredFormula {
    pub document: FormulaDocument,
    /// A formula that no longer fits the catalog has no attribute, and affects only those that use it.
    pub checked: Result<Arc<Formula>, FormulaError>,
}

impl Formulas {
    /// Where the meta group has formulas.
    pub const DOCUMENT_PREFIX: &'static str = "formulas/";

    /// A formula's key has its number, so that a removed one can stay beside a new one with the same name.
    pub fn document_key(document: &FormulaDocument) -> String {
        format!("{}{}/{}", Self::DOCUMENT_PREFIX, document.kind, document.number)
    }

    /// A damaged document is left out, like a formula that does not fit.
    pub(crate) fn read(documents: &[Bytes], kinds: &Kinds) -> Self {
        Self::new(documents.iter().filter_map(|bytes| FormulaDocument::decode(bytes.clone()).ok()), kinds)
    }

    fn new(documents: impl Iterator<Item = FormulaDocument>, stored: &Kinds) -> Self {
        let (removed, documents): (Vec<_>, Vec<_>) = documents.partition(|document| document.is_removed);
        let binder = Binder { documents: &documents, stored, state: RefCell::default() };
        let stored_formula =
            |it: &FormulaDocument| (it.name.clone(), StoredFormula { document: it.clone(), checked: binder.bind(it) });
        let by_name = documents.iter().map(stored_formula).collect();
        Self { by_name, removed, kinds: binder.state.into_inner().kinds }
    }

    /// The formulas with `document` in place of the one with its name, and the formula of that document. Fails if
    /// it does not fit `kinds`, or if a formula that uses it would no longer fit.
    pub(crate) fn with(&self, document: &FormulaDocument, kinds: &Kinds) -> Result<Self, FormulaError> {
        let others = self.by_name.values().map(|it| &it.document).filter(|it| it.name != document.name);
        if others.clone().count() >= FORMULAS_MAX {
            return Err(FormulaError::whole(format!("a town has at most {FORMULAS_MAX} formulas")));
        }
        // The others come first, so that a conflict is found in this one.
        let changed = Self::new(others.chain([document]).cloned(), kinds);
        if let Some(Err(error)) = changed.get(&document.name).map(|it| &it.checked) {
            return Err(error.clone());
        }
        changed.check_kept(self, &document.name).map_err(FormulaError::whole)?;
        Ok(changed)
    }

    /// Fails if a formula would no longer fit with `kinds` in place of those that it was read with.
    pub(crate) fn check_kinds(&self, kinds: &Kinds) -> Result<(), String> {
        Self::new(self.by_name.values().map(|it| it.document.clone()), kinds).check_kept(self, "")
    }

    fn check_kept(&self, before: &Self, changed: &str) -> Result<(), String> {
        for formula in before.valid().filter(|formula| formula.name() != changed) {
            if let Some(Err(error)) = self.get(formula.name()).map(|it| &it.checked) {
                return Err(format!("the formula `{}` would no longer work: {error}", formula.name()));
            }
        }
        Ok(())
    }

    pub fn get(&self, name: &str) -> Option<&StoredFormula> {
        self.by_name.get(name)
    }

    /// The formula `name`, if it fits the catalog.
    pub fn named(&self, name: &str) -> Option<&Arc<Formula>> {
        self.get(name)?.checked.as_ref().ok()
    }

    /// In the order of their names.
    pub fn all(&self) -> impl Iterator<Item = &StoredFormula> {
        self.by_name.values()
    }

    pub fn valid(&self) -> impl Iterator<Item = &Arc<Formula>> {
        self.all().filter_map(|stored| stored.checked.as_ref().ok())
    }

    pub fn removed(&self) -> &[FormulaDocument] {
        &self.removed
    }

    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty() && self.removed.is_empty()
    }

    pub(crate) fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    /// A number for a formula of `kind` beside the stored and the `planned` ones. The search begins at a place that follows from `revision`, so that the
    /// facts of a removed formula that are still in the log are rarely taken for those of a new one.
    pub fn free_number(&self, kind: &Kind, revision: u64, planned: &[FormulaDocument]) -> Option<u32> {
        let documents = self.all().map(|stored| &stored.document).chain(&self.removed).chain(planned);
        let taken: Vec<u32> = documents.filter(|it| it.kind == kind.name).map(|it| it.number).collect();
        let count = NUMBERS.len() / 2;
        let first = usize::try_from(revision % count as u64).ok()?;
        let mut numbers = NUMBERS.step_by(2).cycle().skip(first).take(count);
        let is_unused = |number: u16| kind.attribute(AttributeNumber(number)).is_none();
        numbers.find(|it| is_unused(*it) && is_unused(it + 1) && !taken.contains(&u32::from(*it))).map(u32::from)
    }
}

/// Checks each document once, after the formulas that it uses.
struct Binder<'a> {
    documents: &'a [FormulaDocument],
    stored: &'a Kinds,
    state: RefCell<BinderState>,
}

#[derive(Default)]
struct BinderState {
    bound: BTreeMap<String, Result<Arc<Formula>, FormulaError>>,
    /// The formulas that are being checked, each of which uses the next.
    path: Vec<String>,
    kinds: Kinds,
}

impl Binder<'_> {
    fn bind(&self, document: &FormulaDocument) -> Result<Arc<Formula>, FormulaError> {
        if let Some(known) = self.state.borrow().bound.get(&document.name) {
            return known.clone();
        }
        self.state.borrow_mut().path.push(document.name.clone());
        let formula = Formula::new(document, &DocumentNames { binder: self, document });
        let state = &mut *self.state.borrow_mut();
        state.path.pop();
        let formula = formula.and_then(|formula| {
            let mut kind = Kind::clone(state.kinds.get(&document.kind).unwrap_or(&self.stored[&document.kind]));
            formula.extend(&mut kind);
            state.kinds.insert(document.kind.clone(), Arc::new(kind.check().map_err(conflict)?));
            Ok(Arc::new(formula))
        });
        state.bound.insert(document.name.clone(), formula.clone());
        formula
    }
}

fn conflict(error: KindError) -> FormulaError {
    let (KindError::Invalid { kind, item, reason } | KindError::NotAnExtension { kind, item, reason }) = error;
    FormulaError::whole(format!("the result does not fit the kind `{kind}`: {item}: {reason}"))
}

struct DocumentNames<'a> {
    binder: &'a Binder<'a>,
    document: &'a FormulaDocument,
}

impl Names for DocumentNames<'_> {
    fn kind(&self, name: &str) -> Option<Arc<Kind>> {
        self.binder.stored.get(name).filter(|kind| !kind.is_retired).cloned()
    }

    fn device(&self, written: &str) -> Option<NamedDevice> {
        self.document.named.get(written).cloned()
    }

    fn formula(&self, kind: &str, attribute: &str) -> Option<Result<Arc<Formula>, String>> {
        if self.binder.stored.get(kind)?.attribute_named(attribute).is_some() {
            return None;
        }
        let used = self.binder.documents.iter().find(|it| it.kind == kind && it.name == attribute)?;
        let path = self.binder.state.borrow().path.clone();
        if let Some(first) = path.iter().position(|name| name == attribute) {
            return Some(Err(format!(
                "formulas must not form a cycle: {} uses {attribute}",
                path[first..].join(" uses ")
            )));
        }
        if path.len() == NESTING_MAX {
            return Some(Err(format!("at most {NESTING_MAX} formulas may build on each other")));
        }
        Some(self.binder.bind(used).map_err(|error| format!("the formula `{attribute}` does not work: {error}")))
    }
}
