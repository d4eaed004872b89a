//! Keeps a link for a driver or a crew as its author made it.
//!
//! Deliberately not here: the author. The node that takes a registration writes that into it, and revokes the link later.

use kvarter_control::AttributeKey;
use kvarter_control::kinds::link;

use crate::Kind;
use crate::authorization::forbidden;
use crate::decide::record_change::RecordChange;
use crate::message::Failure;

const AUTHOR: AttributeKey = link::AUTHOR_IDENTITY.key;

/// Who can use it, for what, and for how long.
const CONTENT: [AttributeKey; 6] =
    [link::DIGEST.key, link::VEHICLE.key, link::CREW.key, link::EXPIRES_AT.key, link::AUTHOR.key, AUTHOR];

/// For registrations and patches.
pub(super) fn check_stays_revoked(change: &RecordChange<'_>) -> Result<(), Failure> {
    let status = link::STATUS.key;
    if change.kind.has(AUTHOR) && change.text_before(status) == "revoked" && change.text_after(status) != "revoked" {
        return Err(forbidden(format!("`{}` is revoked: make a new link", change.name)));
    }
    Ok(())
}

/// A patch names no author, so it would let its caller act under another's name.
pub(super) fn check_patch(change: &RecordChange<'_>) -> Result<(), Failure> {
    if change.kind.has(AUTHOR)
        && let Some(attribute) = change.first_of(&CONTENT)
    {
        return Err(forbidden(format!("`{attribute}` of a link cannot be changed: revoke it, and make a new one")));
    }
    check_stays_revoked(change)
}

/// A step names no author either.
pub(super) fn check_is_for_services(kind: &Kind) -> Result<(), String> {
    if kind.has(AUTHOR) { Err("a service cannot make links".to_owned()) } else { Ok(()) }
}
