//! Asks the server for the types, ranges, units and access levels of nodes, without reading the nodes' values.
use std::ops::RangeInclusive;

use opcua::core::ResponseMessage;
use opcua::types::{
    AttributeId, BrowsePath, DataValue, EUInformation, NodeId, QualifiedName, Range, ReadValueId, StatusCode,
    TranslateBrowsePathsToNodeIdsRequest, Variant, VariantScalarTypeId,
};

use super::Session;
use super::browsing::CURRENT_WRITE;
use super::suspects::Suspicion;
use crate::channel::other_answer;
use crate::data_type::range_of;
use crate::error::RequestError;
use crate::{UaError, UaNodeId};

const ATTRIBUTES: [AttributeId; 3] = [AttributeId::DataType, AttributeId::ValueRank, AttributeId::UserAccessLevel];
/// The properties of an analog value (OPC 10000-8, 5.3.2).
const PROPERTIES: [&str; 3] = ["EngineeringUnits", "InstrumentRange", "EURange"];
/// Refusals that will pass. They must not count as the lack of a unit, which would leave values unconverted.
const BUSY: [StatusCode; 5] = [
    StatusCode::BadServerTooBusy,
    StatusCode::BadTcpServerTooBusy,
    StatusCode::BadResourceUnavailable,
    StatusCode::BadOutOfMemory,
    StatusCode::BadTimeout,
];

/// What a server states about a node. A node that it lacks has the default.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UaDescription {
    pub unit: Option<UaUnit>,
    /// The range of the node's type, narrowed by its `InstrumentRange`.
    pub range: Option<RangeInclusive<f64>>,
    /// The node's `EURange`, which is that of normal operation. A node may take values outside it.
    pub usual_range: Option<RangeInclusive<f64>>,
    pub is_text: bool,
    pub unwritable: Option<Unwritable>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UaUnit {
    /// The unit's UN/CEFACT code, such as `MQH`.
    pub code: Option<String>,
    /// What the server displays, such as `m³/h`.
    pub name: String,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unwritable {
    #[error("it is read-only for this user: correct the node, or ask for the right")]
    ReadOnly,
    #[error("it is an array: name the node of one element")]
    Array,
    #[error("it has the type {0}: name a node with a boolean, a number or a string")]
    OtherType(String),
}

impl Session {
    pub(crate) async fn describe(&self, nodes: &[UaNodeId]) -> Result<Vec<UaDescription>, UaError> {
        self.check_state()?;
        let namespaces = self.namespaces();
        let resolved: Vec<_> = nodes.iter().map(|node| namespaces.resolve(node)).collect();
        let known: Vec<_> = resolved.iter().flatten().cloned().collect();
        let items = known.iter().flat_map(|node| ATTRIBUTES.map(|attribute| ReadValueId::new(node.clone(), attribute)));
        let attributes = self.read_apart(&Vec::from_iter(items), Suspicion::New).await?;
        let properties = self.properties(&known).await?;
        let mut answers = attributes.as_chunks().0.iter().zip(properties.as_chunks().0);
        let mut descriptions = Vec::with_capacity(nodes.len());
        for node in resolved {
            descriptions.push(match node {
                Some(node) => {
                    let (attributes, properties) = answers.next().expect("each known node has answers");
                    self.description(node, attributes, properties).await?
                }
                None => UaDescription::default(),
            });
        }
        Ok(descriptions)
    }

    async fn description(
        &self,
        node: NodeId,
        [declared, rank, level]: &[DataValue; ATTRIBUTES.len()],
        [unit, instrument_range, usual_range]: &[DataValue; PROPERTIES.len()],
    ) -> Result<UaDescription, UaError> {
        let Some(Variant::NodeId(declared)) = &declared.value else { return Ok(UaDescription::default()) };
        let data_type = match self.built_in_type(&node, NodeId::clone(declared)).await {
            Ok(data_type) => Some(data_type),
            // A node of an abstract type has no built-in type while it has no value.
            Err(UaError::Refused(_) | UaError::Malformed(_)) => None,
            Err(error) => return Err(error),
        };
        if let Some(data_type) = data_type {
            // The first write then needs only one request.
            self.data_types.lock().insert(node, data_type);
        }
        let type_range = data_type.and_then(range_of);
        let is_text = matches!(data_type, Some(VariantScalarTypeId::String | VariantScalarTypeId::LocalizedText));
        let unwritable = if matches!(rank.value, Some(Variant::Int32(0..))) {
            Some(Unwritable::Array)
        } else if matches!(level.value, Some(Variant::Byte(level)) if level & CURRENT_WRITE == 0) {
            Some(Unwritable::ReadOnly)
        } else {
            let is_other = |it: &VariantScalarTypeId| type_range.is_none() && *it != VariantScalarTypeId::String;
            data_type.filter(is_other).map(|other| Unwritable::OtherType(other.to_string()))
        };
        // Servers give 0 to 0 for a range that nobody has configured.
        let stated = |range| structure::<Range>(range).filter(|it| it.low < it.high).map(|it| it.low..=it.high);
        let range = match (type_range, stated(instrument_range)) {
            (Some(own), Some(stated)) => Some(own.start().max(*stated.start())..=own.end().min(*stated.end())),
            (own, stated) => own.or(stated),
        };
        let usual_range = stated(usual_range);
        Ok(UaDescription { unit: structure(unit).map(UaUnit::of), range, usual_range, is_text, unwritable })
    }

    /// Reads the [`PROPERTIES`] of each node. A property that a node lacks has no value.
    async fn properties(&self, nodes: &[NodeId]) -> Result<Vec<DataValue>, UaError> {
        let path = |node: &NodeId, name| BrowsePath {
            starting_node: node.clone(),
            relative_path: [QualifiedName::new(0, name)].as_slice().into(),
        };
        let paths: Vec<_> = nodes.iter().flat_map(|node| PROPERTIES.map(|name| path(node, name))).collect();
        let mut limit = *self.read_limit.lock();
        let mut found = Vec::with_capacity(paths.len());
        while let Some(part) = paths[found.len()..].chunks(limit).next() {
            match self.in_turn(self.targets(part)).await.0 {
                Ok(targets) => found.extend(targets),
                // This service has a limit of its own (OPC 10000-5, 6.3.11).
                Err(RequestError::Status(StatusCode::BadTooManyOperations)) if part.len() > 1 => limit = part.len() / 2,
                // Small servers lack this service.
                Err(RequestError::Status(status)) if !BUSY.contains(&status) => {
                    found.resize(found.len() + part.len(), None)
                }
                Err(error) => return Err(error.into()),
            }
        }
        let items: Vec<_> = found.iter().flatten().cloned().map(ReadValueId::new_value).collect();
        let mut values = self.read_apart(&items, Suspicion::New).await?.into_iter();
        Ok(found.iter().map(|node| node.as_ref().and_then(|_| values.next()).unwrap_or_default()).collect())
    }

    /// The node at the end of each path, if there is one.
    async fn targets(&self, paths: &[BrowsePath]) -> Result<Vec<Option<NodeId>>, RequestError> {
        let request =
            TranslateBrowsePathsToNodeIdsRequest { request_header: self.header(), browse_paths: Some(paths.to_vec()) };
        let results = match self.send(request.into()).await? {
            ResponseMessage::TranslateBrowsePathsToNodeIds(response) => response.results,
            _ => None,
        };
        let results = results.filter(|results| results.len() == paths.len());
        let results = results.ok_or_else(|| RequestError::Failed(other_answer()))?;
        Ok(results.into_iter().map(|result| Some(result.targets?.pop()?.target_id.node_id)).collect())
    }
}

impl UaUnit {
    /// The id of a standard unit has the characters of its code as its bytes (OPC 10000-8, 5.6.3).
    fn of(unit: &EUInformation) -> Self {
        let code: String =
            unit.unit_id.to_be_bytes().into_iter().skip_while(|byte| *byte == 0).map(char::from).collect();
        let is_standard = unit.unit_id > 0 && unit.namespace_uri.as_ref().contains("cefact");
        Self { code: is_standard.then_some(code), name: unit.display_name.text.as_ref().to_owned() }
    }
}

fn structure<T: Send + Sync + 'static>(answer: &DataValue) -> Option<&T> {
    let Some(Variant::ExtensionObject(object)) = &answer.value else { return None };
    object.inner_as()
}
