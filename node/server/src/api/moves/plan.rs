//! Plans a move or a retirement: its effects, and the writes that update references and schedules. This module does no
//! I/O.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Rights, Target};
use kvarter_actors::message;
use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::{district_of_short, last_part};

use super::effects::Effects;
use super::schedules::Entry;
use super::survey::Survey;
use super::{bystanders, references, schedules};

/// A twin that is being moved or retired. All names have the form `{district}/{device}`.
#[derive(Clone, Copy)]
pub(super) struct Mover<'a> {
    /// The twin as it is stored now. It already has its new name if an earlier call has moved it.
    pub(super) twin: &'a message::Twin,
    pub(super) from: &'a str,
    /// The new name, or `None` if the twin is being retired.
    pub(super) to: Option<&'a str>,
}

impl Mover<'_> {
    pub(super) fn has_moved(&self) -> bool {
        self.twin.name != self.from
    }

    /// A twin that stays in its district is renamed in place: it gets only another name.
    pub(super) fn leaves_district(&self) -> bool {
        self.to.map(district_of_short) != Some(district_of_short(self.from))
    }
}

/// The inputs for planning a move.
pub(super) struct Situation<'a> {
    pub(super) survey: &'a Survey,
    /// The twins that are being moved or retired, by their old names.
    pub(super) movers: BTreeMap<&'a str, Mover<'a>>,
    /// The old names of the twins that have yet to move, by their new names, unless other twins have those.
    pub(super) arriving: BTreeMap<&'a str, &'a str>,
    pub(super) rights: &'a Rights,
}

impl Situation<'_> {
    /// Whether `name` is a present, former or future name of a twin.
    pub(super) fn is_taken(&self, name: &str) -> bool {
        self.survey.twins.contains_key(name) || self.survey.links.contains_key(name) || self.arriving.contains_key(name)
    }

    /// Returns the twin of the request that `name` refers to, which may be a former name of it.
    pub(super) fn mover_called(&self, name: &str) -> Option<&Mover<'_>> {
        self.movers.get(name).or_else(|| self.movers.get(self.survey.present_name(name)))
    }

    /// Returns the name that the twin with the present or former `name` has after the move, or `None` if it is being
    /// retired.
    pub(super) fn name_after<'n>(&'n self, name: &'n str) -> Option<&'n str> {
        self.mover_called(name).map_or(Some(self.survey.present_name(name)), |mover| mover.to)
    }

    /// Returns the names that the price twins of `district` have after the move.
    pub(super) fn prices_after(&self, district: &str) -> Vec<&str> {
        let prices = self.survey.of_kind(kinds::ElectricityPrice::NAME);
        let names = prices.filter_map(|price| self.name_after(&price.name));
        names.filter(|name| district_of_short(name) == district).collect()
    }
}

/// A new value for a label that refers to a twin.
#[derive(Debug)]
pub(super) struct Label {
    pub(super) twin: String,
    pub(super) key: String,
    pub(super) text: String,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) effects: Effects,
    /// Whether all twins are renamed in place. Their old names then stay valid, so nothing is written before they have
    /// their new ones.
    pub(super) is_in_place: bool,
    /// New values for attributes in which the moving twins themselves refer to other twins, keyed by each moving twin's
    /// old name.
    pub(super) properties: BTreeMap<String, BTreeMap<String, message::Value>>,
    /// Patches that update the references of other twins to the moving ones.
    pub(super) patches: Vec<message::PatchDesired>,
    /// Labels to write together with `patches`. Each is valid under both the old and the new name of its twin.
    pub(super) labels: Vec<Label>,
    /// Schedules to write before the first device moves, so that each device is selected under both its old and new
    /// name.
    pub(super) schedules_before: Vec<Entry>,
    /// Schedules to write after the last device has moved.
    pub(super) schedules_after: Vec<Entry>,
    /// The moving twins whose new names are written into other twins or into schedules before the move itself. These
    /// twins are moved before all others.
    pub(super) awaited: BTreeSet<String>,
    /// Patches that restore the old names in other twins' references if moves are refused. The next two fields do the
    /// same for labels and schedules. Each write is paired with the moving twins that caused the change, and is applied
    /// only if none of those has moved.
    pub(super) patches_undone: Vec<(Vec<String>, message::PatchDesired)>,
    pub(super) labels_undone: Vec<(Vec<String>, Label)>,
    pub(super) schedules_undone: Vec<(Vec<String>, Entry)>,
}

impl Plan {
    pub(super) fn of(survey: &Survey, movers: &[Mover<'_>], rights: &Rights) -> Self {
        let new_names = movers.iter().filter_map(|mover| Some((mover.to?, mover.from)));
        let arriving = new_names.filter(|(to, _)| !survey.twins.contains_key(*to)).collect();
        let movers = movers.iter().map(|mover| (mover.from, *mover)).collect();
        let situation = Situation { survey, movers, arriving, rights };
        let is_in_place = situation.movers.values().all(|mover| !mover.leaves_district());
        let mut plan = Self { is_in_place, ..Self::default() };
        references::plan(&situation, &mut plan);
        schedules::plan(&situation, &mut plan);
        bystanders::add(&situation, &mut plan.effects);
        plan
    }

    pub(super) fn has_writes(&self) -> bool {
        let has_references = !(self.properties.is_empty() && self.patches.is_empty() && self.labels.is_empty());
        has_references || !self.schedules_before.is_empty() || !self.schedules_after.is_empty()
    }
}

/// Returns how a twin or schedule in `district` refers to `name`: without the district if that is the same.
pub(super) fn relative<'n>(name: &'n str, district: &str) -> &'n str {
    if district_of_short(name) == district { last_part(name) } else { name }
}

pub(super) fn access_target<'t>(twin: &'t message::Twin, name: &'t str) -> Target<'t> {
    Target { name, kind: &twin.kind, labels: &twin.labels }
}
