//! Kinds, between the catalog's form and the public one.

use std::collections::BTreeMap;

use kvarter_api::v1;
use kvarter_model::{
    Attribute, AttributeNumber, Class, CommandKind, Input, Kind, Plausibility, Title, Value, ValueType, copy_fields,
    same_fields,
};

use super::Invalid;
use super::value;

pub fn to_public(kind: &Kind) -> v1::Kind {
    let safe_state = kind.safe_state.iter();
    same_fields!(Kind: copy_fields!(kind => v1::Kind {
        attributes: kind.attributes.iter().map(attribute_to_public).collect(),
        commands: kind.commands.iter().map(command_to_public).collect(),
        safe_state: safe_state.map(|(name, safe)| (name.clone(), value::to_public(safe.to_message()))).collect(),
        alarm_titles: titles_to_public(&kind.alarm_titles),
        reasons: titles_to_public(&kind.reasons),
        texts: titles_to_public(&kind.texts),
        inputs: kind.inputs.iter().map(input_to_public).collect(),
        class: match kind.class {
            Class::Device => v1::KindClass::Device,
            Class::Service => v1::KindClass::Service,
            Class::Record => v1::KindClass::Record,
        }
        .into(),
    }))
}

pub fn attribute_to_public(attribute: &Attribute) -> v1::Attribute {
    same_fields!(Attribute: copy_fields!(attribute => v1::Attribute {
        number: attribute.number.to_message(),
        r#type: type_to_public(attribute.value_type).into(),
        columns: attribute.columns.iter().map(attribute_to_public).collect(),
        value_titles: titles_to_public(&attribute.value_titles),
        plausible: attribute.plausibility().map(plausibility_to_public),
    }))
}

fn command_to_public(command: &CommandKind) -> v1::CommandKind {
    same_fields!(CommandKind: copy_fields!(command => v1::CommandKind {
        arguments: command.arguments.iter().map(attribute_to_public).collect(),
    }))
}

fn type_to_public(value_type: ValueType) -> v1::ValueType {
    match value_type {
        ValueType::Number => v1::ValueType::Number,
        ValueType::Integer => v1::ValueType::Integer,
        ValueType::Boolean => v1::ValueType::Boolean,
        ValueType::Text => v1::ValueType::Text,
        ValueType::Enum => v1::ValueType::Enum,
        ValueType::Point => v1::ValueType::Point,
        ValueType::List => v1::ValueType::List,
        ValueType::Geometry => v1::ValueType::Geometry,
    }
}

/// The kind in a request. The cluster checks it against the catalog's rules.
pub fn from_public(kind: &v1::Kind) -> Result<Kind, Invalid> {
    let attribute = |(index, attribute): (usize, &v1::Attribute)| {
        let field = format!("kind.attributes[{index}]");
        let number = AttributeNumber::from_message(attribute.number).ok_or_else(|| {
            let problem = format!("{} is not between 1 and {}", attribute.number, AttributeNumber::MAX.0);
            Invalid::new(format!("{field}.number"), problem)
        })?;
        Ok(Attribute { number, ..attribute_from_public(attribute, &field)? })
    };
    let command = |(index, command)| command_from_public(command, &format!("kind.commands[{index}]"));
    let safe = |(name, safe): (&String, &v1::Value)| {
        let field = format!("kind.safe_state[{name}]");
        let safe = value::from_public(Some(safe.clone()), &field)?;
        let safe = Value::from_message(&safe).ok_or_else(|| Invalid::new(field, "no value"))?;
        Ok((name.clone(), safe))
    };
    Ok(same_fields!(Kind: copy_fields!(kind => Kind {
        inputs: kind.inputs.iter().map(input_from_public).collect(),
        class: match kind.class() {
            v1::KindClass::Unspecified | v1::KindClass::Device => Class::Device,
            v1::KindClass::Service => Class::Service,
            v1::KindClass::Record => Class::Record,
        },
        attributes: kind.attributes.iter().enumerate().map(attribute).collect::<Result<_, Invalid>>()?,
        commands: kind.commands.iter().enumerate().map(command).collect::<Result<_, Invalid>>()?,
        safe_state: kind.safe_state.iter().map(safe).collect::<Result<_, Invalid>>()?,
        alarm_titles: titles_from_public(&kind.alarm_titles),
        reasons: titles_from_public(&kind.reasons),
        texts: titles_from_public(&kind.texts),
        is_retired: false,
    })))
}

fn command_from_public(command: &v1::CommandKind, field: &str) -> Result<CommandKind, Invalid> {
    let argument = |(index, argument)| attribute_from_public(argument, &format!("{field}.arguments[{index}]"));
    Ok(same_fields!(CommandKind: copy_fields!(command => CommandKind {
        arguments: command.arguments.iter().enumerate().map(argument).collect::<Result<_, Invalid>>()?,
    })))
}

/// An attribute or argument without its number; arguments are known by name only.
fn attribute_from_public(attribute: &v1::Attribute, field: &str) -> Result<Attribute, Invalid> {
    let value_type = type_from_public(attribute.r#type())
        .ok_or_else(|| Invalid::new(format!("{field}.type"), "not one of the value types"))?;
    let column = |(index, column)| attribute_from_public(column, &format!("{field}.columns[{index}]"));
    Ok(same_fields!(Attribute: copy_fields!(attribute => Attribute {
        plausible: attribute.plausible.as_ref().map(plausibility_from_public).unwrap_or_default(),
        number: AttributeNumber::default(),
        value_type: value_type,
        columns: attribute.columns.iter().enumerate().map(column).collect::<Result<_, Invalid>>()?,
        value_titles: titles_from_public(&attribute.value_titles),
    })))
}

fn input_to_public(input: &Input) -> v1::Input {
    same_fields!(Input: copy_fields!(input => v1::Input {}))
}

pub(crate) fn input_from_public(input: &v1::Input) -> Input {
    same_fields!(Input: copy_fields!(input => Input {}))
}

fn plausibility_to_public(rule: &Plausibility) -> v1::Plausibility {
    same_fields!(Plausibility: copy_fields!(rule => v1::Plausibility {}))
}

fn plausibility_from_public(rule: &v1::Plausibility) -> Plausibility {
    same_fields!(Plausibility: copy_fields!(rule => Plausibility {}))
}

fn titles_to_public(titles: &BTreeMap<String, Title>) -> BTreeMap<String, v1::Title> {
    titles.iter().map(|(name, title)| (name.clone(), v1::Title { title: title.clone() })).collect()
}

fn titles_from_public(titles: &BTreeMap<String, v1::Title>) -> BTreeMap<String, Title> {
    titles.iter().map(|(name, public)| (name.clone(), public.title.clone())).collect()
}

fn type_from_public(value_type: v1::ValueType) -> Option<ValueType> {
    match value_type {
        v1::ValueType::Unspecified => None,
        v1::ValueType::Number => Some(ValueType::Number),
        v1::ValueType::Integer => Some(ValueType::Integer),
        v1::ValueType::Boolean => Some(ValueType::Boolean),
        v1::ValueType::Text => Some(ValueType::Text),
        v1::ValueType::Enum => Some(ValueType::Enum),
        v1::ValueType::Point => Some(ValueType::Point),
        v1::ValueType::List => Some(ValueType::List),
        v1::ValueType::Geometry => Some(ValueType::Geometry),
    }
}

#[cfg(test)]
mod tests {
    use kvarter_model::Catalog;

    use super::*;

    #[test]
    fn every_built_in_kind_comes_back_as_it_was() {
        for kind in Catalog::built_in().kinds() {
            assert_eq!(from_public(&to_public(kind)).expect("a good kind"), **kind);
        }
    }

    #[test]
    fn attributes_without_type_or_number_are_named() {
        let typed = v1::Attribute { r#type: v1::ValueType::Number.into(), number: 1, ..Default::default() };
        for (attribute, field) in [
            (v1::Attribute { number: 0, ..typed.clone() }, "kind.attributes[1].number"),
            (v1::Attribute { number: 4096, ..typed.clone() }, "kind.attributes[1].number"),
            (v1::Attribute { r#type: 0, ..typed.clone() }, "kind.attributes[1].type"),
        ] {
            let kind = v1::Kind { attributes: vec![typed.clone(), attribute], ..Default::default() };
            let error = from_public(&kind).expect_err("a wrong attribute");
            assert!(error.to_string().starts_with(field), "{error}");
        }
    }
}
