//! Maintains stored certificates: creates missing ones, and renews those that are due.

use anyhow::bail;
use kvarter_kit::log;

use super::{Authority, Holder, Identity, Moment, is_from_future};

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
    /// Create a new authority now
    #[arg(long, conflicts_with = "renew")]
    renew_authority: bool,
}

/// Ensures that each of `holders`, by role, has a certificate that is not due for renewal, and the authorities to
/// trust.
pub(crate) async fn keep(
    store: &impl Store,
    holders: impl IntoIterator<Item = (String, Holder)>,
    renewal: Renewal,
    now: Moment,
) -> anyhow::Result<()> {
    let (held, version) = store.read(AUTHORITY).await?;
    let (authority, may_issue) = match &held {
        None => (Authority::new(now)?, true),
        Some(identity) => {
            let authority = Authority { identity: identity.clone() };
            if renewal.renew_authority || authority.is_due(now)? {
                (authority.followed(now)?, false)
            } else {
                let may_issue = renewal.renew || authority.is_known(now)?;
                (authority, may_issue)
            }
        }
    };
    warn_if_from_future(AUTHORITY, &authority.identity, "--renew-authority", now)?;
    if held.as_ref() != Some(&authority.identity) {
        store.write(AUTHORITY, &authority.identity, version).await?;
    }
    for (role, holder) in holders {
        let (held, version) = store.read(&role).await?;
        let identity = match &held {
            Some(held) if !may_issue || !renewal.renew && authority.vouches(held, &holder, now)? => {
                Identity { trusted: authority.identity.trusted.clone(), ..held.clone() }
            }
            None if !may_issue => bail!("{role} must wait for the new authority: call again in ten minutes"),
            _ => authority.issue(&holder, now)?,
        };
        warn_if_from_future(&role, &identity, "--renew", now)?;
        if held.as_ref() != Some(&identity) {
            store.write(&role, &identity, version).await?;
        }
    }
    Ok(())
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
