//! Deliveries that people order: most from a few shops, to anywhere in the town. All numbers are assumed.
use std::ops::Range;

use jiff::Timestamp;
use kvarter_api::v1::{self, value::Kind};
use kvarter_routing::{Action, Stop};

use crate::causes::Causes;
use crate::city::plan::Plan;
use crate::device::Place;
use crate::draw::{Draw, Subject};
use crate::record::Record;

/// Local hours.
const ORDERING: Range<f64> = 6.0..20.0;
/// For each van and hour, when the usual number of people is out.
const JOBS: f64 = 1.8;
const FROM_SHOPS: f64 = 0.7;
const SHOPS: u32 = 5;
/// People order nothing while so many jobs for each van are not delivered.
const OPEN_MAX: usize = 20;

#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    /// `{district}/{record}`
    pub name: String,
    pub from: Place,
    pub to: Place,
    /// Seconds since 1970.
    pub ready_s: i64,
    pub due_s: i64,
    /// Index of the vehicle that has the goods.
    pub carrier: Option<usize>,
    volume: f64,
    is_published: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Jobs {
    /// Not delivered yet.
    pub(crate) open: Vec<Job>,
}

impl Jobs {
    /// Adds the jobs of a minute; returns how many people wanted.
    pub(super) fn order(&mut self, plan: &Plan, vans: usize, at: Timestamp, causes: &Causes) -> u32 {
        let mut draw = Draw::new(plan.seed, Subject::Job, 0, at.as_second());
        let mut wanted = 0;
        let is_open = plan.is_live || ORDERING.contains(&causes.local.hour);
        let people = if plan.is_live { causes.people.max(1.0) } else { causes.people };
        for number in (0..vans).filter(|_| is_open) {
            if !draw.chance(JOBS * people / 60.0) {
                continue;
            }
            wanted += 1;
            let shop = Draw::new(plan.seed, Subject::Job, 1 + draw.below(SHOPS), 0).share();
            let from = plan.street_point(if draw.chance(FROM_SHOPS) { shop } else { draw.share() });
            let ready_s = at.as_second() + i64::from(draw.below(15 * 60));
            let name = format!("{}-{}/job-{}-{number}", plan.name(), draw.below(plan.districts()), at.as_second() / 60);
            let (to, due_s) = (plan.street_point(draw.share()), ready_s + i64::from(45 * 60 + draw.below(60 * 60)));
            let volume = draw.between(20.0, 600.0).round();
            if self.open.len() < OPEN_MAX * vans {
                self.open.push(Job { name, from, to, ready_s, due_s, carrier: None, volume, is_published: false });
            }
        }
        wanted
    }

    /// Whether the stop has delivered goods in time; `None` if it is for none of these jobs.
    pub(super) fn serve(&mut self, stop: &Stop, vehicle: usize, at: Timestamp) -> Option<bool> {
        let index = self.open.iter().position(|job| job.name == stop.subject)?;
        if stop.action == Action::PickUp {
            self.open[index].carrier.get_or_insert(vehicle);
            return Some(false);
        }
        let job = self.open.remove(index);
        Some(job.carrier == Some(vehicle) && at.as_second() <= job.due_s)
    }

    /// The jobs that were ordered since the last call.
    pub(crate) fn take_records(&mut self) -> Vec<Record> {
        let record = |job: &mut Job| {
            job.is_published = true;
            let content = vec![
                ("destination", v1::Value { kind: Some(Kind::Point(job.to.into())) }),
                ("readyAt", job.ready_s.into()),
                ("dueAt", job.due_s.into()),
                ("volume", job.volume.into()),
            ];
            let name = format!("districts/{}", job.name.replace('/', "/devices/"));
            Record { name, kind: "job", title: None, place: Some(job.from), content }
        };
        self.open.iter_mut().filter(|job| !job.is_published).map(record).collect()
    }
}
