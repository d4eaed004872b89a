//! Lists the nodes below one node, and tells which of them are read-only, for commissioning.
use std::collections::HashSet;

use opcua::core::ResponseMessage;
use opcua::types::{
    AttributeId, BrowseDescription, BrowseDirection, BrowseNextRequest, BrowseRequest, BrowseResult, BrowseResultMask,
    DataValue, NodeClass, NodeId, ObjectId, ReadValueId, ReferenceDescription, ReferenceTypeId, Variant,
};

use super::Session;
use crate::channel::other_answer;
use crate::error::RequestError;
use crate::value::status_name;
use crate::{UaError, UaNodeId, UaReading};

/// The most nodes in a tree, which is more than a person reads. A large plant is browsed from a lower node.
const NODES_MAX: usize = 10_000;
const REFERENCES_PER_ANSWER: u32 = 500;
/// Browsing gives up after this many empty pages. A server may send such pages while it is still searching.
const EMPTY_PAGES_MAX: usize = 1000;
/// The bit of `UserAccessLevel` that allows writing the value.
pub(super) const CURRENT_WRITE: u8 = 2;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct BrowsedTree {
    /// Each node comes before its children. A node that has several parents is listed once.
    pub nodes: Vec<BrowsedNode>,
    /// There are more nodes than a tree may have.
    pub is_cut_off: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct BrowsedNode {
    pub id: UaNodeId,
    pub name: String,
    /// 1 for a child of the node at which browsing began.
    pub depth: u32,
    /// `None` for a folder or another object.
    pub variable: Option<BrowsedVariable>,
    /// Why the node's children cannot be listed, for example because the user may not see them.
    pub unlisted: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct BrowsedVariable {
    pub data_type: String,
    /// Whether the session's user may write the variable.
    pub is_writable: bool,
    pub reading: UaReading,
}

impl Session {
    pub(crate) async fn browse(&self, start: &UaNodeId, depth_max: u32) -> Result<BrowsedTree, UaError> {
        let start = self.resolve(start)?;
        let namespaces = self.namespaces();
        let mut tree = BrowsedTree::default();
        let mut variables = Vec::new();
        let mut seen = HashSet::from([start.clone()]);
        let mut open: Vec<_> = self.children(start).await?.into_iter().rev().map(|child| (child, 1)).collect();
        while let Some((reference, depth)) = open.pop() {
            let node = reference.node_id.node_id;
            let Some(id) = namespaces.name(&node) else { continue };
            if !seen.insert(node.clone()) {
                continue;
            }
            if tree.nodes.len() == NODES_MAX {
                tree.is_cut_off = true;
                break;
            }
            if reference.node_class == NodeClass::Variable {
                variables.push((tree.nodes.len(), node.clone()));
            }
            let mut unlisted = None;
            // The server's description of itself has hundreds of nodes, and no equipment.
            if depth < depth_max && node != ObjectId::Server && open.len() <= NODES_MAX {
                match self.children(node).await {
                    Ok(children) => open.extend(children.into_iter().rev().map(|child| (child, depth + 1))),
                    Err(RequestError::Status(status)) => unlisted = Some(status_name(status)),
                    Err(RequestError::Failed(error)) => return Err(error),
                }
            }
            let name = reference.browse_name.name.to_string();
            tree.nodes.push(BrowsedNode { id, name, depth, variable: None, unlisted });
        }
        self.describe_variables(&mut tree, &variables).await?;
        Ok(tree)
    }

    /// Adds the descriptions of `variables` to `tree`. Each variable comes with its index in `tree`.
    async fn describe_variables(&self, tree: &mut BrowsedTree, variables: &[(usize, NodeId)]) -> Result<(), UaError> {
        let items = |attribute| Vec::from_iter(variables.iter().map(|(_, id)| ReadValueId::new(id.clone(), attribute)));
        let values = self.read_all(&items(AttributeId::Value)).await?.values;
        let types = self.read_all(&items(AttributeId::DataType)).await?.values;
        let levels = self.read_all(&items(AttributeId::UserAccessLevel)).await?.values;
        for (position, value) in values.into_iter().enumerate() {
            let is_writable =
                matches!(levels[position].value, Some(Variant::Byte(level)) if level & CURRENT_WRITE != 0);
            let data_type = type_name(&types[position], &value);
            let (index, _) = variables[position];
            tree.nodes[index].variable =
                Some(BrowsedVariable { data_type, is_writable, reading: UaReading::of(value) });
        }
        Ok(())
    }

    /// The children of `node` that are objects or variables on this server.
    async fn children(&self, node: NodeId) -> Result<Vec<ReferenceDescription>, RequestError> {
        let mut found =
            self.references(node, ReferenceTypeId::HierarchicalReferences, BrowseDirection::Forward).await?;
        found.retain(|child| matches!(child.node_class, NodeClass::Object | NodeClass::Variable));
        found.retain(|child| child.node_id.server_index == 0);
        Ok(found)
    }

    /// Lists a node's references, and stops asking once there are more than a tree may have.
    pub(super) async fn references(
        &self,
        node_id: NodeId,
        reference_type: ReferenceTypeId,
        browse_direction: BrowseDirection,
    ) -> Result<Vec<ReferenceDescription>, RequestError> {
        let description = BrowseDescription {
            node_id,
            browse_direction,
            reference_type_id: reference_type.into(),
            include_subtypes: true,
            node_class_mask: 0,
            // Display names are left out, because a translation that is not UTF-8 would fail the whole page.
            result_mask: BrowseResultMask::BrowseName as u32 | BrowseResultMask::NodeClass as u32,
        };
        let request = BrowseRequest {
            request_header: self.header(),
            requested_max_references_per_node: REFERENCES_PER_ANSWER,
            nodes_to_browse: Some(vec![description]),
            ..BrowseRequest::default()
        };
        let mut page = only_result(self.send(request.into()).await?)?;
        let mut references = Vec::new();
        let mut empty_pages = 0;
        loop {
            let found = page.references.unwrap_or_default();
            empty_pages += usize::from(found.is_empty());
            if empty_pages > EMPTY_PAGES_MAX {
                return Err(UaError::malformed("its list of nodes does not end").into());
            }
            let is_enough = references.len() + found.len() > NODES_MAX;
            references.extend(found);
            if page.continuation_point.is_null_or_empty() {
                return Ok(references);
            }
            let request = BrowseNextRequest {
                request_header: self.header(),
                release_continuation_points: is_enough,
                continuation_points: Some(vec![page.continuation_point]),
            };
            let response = self.send(request.into()).await?;
            if is_enough {
                return Ok(references);
            }
            page = only_result(response)?;
        }
    }
}

fn only_result(response: ResponseMessage) -> Result<BrowseResult, RequestError> {
    let results = match response {
        ResponseMessage::Browse(response) => response.results,
        ResponseMessage::BrowseNext(response) => response.results,
        _ => None,
    };
    let result = results.and_then(|mut results| results.pop()).ok_or_else(other_answer)?;
    if result.status_code.is_bad() { Err(RequestError::Status(result.status_code)) } else { Ok(result) }
}

/// The standard's name of the declared type. A vendor's type is named by the built-in type of its value.
fn type_name(declared: &DataValue, value: &DataValue) -> String {
    if let Some(Variant::NodeId(id)) = &declared.value
        && let Ok(standard) = id.as_data_type_id()
    {
        return format!("{standard:?}");
    }
    let built_in = value.value.as_ref().and_then(Variant::scalar_type_id);
    built_in.map_or_else(|| "unknown".to_owned(), |built_in| built_in.to_string())
}
