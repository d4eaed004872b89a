//! Compares a mapping with the kinds, so that a mistake shows at the start and not in each message.

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::{Attribute, Kind, ValueType};
use kvarter_conventions::unit_symbol;
use kvarter_kit::unit;
use serde_json::Value as Json;

use super::Mapping;
use super::down::{END_NAMES, names_in};
use super::rule::Rule;
use crate::connector::{Kinds, kind_named};
use crate::observation::similar;
use crate::values::from_json;

/// Messages a second.
const DOWN_RATES: std::ops::RangeInclusive<f64> = 0.001..=1e6;

impl Mapping {
    /// Without a kind of its own, a mapping may use the attributes and commands of any.
    pub(crate) fn check(&self, kinds: &Kinds) -> anyhow::Result<()> {
        let (kinds, subject): (Vec<&Kind>, _) = match &self.file.kind {
            Some(name) => {
                let kind = kind_named(kinds, name).map_err(anyhow::Error::msg)?;
                (vec![kind], format!("the kind `{}` has no", kind.name))
            }
            None => (kinds.values().map(AsRef::as_ref).collect(), "no kind has the".to_owned()),
        };
        let attributes = || kinds.iter().flat_map(|kind| &kind.attributes);
        for name in &self.own_attributes {
            let rules = &self.file.attributes[name].0;
            let named = attributes().filter(|attribute| attribute.name == *name);
            let checked = named.map(|attribute| rules.iter().try_for_each(|rule| check_rule(rule, attribute)));
            let Some(checked) = checked.reduce(Result::or) else {
                let hint = similar(name, attributes().map(|attribute| attribute.name.as_str()));
                bail!("the mapping does not fit: {subject} attribute `{name}`{hint}; see `kvarter kind get KIND`");
            };
            checked.with_context(|| format!("the mapping's rule for `{name}` does not fit"))?;
        }
        let down = &self.file.down;
        for (action, template) in &down.commands {
            let mut commands = kinds.iter().flat_map(|kind| &kind.commands);
            let command = commands.find(|command| command.name == *action);
            let command = command.with_context(|| format!("the mapping does not fit: {subject} command `{action}`"))?;
            let arguments = command.arguments.iter().map(|argument| argument.name.as_str());
            self.check_names(template, &arguments.chain(["deadline"]).collect::<Vec<_>>())
                .with_context(|| format!("down.commands.{action}"))?;
        }
        for name in self.own_release().iter().flat_map(|release| release.values.keys()) {
            let writable = || attributes().filter(|it| it.writable).map(|attribute| attribute.name.as_str());
            let hint = similar(name, writable());
            ensure!(
                writable().any(|it| it == name),
                "down.release.values: {subject} writable attribute `{name}`{hint}"
            );
        }
        self.check_templates()?;
        self.check_settings()
    }

    fn check_templates(&self) -> anyhow::Result<()> {
        let down = &self.file.down;
        self.check_names(&down.topic.clone().into(), &["deadline"]).context("down.topic")?;
        self.check_names(&down.append_topic.clone().into(), &[]).context("down.append_topic")?;
        let times = [END_NAMES.as_slice(), &["deadline"]].concat();
        self.check_names(down.message.as_ref().unwrap_or(&Json::Null), &times).context("down.message")?;
        let Some(release) = self.own_release() else { return Ok(()) };
        ensure!(self.has_release(), "down.release needs its `topic`, or `down.topic`");
        self.check_names(&release.topic.clone().into(), &[]).context("down.release.topic")?;
        let message = release.message.as_ref().unwrap_or(&Json::Null);
        self.check_names(message, &["attributes"]).context("down.release.message")
    }

    /// `own` are the names that this template may have beside those of the device.
    fn check_names(&self, template: &Json, own: &[&str]) -> anyhow::Result<()> {
        let known = [&["device", "id"], own].concat();
        for name in names_in(template) {
            let is_known = known.contains(&name) || self.topic.has_part(name);
            ensure!(is_known, "{{{name}}} is not {{{}}}, or a part of `topic`", known.join("}, {"));
        }
        Ok(())
    }

    fn check_settings(&self) -> anyhow::Result<()> {
        let file = &self.file;
        let is_rate = file.down.rate_max.is_none_or(|rate| DOWN_RATES.contains(&rate));
        ensure!(
            is_rate,
            "--down-rate-max and down.rate_max must be {} to {} a second",
            DOWN_RATES.start(),
            DOWN_RATES.end()
        );
        ensure!(file.down.outage_max_s != Some(0), "down.outage_max_s must be above 0; without it, such holds stay");
        let is_status = file.refusal_status.is_none_or(|status| matches!(status, 200..=202 | 400..=499));
        ensure!(is_status, "refusal_status must be 200 to 202, or 400 to 499");
        let is_level = |level: &String| !level.is_empty() && level.len() < 256 && !level.contains(['/', '+', '#', '{']);
        ensure!(
            file.availability.as_ref().is_none_or(is_level),
            "availability must be the level that follows a device's topic, such as `status`"
        );
        Ok(())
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
