//! The calls, results and errors of OCPP-J. Pure.

use kvarter_kit::printable;
use serde_json::{Value as Json, json};

use crate::observation::{Refusal, quoted};
use crate::values;

/// The longest description of an error that OCPP 2.0.1 allows.
const DESCRIPTION_BYTES: usize = 255;
const CALL: u64 = 2;
const CALL_RESULT: u64 = 3;
const CALL_ERROR: u64 = 4;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum OcppVersion {
    V16,
    V201,
}

#[derive(Debug)]
pub(super) enum Frame {
    /// A call from the station. The id is kept as JSON, so that it can be echoed unchanged even if it is a number.
    Call { id: Json, action: String, payload: Json },
    /// The station's reply to one of our calls: a result, or an error code.
    Reply { id: String, result: Result<Json, String> },
}

/// Why a station's call gets an error.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum CallError {
    #[error("{0}")]
    Malformed(Refusal),
    #[error("the action {} is not known", quoted(.0))]
    UnknownAction(String),
    #[error("the action {} is not supported", quoted(.0))]
    UnsupportedAction(String),
    #[error("it lacks `{0}`")]
    Missing(&'static str),
    #[error("its `{0}` is not valid")]
    Invalid(&'static str),
}

impl OcppVersion {
    pub(super) const NEWEST_FIRST: [Self; 2] = [Self::V201, Self::V16];

    pub(super) fn subprotocol(self) -> &'static str {
        match self {
            Self::V16 => "ocpp1.6",
            Self::V201 => "ocpp2.0.1",
        }
    }
}

impl Frame {
    /// Parses a frame. Errors quote nothing from it, because it may contain a driver's token.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, Refusal> {
        let mut json: Json = serde_json::from_slice(bytes).map_err(|error| format!("it is not JSON: {error}"))?;
        let [sort, id, third, fourth] =
            [0, 1, 2, 3].map(|index| json.get_mut(index).map(Json::take).unwrap_or_default());
        match (sort.as_u64(), values::text(&id), third) {
            (Some(CALL), Some(_), Json::String(action)) => Ok(Self::Call { id, action, payload: fourth }),
            (Some(CALL_RESULT), Some(id), payload) => Ok(Self::Reply { id, result: Ok(payload) }),
            (Some(CALL_ERROR), Some(id), code) => Ok(Self::Reply { id, result: Err(values::shown(&code)) }),
            _ => Err("it is no call, result or error of OCPP-J".to_owned()),
        }
    }
}

/// What can still be read of a frame that [`Frame::parse`] refuses.
#[derive(Debug, PartialEq)]
pub(super) enum BrokenFrame {
    /// A broken call, with the id to use in the error response. The id is -1 if it could not be read.
    Call(Json),
    Reply(String),
}

impl BrokenFrame {
    pub(super) fn read(bytes: &[u8]) -> Self {
        let text = String::from_utf8_lossy(bytes);
        let head = text.trim_start().strip_prefix('[').and_then(|rest| rest.split_once(','));
        let (sort, rest) = head.unwrap_or_default();
        let id = serde_json::Deserializer::from_str(rest).into_iter::<Json>().next().and_then(Result::ok);
        let id = id.unwrap_or_default();
        match (sort.trim().parse::<u64>(), values::text(&id)) {
            (Ok(CALL_RESULT | CALL_ERROR), Some(id)) => Self::Reply(id),
            (Ok(_), Some(_)) => Self::Call(id),
            _ => Self::Call("-1".into()),
        }
    }
}

pub(super) fn call(id: &str, action: &str, payload: &Json) -> Json {
    json!([CALL, id, action, payload])
}

pub(super) fn result(id: &Json, payload: &Json) -> Json {
    json!([CALL_RESULT, id, payload])
}

pub(super) fn error(id: &Json, error: &CallError, version: OcppVersion) -> Json {
    let code = match (error, version) {
        (CallError::Malformed(_), OcppVersion::V16) => "FormationViolation",
        (CallError::Malformed(_), OcppVersion::V201) => "RpcFrameworkError",
        (CallError::UnknownAction(_), _) => "NotImplemented",
        (CallError::UnsupportedAction(_), _) => "NotSupported",
        (CallError::Missing(_), _) => "ProtocolError",
        (CallError::Invalid(_), _) => "PropertyConstraintViolation",
    };
    json!([CALL_ERROR, id, code, printable(&error.to_string(), DESCRIPTION_BYTES), {}])
}
