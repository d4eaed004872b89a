//! Checks the counts that a person states for an exchange or its correction, and computes the counter that results.

use kvarter_conventions::counter::{CORRECTION_DELAY_US, Source};
use kvarter_conventions::time::DAY_US;

use super::RequestedId;
use crate::message::{ContinuedCounter, CorrectedTotals, EarlierOffset, ExchangeSensor, Failure, FailureCause};
use crate::twins::decide::Decider;
use crate::{Attribute, TwinRef};

/// Relative tolerance for comparing meter counts. It covers the floating-point error of adding an offset to a count and
/// subtracting it again.
const ROUNDING_SHARE: f64 = 1e-12;
/// Two counts are near each other if they differ by at most this share. It allows for meters that count much more than
/// that of a house.
const NEAR_SHARE: f64 = 0.01;

const ADVICE_TO_CORRECT: &str = "to change the last exchange, correct it (--correct)";

/// A counter after a correction.
pub(super) struct Corrected {
    pub(super) counter: ContinuedCounter,
    /// The twin's corrected total, and the stored totals that are wrong. `None` if no total changes.
    pub(super) total: Option<(f64, CorrectedTotals)>,
}

impl Decider<'_> {
    /// Returns the counts with which a replacement meter continues the old meter's total for `attribute`, or `None` if
    /// there is no old count to continue.
    pub(super) fn next_counter(
        &self,
        twin: TwinRef<'_>,
        attribute: &Attribute,
        request: &ExchangeSensor,
        id: RequestedId,
    ) -> Result<Option<ContinuedCounter>, Failure> {
        let name = &attribute.name;
        let present = twin.sensor().and_then(|sensor| sensor.counters.get(name));
        // An exchange whose meter has not reported is replaced, and not followed by another one.
        let replaced = present.filter(|counter| !self.is_counting(twin, attribute, counter));
        let exchanged_us = twin.sensor().map_or(0, |sensor| sensor.exchanged_us);
        let (old_offset, earlier_offsets) = match (replaced, present) {
            (Some(counter), _) => (counter.old_offset, counter.earlier_offsets.clone()),
            (None, Some(counter)) => (counter.offset().unwrap_or(0.0), counter.past_offsets(exchanged_us)),
            (None, None) => (0.0, Vec::new()),
        };
        let last_total = self.last_total(twin.number(), attribute).filter(|total| *total >= 0.0);
        let old_reading = last_total.map(|total| total - old_offset);
        let stated = request.old_counts.get(name).copied();
        let kept_start = if id == RequestedId::New { None } else { replaced.and_then(|counter| counter.new_count) };
        let new_count = request.new_counts.get(name).copied().or(kept_start);
        let kept_end = replaced.map(|counter| self.old_count_so_far(twin, attribute, counter));
        let Some(old_count) = stated.or(kept_end).or(old_reading) else {
            if new_count.is_some() || self.has_reported(twin, attribute) {
                let text = format!("`{name}` has no valid reading: state the old meter's count");
                return Err(Failure::invalid("old_counts", text));
            }
            return Ok(None);
        };
        let mut next = ContinuedCounter { old_offset, old_count, new_count, old_reading, earlier_offsets };

        let mut last_us = self.latest(twin.number(), attribute.number).map(|(last_us, _)| last_us);
        // Imported readings are only in history. One that follows a replaced exchange is not from the old meter.
        if let Some(imported) = request.latest_totals.get(name)
            && last_us < Some(imported.observed_us)
            && (replaced.is_none() || imported.observed_us < exchanged_us)
        {
            last_us = Some(imported.observed_us);
            next.old_reading = Some(imported.total - old_offset);
        }
        let last_us = last_us.unwrap_or(self.now.0);
        let is_changed = stated.is_some() && stated != replaced.map(|counter| counter.old_count);
        let doubt = if is_changed { doubt_old_count(attribute, &next, self.now.0 - last_us) } else { None };
        match present.filter(|_| replaced.is_none()) {
            Some(previous) => check_further_exchange(attribute, previous, &next, doubt, request)?,
            None => confirm("old_counts", doubt, request)?,
        }
        Ok(Some(next))
    }

    /// Applies the counts in `request` to the last exchange. Returns `None` if it states none for `attribute`.
    pub(super) fn corrected_counter(
        &self,
        twin: TwinRef<'_>,
        attribute: &Attribute,
        request: &ExchangeSensor,
    ) -> Result<Option<Corrected>, Failure> {
        let name = &attribute.name;
        let old_count = request.old_counts.get(name).copied();
        let new_count = request.new_counts.get(name).copied();
        let Some(sensor) = twin.sensor().filter(|_| old_count.is_some() || new_count.is_some()) else {
            return Ok(None);
        };
        // If the exchange had no count to continue, the new meter's counts have been stored unchanged.
        let unchanged =
            ContinuedCounter { new_count: self.has_reported(twin, attribute).then_some(0.0), ..Default::default() };
        let before = sensor.counters.get(name).unwrap_or(&unchanged);
        let mut counter = before.clone();
        counter.old_count = old_count.unwrap_or(before.old_count);
        counter.new_count = new_count.or(before.new_count);
        confirm("old_counts", doubt_corrected_old_count(attribute, before, &counter), request)?;
        let (Some(offset), Some(start)) = (before.offset(), counter.new_count) else {
            return Ok(Some(Corrected { counter, total: None }));
        };
        let last = self.total_to_correct(twin, attribute).filter(|_| self.is_counting(twin, attribute, before));
        let Some((last_us, last_total)) = last.filter(|_| counter != *before) else {
            return Ok(Some(Corrected { counter, total: None }));
        };
        // A count that would have given a negative total was stored unchanged.
        let may_be_count = before.is_below_offset(last_total);
        let is_count = may_be_count && (last_total - start).abs() < (last_total - offset - start).abs();
        let count = if is_count { last_total } else { last_total - offset };
        if let Some(former_start) = before.new_count.filter(|former| *former != start) {
            let use_max = plausible_use(attribute, count, last_us - sensor.exchanged_us);
            let is_far = is_below(count, start, offset) || count.min(former_start) - start > use_max;
            let doubt =
                format!("the new meter's last reading of `{name}` is {}, but it began at {start}", shown(count));
            confirm("new_counts", is_far.then_some(doubt), request)?;
            // A starting count that is too high makes the meter seem to have been reset.
            let is_corrected = |until_us| sensor.corrections.iter().any(|wrong| wrong.until_us == until_us);
            counter.earlier_offsets.retain(|it| it.until_us <= sensor.exchanged_us || is_corrected(it.until_us));
        }
        let until_us = last_us + CORRECTION_DELAY_US;
        counter.earlier_offsets.push(EarlierOffset { until_us, offset, final_total: None });
        let total = counter.total_at_exchange() + (count - start);
        let since_us = sensor.exchanged_us;
        let wrong = CorrectedTotals { attribute: name.clone(), since_us, until_us, difference: total - last_total };
        Ok(Some(Corrected { counter, total: Some((total, wrong)) }))
    }

    /// Whether the meter that `counter` describes has delivered a count.
    fn is_counting(&self, twin: TwinRef<'_>, attribute: &Attribute, counter: &ContinuedCounter) -> bool {
        let awaits_meter = twin.sensor().is_some_and(|sensor| sensor.awaits_meter);
        !awaits_meter && counter.new_count.is_some() && self.has_reported(twin, attribute)
    }

    /// The time of a counter's newest reading, and its total. A total that a plausibility rule has doubted counts too,
    /// because the wrong count may have caused that doubt.
    fn total_to_correct(&self, twin: TwinRef<'_>, attribute: &Attribute) -> Option<(i64, f64)> {
        let (last_us, latest) = self.latest_number(twin.number(), attribute)?;
        let is_withdrawn = self.is_withdrawn(twin.number(), attribute.number);
        let total = if is_withdrawn { self.last_total(twin.number(), attribute)? } else { latest };
        (total >= 0.0).then_some((last_us, total))
    }
}

/// Refuses an exchange that is probably a repeat of the `previous` one with other digits, since it would add the old
/// meter's count to the total again. `doubt` is what speaks against the final count in `next`.
fn check_further_exchange(
    attribute: &Attribute,
    previous: &ContinuedCounter,
    next: &ContinuedCounter,
    doubt: Option<String>,
    request: &ExchangeSensor,
) -> Result<(), Failure> {
    let name = &attribute.name;
    let present = next.old_reading.unwrap_or(next.old_count);
    let resemblance = if request.old_counts.contains_key(name) {
        let distance = (next.old_count - previous.old_count).abs();
        let is_near = distance < (next.old_count - present).abs() || distance <= NEAR_SHARE * previous.old_count;
        is_near.then_some(("ended", previous.old_count))
    } else {
        let is_near =
            |count: f64| next.new_count.is_some_and(|new| (new - count).abs() <= plausible_use(attribute, count, 0));
        let is_anonymous = request.sensor_id.is_empty() && request.old_counts.is_empty();
        let start = previous.new_count.filter(|start| is_anonymous && (is_near(*start) || is_near(present)));
        start.map(|start| ("began", start))
    };
    let Some((verb, count)) = resemblance else {
        return confirm("old_counts", doubt.map(|doubt| format!("{doubt}; {ADVICE_TO_CORRECT}")), request);
    };
    let repeat = format!("this resembles the last exchange, in which a meter {verb} at {count}");
    match doubt {
        // No confirmation helps here, because the repeated command may have needed one the first time.
        Some(doubt) => Err(Failure::invalid("old_counts", format!("{doubt}; {repeat}: {ADVICE_TO_CORRECT}"))),
        None => {
            let text = format!("{repeat}, and `{name}` now stands at {}; {ADVICE_TO_CORRECT}", shown(present));
            confirm("old_counts", Some(text), request)
        }
    }
}

/// Says why the old meter is unlikely to have ended at its stated count, `elapsed_us` after its last reading.
fn doubt_old_count(attribute: &Attribute, counter: &ContinuedCounter, elapsed_us: i64) -> Option<String> {
    let ContinuedCounter { old_count, old_offset, .. } = *counter;
    let last = counter.old_reading?;
    let is_far = is_below(old_count, last, old_offset) || old_count - last > plausible_use(attribute, last, elapsed_us);
    let name = &attribute.name;
    is_far
        .then(|| format!("the meter's last reading of `{name}` is {}, but its final count is {old_count}", shown(last)))
}

/// Like [`doubt_old_count`], for a correction. A count between the last reading and the count `before` needs no check.
fn doubt_corrected_old_count(
    attribute: &Attribute,
    before: &ContinuedCounter,
    next: &ContinuedCounter,
) -> Option<String> {
    let (former, stated) = (before.old_count, next.old_count);
    match before.old_reading {
        Some(last) if stated == former || (last..former).contains(&stated) => None,
        Some(_) => doubt_old_count(attribute, next, 0),
        None => ((stated - former).abs() > plausible_use(attribute, former, 0))
            .then(|| format!("the final count of `{}` was entered as {former}, and is now {stated}", attribute.name)),
    }
}

/// Fails with `doubt`, unless the request confirms its counts.
fn confirm(field: &str, doubt: Option<String>, request: &ExchangeSensor) -> Result<(), Failure> {
    match doubt {
        Some(text) if !request.confirmed => {
            Err(Failure { cause: FailureCause::UnconfirmedCount.into(), ..Failure::invalid(field, text) })
        }
        _ => Ok(()),
    }
}

/// The most that a meter at `count` is assumed to add in `elapsed_us`.
pub(super) fn plausible_use(attribute: &Attribute, count: f64, elapsed_us: i64) -> f64 {
    let Source::Meter { burst } = Source::meter(&attribute.unit) else { return f64::INFINITY };
    let days = (elapsed_us as f64 / DAY_US as f64).max(1.0);
    (burst * days).max(NEAR_SHARE * count)
}

/// Whether `count` is below `other` by more than the error of adding and subtracting `offset`.
pub(super) fn is_below(count: f64, other: f64, offset: f64) -> bool {
    other - count > ROUNDING_SHARE * (other.abs() + offset.abs())
}

/// Rounds a count that was computed from a total, for a message.
fn shown(count: f64) -> f64 {
    (count * 1e3).round() / 1e3
}
