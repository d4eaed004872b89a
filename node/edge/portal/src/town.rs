//! Ties the store to one town, and decides when the portal may destroy something.
//!
//! The cluster behind an address can be another one at any time: an empty one, a rehearsal, or a restore to the wrong
//! time. So nothing here uses the portal's copy, and a cluster that does not answer permits nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::bail;
use kvarter_api::Client;
use kvarter_api::v1::{AccessScope, Caller, ClusterStatus};
use kvarter_conventions::portal_store::{self, TOWN, VOTES};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::log;
use tokio::time::sleep;

use crate::expiry::UnconfirmedTime;
use crate::limits::SparseLog;
use crate::reports::photos;
use crate::reports::record::Report;
use crate::store::Ownership;
use crate::voting::round::Round;
use crate::{Portal, Problem};

const POLL_PAUSE: Duration = Duration::from_secs(3);

pub(crate) struct Town {
    /// The town of the cluster when the portal started.
    id: String,
    /// As of the last call of [`ask`].
    pub(crate) unconfirmed_time: UnconfirmedTime,
    log: SparseLog,
}

impl Town {
    pub(crate) fn new(id: &str) -> Self {
        Self { id: id.to_owned(), unconfirmed_time: UnconfirmedTime::default(), log: SparseLog::new() }
    }
}

/// Fails if the store is not this town's. A store or cluster that does not answer leaves it unclaimed for [`watch`].
pub(crate) async fn claim_store(portal: &Portal) -> anyhow::Result<()> {
    let Portal { store, town: Town { id, .. }, .. } = portal;
    let place = &store.place;
    if !store.is_open() {
        return Ok(());
    }
    let Ok(ownership) = store.ownership().await else { return Ok(()) };
    match ownership {
        Ownership::Marked(owner) if owner == *id => store.set_claimed(true),
        Ownership::Marked(owner) => bail!(
            "--photos {place} belongs to the town {owner}, but the cluster is of the town {id}. \
             If the cluster was started empty by mistake, bring the town back with `kvarter restore`. \
             Otherwise connect to the right cluster, or give this one its own --photos. \
             If the store is this town's after all, delete {place}/{TOWN}"
        ),
        Ownership::Unmarked(files) => match is_adoptable(portal, &files).await {
            Ok(true) => store.set_claimed(store.mark(id).await.is_ok()),
            Ok(false) => bail!(
                "--photos {place} has photos or votes, but the cluster has none of their reports and rounds. \
                 If the cluster was started empty by mistake, bring the town back with `kvarter restore`. \
                 Otherwise connect to the right cluster, or give this one its own --photos. \
                 If the store is this town's after all, write {id} into the file {place}/{TOWN}"
            ),
            Err(_logged) => {}
        },
    }
    Ok(())
}

async fn is_adoptable(portal: &Portal, files: &[String]) -> Result<bool, Problem> {
    let reports: BTreeSet<_> = files.iter().filter_map(|file| Some(photos::parts_of(file)?.0)).collect();
    let keys: BTreeSet<_> = files.iter().filter_map(|file| fingerprint_of(file)).collect();
    if reports.is_empty() && keys.is_empty() {
        return Ok(true);
    }
    let has_report = portal.city.current_all::<Report>().await?.iter().any(|report| reports.contains(&*report.id));
    let has_round = portal.city.current_all::<Round>().await?.iter().any(|round| keys.contains(round.fingerprint()));
    ask(portal).await?;
    Ok(has_report || has_round)
}

fn fingerprint_of(file: &str) -> Option<&str> {
    let extension = portal_store::vote_extension(file)?;
    let fingerprint = file.strip_prefix(VOTES)?.strip_suffix(extension)?.trim_matches(['/', '.']);
    crate::secret::is_well_formed(fingerprint).then_some(fingerprint)
}

/// The cluster's status now. If that is of another town, it fails, and the portal stops using its store.
pub(crate) async fn ask(portal: &Portal) -> Result<ClusterStatus, Problem> {
    let status = portal.city.status().await?;
    if status.town_id() == portal.town.id {
        portal.town.unconfirmed_time.note(Calendar::of(&status));
        return Ok(status);
    }
    leave_store(portal, &format!("the cluster is now of the town {}", status.town_id()));
    Err(Problem::Unavailable)
}

/// Stops using the store when a node of another town refuses `client`.
pub(crate) async fn heed_refusals(portal: &Portal, client: &Client) -> ! {
    loop {
        leave_store(portal, &client.refusal_by_other_town().await);
    }
}

fn leave_store(portal: &Portal, cause: &str) {
    portal.store.set_claimed(false);
    portal.town.log.warn(format_args!(
        "the portal does not use --photos {} until its town {} is back: {cause}",
        portal.store.place, portal.town.id
    ));
}

/// Call it before each count, and each deletion that rests on records of `kind`.
pub(crate) async fn may_destroy(portal: &Portal, kind: &str) -> Result<ClusterStatus, Problem> {
    let status = ask(portal).await?;
    if status.unconfirmed_restore().is_some() {
        return Err(Problem::Busy);
    }
    // Hidden records and values look like erased ones.
    if !sees_all(&portal.city.caller().await?, kind) {
        portal.town.log.warn(format_args!(
            "the portal's role does not cover the kind {kind} in the district `city`, so it counts and deletes \
             nothing that depends on it: grant the role `portal` without a district, kind or label"
        ));
        return Err(Problem::Unavailable);
    }
    Ok(status)
}

/// Whether the caller reads all records of `kind` in the district `city`, with their personal values.
pub(crate) fn sees_all(caller: &Caller, kind: &str) -> bool {
    let includes = |names: &[String], name: &str| names.is_empty() || names.iter().any(|own| own == name);
    let covers = |scope: &AccessScope| {
        includes(&scope.districts, "districts/city") && includes(&scope.kinds, kind) && scope.labels.is_empty()
    };
    let has = |name| caller.permissions.iter().any(|it| it.permission == name && it.scopes.iter().any(covers));
    has("read") && has("read-personal")
}

/// Uses the store again when its town is back, and logs that a restore waits.
pub(crate) async fn watch(portal: &Portal) -> ! {
    let mut has_waited = false;
    loop {
        sleep(POLL_PAUSE).await;
        let Ok(status) = ask(portal).await else { continue };
        if !portal.store.is_claimed() {
            match Box::pin(claim_store(portal)).await {
                Ok(()) if portal.store.is_claimed() => log(format_args!("--photos {} is in use", portal.store.place)),
                Ok(()) => {}
                Err(refusal) => portal.town.log.warn(refusal),
            }
        }
        let restore = status.unconfirmed_restore();
        if let Some(restore) = restore
            && !has_waited
        {
            let mail = if restore.holds_orders { ", and sends no mail" } else { "" };
            log(format_args!(
                "warning: the cluster was restored: until `kvarter restore confirm`, the portal counts no vote, \
                 destroys no key and sweeps no photo{mail}"
            ));
        }
        has_waited = restore.is_some();
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ScopedPermission;

    use super::*;

    #[test]
    fn a_role_must_cover_every_report_of_the_city_with_its_personal_values() {
        let sees = |permissions: &[&str], scope: &AccessScope| {
            let scoped = |name: &&str| ScopedPermission { permission: (*name).into(), scopes: vec![scope.clone()] };
            sees_all(&Caller { permissions: permissions.iter().map(scoped).collect(), ..Caller::default() }, "report")
        };
        let both = ["read", "read-personal"];
        let within = |district: &str, kind: &str| AccessScope {
            districts: vec![format!("districts/{district}")],
            kinds: vec![kind.into()],
            ..AccessScope::default()
        };
        assert!(sees(&both, &AccessScope::default()));
        assert!(sees(&both, &within("city", "report")));
        assert!(!sees(&["read"], &AccessScope::default()));
        assert!(!sees(&both, &within("harbour", "report")));
        assert!(!sees(&both, &within("city", "idea")));
        assert!(!sees(&both, &AccessScope { labels: [("a".into(), "b".into())].into(), ..AccessScope::default() }));
    }

    #[test]
    fn only_files_of_rounds_have_a_fingerprint() {
        let fingerprint = "1f".repeat(16);
        assert_eq!(fingerprint_of(&portal_store::vote(&fingerprint, "json")), Some(&*fingerprint));
        assert_eq!(fingerprint_of("votes/.DS_Store"), None);
    }
}
