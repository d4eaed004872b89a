//! The districts and the label of the devices that drills and load tests register. Such devices count in no town's
//! services, gains, open data or notifications; `actors/docs/decisions/drill-districts.md` says where that is enforced.
use crate::name::{district_of, district_of_short};

/// Every device that a drill registers has this label, with the value `true`.
pub const DRILL_LABEL: &str = "drill";

/// Whether a district is reserved for drills: its `id`, without `districts/`, is `drill-` and digits.
pub fn is_drill_district(id: &str) -> bool {
    id.strip_prefix("drill-").is_some_and(|number| !number.is_empty() && number.bytes().all(|it| it.is_ascii_digit()))
}

/// Whether `name` is a drill district or something in one. It may be in full (`districts/drill-0/devices/lamp`) or
/// short (`drill-0/lamp`).
pub fn is_in_drill_district(name: &str) -> bool {
    is_drill_district(district_of(name).unwrap_or_else(|| district_of_short(name)))
}

/// The warning for a person who registers a device in the district `id`, if that is reserved.
pub fn drill_district_warning(id: &str) -> Option<String> {
    is_drill_district(id).then(|| {
        format!(
            "the district `{id}` is reserved for drills: its devices raise no alarms, and count in no city-wide \
             services, gains or open data; choose another district for real devices"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_drill_followed_by_digits_is_a_reserved_district_id() {
        for id in ["drill-0", "drill-007", "drill-123456789012345678901234567890"] {
            assert!(is_drill_district(id), "{id}");
        }
        for id in ["", "drill", "drill-", "drill-hall", "drill-1a", "drill-+1", "old-drill-1", "drill-0/lamp"] {
            assert!(!is_drill_district(id), "{id}");
        }
    }

    #[test]
    fn only_the_district_part_of_a_name_makes_it_a_drill_name() {
        for name in ["drill-0", "drill-0/lamp", "districts/drill-0", "districts/drill-0/devices/lamp"] {
            assert!(is_in_drill_district(name), "{name}");
        }
        for name in ["", "harbour/drill-0", "districts/harbour/devices/drill-0", "districts/-"] {
            assert!(!is_in_drill_district(name), "{name}");
        }
    }
}
