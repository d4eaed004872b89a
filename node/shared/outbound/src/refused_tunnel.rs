//! Finds out why a proxy has refused the HTTP library a tunnel. Start at [`explain`].
//!
//! The library discards the proxy's status, and cannot use a tunnel that Kvarter has opened. So the status can only be
//! learned by asking again. A proxy may count each refusal as a failed login and lock the account, so a process asks
//! each proxy at most once an hour.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use http::StatusCode;

use crate::{ConnectionError, Route};

/// The HTTP library's message for any refusal other than status 407. The type of its error is private.
const LIBRARY_MESSAGE: &str = "tunnel error: unsuccessful";
const INQUIRY_PAUSE: Duration = Duration::from_hours(1);
/// How long a proxy may take to repeat its refusal.
const INQUIRY_WAIT: Duration = Duration::from_secs(2);

/// The last inquiry at each proxy, by the proxy's host and port.
static INQUIRIES: Mutex<BTreeMap<String, Inquiry>> = Mutex::new(BTreeMap::new());

struct Inquiry {
    time: Instant,
    /// The host and port of the tunnel, and the status with which the proxy refused it. `None` without such an answer.
    refusal: Option<(String, StatusCode)>,
}

/// Describes the refusal of a tunnel for `route`, with the proxy's status if that can be learned.
pub(crate) async fn explain(route: &Route) -> ConnectionError {
    let proxy = route.first_hop();
    let now = Instant::now();
    let cause = if begin_inquiry(&proxy, now) {
        let status = Box::pin(route.status_of_refusal(INQUIRY_WAIT)).await;
        let refusal = status.map(|status| (route.target(), status));
        inquiries().insert(proxy, Inquiry { time: now, refusal });
        status.map(|status| format!("the proxy answered {status}"))
    } else {
        let status = earlier_status(&proxy, &route.target());
        status.map(|status| format!("the proxy refused the tunnel, and answered {status} within the last hour"))
    };
    route.explain(&ConnectionError::new(cause.unwrap_or_else(|| "the proxy refused the tunnel".to_owned())))
}

/// Whether the library's `error` means that a proxy has refused a tunnel, with another status than 407.
pub(crate) fn is_cause_of(error: &(dyn Error + 'static)) -> bool {
    error.source().map_or_else(|| error.to_string() == LIBRARY_MESSAGE, is_cause_of)
}

/// Whether `proxy` may be asked now. If so, the inquiry counts at once, so that concurrent requests make only one.
fn begin_inquiry(proxy: &str, now: Instant) -> bool {
    let mut inquiries = inquiries();
    let is_due = inquiries.get(proxy).is_none_or(|last| now.duration_since(last.time) >= INQUIRY_PAUSE);
    if is_due {
        inquiries.insert(proxy.to_owned(), Inquiry { time: now, refusal: None });
    }
    is_due
}

fn earlier_status(proxy: &str, target: &str) -> Option<StatusCode> {
    let (refused, status) = inquiries().get(proxy)?.refusal.clone()?;
    (refused == target).then_some(status)
}

fn inquiries() -> MutexGuard<'static, BTreeMap<String, Inquiry>> {
    INQUIRIES.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_proxy_is_asked_once_an_hour() {
        let start = Instant::now();
        assert!(begin_inquiry("one.invalid:3128", start));
        assert!(!begin_inquiry("one.invalid:3128", start + INQUIRY_PAUSE / 2));
        assert!(begin_inquiry("other.invalid:3128", start));
        assert!(begin_inquiry("one.invalid:3128", start + INQUIRY_PAUSE));
    }
}
