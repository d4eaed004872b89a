//! The parameters and headers of a request. What is not understood is refused, since ignoring it would give a wrong answer.

use std::collections::BTreeSet;
use std::str::FromStr;

use http::HeaderMap;
use http::header::{ACCEPT, LINK};
use kvarter_kit::data_model::term;
use kvarter_kit::ngsi_ld::contexts;
use serde_json::Value as Json;

use super::area::Relation;
use super::condition::Condition;
use super::entity::Entity;
use super::{Error, JSON_LD};
use crate::form::Fields;

const LIMIT_DEFAULT: usize = 20;
const ENTITIES_MAX: usize = 1_000;

/// Contexts below these addresses give the terms the meaning that the portal assumes. None is ever fetched.
const KNOWN_CONTEXTS: [&str; 4] = [
    "://uri.etsi.org/ngsi-ld/",
    "://raw.githubusercontent.com/smart-data-models/",
    "://smart-data-models.github.io/",
    "://smartdatamodels.org/",
];

/// The form in which the client wants the answer.
pub(super) struct Request<'a> {
    pub(super) headers: &'a HeaderMap,
    pub(super) media_type: &'static str,
    /// Empty: all.
    pub(super) attributes: BTreeSet<&'a str>,
    pub(super) is_simplified: bool,
}

impl<'a> Request<'a> {
    pub(super) const PARAMETERS: [&'static str; 3] = ["attrs", "options", "format"];

    pub(super) fn new(fields: &'a Fields, headers: &'a HeaderMap, supported: &[&str]) -> Result<Self, Error> {
        let mut seen = BTreeSet::new();
        for (name, _) in fields.iter() {
            if !supported.contains(&name) {
                return Err(Error::Invalid(format!("the parameter `{name}` is not supported here")));
            }
            if !seen.insert(name) {
                return Err(Error::Invalid(format!("the parameter `{name}` is given twice")));
            }
        }
        check_headers(headers)?;
        let mut is_simplified = false;
        for form in list(fields, "options").chain(list(fields, "format")) {
            is_simplified = match form {
                "keyValues" | "simplified" => true,
                "normalized" => false,
                _ => return Err(Error::Invalid(format!("`{form}` is not supported; use normalized or keyValues"))),
            };
        }
        let attributes = list(fields, "attrs").map(term).collect();
        Ok(Self { headers, media_type: media_type(headers)?, attributes, is_simplified })
    }

    /// Whether it has one of the attributes that are asked for.
    pub(super) fn wants(&self, entity: &Entity<'_>) -> bool {
        let is_there = |name: &str| self.attributes.contains(name) && entity.value(name).is_some();
        self.attributes.is_empty() || entity.model.attribute_names().any(is_there)
    }

    pub(super) fn in_context(&self, mut object: Json, context: &str) -> Json {
        if self.media_type == JSON_LD {
            object["@context"] = contexts(context);
        }
        object
    }
}

fn check_headers(headers: &HeaderMap) -> Result<(), Error> {
    if headers.get("ngsild-tenant").is_some_and(|tenant| !tenant.is_empty()) {
        return Err(Error::NoTenant);
    }
    let is_known = |link: &str| KNOWN_CONTEXTS.iter().any(|known| link.contains(known));
    if headers.get_all(LINK).iter().all(|link| link.to_str().is_ok_and(is_known)) {
        Ok(())
    } else {
        Err(Error::Unsupported("`Link` may name only the core context or one of the Smart Data Models".into()))
    }
}

/// The accepted one with the highest weight; of equal ones, the first.
fn media_type(headers: &HeaderMap) -> Result<&'static str, Error> {
    let accepted = headers.get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or("*/*").to_ascii_lowercase();
    let weighted = accepted.rsplit(',').filter_map(|item| {
        let mut parts = item.split(';').map(str::trim);
        let media_type = match parts.next()? {
            JSON_LD => JSON_LD,
            "application/json" | "application/*" | "*/*" => "application/json",
            _ => return None,
        };
        let weight: f32 = parts.find_map(|part| part.strip_prefix("q=")).unwrap_or("1").parse().ok()?;
        (weight > 0.0).then_some((media_type, weight))
    });
    weighted.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(best, _)| best).ok_or(Error::NotAcceptable)
}

/// Which entities the client wants.
pub(super) struct Query<'a> {
    /// Empty: all.
    pub(super) types: Vec<&'a str>,
    ids: BTreeSet<&'a str>,
    condition: Option<Condition<'a>>,
    relation: Option<Relation>,
    pub(super) limit: usize,
    pub(super) offset: usize,
    pub(super) counts: bool,
}

impl<'a> Query<'a> {
    pub(super) const PARAMETERS: [&'static str; 10] =
        ["type", "id", "q", "georel", "geometry", "coordinates", "geoproperty", "limit", "offset", "count"];

    pub(super) fn new(fields: &'a Fields) -> Result<Self, Error> {
        if ["type", "id", "attrs", "q", "georel"].iter().all(|name| fields.get(name).is_none()) {
            return Err(Error::Invalid("a query needs `type`, `id`, `attrs`, `q` or `georel`".into()));
        }
        if fields.text("type").contains([';', '|', '(', '*']) {
            return Err(Error::Invalid("`type` takes names with commas between them".into()));
        }
        let query = Self {
            types: list(fields, "type").map(term).collect(),
            ids: list(fields, "id").collect(),
            condition: fields.get("q").map(Condition::parse).transpose()?,
            relation: Relation::parse(fields)?,
            limit: parsed(fields, "limit", LIMIT_DEFAULT)?,
            offset: parsed(fields, "offset", 0)?,
            counts: parsed(fields, "count", false)?,
        };
        match query.limit {
            0 if !query.counts => Err(Error::Invalid("`limit=0` needs `count=true`".into())),
            0..=ENTITIES_MAX => Ok(query),
            _ => Err(Error::TooMany(format!("`limit` is at most {ENTITIES_MAX}; go on with `offset`"))),
        }
    }

    pub(super) fn selects(&self, entity: &Entity<'_>) -> bool {
        (self.ids.is_empty() || self.ids.contains(entity.id().as_str()))
            && self.condition.as_ref().is_none_or(|condition| condition.holds(&|name| entity.value(name)))
            && self
                .relation
                .as_ref()
                .is_none_or(|relation| entity.value("location").is_some_and(|at| relation.holds(&at)))
    }

    /// The relations and offsets of the pages before and after this one.
    pub(super) fn neighbours(&self, count: usize) -> Vec<(&'static str, usize)> {
        let end = self.offset.saturating_add(self.limit);
        let previous = (self.offset > 0).then(|| ("prev", self.offset.saturating_sub(self.limit)));
        let next = (end < count).then_some(("next", end));
        if self.limit == 0 { Vec::new() } else { previous.into_iter().chain(next).collect() }
    }
}

fn list<'a>(fields: &'a Fields, name: &'static str) -> impl Iterator<Item = &'a str> {
    fields.get(name).into_iter().flat_map(|list| list.split(',')).map(str::trim)
}

fn parsed<T: FromStr>(fields: &Fields, name: &str, default: T) -> Result<T, Error> {
    let Some(text) = fields.get(name) else { return Ok(default) };
    text.to_ascii_lowercase().parse().map_err(|_unreadable| Error::Invalid(format!("`{name}` cannot be `{text}`")))
}
