//! Writes a value in the exact type of its node, and tells a refusal from an unknown outcome.
//!
//! A write has neither times nor a status, since many servers refuse those.
use opcua::core::ResponseMessage;
use opcua::types::{
    AttributeId, BrowseDirection, DataTypeId, DataValue, NodeId, ReferenceTypeId, StatusCode, Variant,
    VariantScalarTypeId, WriteRequest, WriteValue,
};

use super::Session;
use crate::channel::other_answer;
use crate::data_type::convert;
use crate::error::RequestError;
use crate::{UaError, UaNodeId, UaValue, UaWriteError};

/// A vendor's type derives from a built-in one in two or three steps.
const SUPERTYPES_MAX: usize = 8;
/// A node of one of these types takes several, so the type of its present value is used.
const ABSTRACT: [DataTypeId; 4] =
    [DataTypeId::BaseDataType, DataTypeId::Number, DataTypeId::Integer, DataTypeId::UInteger];
/// These status codes mean that the server changed nothing. With others, like `BadTimeout` or `BadCommunicationError`,
/// it may have passed the write on to a controller.
const REFUSALS: [StatusCode; 20] = [
    StatusCode::BadAttributeIdInvalid,
    StatusCode::BadConfigurationError,
    StatusCode::BadInvalidArgument,
    StatusCode::BadInvalidState,
    StatusCode::BadLocked,
    StatusCode::BadNodeIdInvalid,
    StatusCode::BadNodeIdUnknown,
    StatusCode::BadNotSupported,
    StatusCode::BadNotWritable,
    StatusCode::BadOutOfRange,
    StatusCode::BadOutOfService,
    StatusCode::BadSecurityModeInsufficient,
    StatusCode::BadServiceUnsupported,
    StatusCode::BadSessionClosed,
    StatusCode::BadSessionIdInvalid,
    StatusCode::BadSessionNotActivated,
    StatusCode::BadTooManyOperations,
    StatusCode::BadTypeMismatch,
    StatusCode::BadUserAccessDenied,
    StatusCode::BadWriteNotSupported,
];

/// A write that is ready to be sent.
pub(crate) struct PreparedWrite {
    node: NodeId,
    value: Variant,
}

impl Session {
    /// Converts `value` to the node's type, without changing anything on the server.
    pub(crate) async fn prepare_write(&self, node: &UaNodeId, value: &UaValue) -> Result<PreparedWrite, UaError> {
        let node = self.resolve(node)?;
        let known = self.data_types.lock().get(&node).copied();
        let data_type = match known {
            Some(data_type) => data_type,
            None => match self.read_one(node.clone(), AttributeId::DataType).await? {
                Variant::NodeId(declared) => self.built_in_type(&node, *declared).await?,
                _ => return Err(unknown_type()),
            },
        };
        let Some(converted) = convert(value, data_type) else {
            self.data_types.lock().remove(&node);
            return Err(UaError::DoesNotFit { value: value.to_string(), data_type: data_type.to_string() });
        };
        self.data_types.lock().insert(node.clone(), data_type);
        Ok(PreparedWrite { node, value: converted })
    }

    pub(crate) async fn write(&self, write: PreparedWrite) -> Result<(), UaWriteError> {
        let PreparedWrite { node, value } = write;
        match self.write_request(node.clone(), value).await {
            Ok(()) => Ok(()),
            Err(error @ RequestError::Status(status)) if REFUSALS.contains(&status) => {
                // A new program in the controller may have changed the type.
                self.data_types.lock().remove(&node);
                Err(UaWriteError::NotApplied(error.into()))
            }
            Err(error) => Err(UaWriteError::PerhapsApplied(error.into())),
        }
    }

    async fn write_request(&self, node_id: NodeId, value: Variant) -> Result<(), RequestError> {
        let value = DataValue { value: Some(value), ..DataValue::null() };
        let item = WriteValue { node_id, attribute_id: AttributeId::Value as u32, value, ..WriteValue::default() };
        let request = WriteRequest { request_header: self.header(), nodes_to_write: Some(vec![item]) };
        let ResponseMessage::Write(response) = self.send(request.into()).await? else {
            return Err(other_answer().into());
        };
        match response.results.as_deref() {
            Some([status]) if status.is_good() => Ok(()),
            Some([status]) => Err(RequestError::Status(*status)),
            _ => Err(other_answer().into()),
        }
    }

    pub(super) async fn built_in_type(&self, node: &NodeId, declared: NodeId) -> Result<VariantScalarTypeId, UaError> {
        let mut data_type = declared;
        for _ in 0..SUPERTYPES_MAX {
            if data_type == DataTypeId::Enumeration {
                return Ok(VariantScalarTypeId::Int32);
            }
            // The library's conversion below does not handle `SByte`.
            if data_type == DataTypeId::SByte {
                return Ok(VariantScalarTypeId::SByte);
            }
            if ABSTRACT.iter().any(|known| data_type == *known) {
                break;
            }
            if let Ok(built_in) = VariantScalarTypeId::try_from(&data_type) {
                return Ok(built_in);
            }
            match self.references(data_type, ReferenceTypeId::HasSubtype, BrowseDirection::Inverse).await {
                Ok(mut supertypes) if !supertypes.is_empty() => data_type = supertypes.swap_remove(0).node_id.node_id,
                // Small servers leave out the tree of types.
                Ok(_) | Err(RequestError::Status(_)) => break,
                Err(RequestError::Failed(error)) => return Err(error),
            }
        }
        self.read_one(node.clone(), AttributeId::Value).await?.scalar_type_id().ok_or_else(unknown_type)
    }
}

fn unknown_type() -> UaError {
    UaError::malformed("it does not give the type of the node")
}
