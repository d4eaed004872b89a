//! What the tests of several crates share: certificates, waiting for a condition, stub nodes, a collector and a database.
//!
//! It is only ever a dev-dependency. It knows no crate of the product, so that the tests of each can use it.

mod certificates;
mod collector;
mod postgres;
mod stub_nodes;
mod time;

pub use certificates::{Authority, Identity, use_ring};
pub use collector::Collector;
pub use opentelemetry_proto::tonic::trace::v1::Span as ReceivedSpan;
pub use postgres::Postgres;
pub use stub_nodes::{StubNodes, client_certificate};
pub use time::{FrozenTime, Observation, WAIT_MAX, eventually};
