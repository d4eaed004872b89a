//! The one rule for connections to other systems, such as identity providers, webhooks, mail servers and object stores.
//!
//! Start at [`Proxies`], which decides whether a connection goes through a proxy, and at [`Trust`], which decides whose
//! certificates are accepted. HTTP clients come from [`Proxies::client_builder`], object stores from [`open_store`],
//! and the sockets of other protocols from [`Route::connect`]. Each error names the setting that would help.
//!
//! Deliberately not here: connections to nodes and to field devices. Those are always direct, and the cluster trusts
//! only its own authority.

mod body;
mod error;
mod exceptions;
mod http_client;
mod http_time;
mod proxies;
mod refused_tunnel;
mod route;
mod safe_address;
mod store;
#[cfg(test)]
mod test_harness;
mod trust;

pub use body::{BodyError, read_body};
pub use error::ConnectionError;
pub use http_time::{http_time_s, retry_at_s};
pub use kvarter_conventions::plain_pem;
pub use kvarter_conventions::text::decode_file;
pub use proxies::Proxies;
pub use route::{Route, RouteConnector, Socket, handshake};
pub use safe_address::{is_loopback, is_safe_address};
pub use store::{StoreError, UnusableStore, delete_and_check, open_s3_pages, open_store};
pub use trust::{Trust, UnusablePem, provider};
