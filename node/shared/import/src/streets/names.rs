//! Which twin each segment of a file is, and which twins of earlier imports are left over.
//!
//! A segment keeps the twin that has its line, or else one between the same crossings. The name of a new twin is a hash
//! of its line, so the same file gives the same names in every cluster.

use std::collections::{BTreeMap, HashMap, HashSet};

use kvarter_api::DeviceName;
use kvarter_conventions::MalformedName;
use kvarter_geo::streets::{Cover, Position, StreetSegment, undirected};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::segment::Registered;

#[derive(Default)]
pub struct Assignment {
    /// By district, the name and the index of each segment.
    pub districts: BTreeMap<String, Vec<(DeviceName, usize)>>,
    /// Twins whose whole line is part of other segments now, since a crossing was added or removed.
    pub replaced: Vec<DeviceName>,
    /// The other twins that no segment keeps.
    pub missing: Vec<DeviceName>,
}

impl Assignment {
    /// `own` are the twins of earlier imports into `district`, and `others` those of other imports. New twins fill
    /// `district` up to `per_district` segments, then `{district}-2`, and so on.
    pub(super) fn new(
        segments: &[StreetSegment],
        own: &[Registered],
        others: &[Registered],
        district: &str,
        per_district: usize,
    ) -> Result<Self, MalformedName> {
        let mut unclaimed: Vec<_> = own.iter().collect();
        let mut names = vec![None; segments.len()];
        claim(segments, &mut names, &mut unclaimed, undirected);
        claim(segments, &mut names, &mut unclaimed, |line| undirected(&[line[0], line[line.len() - 1]]));
        let mut assignment = Self::of_leftovers(&unclaimed, segments);

        let mut taken: HashSet<_> = own.iter().chain(others).map(|twin| twin.name.clone()).collect();
        let mut sizes: HashMap<String, usize> = HashMap::new();
        for twin in own {
            *sizes.entry(twin.name.district().to_owned()).or_default() += 1;
        }
        let mut number = 1;
        let mut open = district.to_owned();
        for (index, kept) in names.into_iter().enumerate() {
            let name = if let Some(name) = kept {
                name
            } else {
                while sizes.get(&open).is_some_and(|size| *size >= per_district) {
                    number += 1;
                    open = format!("{district}-{number}");
                }
                *sizes.entry(open.clone()).or_default() += 1;
                new_name(&open, &segments[index], &mut taken)?
            };
            assignment.districts.entry(name.district().to_owned()).or_default().push((name, index));
        }
        Ok(assignment)
    }

    fn of_leftovers(leftovers: &[&Registered], segments: &[StreetSegment]) -> Self {
        let mut assignment = Self::default();
        if leftovers.is_empty() {
            return assignment;
        }
        let cover = Cover::new(segments);
        for twin in leftovers {
            let list = if cover.contains(&twin.line) { &mut assignment.replaced } else { &mut assignment.missing };
            list.push(twin.name.clone());
        }
        assignment
    }
}

/// Gives each segment without a name that of an unclaimed twin whose line has the same `key`.
fn claim(
    segments: &[StreetSegment],
    names: &mut [Option<DeviceName>],
    unclaimed: &mut Vec<&Registered>,
    key: fn(&[Position]) -> Vec<Position>,
) {
    let mut by_key: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for twin in unclaimed.drain(..) {
        by_key.entry(key(&twin.line)).or_default().push(twin);
    }
    for (segment, name) in segments.iter().zip(names).filter(|(_, name)| name.is_none()) {
        *name = by_key.get_mut(&key(&segment.line)).and_then(Vec::pop).map(|twin| twin.name.clone());
    }
    unclaimed.extend(by_key.into_values().flatten());
}

/// The first choice is taken if a twin has kept that name while its line changed.
fn new_name(
    district: &str,
    segment: &StreetSegment,
    taken: &mut HashSet<DeviceName>,
) -> Result<DeviceName, MalformedName> {
    let bytes: Vec<_> = undirected(&segment.line).iter().flat_map(|at| at.crossing_number().to_le_bytes()).collect();
    let mut seed = 0;
    loop {
        let name = DeviceName::new(district, &format!("street-{:012x}", xxh3_64_with_seed(&bytes, seed) >> 16))?;
        if taken.insert(name.clone()) {
            return Ok(name);
        }
        seed += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(points: &[[f64; 2]]) -> StreetSegment {
        let line = points.iter().map(|[x, y]| Position::from_degrees(*x, *y).unwrap()).collect();
        StreetSegment { street: 0, line, is_one_way: false }
    }

    /// The twins of `segments` in their order, with two to a district, and the assignment.
    fn import(segments: &[StreetSegment], before: &[Registered]) -> (Vec<Registered>, Assignment) {
        let assignment = Assignment::new(segments, before, &[], "town", 2).unwrap();
        let mut names: Vec<_> = assignment.districts.values().flatten().cloned().collect();
        names.sort_by_key(|(_, index)| *index);
        let twin =
            |(name, index): (_, usize)| Registered { name, import: "town".into(), line: segments[index].line.clone() };
        (names.into_iter().map(twin).collect(), assignment)
    }

    fn names(twins: &[Registered]) -> Vec<String> {
        twins.iter().map(|twin| twin.name.short()).collect()
    }

    const A: [f64; 2] = [1.0, 1.0];
    const B: [f64; 2] = [1.1, 1.0];
    const C: [f64; 2] = [1.2, 1.0];
    const D: [f64; 2] = [1.1, 1.1];

    #[test]
    fn twins_keep_their_names_and_districts_in_any_order_and_direction() {
        let (first, _) = import(&[segment(&[A, C]), segment(&[A, D, C]), segment(&[B, D])], &[]);
        assert_eq!(first.iter().map(|twin| twin.name.district()).collect::<Vec<_>>(), ["town", "town", "town-2"]);
        let (mut second, _) = import(&[segment(&[D, B]), segment(&[C, D, A]), segment(&[C, A])], &first);
        second.reverse();
        assert_eq!(names(&second), names(&first));
    }

    #[test]
    fn a_corrected_line_keeps_its_twin_and_the_old_line_may_return() {
        let (first, _) = import(&[segment(&[A, C])], &[]);
        let (second, _) = import(&[segment(&[A, D, C])], &first);
        assert_eq!(names(&second), names(&first));
        let (third, _) = import(&[segment(&[A, C]), segment(&[A, D, C])], &second);
        assert!(third[0].name != first[0].name && third[1].name == first[0].name);
    }

    #[test]
    fn a_segment_with_a_new_crossing_is_replaced_and_one_that_is_gone_is_missing() {
        let (first, _) = import(&[segment(&[A, C]), segment(&[C, D])], &[]);
        let (_, assignment) = import(&[segment(&[A, B]), segment(&[B, C]), segment(&[B, D])], &first);
        assert_eq!(assignment.replaced, [first[0].name.clone()]);
        assert_eq!(assignment.missing, [first[1].name.clone()]);
    }
}
