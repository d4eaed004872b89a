//! A shard that this node leads: its single writer, and the actors of its devices and services.
//!
//! Start at `state`, which is pure: requests become batches, batches become log entries, and answers wait for the
//! commit. [`ShardActor`] runs its actions. Requests enter only through [`Inbox`], which limits them: `admission`
//! refuses low criticality first, and `refusals` computes when to retry. `pace` decides when a batch closes, `slots`
//! decides which devices have an actor, `outbox` sends deliveries, and `time` is the clock. Deliberately not here:
//! decisions on requests ([`crate::Decider`]) and elections (the cluster).

mod actor;
mod admission;
mod confirm;
mod context;
mod defect;
mod delivery;
mod device_spans;
mod devices;
mod inbox;
mod outbox;
mod pace;
mod proposals;
mod refusals;
mod services;
mod slots;
mod state;
mod time;

pub(crate) use actor::{ShardActor, ShardMessage};
pub(crate) use admission::{Admission, Bounds as InboxBounds, RequestOrigin};
pub(crate) use confirm::{Confirmations, Unconfirmed};
pub(crate) use context::{NodeCounters, ShardContext};
pub use devices::CommandEnd;
pub(crate) use devices::CommandObserver;
pub(crate) use inbox::{Inbox, Refusal};
pub(crate) use pace::tick_period;
pub(crate) use proposals::Proposals;
pub use proposals::{ProposalEnd, ProposalOutcome};
pub(crate) use refusals::Refusals;
pub(crate) use state::{Answer, Work};
