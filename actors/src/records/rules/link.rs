//! Protects the record of an access link for a driver or a crew from being changed after its author has created it.
//!
//! Deliberately not here: setting the author. The node that receives the registration writes the author into it, and
//! also revokes the link later.

use kvarter_control::AttributeKey;
use kvarter_control::kinds::link;

use super::{RecordContext, RecordWrite};
use crate::Kind;
use crate::message::Failure;
use crate::twins::authorization::forbidden;
use crate::twins::state::desired_values::Place;

pub(super) const AUTHOR: AttributeKey = link::AUTHOR_IDENTITY.key;

/// The attributes that define who can use an access link for a driver or crew, for what, and for how long.
const CONTENT: [AttributeKey; 6] =
    [link::DIGEST.key, link::VEHICLE.key, link::CREW.key, link::EXPIRES_AT.key, link::AUTHOR.key, AUTHOR];

/// Refuses to reactivate a revoked link, and refuses a patch that changes who can use a link, for what, or for how long.
/// A patch does not record a new author, so its caller could act under the original author's name.
pub(super) fn check(change: &RecordWrite<'_>, _: RecordContext<'_>) -> Result<Vec<Place>, Failure> {
    if change.patch.is_some()
        && let Some(attribute) = change.first_of(&CONTENT)
    {
        return Err(forbidden(format!("`{attribute}` of a link cannot be changed: revoke it, and make a new one")));
    }
    if change.text_before(link::STATUS.key) == "revoked" && change.text_after(link::STATUS.key) != "revoked" {
        return Err(forbidden(format!("`{}` is revoked: make a new link", change.name)));
    }
    Ok(Vec::new())
}

/// Fails if a service tries to create an access link, because no author would be recorded for the link.
pub(crate) fn check_is_for_services(kind: &Kind) -> Result<(), String> {
    if kind.has(AUTHOR) { Err("a service cannot make links".to_owned()) } else { Ok(()) }
}
