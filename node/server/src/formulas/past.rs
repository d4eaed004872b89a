//! Answers history queries for the results of formulas, among those for stored attributes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use kvarter_actors::formula::{Formula, Term};
use kvarter_actors::{Attribute, Catalog};
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{EARLIEST_US, HOUR_US, to_micros};
use kvarter_formulas::{DeviceIndex, Evaluation};
use tonic::Status;

use super::inputs::SLICE_HOURS_MAX;
use super::points::PAGE_RESULTS;
use super::{FormulaSource, HistoryBuilder, Subjects};
use crate::history::{HistoryQuery, Past, with_summary};

/// The series of one batch have at most this many points together, which bounds its memory.
const BATCH_POINTS: usize = 500_000;
const BATCH_SERIES_MAX: usize = 512;

/// The result of a formula on one device.
struct Wanted {
    attribute: Attribute,
    /// Whether the caller may not read it.
    is_hidden: bool,
    /// `None`: it has no points.
    id: Option<u64>,
}

struct ComputedSeries {
    source: FormulaSource,
    catalog: Arc<Catalog>,
    query: HistoryQuery,
    waiting: VecDeque<Wanted>,
    ready: VecDeque<(HistoryBuilder, TwinHistory, String)>,
    evaluations: BTreeMap<String, Evaluation>,
}

impl FormulaSource {
    /// Like [`crate::history::History::read_many`], but also for the results of formulas. Those for which `may_read` is
    /// false, given the attribute and the device's name, have no points.
    pub(crate) fn read_many(
        &self,
        shard: ShardId,
        query: HistoryQuery,
        series: Vec<Past>,
        may_read: impl Fn(&Catalog, &Attribute, &str) -> bool,
    ) -> BoxStream<'static, Result<TwinHistory, Status>> {
        let catalog = self.city.catalog().borrow().clone();
        if catalog.formulas().is_empty() {
            return self.history.read_many(&self.city, shard, query, series);
        }
        let (mut order, mut stored, mut waiting) = (Vec::new(), Vec::new(), VecDeque::new());
        for past in series {
            let last = past.last();
            let attribute = catalog.kind(&last.kind).and_then(|kind| kind.attribute_named(&last.attribute));
            let computed = attribute.filter(|attribute| attribute.is_computed());
            order.push(computed.is_some());
            let Some(attribute) = computed else {
                stored.push(past);
                continue;
            };
            // A device that has moved has had members in its earlier districts, up to its last move.
            let reach = catalog.formulas().named(&attribute.formula).map(|it| it.program.reach()).unwrap_or_default();
            let is_after_moves = past.has_only_last_name(query.from_us.saturating_sub(to_micros(reach)));
            let names = if is_after_moves { std::slice::from_ref(last) } else { &past.names[..] };
            let is_hidden = !names.iter().all(|name| may_read(&catalog, attribute, &name.device));
            // No import has results of its own.
            let id =
                last.owner.and_then(|owner| owner.device_id()).filter(|_| !is_hidden && query.import_ids.is_empty());
            waiting.push_back(Wanted {
                attribute: attribute.clone(),
                is_hidden,
                id: id.map(|id| DeviceId::to_message(Some(id))),
            });
        }
        let stored = self.history.read_many(&self.city, shard, query.clone(), stored);
        let (ready, evaluations) = Default::default();
        let computed = ComputedSeries { source: self.clone(), catalog, query, waiting, ready, evaluations };
        let all = stream::try_unfold(
            (order.into_iter(), computed, stored),
            |(mut order, mut computed, mut stored)| async move {
                let next = match order.next() {
                    Some(true) => Box::pin(computed.next()).await?,
                    Some(false) => stored.try_next().await?,
                    None => None,
                };
                Ok::<_, Status>(next.map(|history| (history, (order, computed, stored))))
            },
        );
        all.boxed()
    }

    /// Adds the results of each of `subjects` to its builder, and returns what the inputs' histories remark.
    pub(crate) async fn build(
        &self,
        evaluation: &Evaluation,
        subjects: &[DeviceIndex],
        builders: &mut [&mut HistoryBuilder],
        is_linearizable: bool,
    ) -> Result<TwinHistory, Status> {
        let span = builders.first().map(|first| first.needed_span()).unwrap_or_default();
        let span = span.start.max(EARLIEST_US)..span.end.min(self.now_us() + 1);
        let mut slices = self.slices(evaluation, subjects, span, is_linearizable);
        if builders.first().is_some_and(|first| first.is_raw()) {
            slices = slices.for_page(PAGE_RESULTS);
        }
        while !builders.iter().all(|builder| builder.is_full())
            && let Some((slice, results)) = slices.next().await?
        {
            builders.iter_mut().zip(&results).for_each(|(builder, results)| builder.add(&slice, results));
        }
        Ok(slices.remarks)
    }
}

impl ComputedSeries {
    async fn next(&mut self) -> Result<Option<TwinHistory>, Status> {
        if self.ready.is_empty() {
            self.compute_batch().await?;
        }
        Ok(self.ready.pop_front().map(|(builder, remarks, device_id)| builder.finish(remarks, &device_id)))
    }

    async fn compute_batch(&mut self) -> Result<(), Status> {
        let count = self.batch_size();
        let names: BTreeSet<String> = self.waiting.iter().take(count).map(|it| it.attribute.formula.clone()).collect();
        for name in &names {
            self.load(name).await?;
        }
        let batch: Vec<Wanted> = self.waiting.drain(..count).collect();
        let begin = |wanted: &Wanted| {
            let builder = HistoryBuilder::new(
                self.evaluations[&wanted.attribute.formula].formula(),
                &wanted.attribute,
                &self.query,
            );
            (builder, TwinHistory::default(), DeviceId::to_public(wanted.id.unwrap_or_default()))
        };
        let mut ready: VecDeque<_> = batch.iter().map(begin).collect();
        for name in &names {
            let evaluation = &self.evaluations[name];
            let own = batch.iter().zip(&mut ready).filter(|(wanted, _)| wanted.attribute.formula == *name);
            let known =
                own.filter_map(|(wanted, (builder, ..))| Some((evaluation.directory().with_id(wanted.id?)?, builder)));
            let (subjects, mut builders): (Vec<_>, Vec<_>) = known.unzip();
            let remarks = self.source.build(evaluation, &subjects, &mut builders, self.query.is_linearizable).await?;
            for (wanted, (_, own, _)) in batch.iter().zip(&mut ready).filter(|(it, _)| it.attribute.formula == *name) {
                *own = TwinHistory { attribute: Some(with_summary(&wanted.attribute)), ..remarks.clone() };
                own.retention_days = own.retention_days.max(self.source.history.days());
                own.warnings.extend(
                    wanted.is_hidden.then(|| format!("results are left out: you may not read all inputs of `{name}`")),
                );
            }
        }
        self.ready = ready;
        Ok(())
    }

    fn batch_size(&self) -> usize {
        let HistoryQuery { is_raw, points_max, ref borders_us, from_us, until_us, .. } = self.query;
        let mut points = if is_raw { PAGE_RESULTS } else { borders_us.len().max(points_max as usize).max(1) };
        let is_common = |term: &Term| matches!(term, Term::Total(total) if total.reference.is_none());
        let first = self.waiting.front().and_then(|first| self.catalog.formulas().named(&first.attribute.formula));
        // Each slice of time reads a file of imported years again, so a batch should have few enough devices for one slice.
        // A total that is the same for all devices would be computed again for each batch instead.
        if first.is_some_and(|formula| !formula.program.has(is_common)) {
            let hours = usize::try_from(until_us.saturating_sub(from_us) / HOUR_US).unwrap_or(0);
            points = points.max(hours.min(SLICE_HOURS_MAX));
        }
        (BATCH_POINTS / points).clamp(1, BATCH_SERIES_MAX).min(self.waiting.len())
    }

    /// Reads the devices of the formula `name` once for all batches.
    async fn load(&mut self, name: &str) -> Result<(), Status> {
        if !self.evaluations.contains_key(name) {
            let formula: Arc<Formula> = Arc::clone(self.catalog.formulas().named(name).expect("it has an attribute"));
            let ids =
                self.waiting.iter().filter(|wanted| wanted.attribute.formula == name).filter_map(|wanted| wanted.id);
            let directory =
                self.source.load(formula, Arc::clone(&self.catalog), Subjects::WithIds(ids.collect())).await?;
            self.evaluations.insert(name.to_owned(), Evaluation::new(directory));
        }
        Ok(())
    }
}
