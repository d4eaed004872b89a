//! A value over time, and the operations of formulas on such values.
//!
//! A series is a step function: each sample holds until the next. A series of an hourly formula has exactly one sample for
//! the end of each of the evaluation's [`Hours`], which describes the hour before it.

use std::ops::Range;

use kvarter_actors::formula::{Program, Total, TotalFunction, WindowFunction};
use kvarter_conventions::time::HOUR_US;

use crate::sample::{ResultQuality, Sample, Tally, fewest_households};

/// In strictly rising order of time. No value is expected before the first sample.
pub type Series = Vec<Sample>;

pub(crate) type Tallies = Vec<(i64, Tally)>;

pub(crate) const NOTHING: Sample = Sample {
    time_us: i64::MIN,
    value: 0.0,
    quality: ResultQuality::Absent,
    is_reading: false,
    missing: 0,
    households: 0,
};

/// Consecutive whole hours.
#[derive(Clone, Copy, Debug, Default)]
pub struct Hours {
    pub begin_us: i64,
    pub count: usize,
}

impl Hours {
    /// The hours that end within `span`. Hours begin `offset_us` after those of UTC.
    pub fn ending_in(span: &Range<i64>, offset_us: i64) -> Self {
        let last_end_before = |time_us: i64| time_us - 1 - (time_us - 1 - offset_us).rem_euclid(HOUR_US);
        let begin_us = last_end_before(span.start);
        Self { begin_us, count: usize::try_from((last_end_before(span.end) - begin_us) / HOUR_US).unwrap_or(0) }
    }

    /// The begin of each hour, and the end of the last.
    pub fn borders_us(self) -> impl Iterator<Item = i64> + Clone {
        (0..).map(move |hour| self.begin_us + hour * HOUR_US).take(self.count + 1)
    }

    pub fn ends_us(self) -> impl Iterator<Item = i64> {
        self.borders_us().skip(1)
    }
}

pub(crate) fn at(series: &[Sample], time_us: i64) -> Sample {
    let known = &series[..series.partition_point(|sample| sample.time_us <= time_us)];
    known.last().unwrap_or(&NOTHING).held_until(time_us)
}

/// Appends the part of `source` within `span`, which begins with the sample that holds at its start.
pub(crate) fn extend_with(series: &mut Series, source: &[Sample], span: Range<i64>) {
    if !span.is_empty() {
        let first = source.partition_point(|sample| sample.time_us <= span.start);
        series.push(at(source, span.start));
        series.extend(source[first..].iter().take_while(|sample| sample.time_us < span.end));
    }
}

/// Ends each of the `readings` after `holds_for_us`, unless another has followed by then.
pub(crate) fn held(readings: &[Sample], holds_for_us: Option<i64>) -> Series {
    let mut series = Series::with_capacity(readings.len() + 1);
    for (index, reading) in readings.iter().enumerate() {
        let next_us = readings.get(index + 1).map_or(i64::MAX, |next| next.time_us);
        if next_us == reading.time_us {
            continue;
        }
        series.push(*reading);
        let stale_us = holds_for_us.map(|age_us| reading.time_us + age_us + 1).filter(|time_us| *time_us < next_us);
        series.extend(stale_us.map(|time_us| Sample::without_value(time_us, ResultQuality::Missing)));
    }
    series
}

/// The value that `series` has in the last moment of each hour.
pub(crate) fn by_hour(series: &[Sample], hours: Hours) -> Series {
    hours.ends_us().map(|end_us| at(series, end_us - 1).held_until(end_us)).collect()
}

/// The value of `program` at each time at which one of its `terms` has a sample.
pub(crate) fn combined(program: &Program, terms: &[&[Sample]]) -> Series {
    let mut rests = terms.to_vec();
    let mut current = vec![NOTHING; terms.len()];
    let mut series = Series::with_capacity(terms.iter().map(|term| term.len()).max().unwrap_or(0));
    while let Some(time_us) = rests.iter().filter_map(|rest| Some(rest.first()?.time_us)).min() {
        for (rest, current) in rests.iter_mut().zip(&mut current) {
            if let [next, later @ ..] = *rest
                && next.time_us == time_us
            {
                *current = *next;
                *rest = later;
            }
        }
        series.push(Sample::of_program(program, &current, time_us));
    }
    series
}

/// What a member with this `series` contributes to a total while it belongs to it.
pub(crate) fn contribution(series: &[Sample], span: &Range<i64>, sign: f64, is_hourly: bool) -> Tallies {
    let tally = |sample: &Sample| (sample.time_us, Tally::of(sample, sign));
    if is_hourly {
        // An hour counts where the member was at its end.
        let of_hour =
            |it: &Sample| if span.contains(&(it.time_us - 1)) { tally(it) } else { (it.time_us, Tally::default()) };
        return series.iter().map(of_hour).collect();
    }
    let within = series.iter().filter(|sample| span.start < sample.time_us && sample.time_us < span.end);
    let end = (span.end < i64::MAX).then(|| (span.end, Tally::default()));
    [tally(&at(series, span.start))].into_iter().chain(within.map(tally)).chain(end).collect()
}

/// The total of `count` members. They are merged in pairs, so the time grows with the logarithm of their number, and few
/// are in memory at once.
pub(crate) fn total(total: &Total, count: usize, member: &mut dyn FnMut(usize) -> Tallies) -> Series {
    let tallies = merged(total.function, 0..count, member);
    tallies.into_iter().map(|(time_us, tally)| tally.sample(total, time_us)).collect()
}

fn merged(function: TotalFunction, members: Range<usize>, member: &mut dyn FnMut(usize) -> Tallies) -> Tallies {
    if members.len() <= 1 {
        return members.flat_map(member).collect();
    }
    let middle = members.start.midpoint(members.end);
    let halves = [members.start..middle, middle..members.end];
    let mut halves = halves.map(|half| merged(function, half, member).into_iter().peekable());
    let mut current = [Tally::default(); 2];
    let mut tallies = Tallies::with_capacity(halves[0].len());
    while let Some(time_us) = halves.iter_mut().filter_map(|half| Some(half.peek()?.0)).min() {
        for (half, current) in halves.iter_mut().zip(&mut current) {
            current.is_reading = false;
            *current = half.next_if(|(next_us, _)| *next_us == time_us).map_or(*current, |(_, tally)| tally);
        }
        tallies.push((time_us, current[0].and(current[1], function)));
    }
    tallies
}

/// A window over `series`. A result needs a value throughout its window.
pub(crate) fn window(function: WindowFunction, length_us: i64, series: &[Sample], is_hourly: bool) -> Series {
    match function {
        // An hour's sample covers that hour already.
        WindowFunction::Lasting if is_hourly => lasting(series, length_us - HOUR_US),
        WindowFunction::Lasting => lasting(series, length_us),
        WindowFunction::Change => {
            let change = |sample: &Sample| {
                let before = at(series, sample.time_us.saturating_sub(length_us));
                Sample { value: sample.value - before.value, ..with_worst(*sample, &before) }
            };
            series.iter().map(change).collect()
        }
        WindowFunction::Mean if !is_hourly => means(series, length_us),
        WindowFunction::Mean | WindowFunction::Sum => {
            let hours = usize::try_from(length_us / HOUR_US).unwrap_or(usize::MAX);
            let divisor = if function == WindowFunction::Mean { hours as f64 } else { 1.0 };
            let of_window = |(index, sample): (usize, &Sample)| {
                let Some(first) = (index + 1).checked_sub(hours) else { return with_worst(*sample, &NOTHING) };
                let add =
                    |sum: Sample, hour: &Sample| Sample { value: sum.value + hour.value, ..with_worst(sum, hour) };
                let sum = series[first..index].iter().fold(*sample, add);
                Sample { value: sum.value / divisor, ..sum }
            };
            series.iter().enumerate().map(of_window).collect()
        }
    }
}

fn with_worst(sample: Sample, other: &Sample) -> Sample {
    Sample {
        quality: sample.quality.max(other.quality),
        missing: sample.missing.max(other.missing),
        households: fewest_households(&[sample, *other]),
        ..sample
    }
}

/// The mean over time before each sample.
fn means(series: &[Sample], length_us: i64) -> Series {
    // For each sample: the integral up to its time, and the last earlier samples that were not good or had no value.
    let mut integrals = Vec::with_capacity(series.len());
    let (mut integral, mut doubt, mut gap) = (0.0, None, None);
    let mut first = 0;
    let mut means = Series::with_capacity(series.len());
    let area = |sample: &Sample, until_us: i64| {
        sample.number().map_or(0.0, |it| it * until_us.saturating_sub(sample.time_us) as f64)
    };
    for (index, sample) in series.iter().enumerate() {
        let begin_us = sample.time_us.saturating_sub(length_us);
        // A property holds since the beginning of time, and its area would drown all later ones.
        if index > 0 && series[index - 1].time_us > i64::MIN {
            integral += area(&series[index - 1], sample.time_us);
        }
        integrals.push(integral);
        while series.get(first + 1).is_some_and(|next| next.time_us <= begin_us) && first < index {
            first += 1;
        }
        let mut mean = with_worst(*sample, &series[first]);
        for flawed in [doubt, gap].into_iter().flatten().filter(|flawed| *flawed >= first) {
            mean = with_worst(mean, &series[flawed]);
        }
        if series[first].time_us > begin_us || first == index {
            mean = with_worst(mean, &NOTHING);
        } else {
            let head = area(&series[first].held_until(begin_us), series[first + 1].time_us);
            mean.value = (head + (integral - integrals[first + 1])) / length_us as f64;
        }
        means.push(mean);
        match sample.number() {
            None => gap = Some(index),
            Some(_) if sample.quality != ResultQuality::Good => doubt = Some(index),
            Some(_) => {}
        }
    }
    means
}

/// Whether a condition has held for `length_us`. After a gap that is unknown until the time has passed again, so that
/// an alarm is not cleared for lack of readings. The moment at which the time is over is a result of its own.
fn lasting(series: &[Sample], length_us: i64) -> Series {
    let mut lasting = Series::with_capacity(series.len());
    let mut due_us = None;
    let mut was_false = false;
    for (index, sample) in series.iter().enumerate() {
        if !sample.is_true() {
            due_us = None;
            was_false = sample.quality == ResultQuality::Good;
            lasting.push(Sample { value: 0.0, ..*sample });
            continue;
        }
        let due_us = *due_us.get_or_insert(sample.time_us.saturating_add(length_us));
        if sample.time_us >= due_us {
            lasting.push(*sample);
            continue;
        }
        let quality = if was_false { ResultQuality::Good } else { ResultQuality::Missing };
        lasting.push(Sample { value: 0.0, quality, ..*sample });
        if series.get(index + 1).is_none_or(|next| next.time_us > due_us) {
            lasting.push(Sample { time_us: due_us, is_reading: true, ..*sample });
        }
    }
    lasting
}
