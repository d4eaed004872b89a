//! Formulas: attributes that the cluster computes from other attributes. `node/docs/guide/formulas.md` has the language.
//!
//! `syntax` reads a text, `check` turns it into a [`Program`], and `set` adds the results to the kinds of a catalog. The
//! stored kinds never have them. Deliberately not here: the times and the members from which results follow, which
//! `kvarter_formulas` knows.

mod check;
mod condition;
mod expression;
mod membership;
mod set;
mod syntax;
#[cfg(test)]
mod tests;
mod typing;
mod unit;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use kvarter_conventions::time::as_u32::HOUR_S;
use kvarter_conventions::{NOT_PERSONAL_LABEL, district_of_short};

use self::check::Names;
pub use self::condition::{condition_sensor, owner_spans};
pub use self::expression::{
    DeviceSelection, Input, InputSource, Program, Term, Total, TotalFunction, WindowFunction, text_code, value_code,
};
pub use self::membership::DeviceDescription;
pub use self::set::{Formulas, StoredFormula};
use self::typing::Type;
use self::unit::Unit;
use crate::kind::SEVERITIES;
use crate::message::{FormulaDocument, NamedDevice};
use crate::{Attribute, AttributeNumber, Class, Kind, Summary, Title, ValueType};

/// The text can be the description of its attribute, and must fit there.
const TEXT_BYTES_MAX: usize = 1_000;
/// Counts the terms of nested formulas too, which could otherwise double with each level.
const TERMS_MAX: usize = 64;
/// Ends the name of the attribute that says how many members a result has left out.
const MISSING_SUFFIX: &str = "Missing";
/// Separates the parts of the name of a series with kept summaries. No attribute has it in its name.
const KEPT_SEPARATOR: char = '@';
/// A released total of fewer households than this has no value.
pub const RELEASED_HOUSEHOLDS_MIN: u32 = 5;

/// A formula that fits the catalog.
#[derive(Debug, PartialEq)]
pub struct Formula {
    pub document: FormulaDocument,
    pub program: Program,
    /// The attribute that has its results.
    pub attribute: Attribute,
    /// For a formula with a selection: the attribute that counts the members which a result leaves out.
    pub missing: Option<Attribute>,
    /// The other devices that its results depend on.
    pub sources: BTreeSet<SourceDevices>,
}

/// Devices whose values a result depends on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SourceDevices {
    pub selection: DeviceSelection,
    /// Whether they are in the district of the device that has the result.
    pub is_local: bool,
}

/// Why a formula is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormulaError {
    /// The bytes of the text that are wrong, if the problem has a place.
    pub span: Option<Range<usize>>,
    pub problem: String,
}

impl FormulaError {
    fn at(span: &Range<usize>, problem: impl Into<String>) -> Self {
        Self { span: Some(span.clone()), problem: problem.into() }
    }

    fn whole(problem: impl Into<String>) -> Self {
        Self { span: None, problem: problem.into() }
    }
}

impl fmt::Display for FormulaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.problem)
    }
}

impl Formula {
    fn new(document: &FormulaDocument, names: &dyn Names) -> Result<Self, FormulaError> {
        let FormulaDocument { name, text, severity, .. } = document;
        let kind = names.kind(&document.kind).filter(|kind| kind.class == Class::Device);
        let no_kind = || format!("`{}` is no kind of device: see `kvarter kind list`", document.kind);
        let kind = kind.ok_or_else(|| FormulaError::whole(no_kind()))?;
        if syntax::is_keyword(name) || ["true", "false"].contains(&name.as_str()) {
            return Err(FormulaError::whole(format!("`{name}` is a word of the language: choose another name")));
        }
        if !crate::kind::is_item_name(name) {
            return Err(FormulaError::whole(
                "a name has the letters a to z, digits and `_`, and begins with a letter, as in `heatUse`",
            ));
        }
        if kind.attribute_named(name).is_some() {
            return Err(FormulaError::whole(format!(
                "the kind `{}` has an attribute `{name}`: choose another name",
                kind.name
            )));
        }
        let (program, r#type) = check::check(&syntax::parse(text)?, &kind, names)?;
        check_inputs(&program)?;
        if !severity.is_empty() && !SEVERITIES.contains(&severity.as_str()) {
            return Err(FormulaError::whole(format!("the severity must be one of {}", SEVERITIES.join(", "))));
        }
        if !severity.is_empty() && r#type != Type::Boolean {
            return Err(FormulaError::whole("an alarm needs a condition, such as `speed > 0 and flow < 1 for 5m`"));
        }
        let mut sources = BTreeSet::new();
        add_sources(&program, &Place::Own, document, &mut sources);
        let is_about_people = |source: &SourceDevices| {
            let DeviceSelection { kind, labels, .. } = &source.selection;
            names.kind(kind).is_none_or(|kind| !kind.as_published(labels).is_about_things())
        };
        let has_personal_input = program.has(|term| term.input().is_some_and(|input| input.attribute.about_people));
        let about_people = !document.is_released && (has_personal_input || sources.iter().any(is_about_people));
        // Everybody may read kinds, and the text can name other devices.
        let description = if sources.is_empty() { text.clone() } else { String::new() };
        let attribute = Attribute { about_people, description, ..result_attribute(document, &program, r#type)? };
        let missing = program.has(|term| matches!(term, Term::Total(_))).then(|| missing_attribute(&attribute));
        Ok(Self { document: document.clone(), program, attribute, missing, sources })
    }

    pub fn name(&self) -> &str {
        &self.document.name
    }

    pub fn is_alarm(&self) -> bool {
        !self.document.severity.is_empty()
    }

    /// Whether its results depend on those of the formula `name`, or it is that formula.
    pub fn depends_on(&self, name: &str) -> bool {
        let is_it = |term: &Term| term.input().and_then(|it| it.formula.as_ref()).is_some_and(|it| it.name() == name);
        self.name() == name || self.program.has(is_it)
    }

    /// The attribute with its results, and that with the count of missing members if it has one.
    pub fn attributes(&self) -> impl Iterator<Item = &Attribute> {
        [&self.attribute].into_iter().chain(&self.missing)
    }

    /// Adds its attributes and its alarm rule to `kind`.
    fn extend(&self, kind: &mut Kind) {
        kind.attributes.extend(self.attributes().cloned());
        if self.is_alarm() {
            let FormulaDocument { name, title, severity, .. } = &self.document;
            let rule = rule_name(name);
            kind.alarms.push(format!("{rule} {severity}: {name} = true"));
            let text = [title, &self.attribute.description].into_iter().find(|text| !text.is_empty()).unwrap_or(name);
            let sentence = text.replace(['{', '}'], "").split_whitespace().collect::<Vec<_>>().join(" ");
            let sentence = sentence[..sentence.floor_char_boundary(crate::TEXT_BYTES_MAX)].to_owned();
            kind.texts.insert(format!("rule_{rule}"), english(&sentence));
            kind.alarm_titles.insert(rule, english(if title.is_empty() { name } else { title }));
        }
    }
}

impl FormulaDocument {
    /// The devices that get results. `device` narrows them to one.
    pub fn selection(&self) -> DeviceSelection {
        match &self.device {
            Some(device) => device.selection(),
            None => DeviceSelection {
                kind: self.kind.clone(),
                district: self.district.clone(),
                labels: self.labels.clone(),
            },
        }
    }

    /// Whether the device with this id, kind, `{district}/{device}` and labels gets results.
    pub fn selects(&self, id: u64, kind: &str, name: &str, labels: &BTreeMap<String, String>) -> bool {
        match &self.device {
            Some(only) => only.id == id,
            None => self.kind == kind && is_within(&self.district, &self.labels, name, labels),
        }
    }

    /// The name of the series in history that has the summaries of the formula while it is released.
    pub fn kept_series(&self) -> String {
        format!("{}{KEPT_SEPARATOR}{}", self.name, self.first_revision)
    }

    /// The names of the attributes that it can have had. They are known even if it no longer fits the catalog.
    pub fn attribute_names(&self) -> [String; 2] {
        [self.name.clone(), format!("{}{MISSING_SUFFIX}", self.name)]
    }

    /// Whether the services of `kind` read its results.
    pub fn is_input_of(&self, kind: &Kind) -> bool {
        kind.inputs.iter().any(|input| input.kind == self.kind && self.attribute_names().contains(&input.attribute))
    }

    /// The name of its alarm rule, if it has one.
    pub fn alarm_rule(&self) -> Option<String> {
        (!self.severity.is_empty()).then(|| rule_name(&self.name))
    }

    /// What stands before the dot of each name in the text. It is a device, unless it is a reference.
    pub fn written_owners(&self) -> Result<BTreeSet<String>, FormulaError> {
        Ok(syntax::parse(&self.text)?.owners().into_iter().map(|owner| owner.text.to_owned()).collect())
    }

    /// Notes that `device` has been renamed, moved or declared not personal, and writes its present name into the text.
    pub fn follow(&mut self, device: &NamedDevice) {
        if let Some(own) = self.device.as_mut().filter(|own| own.id == device.id) {
            own.clone_from(device);
        }
        let written: Vec<String> =
            self.named.extract_if(.., |_, it| it.id == device.id).map(|(name, _)| name).collect();
        if written.is_empty() {
            return;
        }
        let mut text = self.text.clone();
        let tree = syntax::parse(&self.text);
        for owner in tree.iter().flat_map(|tree| tree.owners()).rev() {
            if written.iter().any(|name| name == owner.text) {
                text.replace_range(owner.span.clone(), &device.name);
            }
        }
        // Longer names must not push the text past its limit.
        if text.len() > TEXT_BYTES_MAX {
            return self.named.extend(written.into_iter().map(|name| (name, device.clone())));
        }
        self.text = text;
        self.named.insert(device.name.clone(), device.clone());
    }
}

/// Whether `attribute` is a [`FormulaDocument::kept_series`].
pub fn is_kept_series(attribute: &str) -> bool {
    attribute.contains(KEPT_SEPARATOR)
}

impl DeviceSelection {
    /// Whether it contains the device with this kind, `{district}/{device}` and labels.
    pub fn contains(&self, kind: &str, name: &str, labels: &BTreeMap<String, String>) -> bool {
        self.kind == kind && is_within(&self.district, &self.labels, name, labels)
    }
}

fn is_within(district: &str, wanted: &BTreeMap<String, String>, name: &str, labels: &BTreeMap<String, String>) -> bool {
    (district.is_empty() || district == district_of_short(name))
        && wanted.iter().all(|(key, value)| labels.get(key) == Some(value))
}

impl NamedDevice {
    /// The narrowest selection that is known to contain it.
    pub fn selection(&self) -> DeviceSelection {
        let declaration =
            (!self.declaration.is_empty()).then(|| (NOT_PERSONAL_LABEL.to_owned(), self.declaration.clone()));
        let district = district_of_short(&self.name).to_owned();
        DeviceSelection { kind: self.kind.clone(), district, labels: declaration.into_iter().collect() }
    }
}

impl Attribute {
    /// Whether a formula computes it.
    pub fn is_computed(&self) -> bool {
        !self.formula.is_empty()
    }
}

impl Kind {
    /// The kind without what formulas have added to it.
    pub fn without_formulas(mut self) -> Self {
        for attribute in self.attributes.extract_if(.., |it| it.is_computed()) {
            let rule = rule_name(&attribute.name);
            let is_its_rule = |text: &mut String| text.ends_with(&format!(": {} = true", attribute.name));
            if self.alarms.extract_if(.., is_its_rule).count() > 0 {
                self.texts.remove(&format!("rule_{rule}"));
                self.alarm_titles.remove(&rule);
            }
        }
        self
    }
}

/// The district of the devices that a part of a formula is evaluated for.
#[derive(Clone)]
enum Place {
    Own,
    /// Empty: any district.
    District(String),
}

fn add_sources(program: &Program, place: &Place, document: &FormulaDocument, sources: &mut BTreeSet<SourceDevices>) {
    for term in &program.terms {
        let source = match term {
            Term::Total(total) => Some((total.members.clone(), total.is_local)),
            _ => term.input().and_then(|input| match &input.source {
                InputSource::Own => None,
                InputSource::Reference(_) => {
                    Some((DeviceSelection { kind: input.kind.clone(), ..DeviceSelection::default() }, true))
                }
                InputSource::Named(id) => Some((document.named.values().find(|it| it.id == *id)?.selection(), false)),
            }),
        };
        let mut inner_place = place.clone();
        if let Some((mut selection, is_beside)) = source {
            match place {
                _ if !is_beside || !selection.district.is_empty() => {
                    inner_place = Place::District(selection.district.clone());
                }
                Place::District(district) => selection.district.clone_from(district),
                Place::Own => {}
            }
            sources.insert(SourceDevices { selection, is_local: matches!(inner_place, Place::Own) });
        }
        // A released total may be read without its inputs.
        let nested = term.input().and_then(|input| input.formula.as_ref());
        if let Some(inner) = term.inner().filter(|_| !nested.is_some_and(|it| it.document.is_released)) {
            add_sources(inner, &inner_place, nested.map_or(document, |it| &it.document), sources);
        }
    }
}

fn check_inputs(program: &Program) -> Result<(), FormulaError> {
    let mut count = 0;
    program.visit(&mut |_| count += 1);
    if count > TERMS_MAX {
        let problem = format!("a formula has at most {TERMS_MAX} inputs, with those of the formulas that it uses");
        return Err(FormulaError::whole(problem));
    }
    if !program.has(|term| term.input().is_some_and(|input| !input.attribute.property)) {
        return Err(FormulaError::whole(
            "a formula needs a measured input, since its results have the times of readings",
        ));
    }
    Ok(())
}

fn result_attribute(document: &FormulaDocument, program: &Program, r#type: Type) -> Result<Attribute, FormulaError> {
    let mut intervals_s = BTreeSet::new();
    program.visit(&mut |term| {
        let measured = term.input().filter(|input| !input.attribute.property);
        intervals_s.extend(measured.map(|input| input.attribute.interval_s).filter(|seconds| *seconds > 0));
    });
    let stated_unit = (!document.unit.is_empty()).then(|| Unit::parse(&document.unit).map_err(FormulaError::whole));
    let (value_type, unit, summary) = match r#type {
        Type::Number { unit, is_amount } => {
            let own = unit.filter(|unit| *unit != Unit::default());
            let unit = match (stated_unit.transpose()?, own) {
                (Some(stated), Some(own)) if stated != own => {
                    return Err(FormulaError::whole(format!(
                        "the result is in {own}, and stating a unit converts nothing: multiply by a factor with the unit \
                         `[{}]` instead",
                        stated.times(&own, -1)
                    )));
                }
                (stated, own) => stated.or(own).unwrap_or_default(),
            };
            (ValueType::Number, unit.code(), if is_amount { Summary::Amount } else { Summary::Mean })
        }
        Type::Boolean if stated_unit.is_none() => (ValueType::Boolean, String::new(), Summary::State),
        Type::Boolean => return Err(FormulaError::whole("a condition has no unit")),
        Type::Text(_) => return Err(FormulaError::whole("the result must be a number or a condition, and not a text")),
    };
    Ok(Attribute {
        number: AttributeNumber::from_message(document.number).unwrap_or_default(),
        name: document.name.clone(),
        value_type,
        unit,
        summary: summary.name().to_owned(),
        derived: true,
        formula: document.name.clone(),
        title: english(&document.title),
        interval_s: if program.is_hourly { HOUR_S } else { intervals_s.pop_first().unwrap_or_default() },
        ..Attribute::default()
    })
}

fn missing_attribute(result: &Attribute) -> Attribute {
    Attribute {
        number: AttributeNumber(result.number.0 + 1),
        name: format!("{}{MISSING_SUFFIX}", result.name),
        value_type: ValueType::Integer,
        unit: String::new(),
        summary: Summary::Mean.name().to_owned(),
        description: format!("The number of missing or uncertain devices that `{}` leaves out.", result.name),
        title: Title::new(),
        ..result.clone()
    }
}

fn english(text: &str) -> Title {
    (!text.is_empty()).then(|| ("en".to_owned(), text.to_owned())).into_iter().collect()
}

/// The name of an alarm rule has no capital letters: `runningDry` becomes `running_dry`.
fn rule_name(formula: &str) -> String {
    let mut name = String::new();
    for letter in formula.chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
