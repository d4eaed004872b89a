//! The stored format of a kind in the meta group: the bytes of a [`message::KindDocument`].

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;

use crate::kind::{Attribute, Class, CommandKind, Kind, KindError, Title, ValueType};
use crate::{AttributeNumber, copy_fields, message, same_fields};
use kvarter_control::{Input, Plausibility, Value};

/// Format of all documents of the catalog.
pub(crate) const FORMAT: u32 = 1;

/// Why a document is no kind.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    #[error("document `{key}` does not decode: {reason}")]
    Damaged { key: String, reason: String },
    #[error("document `{key}` has format {format}, this program knows {FORMAT}")]
    UnknownFormat { key: String, format: u32 },
    #[error(transparent)]
    Invalid(#[from] KindError),
}

impl Kind {
    /// Where the meta group has kinds.
    pub const DOCUMENT_PREFIX: &'static str = "kinds/";

    /// `kinds/{name}`
    pub fn document_key(&self) -> String {
        Self::document_key_of(&self.name)
    }

    pub fn document_key_of(name: &str) -> String {
        format!("{}{name}", Self::DOCUMENT_PREFIX)
    }

    pub fn to_document(&self) -> Bytes {
        let document = same_fields!(Kind: copy_fields!(self => message::KindDocument {
            format: FORMAT,
            attributes: self.attributes.iter().map(attribute_to_document).collect(),
            commands: self.commands.iter().map(command_to_document).collect(),
            safe_state: self.safe_state.iter().map(|(name, value)| (name.clone(), value.to_message())).collect(),
            retired: self.is_retired,
            alarm_titles: titles_to_documents(&self.alarm_titles),
            reasons: titles_to_documents(&self.reasons),
            texts: titles_to_documents(&self.texts),
            class: self.class.to_message(),
            inputs: self.inputs.iter().map(input_to_document).collect(),
        }));
        document.encode_to_vec().into()
    }

    /// Reads and checks the document stored under `key`.
    pub fn from_document(key: &str, bytes: &[u8]) -> Result<Self, DocumentError> {
        let damaged = |reason: String| DocumentError::Damaged { key: key.to_owned(), reason };
        let document = message::KindDocument::decode(bytes).map_err(|error| damaged(error.to_string()))?;
        if document.format != FORMAT {
            return Err(DocumentError::UnknownFormat { key: key.to_owned(), format: document.format });
        }
        let safe_state = document.safe_state.iter().map(|(name, value)| {
            let value =
                Value::from_message(value).ok_or_else(|| damaged(format!("safe state `{name}` has no value")))?;
            Ok((name.clone(), value))
        });
        let safe_state = safe_state.collect::<Result<_, DocumentError>>()?;
        let class = Class::from_message(document.class).ok_or_else(|| damaged(format!("class {}", document.class)))?;
        let commands =
            document.commands.iter().map(command_from_document).collect::<Result<_, _>>().map_err(damaged)?;
        let kind = same_fields!(Kind: copy_fields!(document => Kind {
            class: class,
            inputs: document.inputs.iter().map(input_from_document).collect(),
            attributes: attributes_from_documents(&document.attributes).map_err(damaged)?,
            commands: commands,
            safe_state: safe_state,
            is_retired: document.retired,
            alarm_titles: titles_from_documents(&document.alarm_titles),
            reasons: titles_from_documents(&document.reasons),
            texts: titles_from_documents(&document.texts),
        }));
        Ok(kind.check()?)
    }
}

fn input_to_document(input: &Input) -> message::InputDocument {
    same_fields!(Input: copy_fields!(input => message::InputDocument {}))
}

fn input_from_document(document: &message::InputDocument) -> Input {
    same_fields!(Input: copy_fields!(document => Input {}))
}

fn plausibility_to_document(rule: &Plausibility) -> message::PlausibilityDocument {
    same_fields!(Plausibility: copy_fields!(rule => message::PlausibilityDocument {}))
}

fn plausibility_from_document(document: &message::PlausibilityDocument) -> Plausibility {
    same_fields!(Plausibility: copy_fields!(document => Plausibility {}))
}

fn command_to_document(command: &CommandKind) -> message::CommandKindDocument {
    same_fields!(CommandKind: copy_fields!(command => message::CommandKindDocument {
        arguments: command.arguments.iter().map(attribute_to_document).collect(),
    }))
}

fn command_from_document(document: &message::CommandKindDocument) -> Result<CommandKind, String> {
    let arguments = attributes_from_documents(&document.arguments)?;
    Ok(same_fields!(CommandKind: copy_fields!(document => CommandKind { arguments: arguments })))
}

fn attribute_to_document(attribute: &Attribute) -> message::AttributeDocument {
    same_fields!(Attribute: copy_fields!(attribute => message::AttributeDocument {
        number: attribute.number.to_message(),
        r#type: attribute.value_type as u32,
        columns: attribute.columns.iter().map(attribute_to_document).collect(),
        value_titles: titles_to_documents(&attribute.value_titles),
        plausible: attribute.plausibility().map(plausibility_to_document),
    }))
}

fn attributes_from_documents(documents: &[message::AttributeDocument]) -> Result<Vec<Attribute>, String> {
    documents.iter().map(attribute_from_document).collect()
}

fn attribute_from_document(document: &message::AttributeDocument) -> Result<Attribute, String> {
    let number = u16::try_from(document.number).map_err(|error| format!("`{}`: number: {error}", document.name))?;
    let value_type = ValueType::ALL.into_iter().find(|known| *known as u32 == document.r#type);
    let value_type = value_type.ok_or_else(|| format!("`{}`: unknown type {}", document.name, document.r#type))?;
    Ok(same_fields!(Attribute: copy_fields!(document => Attribute {
        number: AttributeNumber(number),
        value_type: value_type,
        plausible: document.plausible.as_ref().map(plausibility_from_document).unwrap_or_default(),
        columns: attributes_from_documents(&document.columns)?,
        value_titles: titles_from_documents(&document.value_titles),
    })))
}

fn titles_to_documents(titles: &BTreeMap<String, Title>) -> BTreeMap<String, message::TitleDocument> {
    titles.iter().map(|(name, title)| (name.clone(), message::TitleDocument { title: title.clone() })).collect()
}

fn titles_from_documents(documents: &BTreeMap<String, message::TitleDocument>) -> BTreeMap<String, Title> {
    documents.iter().map(|(name, document)| (name.clone(), document.title.clone())).collect()
}
