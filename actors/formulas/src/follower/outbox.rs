//! Packs results, and the announcements of changed ones, into requests to shards.

use std::collections::BTreeMap;

use kvarter_actors::message::{self, HistoryChanged};
use kvarter_actors::{DeviceNumber, ValueRef, ValueType};
use kvarter_conventions::district_of_short;

use super::Job;
use crate::directory::Directory;
use crate::sample::{ResultQuality, Sample};

#[derive(Default)]
pub struct Outbox {
    by_shard: BTreeMap<u32, Vec<Parcel>>,
    /// The announcements for devices without a twin, by their last district.
    by_district: BTreeMap<String, Vec<Parcel>>,
}

/// One request, and the jobs that it completes, each with its result.
#[derive(Default)]
pub struct Parcel {
    pub request: message::StoreResults,
    pub results: Vec<(Job, Option<Sample>)>,
}

impl Outbox {
    /// A request of this size takes a shard's leader a few milliseconds.
    pub const RESULTS_PER_REQUEST: usize = 10_000;
    /// A device without a twin is announced with all its names and labels.
    pub const ABSENT_PER_REQUEST: usize = 200;

    pub(super) fn put(
        &mut self,
        directory: &Directory,
        job: &Job,
        result: Option<Sample>,
        changed: Option<HistoryChanged>,
    ) {
        let formula = &directory.formula;
        let device = directory.device(job.subject);
        let Some(address) = device.address else {
            let Some(changed) = changed else { return };
            let parcels = self.by_district.entry(district_of_short(device.name()).to_owned()).or_default();
            let Parcel { request, results } = with_room(parcels, Self::ABSENT_PER_REQUEST);
            request.changes.push(HistoryChanged { absent: vec![device.life.to_absent_twin()], ..changed });
            return results.push((job.clone(), None));
        };
        let is_uncertain = result.is_some_and(|it| it.quality != ResultQuality::Good);
        let essence = |sample: Sample| (sample.time_us, sample.value, sample.quality == ResultQuality::Good);
        let stored_missing = formula.missing.as_ref().and_then(|it| device.value(it.number)).map_or(0.0, |it| it.value);
        let is_stored = device.value(formula.attribute.number).map(essence) == result.map(essence)
            && stored_missing == result.map_or(0.0, |it| it.missing.into());
        if is_stored && changed.is_none() {
            return;
        }
        let Parcel { request, results } =
            with_room(self.by_shard.entry(address.shard).or_default(), Self::RESULTS_PER_REQUEST);
        results.push((job.clone(), result));
        if let Some(changed) = changed {
            // The devices of a file mostly have the same span, and then share one fact.
            let key = |it: &HistoryChanged| (it.first_us, it.last_us, it.cause, it.is_imported);
            match request.changes.last_mut().filter(|last| key(last) == key(&changed)) {
                Some(last) => last.devices.push(address.number),
                None => request.changes.push(HistoryChanged { devices: vec![address.number], ..changed }),
            }
        }
        if is_stored {
            return;
        }
        let value = result.map(|it| match formula.attribute.value_type {
            ValueType::Boolean => ValueRef::Boolean(it.value != 0.0),
            _ => ValueRef::Number(it.value),
        });
        let missing =
            formula.missing.iter().map(|it| (it, result.map(|it| ValueRef::Integer(it.missing.into())), false));
        let time_us = result.map_or(0, |it| it.time_us);
        let readings =
            request.readings.get_or_insert_with(|| message::Readings { base_us: time_us, ..Default::default() });
        for (attribute, value, is_uncertain) in [(&formula.attribute, value, is_uncertain)].into_iter().chain(missing) {
            match value {
                Some(value) => readings.push(DeviceNumber(address.number), attribute.number, time_us, value),
                None => readings.push_without_value(DeviceNumber(address.number), attribute.number, time_us),
            }
            request.is_uncertain.push(is_uncertain);
        }
    }

    /// The requests with their shards.
    pub fn into_parcels(self, shard_of: impl Fn(&str) -> Option<u32>) -> impl Iterator<Item = (u32, Parcel)> {
        let of_districts =
            self.by_district.into_iter().filter_map(move |(name, parcels)| Some((shard_of(&name)?, parcels)));
        let all = self.by_shard.into_iter().chain(of_districts);
        all.flat_map(|(shard, parcels)| parcels.into_iter().map(move |parcel| (shard, parcel)))
    }
}

/// The last of `parcels`, or a new one if that has `jobs_max` jobs.
fn with_room(parcels: &mut Vec<Parcel>, jobs_max: usize) -> &mut Parcel {
    if parcels.last().is_none_or(|last| last.results.len() == jobs_max) {
        parcels.push(Parcel::default());
    }
    parcels.last_mut().expect("there is one now")
}
