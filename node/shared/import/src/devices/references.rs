//! Finds the references of a list whose targets are neither in the list nor registered.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Device, Twin};
use kvarter_conventions::{district_of, short};

use super::hashes::Hashes;
use super::layout::Layout;
use crate::plan::BATCH_TWINS;
use crate::remark::{self, Remark};

pub(super) const ANY_KIND: &str = "any";
/// Further targets are only counted.
const WARNINGS_MAX: usize = 20;

#[derive(Default)]
pub(super) struct References<'l> {
    /// Each device of the list twice: with its kind, and with [`ANY_KIND`].
    listed: Hashes,
    /// By the target's full name and the attribute's.
    targets: BTreeMap<(String, &'l str), Uses<'l>>,
}

struct Uses<'l> {
    attribute: &'l Attribute,
    first_row: u64,
    count: u64,
}

impl<'l> References<'l> {
    pub(super) fn add(&mut self, row: u64, device: &Device, layout: &'l Layout) {
        self.listed.insert(&key(&device.name, &device.kind));
        self.listed.insert(&key(&device.name, ANY_KIND));
        for attribute in layout.kind.attributes.iter().filter(|attribute| !attribute.refers_to.is_empty()) {
            let Some(text) = device.properties.get(&attribute.name).and_then(|value| value.text()) else { continue };
            let district = district_of(&device.name).unwrap_or_default();
            let Ok(target) = DeviceName::from_reference(text, district).map(String::from) else { continue };
            if !self.is_listed(&target, attribute) {
                let uses = Uses { attribute, first_row: row, count: 0 };
                self.targets.entry((target, &attribute.name)).or_insert(uses).count += 1;
            }
        }
    }

    fn is_listed(&self, target: &str, attribute: &Attribute) -> bool {
        attribute.refers_to.iter().any(|kind| self.listed.contains(&key(target, kind)))
    }

    /// A sentence for each target that does not exist or has another kind. `twins` looks up full names.
    pub(super) async fn warnings(
        &self,
        twins: impl AsyncFn(Vec<String>) -> anyhow::Result<BTreeMap<String, Twin>>,
        row_word: &str,
    ) -> anyhow::Result<Vec<Remark>> {
        let open = self.targets.iter().filter(|((target, _), uses)| !self.is_listed(target, uses.attribute));
        let mut open: Vec<_> = open.map(|((target, _), uses)| (target, uses)).collect();
        open.sort_by_key(|(_, uses)| uses.first_row);
        let mut warnings = Vec::new();
        let mut more = 0;
        for batch in open.chunks(BATCH_TWINS) {
            let names: BTreeSet<_> = batch.iter().map(|(target, _)| *target).collect();
            let registered = twins(names.into_iter().cloned().collect()).await?;
            for (target, Uses { attribute, first_row, count }) in batch {
                let kind = registered.get(*target).and_then(|twin| twin.device.as_ref()).map(|device| &device.kind);
                let problem = match kind {
                    Some(kind) if attribute.refers_to.iter().any(|wanted| wanted == kind || wanted == ANY_KIND) => {
                        continue;
                    }
                    None if !self.listed.contains(&key(target, ANY_KIND)) => {
                        "neither registered nor in this file".to_owned()
                    }
                    _ => format!("no {}", attribute.refers_to.join(" or ")),
                };
                if warnings.len() == WARNINGS_MAX {
                    more += 1;
                    continue;
                }
                let others = if *count > 1 { format!(" and {} more", count - 1) } else { String::new() };
                let name = &attribute.name;
                let target = short(target);
                let english =
                    format!("{row_word} {first_row}{others}: {name} refers to `{target}`, which is {problem}");
                warnings.push(remark::no_target(first_row, target, english));
            }
        }
        if more > 0 {
            warnings.push(remark::more_targets(more));
        }
        Ok(warnings)
    }
}

fn key(name: &str, kind: &str) -> String {
    format!("{name} {kind}")
}
