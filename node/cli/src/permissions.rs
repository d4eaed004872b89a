//! What the caller may do, for commands that would otherwise make many denied calls, which raise an alarm.
//!
//! It only saves calls: the nodes check each one.

use kvarter_access::{Permission, Role, Scope, Target};
use kvarter_api::v1::{AccessScope, Device, ErrorReason, ScopedPermission};
use kvarter_api::{ApiError, Client};
use kvarter_conventions::short;

pub(crate) struct Permissions(Vec<ScopedPermission>);

impl Permissions {
    pub(crate) async fn read(client: &Client) -> Result<Self, ApiError> {
        Ok(Self(client.caller().await?.permissions))
    }

    pub(crate) fn allows(&self, permission: Permission, target: Target<'_>) -> bool {
        let mut scopes =
            self.0.iter().filter(|held| held.permission == permission.name()).flat_map(|held| &held.scopes);
        scopes.any(|scope| scope_of(scope).contains(target))
    }

    /// Whether the permission holds for all twins of `kind`, in every district.
    pub(crate) fn allows_for_kind(&self, permission: Permission, kind: &str) -> bool {
        let mut scopes =
            self.0.iter().filter(|held| held.permission == permission.name()).flat_map(|held| &held.scopes);
        scopes.any(|scope| {
            let has_kind = scope.kinds.is_empty() || scope.kinds.iter().any(|own| own == kind);
            has_kind && scope.districts.is_empty() && scope.labels.is_empty()
        })
    }

    /// Fails as a node would.
    pub(crate) fn check(&self, permission: Permission, device: &Device) -> Result<(), ApiError> {
        let name = short(&device.name);
        if self.allows(permission, Target { name: &name, kind: &device.kind, labels: &device.labels }) {
            return Ok(());
        }
        let message = format!(
            "you lack the permission `{}` for `{name}`: that needs the role {}, with a scope that contains it",
            permission.name(),
            Role::names_for_kind(permission, &device.kind)
        );
        let (code, reason) = (tonic::Code::PermissionDenied, Some(ErrorReason::Forbidden));
        Err(ApiError::Rejected { code, reason, message, violations: Vec::new() })
    }
}

fn scope_of(scope: &AccessScope) -> Scope {
    let districts = scope.districts.iter().map(|district| short(district)).collect();
    Scope { districts, kinds: scope.kinds.clone(), labels: scope.labels.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_twins_in_a_scope_of_the_permission_pass() {
        let scopes = vec![AccessScope { districts: vec!["districts/quay".to_owned()], ..AccessScope::default() }];
        let permissions = Permissions(vec![ScopedPermission { permission: "steer".to_owned(), scopes }]);
        let lamp = |district: &str| Device { name: format!("districts/{district}/devices/lamp"), ..Device::default() };
        assert!(permissions.check(Permission::Steer, &lamp("quay")).is_ok());
        assert!(permissions.check(Permission::Configure, &lamp("quay")).is_err());
        assert!(!permissions.allows_for_kind(Permission::Steer, "lighting"));
        let refusal = permissions.check(Permission::Steer, &lamp("park")).unwrap_err();
        assert!(refusal.to_string().contains("`steer` for `park/lamp`"), "{refusal}");
    }
}
