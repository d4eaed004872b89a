//! Node ids that name their namespace by its URI. A server may give a namespace another index at each start.
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use opcua::types::{ByteString, Guid, Identifier, NodeId, ObjectId};

/// A node id: `nsu=URI;s=NAME`, or with `i=NUMBER`, `g=GUID` or `b=BASE64`. Without `nsu=`, it names one of the
/// standard's own nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UaNodeId(Arc<Parts>);

#[derive(Debug, PartialEq, Eq, Hash)]
struct Parts {
    namespace: Option<String>,
    identifier: Identifier,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidNodeId {
    #[error(
        "`{0}` names its namespace by an index, which may change when the server restarts: write nsu=URI in place of \
        ns=INDEX, as `kvarter connect opcua browse` prints it"
    )]
    Index(String),
    #[error("`{0}` is not a node id: write nsu=URI;s=NAME, or i=NUMBER, g=GUID or b=BASE64 after the semicolon")]
    Form(String),
}

/// The URIs of a server's namespaces, by their indexes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Namespaces(pub(crate) Vec<String>);

impl UaNodeId {
    /// The folder in which a server has its equipment.
    pub fn objects() -> Self {
        Self::new(None, NodeId::from(ObjectId::ObjectsFolder).identifier)
    }

    fn new(namespace: Option<String>, identifier: Identifier) -> Self {
        Self(Arc::new(Parts { namespace, identifier }))
    }

    pub(crate) fn namespace(&self) -> &str {
        self.0.namespace.as_deref().unwrap_or_default()
    }
}

impl Namespaces {
    /// `None` if the server lacks the node's namespace.
    pub(crate) fn resolve(&self, node: &UaNodeId) -> Option<NodeId> {
        let namespace = match &node.0.namespace {
            Some(uri) => self.0.iter().position(|known| known == uri)?.try_into().ok()?,
            None => 0,
        };
        Some(NodeId { namespace, identifier: node.0.identifier.clone() })
    }

    /// `None` if the server has not listed the node's namespace.
    pub(crate) fn name(&self, node: &NodeId) -> Option<UaNodeId> {
        let namespace = match node.namespace {
            0 => None,
            index => Some(self.0.get(usize::from(index))?.clone()),
        };
        Some(UaNodeId::new(namespace, node.identifier.clone()))
    }
}

impl FromStr for UaNodeId {
    type Err = InvalidNodeId;

    fn from_str(text: &str) -> Result<Self, InvalidNodeId> {
        if text.starts_with("ns=") {
            return Err(InvalidNodeId::Index(text.to_owned()));
        }
        parse(text).ok_or_else(|| InvalidNodeId::Form(text.to_owned()))
    }
}

fn parse(text: &str) -> Option<UaNodeId> {
    let Some(qualified) = text.strip_prefix("nsu=") else {
        return Some(UaNodeId::new(None, parse_identifier(text)?));
    };
    let (uri, identifier) = qualified.split_once(';').filter(|(uri, _)| !uri.is_empty())?;
    let uri = uri.replace("%3B", ";").replace("%3b", ";").replace("%25", "%");
    Some(UaNodeId::new(Some(uri), parse_identifier(identifier)?))
}

fn parse_identifier(text: &str) -> Option<Identifier> {
    match text.split_once('=')? {
        (_, "") => None,
        ("s", name) => Some(Identifier::String(name.into())),
        ("i", number) => number.parse().ok().map(Identifier::Numeric),
        ("g", guid) => Guid::from_str(guid).ok().map(Identifier::Guid),
        ("b", bytes) => ByteString::from_base64(bytes).map(Identifier::ByteString),
        _ => None,
    }
}

impl fmt::Display for UaNodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(uri) = &self.0.namespace {
            write!(f, "nsu={};", uri.replace('%', "%25").replace(';', "%3B"))?;
        }
        self.0.identifier.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_node_id_is_printed_as_it_was_written() {
        for text in [
            "i=85",
            "nsu=urn:plant;i=7",
            "nsu=http://www.siemens.com/simatic-s7-opcua;s=\"Pumps\".\"P1\";a=b",
            "nsu=urn:a%3Bb%25;s=x",
            "nsu=urn:plant;g=09087e75-8e5e-499b-954f-f2a9603db28a",
            "nsu=urn:plant;b=AAEC",
        ] {
            assert_eq!(text.parse::<UaNodeId>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn a_namespace_index_and_incomplete_ids_are_refused() {
        assert!(matches!("ns=2;s=P1".parse::<UaNodeId>(), Err(InvalidNodeId::Index(_))));
        for text in ["", "P1", "nsu=urn:plant", "nsu=;s=P1", "nsu=urn:plant;s=", "i=-1", "nsu=urn:plant;g=1", "x=1"] {
            assert_eq!(text.parse::<UaNodeId>(), Err(InvalidNodeId::Form(text.to_owned())));
        }
    }
}
