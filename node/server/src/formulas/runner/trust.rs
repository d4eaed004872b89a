//! Checks the inputs of the results that steer, as a schedule would check them.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::formula::Input;
use kvarter_actors::is_trusted_by_schedules;
use kvarter_control::Time;
use kvarter_formulas::DeviceIndex;

use super::Runner;

impl Runner<'_> {
    /// The devices on whose results a schedule acts, although it would not trust one of their inputs, or cannot read it.
    pub(super) async fn distrusted_subjects(&self, now_us: i64) -> BTreeSet<DeviceIndex> {
        let evaluation = self.follower.evaluation();
        let directory = evaluation.directory();
        let catalog = self.source.city.catalog().borrow().clone();
        let mut distrusted = BTreeSet::new();
        for subject in self.follower.steering_subjects() {
            let inputs = evaluation.inputs(subject);
            let names = inputs.iter().map(|(device, _)| directory.device(*device).name().to_owned());
            let mut twins = BTreeMap::new();
            for (shard, names) in self.source.city.names_by_shard(names.collect::<BTreeSet<_>>()) {
                match self.source.read(shard, &names).await {
                    Ok(read) => twins.extend(read.into_iter().map(|twin| (twin.id, twin))),
                    Err(error) => tracing::info!(
                        formula = self.name(),
                        error = error.message(),
                        "a formula distrusts inputs that it cannot read"
                    ),
                }
            }
            let is_trusted = |(device, input): &(DeviceIndex, &Input)| {
                let found = twins.get(&directory.device(*device).life.id).zip(catalog.kind(&input.kind));
                found.is_some_and(|(twin, kind)| {
                    is_trusted_by_schedules(twin, kind, input.attribute.number, Time(now_us))
                })
            };
            distrusted.extend((!inputs.iter().all(is_trusted)).then_some(subject));
        }
        distrusted
    }
}
