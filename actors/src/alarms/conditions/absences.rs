//! Decides whether an active alarm has ended when a scan no longer finds its condition.

use kvarter_conventions::InDistrict as _;

use super::rules::{self, Verdict};
use super::silence::{self, Silent};
use super::{Scan, gateways, moves, releases, silent_hours};
use crate::kind::{AlarmRule, Trigger};
use crate::message::ActiveAlarm;
use crate::twins::state::TwinRef;

impl<'a> Scan<'a> {
    /// The device that an alarm is about. For an alarm about a gateway or a group, this is the first device that it
    /// covers.
    pub(super) fn twin_of(&self, alarm: &ActiveAlarm) -> Option<TwinRef<'a>> {
        let twin = self.state.device_named(&alarm.cause).or_else(|| self.state.device_named(&alarm.member));
        twin.filter(|twin| twin.counts_for_town() && !twin.is_out_of_service())
    }

    pub(super) fn rule_of(&self, alarm: &ActiveAlarm) -> Option<&AlarmRule> {
        self.kinds.get(self.twin_of(alarm)?.kind())?.named(&alarm.rule)
    }

    /// Whether `alarm` is that of a silent source, and its first device is found silent by itself. Unless the source still
    /// explains that, the device gets its own alarm, and must not keep the shared one active.
    pub(super) fn is_left_to_device(&self, alarm: &ActiveAlarm, silent: &[Silent<'_>]) -> bool {
        alarm.rule == gateways::SILENT && silent.iter().any(|device| device.twin.name() == alarm.member)
    }

    /// Whether an active alarm must stay although the scan no longer finds its problem. That is the case if the
    /// device's twin cannot show that the problem has ended, for example because the device has stopped reporting.
    pub(super) fn lacks_evidence(&self, alarm: &ActiveAlarm) -> bool {
        let Some(twin) = self.twin_of(alarm) else { return false };
        // A node that has just started may not have the catalog yet.
        let Some(rules) = self.kinds.get(twin.kind()) else { return true };
        let is_overdue = |after_us: i64| {
            let last_us = silence::since_us(twin, rules.kind);
            !rules.lacks_gateway(twin) && self.gateways.strict_clock_us(twin).saturating_sub(last_us) > after_us
        };
        match rules.named(&alarm.rule) {
            Some(_) if self.is_switched_off(&alarm.rule, &alarm.cause) => false,
            Some(rule) if rule.trigger == Trigger::Silent => {
                rules.expectation(twin).is_some_and(|expectation| is_overdue(expectation.met_after_us(rule)))
            }
            Some(rule) if silent_hours::is_about_contact(&rule.name) => {
                !matches!(rules::evaluate(rule, rules.kind, twin), Verdict::NotMet)
                    || moves::awaits_derived_value(rule, rules, twin, self.now)
            }
            Some(rule) if moves::awaits_derived_value(rule, rules, twin, self.now) => true,
            Some(rule) => matches!(rules::evaluate(rule, rules.kind, twin), Verdict::Unknown),
            None if alarm.rule == releases::RULE => twin.awaits_gateway() && !twin.releases().is_empty(),
            // A restarted gateway opens a new stream, but only a new reading shows that its silence has ended.
            None if alarm.rule == gateways::SILENT => rules.silent_after_us(twin).is_some_and(is_overdue),
            // The stream of a lost gateway eventually expires. That does not end the alarm while its devices have no
            // other stream.
            None if alarm.rule == gateways::GONE => {
                twin.session().is_none() && rules.silent_after_us(twin).is_some_and(is_overdue)
            }
            None => false,
        }
    }
}
