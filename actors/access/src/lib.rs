//! Who may do what: roles, bindings, credentials, and the rights that follow from them. Pure.
//!
//! Start at [`Policy::rights`], which turns an [`Identity`] into [`Rights`], and at [`Rights::allows`]. `bindings`,
//! `credentials` and `people` change a policy, and `restore` takes it back in time. Deliberately not here: how callers
//! prove who they are, where the policy is stored, and which permission a request needs.

mod authors;
mod bindings;
mod credentials;
mod makers;
mod people;
mod permission;
mod personal_devices;
mod policy;
mod restore;
mod rights;
mod role;
mod scope;
mod sessions;
mod subject;
#[cfg(test)]
mod tests;
mod vendor;

pub use authors::{AuthorError, LinkSort};
pub use bindings::{BINDINGS_MAX, SCOPE_VALUES_MAX};
pub use credentials::{CREDENTIALS_MAX, DIGEST_BYTES, credential_id};
pub use makers::with_linked_sessions;
pub use message::{Binding, Credential, Grant, Identity, Person, Policy, Proof, Rights, Scope};
pub use permission::Permission;
pub use policy::{ChangeError, Refusal};
pub use restore::LaterPolicy;
pub use role::Role;
pub use scope::{ORDER_KIND, Target, copied_label, is_about_devices};
pub use sessions::{Login, NewSession, PERSON_SESSIONS_MAX, SESSIONS_MAX, UNBOUND_GROUPS_MAX};
pub use subject::{CERTIFICATES, Subject, SubjectError};
pub use vendor::{VENDOR_HOLD_DEFAULT, VENDOR_HOLD_MAX};

#[allow(unreachable_pub, clippy::all, reason = "generated code")]
mod message {
    include!(concat!(env!("OUT_DIR"), "/kvarter.access.v1.rs"));
}
