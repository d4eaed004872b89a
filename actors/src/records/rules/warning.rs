//! Checks a public warning against the Common Alerting Protocol (CAP) 1.2, including the rules that its XML schema
//! cannot express.

use kvarter_control::playbook::is_cap_token;
use kvarter_control::{Time, Value, ValueRef};
use kvarter_conventions::time::as_f64::DAY_S;

use super::{RecordContext, RecordWrite, require};

const REQUIRED: [&str; 11] = [
    "messageType",
    "sender",
    "category",
    "urgency",
    "severity",
    "certainty",
    "event",
    "eventDa",
    "headline",
    "headlineDa",
    "area",
];

/// Maximum difference between a warning's `sentAt` and the cluster's time, in seconds.
const CLOCK_ERROR_S: f64 = 300.0;
const VALID_DAYS: f64 = 30.0;

/// Checks a write to a warning. A warning is registered with all its content, and the only later change is its expiry.
pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    let now_s = Time(ctx.now.0).seconds();
    if write.known.is_some() {
        let is_same = |(name, value): (&str, Option<ValueRef<'_>>)| write.stored(name).map(Value::as_ref) == value;
        let is_repeat = write.patch.is_none() && write.values().all(is_same);
        let is_expiry = write.values().count() == 1 && write.text("status") == "expired";
        return require(is_repeat || is_expiry, "this warning is already released: update or cancel it");
    }
    if let Some(missing) = REQUIRED.iter().find(|name| write.text(name).trim().is_empty()) {
        return Err(format!("a warning needs `{missing}`"));
    }
    require(write.value("status").is_none(), "leave out the `status` of a warning: the cluster sets it")?;
    require(write.name.starts_with("city/"), "a warning is a record of the district `city`")?;
    require(is_cap_token(write.text("sender")), "`sender` must not contain spaces, commas, < or &")?;
    let references = write.text("references");
    if write.text("messageType") == "Alert" {
        require(references.is_empty(), "only an update or a cancellation has `references`")?;
    } else {
        require(
            references.split(' ').all(is_reference),
            "`references` must name the earlier messages as sender,identifier,sent",
        )?;
    }
    let seconds = |name| write.value(name).and_then(ValueRef::number).unwrap_or_default().floor();
    require(
        (seconds("sentAt") - now_s).abs() <= CLOCK_ERROR_S,
        "`sentAt` is not the present time: check this computer's clock",
    )?;
    let valid_s = seconds("expiresAt") - seconds("sentAt");
    require(
        valid_s > 0.0 && valid_s <= VALID_DAYS * DAY_S,
        &format!("a warning must expire after it is sent, and within {VALID_DAYS} days"),
    )
}

fn is_reference(text: &str) -> bool {
    let parts: Vec<&str> = text.split(',').collect();
    let [sender, identifier, sent] = parts[..] else { return false };
    is_cap_token(sender)
        && is_cap_token(identifier)
        && !sent.contains(['Z', '.'])
        && sent.parse::<jiff::Timestamp>().is_ok()
}
