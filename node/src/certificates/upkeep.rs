//! Maintains stored certificates: creates missing ones, and renews those that are due.

#[cfg(test)]
mod tests;

use anyhow::{bail, ensure};
use kvarter_conventions::time::DAY;
use kvarter_kit::log;

use super::{Authority, Holder, Identity, Moment, end, is_from_future, timestamp};

/// Without `--renew`, a new authority replaces a certificate only this long before its end, when its alarm is a week old.
const TAKEOVER_LEFT_S: u64 = 7 * DAY.as_secs();
const RECIPIENTS: &str = "every server and client, also those with tokens (`kvarter client list`)";

/// The role of the authority itself.
pub(crate) const AUTHORITY: &str = "authority";

/// Storage of certificates, each under the name of its role.
pub(crate) trait Store {
    /// Lets `write` detect that another process has written since `read`.
    type Version;

    async fn read(&self, role: &str) -> anyhow::Result<(Option<Identity>, Self::Version)>;
    async fn write(&self, role: &str, identity: &Identity, read: Self::Version) -> anyhow::Result<()>;
}

/// What is renewed before it is due.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct Renewal {
    /// Renew all certificates now, signed by the newest authority
    #[arg(long)]
    renew: bool,
    /// Create an authority with a new key, if the old key is lost or stolen; every client then needs the new ca.pem
    #[arg(long, conflicts_with = "renew")]
    renew_authority: bool,
    /// Stop trusting earlier authorities, and end the alarm about earlier copies of ca.pem
    #[arg(long, conflicts_with_all = ["renew", "renew_authority"])]
    retire_old_authority: bool,
}

/// Ensures that each of `holders`, by role, has a certificate that is not due for renewal, and the authorities to
/// trust. A refusal writes nothing.
pub(crate) async fn keep(
    store: &impl Store,
    holders: impl IntoIterator<Item = (String, Holder)>,
    renewal: Renewal,
    now: Moment,
) -> anyhow::Result<()> {
    let (held_authority, authority_version) = store.read(AUTHORITY).await?;
    let mut stored = Vec::new();
    for (role, holder) in holders {
        let (held, version) = store.read(&role).await?;
        stored.push((role, holder, held, version));
    }
    let any_held = stored.iter().find_map(|(_, _, held, _)| held.as_ref());
    let authority = next_authority(held_authority.clone(), any_held, renewal, now)?;
    warn_if_from_future(AUTHORITY, &authority.identity, "--renew-authority", now)?;

    let mut writes = Vec::new();
    if held_authority.as_ref() != Some(&authority.identity) {
        writes.push((AUTHORITY.to_owned(), authority.identity.clone(), authority_version));
    }
    let mut takeovers = Vec::new();
    for (role, holder, held, version) in stored {
        let identity = match &held {
            Some(held) if is_kept(&authority, &role, &holder, held, renewal, now)? => {
                Identity { trusted: authority.identity.trusted.clone(), ..held.clone() }
            }
            None if !renewal.renew && !authority.is_known(now)? => {
                bail!("{role} must wait for the new authority: add it ten minutes after --renew-authority")
            }
            _ => authority.issue(&holder, now)?,
        };
        warn_if_from_future(&role, &identity, "--renew", now)?;
        if !authority.has_issued(&identity)? {
            takeovers.push(takeover_time(&identity)?.max(now));
        }
        if held.as_ref() != Some(&identity) {
            writes.push((role, identity, version));
        }
    }
    for (role, identity, version) in writes {
        store.write(&role, &identity, version).await?;
    }
    if let Some(step) = next_step(&authority, takeovers.into_iter().min()) {
        log(step);
    }
    Ok(())
}

/// Fails if the authority with this `identity` cannot issue a first certificate for `holder`.
pub(crate) fn check_can_issue(identity: Identity, holder: &Holder, now: Moment) -> anyhow::Result<()> {
    let authority = Authority { identity };
    ensure!(authority.is_known(now)?, "it is too new: repeat this ten minutes after --renew-authority");
    authority.issue(holder, now).map(drop)
}

/// `issued` is any certificate that exists.
fn next_authority(
    held: Option<Identity>,
    issued: Option<&Identity>,
    renewal: Renewal,
    now: Moment,
) -> anyhow::Result<Authority> {
    let Some(identity) = held else {
        let mut authority = Authority::new(now)?;
        if let Some(issued) = issued {
            ensure!(
                renewal.renew_authority,
                "there are certificates, but their `{AUTHORITY}` is missing: copy it back. If it is lost, \
                 --renew-authority creates another, whose ca.pem must reach {RECIPIENTS}"
            );
            authority.identity.trusted += &issued.trusted;
        }
        return Ok(authority);
    };
    let mut authority = Authority { identity };
    if renewal.renew_authority {
        return authority.followed(now);
    }
    if renewal.retire_old_authority {
        authority.identity.trusted.clone_from(&authority.identity.certificate);
    }
    if authority.is_due(now)? { authority.extended(now) } else { Ok(authority) }
}

/// Whether `held` stays. Fails if the request would lock out those who do not have the new authority yet.
fn is_kept(
    authority: &Authority,
    role: &str,
    holder: &Holder,
    held: &Identity,
    renewal: Renewal,
    now: Moment,
) -> anyhow::Result<bool> {
    if renewal.renew {
        return Ok(false);
    }
    if authority.has_issued(held)? {
        return authority.vouches(held, holder, now);
    }
    ensure!(
        authority.has_predecessors() && holder.has_hosts_of(held)?,
        "{role} still has a certificate of another authority: give the new ca.pem to {RECIPIENTS}, and run this with \
         --renew first"
    );
    Ok(!authority.is_known(now)? || now < takeover_time(held)?)
}

fn takeover_time(held: &Identity) -> anyhow::Result<Moment> {
    Ok(end(&held.certificate)?.saturating_sub(TAKEOVER_LEFT_S))
}

/// Who must get what by when. From `takeover` on, certificates of an earlier authority are replaced.
fn next_step(authority: &Authority, takeover: Option<Moment>) -> Option<String> {
    if let Some(takeover) = takeover.map(timestamp) {
        return Some(format!(
            "warning: there is a new authority. Give the new ca.pem to {RECIPIENTS}. Then run this with --renew, which \
             locks out all that have the old file. From {takeover} on, a run without that option does the same"
        ));
    }
    if authority.has_predecessors() {
        return Some(format!(
            "warning: these certificates work only once the new ca.pem has reached {RECIPIENTS}. When all new \
             certificates are in use, run this with --retire-old-authority"
        ));
    }
    let end = authority.end_of_earlier_copies()?;
    Some(format!(
        "the authority is extended, and earlier copies of ca.pem work until {end}. By then, give the new one to \
         {RECIPIENTS}, and run this with --retire-old-authority"
    ))
}

/// It is not replaced unasked, since the wrong clock may be the present one.
fn warn_if_from_future(role: &str, identity: &Identity, option: &str, now: Moment) -> anyhow::Result<()> {
    if is_from_future(&identity.certificate, now)? {
        log(format_args!(
            "warning: the certificate of {role} is not valid yet: if this machine's clock is right, run this with {option}"
        ));
    }
    Ok(())
}
