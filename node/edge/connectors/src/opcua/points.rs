//! The nodes of one server as named points: translates values, statuses and errors.

use std::time::Duration;

use kvarter_conventions::unit_symbol;
use kvarter_kit::unit::is_unit;
use kvarter_opcua::{
    InvalidNodeId, UaClient, UaDescription, UaError, UaNodeId, UaReading, UaServer, UaSettings, UaStatus, UaUnit,
    UaValue, UaWriteError,
};
use kvarter_records::fieldbus;
use serde_json::Value as Json;

use crate::named_points::{Dialect, Equipment, Part, PointFacts, PointProtocol, Sample, Site};
use crate::observation::Refusal;
use crate::plant::line::{Failure, RequestError};
use crate::plant::protocol::Terms;
use crate::plant::steering::Evidence;
use crate::points::host;

/// The reads of all devices share requests, so the timeout of the client's settings applies in place of each call's.
pub(crate) struct ServerPoints {
    client: UaClient,
    /// Without the path, which does not select another server.
    url: String,
}

impl ServerPoints {
    pub(super) fn new(settings: UaSettings) -> Self {
        let url = format!("opc.tcp://{}:{}", host(&settings.url.host), settings.url.port);
        Self { client: UaClient::new(settings), url }
    }
}

impl PointProtocol for ServerPoints {
    const DIALECT: Dialect = Dialect {
        terms: Terms {
            title: "OPC UA",
            name: "opcua",
            read_span: "opcua read",
            write_span: "opcua write",
            address: "binding",
            attributes: fieldbus::PLANT,
        },
        has_slots: false,
        check_point: |text| Self::parse_point(text).map(drop),
    };
    const TAKES_TURNS: bool = false;
    /// A server may be a SCADA system, which restarts while its controllers keep running.
    const RESTART_EVIDENCE: Evidence = Evidence::Ambiguous;

    type Point = UaNodeId;
    type Server = ();

    fn parse_point(text: &str) -> Result<UaNodeId, Refusal> {
        text.parse().map_err(|invalid: InvalidNodeId| invalid.to_string())
    }

    fn site(&self, address: &str) -> Result<Site<()>, Refusal> {
        Ok(Site { server: (), url: self.url.clone(), tag: address.to_owned() })
    }

    async fn read(&self, (): &(), points: &[(&UaNodeId, Part)], _: Duration) -> Result<Vec<Sample>, RequestError> {
        let nodes: Vec<_> = points.iter().map(|(node, _)| (*node).clone()).collect();
        let readings = self.client.read(&nodes).await.map_err(|error| request_error(&error))?;
        Ok(readings.into_iter().map(sample).collect())
    }

    async fn write(
        &self,
        (): &(),
        (node, _): (&UaNodeId, Part),
        value: &Json,
        _: Duration,
    ) -> Result<(), RequestError> {
        let value = match value {
            Json::Bool(is_set) => UaValue::Boolean(*is_set),
            Json::String(text) => UaValue::Text(text.clone()),
            other => {
                other.as_i64().map(UaValue::Integer).or(other.as_f64().map(UaValue::Number)).unwrap_or(UaValue::Null)
            }
        };
        self.client.write(node, value).await.map_err(write_error)
    }

    async fn equipment(&self, (): &(), _: Duration) -> Result<Equipment, RequestError> {
        let UaServer { application_uri, started } =
            self.client.server().await.map_err(|error| request_error(&error))?;
        Ok(Equipment { identity: Some(application_uri).filter(|uri| !uri.is_empty()), started })
    }

    async fn describe(&self, (): &(), points: &[&UaNodeId], _: Duration) -> Result<Vec<PointFacts>, RequestError> {
        let nodes: Vec<_> = points.iter().copied().cloned().collect();
        let descriptions = self.client.describe(&nodes).await.map_err(|error| request_error(&error))?;
        Ok(descriptions.into_iter().map(facts).collect())
    }

    async fn close(&self) {
        self.client.close().await;
    }
}

pub(super) fn json(value: UaValue) -> Json {
    match value {
        UaValue::Null => Json::Null,
        UaValue::Boolean(is_set) => is_set.into(),
        UaValue::Integer(number) => number.into(),
        UaValue::Number(number) => number.into(),
        UaValue::Text(text) => text.into(),
    }
}

fn sample(UaReading { value, status }: UaReading) -> Sample {
    match status {
        UaStatus::Missing(cause) => Sample::Missing(cause),
        UaStatus::Bad(cause) => Sample::Bad(cause),
        _ if value == UaValue::Null => Sample::Bad("it is null".to_owned()),
        UaStatus::Uncertain(cause) => Sample::Uncertain { value: json(value), cause },
        UaStatus::Good => Sample::Good(json(value)),
    }
}

fn facts(UaDescription { unit, range, usual_range, is_text, unwritable }: UaDescription) -> PointFacts {
    let unwritable = unwritable.map(|cause| cause.to_string());
    PointFacts { unit: unit.and_then(symbol), is_unit_unanswered: false, range, usual_range, is_text, unwritable }
}

/// A unit's code counts before its name, which may be translated.
fn symbol(UaUnit { code, name }: UaUnit) -> Option<String> {
    let by_code = code.as_deref().filter(|code| unit_symbol(code) != *code).map(unit_symbol);
    Some(by_code.unwrap_or(&name)).filter(|symbol| is_unit(symbol)).map(str::to_owned)
}

fn request_error(error: &UaError) -> RequestError {
    let failure = match error {
        UaError::NoConnection(_) | UaError::Closed => Failure::NoConnection,
        UaError::Timeout(_) => Failure::Timeout,
        UaError::Disconnected(_) => Failure::Disconnected,
        UaError::NotRunning(_) => Failure::NoUnit,
        UaError::Malformed(_) => Failure::WrongReply,
        UaError::Refused(_) | UaError::UnknownNamespace(_) | UaError::DoesNotFit { .. } => Failure::Refused,
        UaError::File(_)
        | UaError::NoEndpoint { .. }
        | UaError::Untrusted { .. }
        | UaError::OtherApplication { .. }
        | UaError::OtherServer { .. }
        | UaError::NoIdentity
        | UaError::IdentityRefused { .. }
        | UaError::LoginRefused(_)
        | UaError::PlainPassword => Failure::NotAllowed,
    };
    RequestError::new(failure, error.to_string())
}

fn write_error(error: UaWriteError) -> RequestError {
    match error {
        // The server may have passed the write on before it lost its controller, so this must not count as a refusal.
        UaWriteError::PerhapsApplied(UaError::Refused(status)) => {
            RequestError::new(Failure::NoUnit, format!("the server cannot confirm the write: {status}"))
        }
        UaWriteError::NotApplied(error) | UaWriteError::PerhapsApplied(error) => request_error(&error),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_write_that_was_certainly_not_applied_counts_as_refused() {
        let refused = |status: &str| UaError::Refused(status.to_owned());
        assert!(write_error(UaWriteError::NotApplied(refused("BadNotWritable"))).is_refusal());
        assert!(!write_error(UaWriteError::PerhapsApplied(refused("BadTimeout"))).is_refusal());
    }

    #[test]
    fn a_unit_is_found_by_its_code_and_otherwise_by_its_name() {
        let found =
            |code: Option<&str>, name: &str| symbol(UaUnit { code: code.map(str::to_owned), name: name.to_owned() });
        assert_eq!(found(Some("MQH"), "kubik i timen").as_deref(), Some("m³/h"));
        assert_eq!(found(Some("X99"), "l/s").as_deref(), Some("l/s"));
        assert_eq!(found(None, "furlong"), None);
    }

    #[test]
    fn a_null_is_no_reading_and_a_whole_float_stays_a_float() {
        let good = |value| sample(UaReading { value, status: UaStatus::Good });
        assert_eq!(good(UaValue::Null), Sample::Bad("it is null".to_owned()));
        assert_eq!(good(UaValue::Number(42.0)), Sample::Good(json!(42.0)));
        assert_eq!(good(UaValue::Integer(42)), Sample::Good(json!(42)));
    }
}
