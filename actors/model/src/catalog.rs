//! The kinds of the city, compiled for look-up.
//!
//! The built-in kinds are the YAML files in `kinds/`, with what [`fieldbus`] adds. A cluster's catalog consists of
//! documents in its meta group; `catalog/renewal.rs` adds the built-in kinds to it.

mod renewal;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, OnceLock};

use bytes::Bytes;
use jiff::tz::TimeZone;
use kvarter_control::kinds::DOCUMENTS;
use kvarter_conventions::{Calendar, upgrade};

use crate::erasures::ReadingErasures;
use crate::fieldbus;
use crate::formula::{FormulaError, Formulas};
use crate::interval::SilenceRules;
use crate::kind::{Class, DocumentError, Kind};
use crate::message::FormulaDocument;
use crate::town::TownSettings;
pub use renewal::Renewal;

/// A built-in kind is recognised by its description, or else by its class and its attributes up to this number.
const IDENTIFYING_NUMBER: u16 = 3;
/// All services have the same first attributes, so this one takes their place.
const SERVICE_IDENTIFYING_NUMBER: u16 = 10;

/// The kinds by name. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// With the attributes and alarm rules that formulas add.
    kinds: Arc<BTreeMap<String, Arc<Kind>>>,
    /// Without them.
    stored: Arc<BTreeMap<String, Arc<Kind>>>,
    formulas: Arc<Formulas>,
    /// The documents from which `formulas` was read.
    formula_documents: Arc<[Bytes]>,
    /// The kinds as they were read, by their documents.
    read: Arc<BTreeMap<Bytes, Arc<Kind>>>,
    /// By the kind's name; derived at the first use.
    silence: Arc<OnceLock<BTreeMap<String, SilenceRules>>>,
    town: Arc<TownSettings>,
    erasures: ReadingErasures,
    /// Version of the meta group's documents; zero: none.
    documents_version: u64,
    /// Version of the cluster; `None`: there is none.
    cluster_version: Option<u32>,
    /// The cluster was restored, and sends devices nothing until somebody confirms that.
    pub holds_orders: bool,
    /// The town's time zone, to which the silent hours of devices refer. `None` stands for UTC.
    time_zone: Option<TimeZone>,
}

impl Catalog {
    /// The kinds that are built into the program, in English.
    pub fn built_in() -> Self {
        static READ: LazyLock<Catalog> = LazyLock::new(|| {
            let read = |json| serde_json::from_str::<Kind>(json).expect("the fields of a kind, with their types");
            let kinds = DOCUMENTS.iter().map(|&(.., json)| fieldbus::added_to(read(json)));
            kinds.map(|kind| kind.check().expect("a built-in kind is valid")).collect()
        });
        READ.clone()
    }

    /// The kinds and the town's settings among a meta group's documents. Reads only the kinds that this catalog has not read.
    pub fn updated(&self, documents: &BTreeMap<String, Bytes>) -> Result<Self, DocumentError> {
        let mut read = BTreeMap::new();
        for (key, document) in documents.iter().filter(|(key, _)| key.starts_with(Kind::DOCUMENT_PREFIX)) {
            let kind = match self.read.get(document) {
                Some(kind) => Arc::clone(kind),
                None => Arc::new(Kind::from_document(key, document)?),
            };
            read.insert(document.clone(), kind);
        }
        let stored = read.values().map(|kind| (kind.name.clone(), Arc::clone(kind))).collect();
        let of_formulas = documents.iter().filter(|(key, _)| key.starts_with(Formulas::DOCUMENT_PREFIX));
        let formula_documents: Arc<[Bytes]> = of_formulas.map(|(_, document)| document.clone()).collect();
        // Readers recognise an unchanged kind or formula by its address.
        let is_unchanged = formula_documents == self.formula_documents && read.keys().eq(self.read.keys());
        let formulas = if is_unchanged {
            Arc::clone(&self.formulas)
        } else {
            Arc::new(Formulas::read(&formula_documents, &stored))
        };
        let town = Arc::new(TownSettings::read(documents)?);
        let erasures = self.erasures.updated(documents)?;
        let catalog = Self { formula_documents, read: Arc::new(read), town, erasures, ..Self::default() };
        Ok(catalog.with_kinds(stored, formulas))
    }

    fn with_kinds(self, stored: BTreeMap<String, Arc<Kind>>, formulas: Arc<Formulas>) -> Self {
        let mut kinds = stored.clone();
        kinds.extend(formulas.kinds().clone());
        Self { kinds: Arc::new(kinds), stored: Arc::new(stored), formulas, silence: Arc::default(), ..self }
    }

    pub fn formulas(&self) -> &Formulas {
        &self.formulas
    }

    /// The catalog as it would be with `document` in place of the formula with its name, and with `new_kind` if it has no
    /// kind of that name. Fails if that formula does not fit, or if another would no longer fit.
    pub fn with_formula(&self, document: &FormulaDocument, new_kind: Option<Kind>) -> Result<Self, FormulaError> {
        let mut stored = BTreeMap::clone(&self.stored);
        if let Some(kind) = new_kind {
            stored.entry(kind.name.clone()).or_insert_with(|| Arc::new(kind));
        }
        let formulas = Arc::new(self.formulas.with(document, &stored)?);
        Ok(Self { read: Arc::default(), ..self.clone() }.with_kinds(stored, formulas))
    }

    /// Fails if a formula would no longer fit once `kind` is stored.
    pub fn check_formulas_with(&self, kind: &Kind) -> Result<(), String> {
        let mut stored = BTreeMap::clone(&self.stored);
        stored.insert(kind.name.clone(), Arc::new(kind.clone()));
        self.formulas.check_kinds(&stored)
    }

    /// The kind `name` without what formulas add to it.
    pub fn stored_kind(&self, name: &str) -> Option<&Arc<Kind>> {
        self.stored.get(name)
    }

    /// The same kinds in a town with these settings.
    pub fn with_town(self, town: TownSettings) -> Self {
        Self { town: Arc::new(town), ..self }
    }

    /// What is set once for the whole town.
    pub fn town(&self) -> &TownSettings {
        &self.town
    }

    /// The readings that admins have erased.
    pub fn erasures(&self) -> &ReadingErasures {
        &self.erasures
    }

    /// The town's holidays.
    pub fn calendar(&self) -> &Calendar {
        &self.town.calendar
    }

    /// The same catalog for a cluster of this version, and for this version of its documents.
    pub fn at(self, cluster_version: u32, documents_version: u64) -> Self {
        Self { documents_version, cluster_version: Some(cluster_version), silence: Arc::default(), ..self }
    }

    /// The same catalog for a town in this time zone.
    pub fn in_zone(self, time_zone: TimeZone) -> Self {
        Self { time_zone: Some(time_zone), ..self }
    }

    pub fn time_zone(&self) -> TimeZone {
        self.time_zone.clone().unwrap_or(TimeZone::UTC)
    }

    /// Whether every program of the cluster supports the features of cluster version `needed`.
    pub fn knows(&self, needed: u32) -> bool {
        self.cluster_version.is_none_or(|version| version >= needed)
    }

    /// Whether the attribute is a text or an enum.
    pub fn takes_text(&self, kind: &str, attribute: &str) -> bool {
        let attribute = self.kind(kind).and_then(|kind| kind.attribute_named(attribute));
        attribute.is_some_and(|it| matches!(it.value_type, crate::ValueType::Text | crate::ValueType::Enum))
    }

    /// The error for a `feature` whose version the cluster does not have yet.
    pub fn refusal(&self, feature: &str, needed: u32) -> String {
        upgrade::refusal(feature, needed, self.kinds.contains_key(upgrade::HOLD_KIND))
    }

    pub fn documents_version(&self) -> u64 {
        self.documents_version
    }

    /// The kind `name`, retired or not.
    pub fn kind(&self, name: &str) -> Option<&Arc<Kind>> {
        self.kinds.get(name)
    }

    /// When twins of the kind `name` are silent.
    pub fn silence_rules(&self, name: &str) -> Option<&SilenceRules> {
        let derive = || self.kinds().map(|kind| (kind.name.clone(), SilenceRules::new(kind, self))).collect();
        self.silence.get_or_init(derive).get(name)
    }

    /// The kind `name`, unless it is retired.
    pub fn current(&self, name: &str) -> Option<&Arc<Kind>> {
        self.kind(name).filter(|kind| !kind.is_retired)
    }

    /// Whether the town made a kind `name` of its own before a built-in kind got that name. Its twins start no service.
    pub fn shadows_built_in(&self, name: &str) -> bool {
        let program = Self::built_in();
        let Some((stored, built_in)) = self.kind(name).zip(program.kind(name)) else { return false };
        let mut first = built_in.attributes.iter().filter(|it| match built_in.class {
            Class::Service => it.number.0 == SERVICE_IDENTIFYING_NUMBER,
            Class::Device | Class::Record => it.number.0 <= IDENTIFYING_NUMBER,
        });
        let lacks_one = first.any(|it| stored.attribute(it.number).is_none_or(|own| own.name != it.name));
        stored.description != built_in.description && (stored.class != built_in.class || lacks_one)
    }

    /// Whether the cluster itself runs the services of this kind: then no client takes steps for them.
    pub fn runs_inside(&self, kind: &str) -> bool {
        is_built_in_service(kind) && !self.shadows_built_in(kind)
    }

    /// All kinds in the order of their names, retired or not.
    pub fn kinds(&self) -> impl Iterator<Item = &Arc<Kind>> {
        self.kinds.values()
    }
}

impl FromIterator<Kind> for Catalog {
    fn from_iter<I: IntoIterator<Item = Kind>>(kinds: I) -> Self {
        let kinds = kinds.into_iter().map(|kind| (kind.name.clone(), Arc::new(kind)));
        Self::default().with_kinds(kinds.collect(), Arc::default())
    }
}

/// By its name alone; [`Catalog::runs_inside`] also knows a town's own kinds.
pub fn is_built_in_service(kind: &str) -> bool {
    DOCUMENTS.iter().any(|(name, class, _)| *name == kind && *class == Class::Service)
}

#[cfg(test)]
mod tests;
