//! Filters the twins of a list by attributes, area, desired values, labels, references and words.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{Point, district_of_short};

use super::search::Search;
use crate::message::{self, twin_filter::Area};
use crate::twins::state::DesiredValue;
use crate::{AttributeNumber, Catalog, Kind, TwinRef};
use kvarter_control::ValueRef;

pub(super) struct Filter<'f> {
    filter: &'f message::TwinFilter,
    catalog: &'f Catalog,
    search: Search,
    sensor_keys: BTreeSet<&'f str>,
    points: BTreeSet<u64>,
}

impl<'f> Filter<'f> {
    pub(super) fn new(filter: &'f message::TwinFilter, catalog: &'f Catalog) -> Self {
        Self {
            filter,
            catalog,
            search: Search::new(&filter.search),
            sensor_keys: filter.sensor_keys.iter().map(String::as_str).collect(),
            points: filter.points.iter().copied().collect(),
        }
    }

    /// Whether `twin` passes the filter. An attribute for which `is_visible` is false is treated as having no value.
    pub(super) fn matches(&self, twin: TwinRef<'_>, is_visible: impl Fn(AttributeNumber) -> bool) -> bool {
        let message::TwinFilter {
            area,
            labels,
            held,
            r#where,
            former_district,
            district,
            district_us,
            refers_to,
            route_gateway,
            sensor_id_within_s,
            sensor_key,
            out_of_service,
            outranked_schedule,
            connector,
            addresses,
            search: _,
            sensor_keys: _,
            points: _,
        } = self.filter;
        // These conditions are checked first as a fast path, since connectors use them often.
        let is_outdated = *sensor_id_within_s > 0 && !has_sensor_id_within(twin, *sensor_id_within_s);
        if is_outdated || addresses.as_ref().is_some_and(|addresses| !addresses.selects(twin)) {
            return false;
        }
        let binding = twin.binding();
        if !connector.is_empty() && !binding.is_some_and(|binding| binding.concerns(connector)) {
            return false;
        }
        let has_point = |binding: &message::ConnectorBinding| binding.points.iter().any(|it| self.points.contains(it));
        let is_wanted = |id: &str| self.sensor_keys.contains(&*kvarter_conventions::sensor_key(id));
        let is_sender = |binding: &message::ConnectorBinding| !binding.has_tag() && is_wanted(&binding.address);
        let has_sensor = || is_wanted(twin.sensor_id()) || binding.is_some_and(is_sender);
        let kind = self.catalog.kind(twin.kind()).map(AsRef::as_ref);
        let meets = |condition: &message::AttributeCondition| {
            let attribute = kind.and_then(|kind| kind.attribute_named(&condition.attribute));
            let value = attribute.filter(|attribute| is_visible(attribute.number)).and_then(|it| twin.value(it));
            value.is_some_and(|value| holds(value.as_ref(), condition))
        };
        let refers = |kind: &Kind| {
            let wanted = twin.state.renamed_from(refers_to).map_or(refers_to.as_str(), TwinRef::name);
            let labelled = crate::REFERENCE_LABELS.iter().filter_map(|label| twin.target(kind, label));
            twin.references(kind).map(|(_, target)| target).chain(labelled).any(|target| target == wanted)
        };
        let route = twin.route();
        let was_there = |former: &message::FormerName| district_of_short(&former.name) == former_district;
        area.as_ref().is_none_or(|area| twin.location().is_some_and(|place| is_in(place, area)))
            && labels.iter().all(|(name, value)| twin.labels().get(name) == Some(value))
            && held.as_ref().is_none_or(|held| {
                twin.desired_values().iter().any(|desired| is_so(desired, held) && is_visible(desired.attribute))
                    || (held.or_open_command && twin.open_commands().any(|command| command.caller == held.holder))
            })
            && r#where.iter().all(meets)
            && (former_district.is_empty() || twin.former_names().iter().any(was_there))
            && (district.is_empty() || crate::district_at(twin.name(), twin.former_names(), *district_us) == district)
            && (refers_to.is_empty() || kind.is_some_and(refers))
            && (route_gateway.is_empty() || route.is_some_and(|route| route.gateway == *route_gateway))
            && (sensor_key.is_empty() || kvarter_conventions::sensor_key(twin.sensor_id()) == *sensor_key)
            && (self.sensor_keys.is_empty() || has_sensor())
            && (self.points.is_empty() || binding.is_some_and(has_point))
            && (!out_of_service || twin.is_out_of_service())
            && (!outranked_schedule || DesiredValue::outranked_schedules(twin.desired_values()).next().is_some())
            && self.search.finds(twin, kind)
    }
}

fn has_sensor_id_within(twin: TwinRef<'_>, seconds: u32) -> bool {
    let stated_us =
        twin.sensor().map_or(0, |sensor| sensor.exchanged_us.max(sensor.backdated_us)).max(twin.registered_us());
    twin.state.time().0 - stated_us <= i64::from(seconds) * SECOND_US && twin.stated_sensor_id().is_some()
}

fn is_so(desired: &DesiredValue, held: &message::HoldFilter) -> bool {
    let is_rest_of_holder = |rest: &str| held.holder.is_empty() || rest.is_empty() || rest.starts_with(' ');
    !desired.is_property
        && (held.priorities.is_empty() || held.priorities.contains(&desired.priority.to_message()))
        && desired.holder.as_str().strip_prefix(&*held.holder).is_some_and(is_rest_of_holder)
}

/// Whether the `reported` value satisfies `condition`. An unknown comparison operator is never satisfied.
fn holds(reported: ValueRef<'_>, condition: &message::AttributeCondition) -> bool {
    let Some(wanted) = condition.value.as_ref().and_then(ValueRef::from_message) else { return false };
    let order = order(reported, wanted);
    let is_equal = order == Some(Ordering::Equal) || reported == wanted;
    match condition.comparison {
        1 => is_equal,
        2 => !is_equal,
        3 => order == Some(Ordering::Less),
        4 => matches!(order, Some(Ordering::Less | Ordering::Equal)),
        5 => order == Some(Ordering::Greater),
        6 => matches!(order, Some(Ordering::Greater | Ordering::Equal)),
        _ => false,
    }
}

/// Compares two values as numbers. Returns `None` for other types, which have no order.
fn order(one: ValueRef<'_>, other: ValueRef<'_>) -> Option<Ordering> {
    match (one, other) {
        (ValueRef::Integer(one), ValueRef::Integer(other)) => Some(one.cmp(&other)),
        _ => one.number()?.partial_cmp(&other.number()?),
    }
}

fn is_in(place: Point, area: &Area) -> bool {
    match area {
        Area::Box(message::Box { south_west: Some(south_west), north_east: Some(north_east) }) => {
            let (west, east) = (south_west.longitude_e7, north_east.longitude_e7);
            let is_between = if west <= east {
                (west..=east).contains(&place.longitude_e7)
            } else {
                place.longitude_e7 >= west || place.longitude_e7 <= east
            };
            is_between && (south_west.latitude_e7..=north_east.latitude_e7).contains(&place.latitude_e7)
        }
        Area::Circle(message::Circle { center: Some(center), radius_m }) => {
            place.distance_m(Point::from(*center)) <= *radius_m
        }
        Area::Box(_) | Area::Circle(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(latitude_e7: i32, longitude_e7: i32) -> Point {
        Point { latitude_e7, longitude_e7 }
    }

    /// Returns the codes of the comparison operators that are true for the two values.
    fn holding(reported: ValueRef<'_>, wanted: ValueRef<'_>) -> Vec<u32> {
        let condition = |comparison| {
            let value = Some(wanted.to_message());
            message::AttributeCondition { attribute: "level".to_owned(), comparison, value }
        };
        (0..=7).filter(|comparison| holds(reported, &condition(*comparison))).collect()
    }

    #[test]
    fn numbers_are_compared_whatever_their_type() {
        let (low, high) = (ValueRef::Integer(3), ValueRef::Number(3.5));
        assert_eq!(holding(low, high), [2, 3, 4]);
        assert_eq!(holding(high, low), [2, 5, 6]);
        assert_eq!(holding(low, ValueRef::Number(3.0)), [1, 4, 6]);
        assert_eq!(holding(ValueRef::Integer(i64::MAX - 1), ValueRef::Integer(i64::MAX)), [2, 3, 4], "exactly");
    }

    #[test]
    fn values_without_an_order_only_compare_as_equal_or_unequal() {
        let (open, shut) = (ValueRef::Text("open"), ValueRef::Text("shut"));
        assert_eq!(holding(open, open), [1]);
        assert_eq!(holding(open, shut), [2]);
        assert_eq!(holding(ValueRef::Boolean(true), ValueRef::Integer(1)), [2], "of another type");
    }

    #[test]
    fn a_box_may_cross_the_antimeridian() {
        let area = |west: i32, east: i32| {
            let (south_west, north_east) = (place(-10, west).into(), place(10, east).into());
            Area::Box(message::Box { south_west: Some(south_west), north_east: Some(north_east) })
        };
        assert!(is_in(place(10, 5), &area(-5, 5)));
        assert!(!is_in(place(11, 0), &area(-5, 5)) && !is_in(place(0, 6), &area(-5, 5)));
        let across = area(1_790_000_000, -1_790_000_000);
        assert!(is_in(place(0, 1_800_000_000), &across) && is_in(place(0, -1_795_000_000), &across));
        assert!(!is_in(place(0, 0), &across));
    }

    #[test]
    fn a_circle_contains_the_points_within_its_radius() {
        // The two points are about 265 m apart.
        let (hall, station) = (place(561_525_000, 102_034_000), place(561_502_000, 102_044_000));
        let circle = |radius_m| Area::Circle(message::Circle { center: Some(hall.into()), radius_m });
        assert!(!is_in(station, &circle(255.0)) && is_in(station, &circle(275.0)));
        assert!(is_in(hall, &circle(0.1)));
    }
}
