//! Says when a program runs with more rights than it needs.

use kvarter_api::Client;

use crate::log;

/// Logs a warning if `client` is an admin. `program` is such as `a connector`, and `role` is the one that it needs.
pub async fn warn_of_admin(client: &Client, program: &str, role: &str) {
    // Nodes from before there were roles do not know this call. Other errors show in the program's own calls.
    let Ok(caller) = client.caller().await else { return };
    if caller.bindings.iter().any(|binding| binding.role == "admin") {
        let subject = caller.subject;
        log(format_args!(
            "warning: {subject} is an admin, and {program} needs only the role `{role}`; see `kvarter client add --help`"
        ));
    }
}
