//! What the town already knows near a place: open reports, and faults that devices have reported themselves.

use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::Point;
use kvarter_records::Record;
use kvarter_records::kinds::{self, alarm};
use maud::{Html, html};

use super::catalog::Catalog;
use super::record::Report;
use super::{place, progress};
use crate::{Listed, Visit, text};

/// The citizen decides what is a duplicate: most reports this near to each other are about different things.
const SHOWN: usize = 5;
const RADIUS_M: f64 = 250.0;

/// An active alarm of a device. Its description is for staff, and is left out.
pub(super) struct Fault {
    pub(super) kind: String,
    pub(super) rule: String,
    device: String,
    place: Point,
    since: Timestamp,
}

impl Listed for Fault {
    type Kind = kinds::Alarm;
    const REFRESH: Duration = Duration::from_secs(15);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        if !record.is(alarm::STATUS, alarm::Status::Active) {
            return None;
        }
        Some(Self {
            kind: record.device.as_ref()?.labels.get("about_kind")?.clone(),
            rule: record.text(alarm::RULE).to_owned(),
            device: record.text(alarm::ALERT_SOURCE).to_owned(),
            place: record.place()?,
            since: record.time(alarm::RAISED_AT)?,
        })
    }
}

pub(super) struct Known<'a> {
    pub(super) place: Point,
    distance_m: f64,
    source: Source<'a>,
}

enum Source<'a> {
    Report(&'a Report),
    Fault(&'a Fault),
}

/// The nearest first. A fault is left out if its device has a report, or another fault.
pub(super) fn nearest<'a>(
    here: Point,
    category: &str,
    reports: &'a [Report],
    faults: impl Iterator<Item = &'a Fault>,
) -> Vec<Known<'a>> {
    let near = |place: Point, source| {
        let distance_m = here.distance_m(place);
        (distance_m <= RADIUS_M).then_some(Known { place, distance_m, source })
    };
    let open = reports.iter().filter(|report| report.category == category && report.is_open() && !report.is_duplicate);
    let mut known: Vec<_> = open.filter_map(|report| near(report.place?, Source::Report(report))).collect();
    for fault in faults.filter_map(|fault| near(fault.place, Source::Fault(fault))) {
        if known.iter().all(|other| other.device() != fault.device()) {
            known.push(fault);
        }
    }
    known.sort_by(|one, other| one.distance_m.total_cmp(&other.distance_m));
    known.truncate(SHOWN);
    known
}

impl Known<'_> {
    fn device(&self) -> &str {
        match self.source {
            Source::Report(report) => &report.device,
            Source::Fault(fault) => &fault.device,
        }
    }

    /// `number` is that of its mark on the map.
    pub(super) fn card(&self, visit: &Visit, catalog: &Catalog, category: &str, number: usize) -> Html {
        let (title, link) = match self.source {
            Source::Report(report) => (None, report.path()),
            // A report at the device's own place is attached to it.
            Source::Fault(fault) => {
                (catalog.fault(&fault.kind, &fault.rule), place::details_path(category, fault.place))
            }
        };
        let title = title.unwrap_or_else(|| catalog.title(category).to_owned());
        let heading = format!("known-{number}");
        html! {
            div.card {
                h3.fact id=(heading) {
                    span.number { (number) }
                    (text!(visit, "portal-known-title", title = title, distance = self.distance_m.round()))
                }
                @match self.source {
                    Source::Report(report) => {
                        @if !report.public.description.is_empty() { p.excerpt { (report.public.description) } }
                        (progress::summary(visit, catalog, report))
                    }
                    Source::Fault(fault) => p.quiet { (progress::reported_by_device(visit, category, fault.since)) },
                }
                a.button.primary href=(link) aria-describedby=(heading) {
                    (text!(visit, "portal-known-follow"))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(north_m: f64) -> Point {
        Point::from_degrees(56.0 + north_m / 111_195.0, 10.0).unwrap()
    }

    fn report(north_m: f64) -> Report {
        Report { category: "lamp".into(), place: Some(at(north_m)), ..Report::default() }
    }

    fn distances(reports: &[Report], faults: &[Fault]) -> Vec<f64> {
        nearest(at(0.0), "lamp", reports, faults.iter()).iter().map(|known| known.distance_m.round()).collect()
    }

    #[test]
    fn the_nearest_five_open_reports_of_the_category_within_250_m_are_shown() {
        assert_eq!(distances(&[60.0, 50.0, 40.0, 30.0, 20.0, 10.0].map(report), &[]), [10.0, 20.0, 30.0, 40.0, 50.0]);
        let closed = Report { status: "done".into(), ..report(1.0) };
        let bin = Report { category: "bin".into(), ..report(2.0) };
        let duplicate = Report { is_duplicate: true, ..report(3.0) };
        assert_eq!(distances(&[closed, bin, duplicate, report(249.0), report(251.0)], &[]), [249.0]);
    }

    #[test]
    fn a_device_is_shown_once() {
        let fault = |device: &str, north_m| Fault {
            kind: String::new(),
            rule: String::new(),
            device: device.into(),
            place: at(north_m),
            since: Timestamp::UNIX_EPOCH,
        };
        let reported = Report { device: "a/lamp-1".into(), ..report(12.0) };
        assert_eq!(
            distances(&[reported], &[fault("a/lamp-1", 10.0), fault("a/lamp-2", 5.0), fault("a/lamp-2", 5.0)]),
            [5.0, 12.0]
        );
    }
}
