//! Finds settings that let nobody log in, without calling the provider. Start at [`SettingsCheck::of`].
//!
//! A refused client does not count. Some providers answer a wrong code in the same way, and anybody can send one.

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;

use super::{Provider, ProviderError, read_client_secret};

/// The fault in the settings that a provider has met when it was set up, or at its last discovery.
pub(super) type KnownFault = Arc<Mutex<Option<ProviderError>>>;

/// Checks the settings of a [`Provider`] that is in use elsewhere.
pub struct SettingsCheck {
    known_fault: KnownFault,
    secret_file: PathBuf,
}

impl SettingsCheck {
    /// `provider` is the result of [`Provider::new`].
    pub fn of(provider: &Result<Provider, ProviderError>) -> Self {
        match provider {
            Ok(provider) => Self {
                known_fault: Arc::clone(&provider.known_fault),
                secret_file: provider.config.client_secret_file.clone(),
            },
            Err(error) => Self { known_fault: Arc::new(Mutex::new(Some(error.clone()))), secret_file: PathBuf::new() },
        }
    }

    /// Why nobody can log in now. The secret is read each time, as it is for each login.
    pub async fn fault(&self) -> Option<ProviderError> {
        let unreadable = read_client_secret(self.secret_file.clone()).await.err();
        unreadable.or_else(|| self.known_fault.lock().clone())
    }
}
