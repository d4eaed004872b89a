//! Sets up the OpenID Connect provider, and complains while its settings let nobody log in. Such settings do not stop
//! the node, so that login links keep working.

use std::time::Duration;

use kvarter_actors::alarm_text;
use kvarter_page::{Provider, ProviderError, SettingsCheck};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::config::Config;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A cause may quote the provider, and a node sends its complaints in every report to its peers.
const CAUSE_CHARS_MAX: usize = 300;

/// Returns the provider, if the node has one and serves a page, and the present complaint about its settings.
pub(crate) fn start(
    config: &Config,
    tasks: &mut JoinSet<()>,
) -> (Option<Result<Provider, ProviderError>>, watch::Receiver<Option<String>>) {
    let (complaint, complaint_seen) = watch::channel(None);
    if config.oidc.issuer.is_empty() || config.page.listen.is_empty() {
        return (None, complaint_seen);
    }
    let provider = Provider::new(config.oidc.clone());
    let provider = provider.inspect_err(|error| tracing::error!(%error, "nobody can log in at the identity provider"));
    tasks.spawn(follow(SettingsCheck::of(&provider), complaint));
    (Some(provider), complaint_seen)
}

/// This is a task of its own, so that a file that hangs delays no other complaint.
async fn follow(check: SettingsCheck, complaint: watch::Sender<Option<String>>) {
    loop {
        let fault = check.fault().await;
        complaint.send_replace(fault.as_ref().map(complaint_about));
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

fn complaint_about(fault: &ProviderError) -> String {
    let cause: String = fault.to_string().chars().filter(|sign| !sign.is_control()).take(CAUSE_CHARS_MAX).collect();
    alarm_text::oidc_unusable(cause)
}

#[cfg(test)]
mod tests {
    use kvarter_records::sentences::complaint_code;

    use super::*;

    #[tokio::test]
    async fn unusable_settings_become_a_complaint_that_names_their_key() {
        let provider = Err(ProviderError::Setting { key: "ca", reason: "it is missing".to_owned() });
        let (complaint, mut seen) = watch::channel(None);
        let mut tasks = JoinSet::new();
        tasks.spawn(follow(SettingsCheck::of(&provider), complaint));
        seen.changed().await.unwrap();
        let complaint = seen.borrow().clone().unwrap();
        assert!(complaint.ends_with("`oidc.ca` cannot be used: it is missing"), "{complaint}");
        assert_eq!(complaint_code(&complaint), "oidc_unusable");
    }
}
