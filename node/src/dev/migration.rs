//! Makes a development cluster from release 0.3.0 or earlier enforce roles, as a new one does.

use kvarter_access::{CERTIFICATES, Role};
use kvarter_api::v1::RevokeRoleRequest;
use kvarter_api::{ApiError, Client};

/// Revokes the role `admin` of all certificates, which would raise an alarm. Nobody loses access: the directory's only
/// client is an admin through the nodes' settings, and the key of its authority was not kept.
pub(super) async fn enforce_roles(client: &Client) -> Result<(), ApiError> {
    let status = client.cluster_status().await?;
    // After a rollback, the older program's settings would grant nobody a role.
    if status.open_to_certificates && !status.upgrade_held() {
        let request =
            RevokeRoleRequest { subject: CERTIFICATES.to_owned(), role: Role::ADMIN.to_owned(), ..Default::default() };
        client.revoke_role(request).await?;
    }
    Ok(())
}
