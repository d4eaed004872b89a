//! Reads and writes the records of orders with the node's own rights. Shards do not let any API caller write them.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use kvarter_access::{ORDER_KIND, Target};
use kvarter_actors::message::{self, FailureReason};
use kvarter_actors::{CITY, City, Priority, ValueRef};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use prost::Message as _;
use tonic::{Code, Status};

use super::checkpoint::{Checkpoint, Queued};
use crate::api::call_context::own_context;
use crate::api::{ask, route, status};

const CHECKPOINT: &str = "checkpoint";

/// Maximum number of attempts to change a record when concurrent changes conflict.
const ATTEMPTS_MAX: u32 = 8;
/// Allowed staleness when listing active orders, so that the leader reads its own replica without asking another node.
const ACTIVE_STALENESS_MS: u32 = 1_000;

#[derive(Clone)]
pub(crate) struct Records(pub(crate) City);

pub(super) struct Record {
    pub(super) name: DeviceName,
    /// The device number of the twin that stores this order (a bulk command). Newer orders have higher numbers.
    pub(super) number: u32,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) checkpoint: Checkpoint,
    version: u64,
}

impl Record {
    pub(super) fn access_target(&self) -> Target<'_> {
        // Access to an order (a bulk command) is decided by its labels, which include the district of its devices. The
        // name of the twin that stores the order plays no role.
        Target { name: CITY, kind: ORDER_KIND, labels: &self.labels }
    }
}

impl Records {
    /// Whether this node leads the shard that stores orders (bulk commands).
    pub(super) fn is_led_here(&self) -> bool {
        route::led_shard(&self.0, CITY).is_some()
    }

    pub(super) async fn read(&self, name: &DeviceName) -> Result<Option<Record>, Status> {
        let Ok(shard) = route::shard_of(&self.0, CITY).await else { return Ok(None) };
        self.read_in(shard, name).await
    }

    async fn read_in(&self, shard: ShardId, name: &DeviceName) -> Result<Option<Record>, Status> {
        let read = message::ReadTwin { name: name.short(), consistency: None };
        match ask::ask(&self.0, shard, read, own_context()).await {
            Ok(read) => Ok(read.twin.and_then(|twin| self.decode(twin))),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    /// Returns all orders, oldest first.
    pub(super) async fn all(&self) -> Result<Vec<Record>, Status> {
        self.list(message::ListTwins::default()).await
    }

    /// Returns the orders that have not ended. The list may be up to a second old.
    pub(super) async fn active(&self) -> Result<Vec<Record>, Status> {
        let consistency = Some(message::Consistency { staleness_max_ms: ACTIVE_STALENESS_MS });
        self.list(message::ListTwins { skips_closed: true, consistency, ..Default::default() }).await
    }

    async fn list(&self, request: message::ListTwins) -> Result<Vec<Record>, Status> {
        let Ok(shard) = route::shard_of(&self.0, CITY).await else { return Ok(Vec::new()) };
        let request = message::ListTwins { kind: ORDER_KIND.to_owned(), ..request };
        let twins = ask::all_twins(&self.0, shard, request).await?;
        Ok(twins.into_iter().filter_map(|twin| self.decode(twin)).collect())
    }

    /// Creates an order's record and returns it. If a concurrent call created it first, returns that call's record.
    pub(super) async fn create(
        &self,
        name: &DeviceName,
        labels: BTreeMap<String, String>,
        checkpoint: &Checkpoint,
    ) -> Result<Record, Status> {
        let shard = self.shard().await?;
        let record = message::DeviceRegistration {
            name: name.short(),
            kind: ORDER_KIND.to_owned(),
            labels,
            title: Some(checkpoint.plan().title),
            properties: attributes(checkpoint).collect(),
            ..Default::default()
        };
        let registered = ask::ask(
            &self.0,
            shard,
            message::RegisterDevices { devices: vec![record], create_only: false, list: None },
            own_context(),
        )
        .await?;
        let outcome = registered.outcomes.first().ok_or_else(|| ask::unexpected(shard))?;
        if !outcome.error.is_empty() {
            return Err(status::limit(format!("the order cannot be stored: {}", outcome.error)));
        }
        // Read from `shard` directly. Storing the very first order may create the district `city`, and this node may
        // not know that district's shard yet.
        let stored = self.read_in(shard, name).await.map_err(|status| status::unknown(status.message()))?;
        stored.ok_or_else(|| status::unknown("the order was stored, but cannot be read"))
    }

    /// Stores the order's progress (`record.checkpoint`), unless the stored order has changed since it was read.
    /// Returns whether the progress was stored.
    pub(super) async fn replace(&self, record: &Record) -> Result<bool, Status> {
        let named = |(name, value)| message::NamedValue { name, value: Some(value), bound: 0 };
        let patch = message::PatchDesired {
            name: record.name.short(),
            set: attributes(&record.checkpoint).map(named).collect(),
            if_version: record.version,
            priority: Priority::Operator.to_message(),
            ..Default::default()
        };
        match ask::try_ask(&self.0, self.shard().await?, patch, own_context()).await {
            Ok(_) => Ok(true),
            Err(failure) if failure.reason() == FailureReason::Conflict => Ok(false),
            Err(failure) => Err(status::of_failure(&failure)),
        }
    }

    /// Applies `change` to the order's checkpoint and stores it. `change` runs again if a concurrent change was stored
    /// first.
    pub(super) async fn update(&self, mut record: Record, change: impl Fn(&mut Checkpoint)) -> Result<Record, Status> {
        for _ in 0..ATTEMPTS_MAX {
            change(&mut record.checkpoint);
            if self.replace(&record).await? {
                return Ok(record);
            }
            let current = self.read(&record.name).await?;
            record = current.ok_or_else(|| status::not_found("the order is no longer kept"))?;
        }
        Err(status::not_leader("the order changes all the time: try again"))
    }

    /// Returns the shards and names of queued devices, including retired ones.
    pub(super) async fn devices(&self, queued: &[Queued]) -> Result<Vec<(ShardId, DeviceName)>, Status> {
        let mut by_shard = BTreeMap::<ShardId, Vec<u32>>::new();
        for one in queued {
            by_shard.entry(ShardId(one.shard)).or_default().push(one.device);
        }
        let mut names = Vec::new();
        for (shard, devices) in by_shard {
            let listed =
                ask::ask(&self.0, shard, message::ListTwins { devices, ..Default::default() }, own_context()).await?;
            // Parsing cannot fail here, because a shard stores only well-formed device names.
            names
                .extend(listed.twins.iter().filter_map(|twin| Some((shard, DeviceName::from_short(&twin.name).ok()?))));
        }
        Ok(names)
    }

    async fn shard(&self) -> Result<ShardId, Status> {
        self.0.assign_district(CITY).await.map_err(|failure| status::of_failure(&failure))
    }

    /// Decodes the order (bulk command) that is stored in `twin`, or returns `None` if `twin` stores no order.
    ///
    /// Older releases let API callers write such twins, so an order could be forged. A value that a caller has written
    /// always names that caller as its `holder`, so only a value without a holder is trusted.
    fn decode(&self, twin: message::Twin) -> Option<Record> {
        let catalog = self.0.catalog().borrow().clone();
        let kind = catalog.kind(&twin.kind).filter(|kind| kind.name == ORDER_KIND)?;
        let attribute = kind.attribute_named(CHECKPOINT)?.number.to_message();
        let stored = twin.desired.iter().find(|value| {
            value.attribute == attribute && value.priority == Priority::Operator.to_message() && value.holder.is_empty()
        })?;
        let ValueRef::Text(text) = ValueRef::from_message(stored.value.as_ref()?)? else { return None };
        let checkpoint = Checkpoint::decode(&*STANDARD_NO_PAD.decode(text).ok()?).ok()?;
        let name = DeviceName::from_short(&twin.name).ok()?;
        Some(Record { name, number: twin.device, labels: twin.labels, checkpoint, version: twin.version })
    }
}

/// Returns the attributes of an order's record: the encoded checkpoint, and a summary for readers of the twin and its
/// history.
fn attributes(checkpoint: &Checkpoint) -> impl Iterator<Item = (String, message::Value)> + use<> {
    let order = &checkpoint.order;
    let status = order.state().as_str_name().trim_start_matches("ORDER_STATE_").to_lowercase();
    let succeeded = order.totals.unwrap_or_default().succeeded;
    let encoded = STANDARD_NO_PAD.encode(checkpoint.encode_to_vec());
    let values = [
        ("status", ValueRef::Text(&status)),
        ("selected", ValueRef::Integer(order.device_count.into())),
        ("succeeded", ValueRef::Integer(i64::try_from(succeeded).unwrap_or(i64::MAX))),
        (CHECKPOINT, ValueRef::Text(&encoded)),
    ];
    values.map(|(name, value)| (name.to_owned(), value.to_message())).into_iter()
}
