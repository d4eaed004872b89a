//! The deadline, criticality and trace of a call, read from the request's metadata.

use std::time::Duration;

use http::{HeaderMap, Request};
use kvarter_actors::{CallContext, Criticality};
use kvarter_conventions::time::HOUR;

/// Deadline of a call whose caller does not set one.
pub(crate) const DEADLINE_DEFAULT: Duration = Duration::from_secs(5);
/// Deadline of a call that sets none and touches many devices.
pub(crate) const DEADLINE_BATCH: Duration = Duration::from_secs(10);
/// Upper limit on every deadline, so that no call holds resources for longer.
const DEADLINE_MAX: Duration = Duration::from_secs(60);

/// Builds the context of a call with the caller's own deadline (`grpc-timeout`), or `deadline_default` if it sets none.
/// The caller's subject and rights are filled in later.
pub(crate) fn context<T>(request: &Request<T>, deadline_default: Duration) -> CallContext {
    let deadline = match grpc_timeout(request.headers()) {
        // Finish slightly early, so that the response arrives before the caller gives up.
        Some(timeout) => timeout.min(DEADLINE_MAX) - (timeout.min(DEADLINE_MAX) / 10).min(Duration::from_millis(50)),
        None => deadline_default,
    };
    CallContext {
        deadline,
        traceparent: traceparent(request.headers()),
        criticality: criticality(request.headers()),
        forwarding: request.extensions().get().cloned().unwrap_or_default(),
        ..CallContext::default()
    }
}

/// The context of a request that the node makes on its own behalf.
pub(crate) fn own_context() -> CallContext {
    CallContext { deadline: DEADLINE_DEFAULT, ..CallContext::default() }
}

/// The criticality that the caller sets; an unknown text counts as none.
fn criticality(metadata: &HeaderMap) -> Option<Criticality> {
    match metadata.get("kvarter-criticality")?.to_str().ok()? {
        "low" => Some(Criticality::Low),
        "normal" => Some(Criticality::Normal),
        "high" => Some(Criticality::High),
        _ => None,
    }
}

/// The W3C `traceparent` of the request, in version 00; empty when there is none or it is malformed.
fn traceparent(metadata: &HeaderMap) -> String {
    let context = metadata.get("traceparent").and_then(|value| kvarter_trace::parse_traceparent(value.to_str().ok()?));
    // Rewrite the header as version 00: it may be stored, and later versions can have any length.
    context.as_ref().map(kvarter_trace::format_traceparent).unwrap_or_default()
}

/// Parses the `grpc-timeout` header, which has up to eight digits and a unit.
fn grpc_timeout(metadata: &HeaderMap) -> Option<Duration> {
    let value = metadata.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if digits.len() > 8 {
        return None;
    }
    let count: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(count * HOUR.as_secs())),
        "M" => Some(Duration::from_secs(count * 60)),
        "S" => Some(Duration::from_secs(count)),
        "m" => Some(Duration::from_millis(count)),
        "u" => Some(Duration::from_micros(count)),
        "n" => Some(Duration::from_nanos(count)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(name: &'static str, value: &'static str) -> Request<()> {
        let mut request = Request::new(());
        request.headers_mut().insert(name, value.parse().expect("an ASCII value"));
        request
    }

    #[test]
    fn the_callers_deadline_counts_and_leaves_time_for_the_answer() {
        let context = context(&request("grpc-timeout", "2000m"), DEADLINE_DEFAULT);
        assert_eq!(context.deadline, Duration::from_millis(1950));
        let context = super::context(&request("grpc-timeout", "10H"), DEADLINE_DEFAULT);
        assert!(context.deadline <= DEADLINE_MAX);
    }

    #[test]
    fn a_missing_or_malformed_deadline_is_the_default() {
        for value in ["", "5", "x5S", "123456789S", "5D"] {
            let context = context(&request("grpc-timeout", value), DEADLINE_BATCH);
            assert_eq!(context.deadline, DEADLINE_BATCH, "{value}");
        }
    }

    #[test]
    fn only_a_well_formed_trace_context_is_passed_on() {
        let good = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        assert_eq!(context(&request("traceparent", good), DEADLINE_DEFAULT).traceparent, good);
        let later = "01-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more";
        assert_eq!(context(&request("traceparent", later), DEADLINE_DEFAULT).traceparent, good);
        for bad in ["", "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01", "00-1-2-01"] {
            assert_eq!(context(&request("traceparent", bad), DEADLINE_DEFAULT).traceparent, "");
        }
    }

    #[test]
    fn a_caller_may_set_the_criticality_of_its_call_up_to_high() {
        let of = |value| context(&request("kvarter-criticality", value), DEADLINE_DEFAULT).criticality;
        assert_eq!(["low", "high"].map(of), [Some(Criticality::Low), Some(Criticality::High)]);
        // A caller cannot claim `vital`, which is reserved for operators and devices. Unknown texts are ignored too.
        assert_eq!(["vital", "LOW", ""].map(of), [None; 3]);
    }
}
