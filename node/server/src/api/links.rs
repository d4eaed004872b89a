//! Ties the access links of drivers and crews to their authors, the callers that created them. The author is written
//! into the link when it is registered. A link is revoked when its author would no longer be allowed to create it. It
//! is also revoked again if a restore from a backup has undone its revocation. Links from earlier releases have no
//! author.
//!
//! Deliberately not here: the rights that an author needs (see `kvarter-access`), and the rule that links cannot be
//! changed (the shard enforces it).

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use kvarter_access::{AuthorError, Identity, LinkSort};
use kvarter_actors::{CITY, City, Kind, Priority, ValueRef, message};
use prost::Message as _;
use tokio::time::sleep;
use tonic::Status;

use super::call_context::own_context;
use super::caller::Caller;
use super::{ask, route, status};
use crate::access::Access;
use crate::backup;

const KIND: &str = "link";
const AUTHOR: &str = "author";
const AUTHOR_IDENTITY: &str = "authorIdentity";
const VEHICLE: &str = "vehicle";

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Allowed staleness when polling the links, so that the leader reads its own replica without asking another node.
const STALENESS_MS: u32 = 1_000;

/// If `record` registers an access link for a driver or a crew, checks that the caller may create it, and stores the
/// caller as its author. A registration without `properties` is left alone.
pub(super) fn add_author(caller: &Caller, record: &mut message::DeviceRegistration) -> Result<(), Status> {
    if record.kind != KIND || record.properties.is_empty() {
        return Ok(());
    }
    if caller.catalog().kind(KIND).is_none_or(|kind| kind.attribute_named(AUTHOR_IDENTITY).is_none()) {
        return Ok(());
    }
    let policy = caller.access().policy();
    let now_us = caller.access().now_us();
    let author = policy.author(caller.identity(), now_us);
    let sort = sort_of(record.properties.get(VEHICLE));
    policy.check_author(&author, sort, now_us).map_err(|error| status::forbidden(error.to_string()))?;
    let encoded = STANDARD_NO_PAD.encode(author.encode_to_vec());
    record.properties.insert(AUTHOR.to_owned(), ValueRef::Text(&author.subject).to_message());
    record.properties.insert(AUTHOR_IDENTITY.to_owned(), ValueRef::Text(&encoded).to_message());
    Ok(())
}

/// Classifies an access link by the same rule as the portal: it is for a vehicle if it names one, and otherwise for a
/// crew.
fn sort_of(vehicle: Option<&message::Value>) -> LinkSort {
    match vehicle.and_then(ValueRef::from_message) {
        Some(ValueRef::Text(name)) if !name.trim().is_empty() => LinkSort::Vehicle,
        _ => LinkSort::Crew,
    }
}

/// Background task that revokes the access links of drivers and crews. It is active only on the node that leads the
/// shard with the links' records.
pub(super) struct Revoker {
    pub(super) city: City,
    pub(super) access: Access,
}

impl Revoker {
    /// Polls the links forever. The future may be dropped at any moment.
    pub(super) async fn run(self) {
        let mut suspects = BTreeSet::new();
        loop {
            sleep(POLL_INTERVAL).await;
            match self.poll(&suspects).await {
                Ok(found) => suspects = found,
                Err(status) => tracing::info!(error = status.message(), "the authors of links cannot be checked"),
            }
        }
    }

    /// Returns the links that should be revoked, and revokes those that the previous poll also returned (`suspects`).
    /// Two polls are needed because this node may learn of a new link before it learns of its author's new role.
    async fn poll(&self, suspects: &BTreeSet<String>) -> Result<BTreeSet<String>, Status> {
        let mut found = BTreeSet::new();
        let kind = self.city.catalog().borrow().kind(KIND).cloned();
        let Some((shard, kind)) = route::led_shard(&self.city, CITY).zip(kind) else { return Ok(found) };
        let meta = self.city.cluster().meta();
        let revoked = backup::links::revoked(&meta.documents);
        let consistency = Some(message::Consistency { staleness_max_ms: STALENESS_MS });
        let active =
            message::ListTwins { kind: KIND.to_owned(), skips_closed: true, consistency, ..Default::default() };
        for link in ask::all_twins(&self.city, shard, active).await? {
            let cause = match self.lack_of_author(&kind, &link) {
                Some(lack) => lack.to_string(),
                None if revoked.contains(&*link.name) => "it was revoked before the restore".to_owned(),
                None => continue,
            };
            if suspects.contains(&link.name) {
                ask::ask(&self.city, shard, revocation(&link.name), own_context()).await?;
                tracing::info!(link = link.name, cause, "revoked a link");
            }
            found.insert(link.name);
        }
        Ok(found)
    }

    fn lack_of_author(&self, kind: &Kind, link: &message::Twin) -> Option<AuthorError> {
        let value = |name| {
            let number = kind.attribute_named(name)?.number.to_message();
            link.desired.iter().find(|desired| desired.attribute == number)?.value.as_ref()
        };
        let ValueRef::Text(encoded) = ValueRef::from_message(value(AUTHOR_IDENTITY)?)? else { return None };
        // An author that cannot be decoded becomes the empty identity, which has no role, so the link is revoked.
        let author = STANDARD_NO_PAD.decode(encoded).ok().and_then(|bytes| Identity::decode(&*bytes).ok());
        let author = author.unwrap_or_default();
        self.access.policy().check_author(&author, sort_of(value(VEHICLE)), self.access.now_us()).err()
    }
}

/// Builds the patch that revokes `link`. It has the highest priority, so that no other status can override it.
fn revocation(link: &str) -> message::PatchDesired {
    let value = Some(ValueRef::Text("revoked").to_message());
    message::PatchDesired {
        name: link.to_owned(),
        set: vec![message::NamedValue { name: "status".to_owned(), value, bound: 0 }],
        priority: Priority::Emergency.to_message(),
        holder: "the cluster".to_owned(),
        ..Default::default()
    }
}
