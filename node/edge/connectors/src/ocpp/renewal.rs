//! Renews the charging cards that are used. A card's token is personal data, which the cluster erases some years after
//! it was last written. Repeating the value starts that time again.

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{DesiredValue, Kind, PatchDesiredRequest, Twin};
use kvarter_kit::time::from_message;

/// A card is renewed at most this often, so that the audit log does not show each use.
const RENEWAL_INTERVAL: SignedDuration = SignedDuration::from_hours(30 * 24);

/// A value that ends sooner after its card's registration was set for a limited time, as for a guest.
const LIFETIME_MIN: SignedDuration = SignedDuration::from_hours(367 * 24);

/// The request that renews the personal values of a card of this `kind`, if any is due.
pub(super) fn renewal(card: &Twin, kind: &Kind, now: Timestamp) -> Option<PatchDesiredRequest> {
    let registered = from_message(card.register_time?);
    let is_due = |desired: &&DesiredValue| {
        let attribute = kind.attributes.iter().find(|it| it.name == desired.attribute && it.personal_days > 0);
        let (Some(attribute), Some(until)) = (attribute, desired.until_time.map(from_message)) else { return false };
        let lifetime = SignedDuration::from_hours(24 * i64::from(attribute.personal_days));
        let is_temporary = until.duration_since(registered) < lifetime.min(LIFETIME_MIN);
        !is_temporary && until.duration_since(now) <= lifetime - RENEWAL_INTERVAL.min(lifetime / 2)
    };
    // A request has one priority. Values of another one are renewed with the next use.
    let priority = card.desired.iter().find(is_due)?.priority;
    let due = card.desired.iter().filter(is_due).filter(|desired| desired.priority == priority);
    Some(PatchDesiredRequest {
        name: card.device.as_ref()?.name.clone(),
        set: due.cloned().collect(),
        if_version: card.version,
        priority,
        ..PatchDesiredRequest::default()
    })
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Attribute, Device};
    use kvarter_kit::time::to_message;

    use super::*;

    #[test]
    fn a_used_card_is_renewed_once_a_month_unless_it_was_given_for_a_limited_time() {
        let day = |days: i64| Timestamp::UNIX_EPOCH + SignedDuration::from_hours(24 * days);
        let token = Attribute { name: "token".to_owned(), personal_days: 1_096, ..Attribute::default() };
        let kind = Kind { attributes: vec![token], ..Kind::default() };
        let renewed = |until_day: i64, today: i64| {
            let value = |name: &str| DesiredValue {
                attribute: name.to_owned(),
                until_time: Some(to_message(day(until_day))),
                ..DesiredValue::default()
            };
            let card = Twin {
                device: Some(Device::default()),
                desired: vec![value("status"), value("token")],
                register_time: Some(to_message(day(0))),
                ..Twin::default()
            };
            let set = renewal(&card, &kind, day(today)).map(|request| request.set).unwrap_or_default();
            set.into_iter().map(|desired| desired.attribute).collect::<Vec<_>>()
        };
        assert_eq!(renewed(1_096, 29), [""; 0]);
        assert_eq!(renewed(1_096, 30), ["token"]);
        assert_eq!(renewed(1_096, 1_095), ["token"]);
        assert_eq!(renewed(7, 3), [""; 0]);
    }
}
