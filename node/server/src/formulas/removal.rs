//! Clears up after a formula that was removed, or that has got another attribute number.

use kvarter_actors::formula::Formulas;
use kvarter_actors::message::{self, HistoryChangeCause, HistoryChanged, StoreResults};
use kvarter_actors::{AttributeNumber, Catalog, DeviceNumber, FormulaDocument};
use kvarter_cluster::ShardId;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::{DAY_US, EARLIEST_US};
use kvarter_formulas::Outbox;
use tonic::Status;

use super::FormulaSource;
use crate::api::call_context::own_context;
use crate::api::{ask, route, status};

impl FormulaSource {
    /// Withdraws the results in the feed, removes them from twins, and then removes the document. Safe to repeat.
    pub(super) async fn forget(&self, document: &FormulaDocument, documents_version: u64) -> Result<(), Status> {
        let mut retired = self.retired(&[document.kind.clone()].into()).await?;
        let catalog = self.city.catalog().borrow().clone();
        retired.retain(|life| withdraws(document, &life.to_absent_twin(), &catalog));
        for shard in route::shards(&self.city) {
            let is_here =
                |life: &&message::DeviceLife| self.city.shard_of(district_of_short(life.last_name())) == Some(shard);
            let absent: Vec<_> = retired.iter().filter(is_here).map(message::DeviceLife::to_absent_twin).collect();
            for request in self.clearing_requests(shard, document, &absent, &catalog).await? {
                ask::ask(&self.city, shard, StoreResults { documents_version, ..request }, own_context()).await?;
            }
        }
        let removal = vec![(Formulas::document_key(document), None)];
        let removed = self.city.cluster().put_documents(removal, Some(documents_version)).await;
        removed.map(drop).map_err(|error| status::of_meta_error(&error))
    }

    /// `absent` are the retired devices of `shard` whose results are withdrawn.
    async fn clearing_requests(
        &self,
        shard: ShardId,
        document: &FormulaDocument,
        absent: &[message::Twin],
        catalog: &Catalog,
    ) -> Result<Vec<StoreResults>, Status> {
        let numbers = [document.number, document.number + 1];
        let (mut devices, mut results) = (Vec::new(), Vec::new());
        let note = |twin: message::Twin| {
            let own = twin.reported.iter().filter(|reported| numbers.contains(&reported.attribute));
            devices.extend(withdraws(document, &twin, catalog).then_some(twin.device));
            results.extend(own.filter_map(|it| Some((twin.device, AttributeNumber::from_message(it.attribute)?))));
        };
        self.list(shard, &document.kind, note).await?;

        let mut requests = Vec::new();
        let has_count = results.iter().any(|(_, attribute)| attribute.to_message() == numbers[1]);
        let withdrawn = HistoryChanged {
            attributes: document.attribute_names()[..=usize::from(has_count)].to_vec(),
            first_us: EARLIEST_US,
            // The clock of a device may be ahead.
            last_us: self.now_us() + DAY_US,
            cause: HistoryChangeCause::Removed.into(),
            ..HistoryChanged::default()
        };
        let of_twins = devices
            .chunks(Outbox::RESULTS_PER_REQUEST)
            .map(|it| HistoryChanged { devices: it.to_vec(), ..withdrawn.clone() });
        let of_absent = absent
            .chunks(Outbox::ABSENT_PER_REQUEST)
            .map(|it| HistoryChanged { absent: it.to_vec(), ..withdrawn.clone() });
        requests.extend(of_twins.chain(of_absent).map(|it| StoreResults { changes: vec![it], ..Default::default() }));
        for results in results.chunks(Outbox::RESULTS_PER_REQUEST) {
            let mut readings = message::Readings::default();
            results
                .iter()
                .for_each(|(device, attribute)| readings.push_without_value(DeviceNumber(*device), *attribute, 0));
            let is_uncertain = vec![false; results.len()];
            requests.push(StoreResults { readings: Some(readings), is_uncertain, ..Default::default() });
        }
        Ok(requests)
    }
}

/// Whether the results that the removed `document` has given to `twin` are withdrawn. A formula that goes on keeps those of
/// the devices that it still selects.
fn withdraws(document: &FormulaDocument, twin: &message::Twin, catalog: &Catalog) -> bool {
    let selects = |document: &FormulaDocument| document.selects(twin.id, &twin.kind, &twin.name, &twin.labels);
    let successor = catalog.formulas().get(&document.name).filter(|_| document.is_continued);
    selects(document) && !successor.is_some_and(|successor| selects(&successor.document))
}
