//! Validates a mapping against the device kinds, so that a mistake is reported at startup instead of for each message.

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Attribute, Kind, ValueType};
use kvarter_conventions::unit_symbol;
use kvarter_kit::unit;
use serde_json::Value as Json;

use super::Mapping;
use super::down::{END_NAMES, names_in};
use super::rule::Rule;
use crate::connector::{Kinds, kind_named};
use crate::key_error::{at_key, require};
use crate::observation::similar;
use crate::values::from_json;

/// The allowed range of `down.rate_max`, in messages per second.
const DOWN_RATES: std::ops::RangeInclusive<f64> = 0.001..=1e6;

impl Mapping {
    /// Validates the mapping. A mapping that names no kind may use the attributes and commands of any kind.
    pub(crate) fn check(&self, kinds: &Kinds) -> anyhow::Result<()> {
        let checked =
            self.check_kinds(kinds).and_then(|()| self.check_templates()).and_then(|()| self.check_settings());
        checked.map_err(|error| self.origin.locate(&error))
    }

    fn check_kinds(&self, kinds: &Kinds) -> anyhow::Result<()> {
        let (kinds, subject): (Vec<&Kind>, _) = match &self.file.kind {
            Some(name) => {
                let kind = kind_named(kinds, name).map_err(at_key("kind"))?;
                (vec![kind], format!("the kind `{}` has no", kind.name))
            }
            None => (kinds.values().map(AsRef::as_ref).collect(), "no kind has the".to_owned()),
        };
        let attributes = || kinds.iter().flat_map(|kind| &kind.attributes);
        for name in &self.own_attributes {
            let key = format!("attributes.{name}");
            let rules = &self.file.attributes[name].0;
            let named = attributes().filter(|attribute| attribute.name == *name);
            let checked = named.map(|attribute| rules.iter().try_for_each(|rule| check_rule(rule, attribute)));
            let Some(checked) = checked.reduce(Result::or) else {
                let hint = similar(name, attributes().map(|attribute| attribute.name.as_str()));
                let cause = format!(
                    "the mapping does not fit: {subject} attribute `{name}`{hint}; see `kvarter kind get KIND`"
                );
                return Err(at_key(&key)(cause));
            };
            checked.with_context(|| format!("the mapping's rule for `{name}` does not fit")).map_err(at_key(&key))?;
        }
        let down = &self.file.down;
        for (action, template) in &down.commands {
            let key = format!("down.commands.{action}");
            let mut commands = kinds.iter().flat_map(|kind| &kind.commands);
            let Some(command) = commands.find(|command| command.name == *action) else {
                return Err(at_key(&key)(format!("the mapping does not fit: {subject} command `{action}`")));
            };
            let arguments = command.arguments.iter().map(|argument| argument.name.as_str());
            self.check_names(&key, template, &arguments.chain(["deadline"]).collect::<Vec<_>>())?;
        }
        for name in self.own_release().iter().flat_map(|release| release.values.keys()) {
            let writable = || attributes().filter(|it| it.writable).map(|attribute| attribute.name.as_str());
            let hint = similar(name, writable());
            let cause = format!("down.release.values: {subject} writable attribute `{name}`{hint}");
            require(writable().any(|it| it == name), &format!("down.release.values.{name}"), &cause)?;
        }
        Ok(())
    }

    fn check_templates(&self) -> anyhow::Result<()> {
        let down = &self.file.down;
        self.check_names("down.topic", &down.topic.clone().into(), &["deadline"])?;
        self.check_names("down.append_topic", &down.append_topic.clone().into(), &[])?;
        let times = [END_NAMES.as_slice(), &["deadline"]].concat();
        self.check_names("down.message", down.message.as_ref().unwrap_or(&Json::Null), &times)?;
        let Some(release) = self.own_release() else { return Ok(()) };
        require(self.has_release(), "down.release", "down.release needs its `topic`, or `down.topic`")?;
        self.check_names("down.release.topic", &release.topic.clone().into(), &[])?;
        self.check_names("down.release.message", release.message.as_ref().unwrap_or(&Json::Null), &["attributes"])
    }

    /// Checks that `template` uses only known placeholders. `own` lists those that are allowed in addition to the
    /// device's id and the parts of the topic.
    fn check_names(&self, key: &str, template: &Json, own: &[&str]) -> anyhow::Result<()> {
        let known = [&["device", "id"], own].concat();
        for name in names_in(template) {
            let is_known = known.contains(&name) || self.topic.has_part(name);
            require(
                is_known,
                key,
                &format!("{key}: {{{name}}} is not {{{}}}, or a part of `topic`", known.join("}, {")),
            )?;
        }
        Ok(())
    }

    fn check_settings(&self) -> anyhow::Result<()> {
        let file = &self.file;
        let is_rate = file.down.rate_max.is_none_or(|rate| DOWN_RATES.contains(&rate));
        let rates = format!("{} to {} a second", DOWN_RATES.start(), DOWN_RATES.end());
        require(is_rate, "down.rate_max", &format!("--down-rate-max and down.rate_max must be {rates}"))?;
        require(
            file.down.outage_max_s != Some(0),
            "down.outage_max_s",
            "down.outage_max_s must be above 0; without it, such holds stay",
        )?;
        let is_status = file.refusal_status.is_none_or(|status| matches!(status, 200..=202 | 400..=499));
        require(is_status, "refusal_status", "refusal_status must be 200 to 202, or 400 to 499")?;
        let is_level = |level: &String| !level.is_empty() && level.len() < 256 && !level.contains(['/', '+', '#', '{']);
        require(
            file.availability.as_ref().is_none_or(is_level),
            "availability",
            "availability must be the level that follows a device's topic, such as `status`",
        )
    }
}

fn check_rule(rule: &Rule, attribute: &Attribute) -> anyhow::Result<()> {
    ensure!(!attribute.derived, "a service computes that attribute, so no device can report it");
    if rule.is_numeric() {
        let is_number = matches!(attribute.r#type(), ValueType::Number | ValueType::Integer);
        ensure!(is_number, "only numbers can have `factor`, `offset` or `round`");
        ensure!(rule.values.is_empty(), "it has both `values` and `factor`, `offset` or `round`");
        ensure!(rule.factor.is_none_or(f64::is_normal), "`factor` must be a number other than 0");
        ensure!(rule.offset.is_none_or(f64::is_finite), "`offset` must be a number");
    }
    ensure!(rule.tolerance >= 0.0, "`tolerance` must not be negative");
    if let Some(stated) = &rule.unit {
        let expected = unit_symbol(&attribute.unit);
        ensure!(unit::factor(stated, expected).is_some(), "`{stated}` cannot be converted to its unit: use `factor`");
        ensure!(!attribute.writable, "desired values are not converted by `unit`: use `factor`");
    }
    for value in rule.values.values() {
        from_json(value, attribute).map_err(anyhow::Error::msg)?;
    }
    Ok(())
}
