//! Divides a town into districts: connected neighbourhoods with about the same number of devices.
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use super::network::{Network, number};
use super::spot::Spot;

/// The district of each segment, numbered from the centre outwards. `load` is the number of devices of each segment.
///
/// Districts grow from a seed each. The lightest one takes the next segment beside it, so all are connected.
pub(super) fn districts(network: &Network, load: &[f64], count: u32) -> Vec<u32> {
    let middles: Vec<Spot> =
        network.segments.iter().map(|segment| network.at(segment, segment.length_m / 2.0).0).collect();
    let seeds = seeds(&middles, load, count);
    let meetings = network.meetings();
    let mut owner = vec![u32::MAX; middles.len()];
    let mut frontiers: Vec<BinaryHeap<(Reverse<u64>, usize)>> =
        seeds.iter().map(|seed| BinaryHeap::from([(Reverse(0), *seed)])).collect();
    let mut turns: BinaryHeap<Reverse<(u64, u32)>> =
        (0..number(seeds.len())).map(|district| Reverse((0, district))).collect();
    while let Some(Reverse((weight, district))) = turns.pop() {
        let frontier = &mut frontiers[district as usize];
        let Some((_, segment)) = frontier.pop() else { continue };
        if owner[segment] != u32::MAX {
            turns.push(Reverse((weight, district)));
            continue;
        }
        owner[segment] = district;
        let seed = middles[seeds[district as usize]];
        for end in network.segments[segment].ends {
            let beside = meetings[end as usize].iter().map(|segment| *segment as usize);
            let free = beside.filter(|segment| owner[*segment] == u32::MAX);
            frontier.extend(free.map(|segment| (Reverse(thousandths(seed.distance(middles[segment]))), segment)));
        }
        turns.push(Reverse((weight + thousandths(load[segment]) + 1, district)));
    }
    outwards(&owner, &middles, seeds.len())
}

/// Segments that are spread like the devices: evenly along a curve that fills the plane.
fn seeds(middles: &[Spot], load: &[f64], count: u32) -> Vec<usize> {
    let mut order: Vec<usize> = (0..middles.len()).collect();
    order.sort_by_key(|segment| (along_curve(middles[*segment]), *segment));
    let part = load.iter().sum::<f64>() / f64::from(count);
    let (mut seeds, mut sum) = (Vec::new(), 0.0);
    for segment in order {
        sum += load[segment];
        if sum > part * (seeds.len() as f64 + 0.5) {
            seeds.push(segment);
        }
    }
    // A town without devices is one district.
    if seeds.is_empty() { vec![0] } else { seeds }
}

/// Position of a point on a Hilbert curve through squares of about 30 m.
fn along_curve(at: Spot) -> u64 {
    const HALF: f64 = 32_768.0;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "clamped")]
    let cell = |metres: f64| (metres / 30.0 + HALF).clamp(0.0, 2.0 * HALF - 1.0) as u64;
    let (mut east, mut north, mut place) = (cell(at.east), cell(at.north), 0);
    let mut size = 32_768_u64;
    while size > 0 {
        let (right, up) = (u64::from(east & size > 0), u64::from(north & size > 0));
        place += size * size * ((3 * right) ^ up);
        if up == 0 {
            if right == 1 {
                (east, north) = (65_535 - east, 65_535 - north);
            }
            (east, north) = (north, east);
        }
        size /= 2;
    }
    place
}

/// Segments by district, and within it street by street, around the district's middle.
pub(super) fn order(network: &Network, districts: &[u32]) -> Vec<usize> {
    let middle = |segment: usize| network.at(&network.segments[segment], network.segments[segment].length_m / 2.0).0;
    let mut sums: BTreeMap<u32, (Spot, f64)> = BTreeMap::new();
    // The middle of each street's part in a district.
    let mut parts: BTreeMap<(u32, u32), (Spot, f64)> = BTreeMap::new();
    for (segment, district) in districts.iter().enumerate() {
        let (spot, street) = (middle(segment), network.segments[segment].street);
        for (sum, segments) in [sums.entry(*district).or_default(), parts.entry((*district, street)).or_default()] {
            (*sum, *segments) = (*sum + spot, *segments + 1.0);
        }
    }
    let mean = |(sum, segments): (Spot, f64)| sum * (1.0 / segments);
    let mut order: Vec<usize> = (0..districts.len()).collect();
    order.sort_by_cached_key(|segment| {
        let (district, street) = (districts[*segment], network.segments[*segment].street);
        let turn = (mean(parts[&(district, street)]) - mean(sums[&district])).turn();
        (district, thousandths(turn * 1_000.0), street, *segment)
    });
    order
}

/// Renumbers the districts by the distance of their middles from the centre.
fn outwards(owner: &[u32], middles: &[Spot], count: usize) -> Vec<u32> {
    let mut sums = vec![(Spot::CENTRE, 0.0); count];
    for (district, middle) in owner.iter().zip(middles) {
        let (sum, segments) = &mut sums[*district as usize];
        (*sum, *segments) = (*sum + *middle, *segments + 1.0);
    }
    let distance = |district: &usize| thousandths((sums[*district].0 * (1.0 / sums[*district].1)).length());
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by_key(distance);
    let mut numbers = vec![0; count];
    for (number, district) in (0..).zip(order) {
        numbers[district] = number;
    }
    owner.iter().map(|district| numbers[*district as usize]).collect()
}

/// A comparable number.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
fn thousandths(value: f64) -> u64 {
    (value * 1_000.0) as u64
}
