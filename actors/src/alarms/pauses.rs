//! The times during which a source has sent nothing, and whether they explain the silence of a device. Pure. Start at
//! [`SourcePauses::explain`].
//!
//! Every source pauses: a network server for seconds, and a nightly file for a day. A pause explains a device's silence
//! if the device used up its timeout during the pause, or if the source does not usually pause for so long. The
//! device's timeout then starts again at the end of the pause.

/// A pause is unusual if it is this many times as long as every pause within a device's timeout before it.
const UNUSUAL_FACTOR: i64 = 3;
/// An unusual pause explains nothing until it has taken this part of a device's timeout.
const TIMEOUT_PARTS: i64 = 8;
/// How many pauses of about the same length are remembered. Short pauses therefore never displace long ones.
const ALIKE_KEPT: usize = 3;

/// Times are microseconds since 1970.
#[derive(Clone, Copy)]
struct SourcePause {
    from_us: i64,
    until_us: i64,
    /// The source has made no pause of a comparable length between this time and `from_us`.
    calm_since_us: i64,
}

impl SourcePause {
    fn length_us(self) -> i64 {
        self.until_us.saturating_sub(self.from_us)
    }

    /// Pauses have the same magnitude if their lengths lie between the same two powers of two.
    fn magnitude(self) -> u32 {
        self.length_us().max(1).ilog2()
    }

    /// Whether the pause explains that a device has been quiet since `since_us`. An unusual pause does so if more than
    /// `overlap_min_us` of it lies after that time.
    fn explains(self, since_us: i64, timeout_us: i64, overlap_min_us: i64) -> bool {
        let quiet_before_us = self.from_us.saturating_sub(since_us);
        let has_timed_out = self.until_us.saturating_sub(since_us) > timeout_us;
        if has_timed_out && quiet_before_us <= timeout_us / 2 {
            return true;
        }
        let is_unusual = self.from_us.saturating_sub(self.calm_since_us) >= timeout_us;
        let overlap_us = self.until_us.saturating_sub(self.from_us.max(since_us));
        is_unusual && quiet_before_us < timeout_us && overlap_us > overlap_min_us
    }
}

/// Why a device is silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SilenceCause {
    /// Its source sends nothing.
    WithSource,
    /// Its source sends again, and the device still has time to follow.
    AfterSource,
    /// The device has a fault of its own.
    Own,
}

/// What the alarm service has seen of one source. Times are microseconds since 1970.
pub(super) struct SourcePauses {
    watched_since_us: i64,
    /// When the service last looked at the source.
    pub(super) checked_us: i64,
    /// The latest sign of life of the source's devices, and when the service learnt of it.
    heard_us: i64,
    noticed_us: i64,
    /// The oldest first.
    ended: Vec<SourcePause>,
}

impl SourcePauses {
    /// Starts to watch a source. If it already has an alarm, an earlier leader has seen a pause that may just have ended.
    pub(super) fn new(heard_us: i64, has_alarm: bool, now_us: i64) -> Self {
        let unknown = SourcePause { from_us: 0, until_us: now_us, calm_since_us: now_us };
        let ended = if has_alarm { vec![unknown] } else { Vec::new() };
        Self { watched_since_us: now_us, checked_us: now_us, heard_us: heard_us.min(now_us), noticed_us: now_us, ended }
    }

    /// Notes the latest sign of life of the source's devices. A newer one than before ends the present pause.
    pub(super) fn note(&mut self, heard_us: i64, has_alarm: bool, now_us: i64) {
        self.checked_us = now_us;
        let heard_us = heard_us.min(now_us);
        if heard_us <= self.heard_us {
            return;
        }
        // Readings may be old when they arrive. Their age counts as a pause only if it has raised the source's alarm.
        let pause = self.pause(if has_alarm { self.heard_us } else { self.noticed_us }, now_us);
        let is_alike = |other: &SourcePause| other.magnitude() == pause.magnitude();
        if self.ended.iter().copied().filter(is_alike).count() >= ALIKE_KEPT
            && let Some(oldest) = self.ended.iter().position(is_alike)
        {
            self.ended.remove(oldest);
        }
        self.ended.push(pause);
        self.heard_us = heard_us;
        self.noticed_us = now_us;
    }

    /// Says why a device is silent, which has been quiet since `since_us` and has exceeded its timeout.
    pub(super) fn explain(&self, since_us: i64, timeout_us: i64, has_alarm: bool) -> SilenceCause {
        let short_us = timeout_us / TIMEOUT_PARTS;
        // A short pause that is over raises no alarm afterwards.
        let overlap_min_us = if has_alarm { short_us } else { timeout_us / 2 };
        let mut counted_from_us = since_us;
        for pause in &self.ended {
            if pause.explains(counted_from_us, timeout_us, overlap_min_us) {
                counted_from_us = pause.until_us;
            }
        }
        if self.pause(self.heard_us, self.checked_us).explains(counted_from_us, timeout_us, short_us) {
            SilenceCause::WithSource
        } else if counted_from_us > since_us && self.checked_us.saturating_sub(counted_from_us) <= timeout_us {
            SilenceCause::AfterSource
        } else {
            SilenceCause::Own
        }
    }

    fn pause(&self, from_us: i64, until_us: i64) -> SourcePause {
        let comparable_us = until_us.saturating_sub(from_us) / UNUSUAL_FACTOR;
        let comparable = self.ended.iter().rfind(|earlier| earlier.length_us() >= comparable_us);
        SourcePause { from_us, until_us, calm_since_us: comparable.map_or(self.watched_since_us, |it| it.until_us) }
    }
}
