//! What the roles of a client allow, and when it runs with more rights than it needs.

use kvarter_api::v1::{AccessScope, Caller};
use kvarter_api::{ApiError, Client};

use crate::log;

/// Whether the caller's roles hide some twins.
pub async fn has_scope(client: &Client) -> Result<bool, ApiError> {
    Ok(!holds_everywhere(&client.caller().await?, "read"))
}

/// Whether the caller has the permission of this name for the whole city.
pub fn holds_everywhere(caller: &Caller, permission: &str) -> bool {
    let held = caller.permissions.iter().filter(|held| held.permission == permission);
    held.flat_map(|held| &held.scopes).any(|scope| *scope == AccessScope::default())
}

/// Logs a warning if `client` is an admin. `program` is such as `a connector`, and `role` is the one that it needs.
pub async fn warn_of_admin(client: &Client, program: &str, role: &str) {
    // An error also shows in the program's own calls.
    let Ok(caller) = client.caller().await else { return };
    if caller.bindings.iter().any(|binding| binding.role == "admin") {
        let subject = caller.subject;
        log(format_args!(
            "warning: {subject} is an admin, and {program} needs only the role `{role}`; see `kvarter client add --help`"
        ));
    }
}
