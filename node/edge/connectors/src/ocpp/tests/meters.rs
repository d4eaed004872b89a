//! Tests stations that count their energy in different ways. Each test adds up the energy from the readings in the same
//! way as the cluster's history does.

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{ReportedAttribute, Sensor, Twin, Value};
use kvarter_kit::time::system_time;
use serde_json::{Value as Json, json};

use super::now;
use crate::ocpp::clock::StationClock;
use crate::ocpp::outlet::Outlet;
use crate::ocpp::request::StationRequest;
use crate::ocpp::station;

const REGISTER: &str = "energyActiveImportRegister";
const LIFETIME_WH: u32 = 70_000;

/// A simulated connector with one outlet, and the readings that the cluster has stored for it.
#[derive(Default)]
pub(super) struct Site {
    outlet: Outlet,
    clock: StationClock,
    /// The current simulated time, in minutes after `now()`.
    pub(super) minute: i64,
    /// How many minutes the station's clock is ahead.
    lead_min: i64,
    readings: Vec<(String, Timestamp, Json)>,
    pub(super) refusals: Vec<String>,
    transactions: u32,
    restarts_after_each_call: bool,
    sensor: Option<Box<Sensor>>,
}

/// The starting point from which a simulated station counts its meter readings.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Base {
    Lifetime,
    Zero,
    OtherMeter,
    /// The station sends no such readings.
    Absent,
}

pub(super) fn at(minute: i64) -> Timestamp {
    now() + SignedDuration::from_mins(minute)
}

impl Base {
    fn reading(self, before_wh: u32, used_wh: u32) -> Option<u32> {
        match self {
            Self::Lifetime => Some(LIFETIME_WH + before_wh + used_wh),
            Self::Zero => Some(used_wh),
            Self::OtherMeter => Some(9_000_000 + before_wh + used_wh),
            Self::Absent => None,
        }
    }
}

impl Site {
    pub(super) fn call(&mut self, action: &str, payload: &Json) {
        let now = at(self.minute);
        let request = StationRequest::parse(action, payload, self.clock.on_call(action, payload, now)).unwrap();
        let reports = match request {
            StationRequest::Heartbeat => vec![(1, Default::default())],
            StationRequest::Reports { reports, .. } => reports,
            StationRequest::Transaction(mut message, mut report) => {
                message.outlet = Some(1);
                report.transaction = Some(self.transactions.to_string());
                StationRequest::Transaction(message, report).into_reports()
            }
            other => panic!("{other:?}"),
        };
        for (number, mut report) in reports {
            report.is_of_station = number == 0;
            for observed in self.outlet.observe_live(&station::address("CP", 1), report, now) {
                match observed {
                    Ok(it) => {
                        let fields = it.fields.into_iter();
                        self.readings.extend(fields.map(|field| (field.name, it.time.unwrap(), field.value.unwrap())));
                    }
                    Err(refusal) => self.refusals.push(refusal),
                }
            }
        }
        if self.restarts_after_each_call {
            self.restart();
        }
    }

    pub(super) fn restart(&mut self) {
        self.clock = StationClock::default();
        self.outlet = Outlet::default();
        self.outlet.restore(&self.twin(), false);
    }

    fn exchange(&mut self, minute: i64) {
        let exchange_time = Some(system_time(at(minute)).into());
        self.sensor = Some(Sensor { exchange_time, ..Sensor::default() }.into());
        self.outlet.is_restored = true;
        self.outlet.restore(&self.twin(), false);
    }

    fn twin(&self) -> Twin {
        let mut twin = Twin { sensor: self.sensor.clone(), ..Twin::default() };
        for (name, ..) in &self.readings {
            let (time, value) = self.latest(name).unwrap();
            let value = match value {
                Json::Number(number) => Value::from(number.as_f64().unwrap()),
                Json::Bool(boolean) => boolean.into(),
                Json::String(text) => text.into(),
                list => list.to_string().into(),
            };
            let observe_time = Some(system_time(time).into());
            let attribute = name.clone();
            twin.reported.push(ReportedAttribute { attribute, value: Some(value), observe_time, ..Default::default() });
        }
        twin
    }

    fn history(&self, attribute: &str) -> Vec<(Timestamp, Json)> {
        let of_it = self.readings.iter().filter(|(name, ..)| name == attribute);
        let mut history: Vec<_> = of_it.map(|(_, time, value)| (*time, value.clone())).collect();
        history.sort_by_key(|(time, _)| *time);
        history
    }

    pub(super) fn latest(&self, attribute: &str) -> Option<(Timestamp, Json)> {
        self.history(attribute).pop()
    }

    pub(super) fn value(&self, attribute: &str) -> Json {
        self.latest(attribute).map_or(Json::Null, |(_, value)| value)
    }

    fn counts_kwh(&self) -> Vec<f64> {
        self.history(REGISTER).iter().map(|(_, value)| value.as_f64().unwrap()).collect()
    }

    fn used_kwh(&self) -> f64 {
        let counts = self.counts_kwh();
        assert!(counts.is_sorted(), "{counts:?}");
        counts.last().unwrap() - counts[0]
    }

    fn stamp(&self, minute: i64) -> String {
        at(minute + self.lead_min).to_string()
    }

    fn start(&mut self, minute: i64, wh: u32) {
        self.transactions += 1;
        self.call("StartTransaction", &json!({ "connectorId": 1, "meterStart": wh, "timestamp": self.stamp(minute) }));
    }

    fn measure(&mut self, minute: i64, values: &Json) {
        let values = json!([{ "timestamp": self.stamp(minute), "sampledValue": values }]);
        let id = self.transactions;
        self.call("MeterValues", &json!({ "connectorId": 1, "transactionId": id, "meterValue": values }));
    }

    fn measure_idle(&mut self, minute: i64, wh: u32) {
        let values = json!([{ "timestamp": self.stamp(minute), "sampledValue": [{ "value": wh }] }]);
        self.call("MeterValues", &json!({ "connectorId": 1, "meterValue": values }));
    }

    fn stop(&mut self, minute: i64, wh: u32) {
        self.call("StopTransaction", &json!({ "meterStop": wh, "timestamp": self.stamp(minute) }));
    }

    fn event(&mut self, stage: &str, minute: i64, values: &Json) {
        let time = self.stamp(minute);
        let mut event = json!({ "eventType": stage, "timestamp": time, "transactionInfo": { "transactionId": "t" } });
        event["meterValue"] = json!([{ "timestamp": time, "sampledValue": values }]);
        self.call("TransactionEvent", &event);
    }

    /// Simulates a transaction that uses 1 kWh per minute, plus half a kWh after the last periodic reading. The
    /// simulated time advances with it, unless it is already later.
    fn charge(
        &mut self,
        first: i64,
        before_wh: u32,
        minutes: u32,
        (ends, periodic): (Base, Base),
        repeats_start: bool,
    ) {
        self.minute = self.minute.max(first);
        self.start(first, ends.reading(before_wh, 0).unwrap());
        for step in 1..=minutes {
            let Some(wh) = periodic.reading(before_wh, 1_000 * step) else { break };
            let mut values = vec![json!({ "value": wh })];
            if repeats_start {
                values.push(json!({ "value": periodic.reading(before_wh, 0), "context": "Transaction.Begin" }));
            }
            self.minute = self.minute.max(first + i64::from(step));
            self.measure(first + i64::from(step), &values.into());
        }
        let last = first + i64::from(minutes) + 1;
        self.minute = self.minute.max(last);
        self.stop(last, ends.reading(before_wh, 1_000 * minutes + 500).unwrap());
    }
}

#[test]
fn three_charges_add_up_whatever_their_readings_count_from_and_however_often_the_connector_restarts() {
    for ends in [Base::Lifetime, Base::Zero] {
        for periodic in [Base::Lifetime, Base::Zero, Base::OtherMeter, Base::Absent] {
            for variant in 0..8 {
                let [repeats_start, restarts_after_each_call, is_queued] = [1, 2, 4].map(|bit| variant & bit != 0);
                let minute = if is_queued { 3_000 } else { 0 };
                let mut site = Site { restarts_after_each_call, minute, ..Site::default() };
                site.charge(0, 0, 10, (ends, periodic), repeats_start);
                site.charge(100, 10_500, 2, (ends, periodic), repeats_start);
                site.charge(200, 13_000, 30, (ends, periodic), repeats_start);
                assert_eq!(site.used_kwh(), 43.5, "{ends:?}, {periodic:?}, {variant}: {:?}", site.counts_kwh());
                assert_eq!(site.refusals, [""; 0], "{ends:?}, {periodic:?}, {variant}");
                if ends == Base::Lifetime {
                    assert_eq!(site.value(REGISTER), 113.5, "the twin shows the meter");
                }
            }
        }
    }
}

#[test]
fn events_add_up_also_without_a_reading_at_their_start() {
    for base in [Base::Lifetime, Base::Zero] {
        for has_start in [true, false] {
            let mut site = Site { minute: 1_000, ..Site::default() };
            for (first, before_wh, minutes) in [(0, 0, 4), (100, 4_500, 9), (200, 14_000, 1)] {
                site.transactions += 1;
                let begin = json!({ "value": base.reading(before_wh, 0), "context": "Transaction.Begin" });
                site.event("Started", first, &if has_start { json!([begin]) } else { json!([]) });
                for step in 1..=minutes {
                    let value = json!([{ "value": base.reading(before_wh, 1_000 * step) }]);
                    site.event("Updated", first + i64::from(step), &value);
                }
                let end =
                    json!({ "value": base.reading(before_wh, 1_000 * minutes + 500), "context": "Transaction.End" });
                site.event("Ended", first + 20, &json!([end, begin]));
            }
            let unseen_kwh = if base == Base::Lifetime && !has_start { 1.0 } else { 0.0 };
            assert_eq!(site.used_kwh(), 15.5 - unseen_kwh, "{base:?}, {has_start}: {:?}", site.counts_kwh());
        }
    }
}

#[test]
fn queued_charges_keep_their_times_after_a_newer_reading_of_the_register() {
    for bases in [(Base::Lifetime, Base::Lifetime), (Base::Lifetime, Base::Zero), (Base::Zero, Base::Zero)] {
        let mut site = Site::default();
        site.measure_idle(0, LIFETIME_WH);
        site.minute = 500;
        site.measure_idle(500, LIFETIME_WH + 13_000);
        site.charge(100, 0, 10, bases, false);
        site.charge(200, 10_500, 2, bases, false);
        assert_eq!(site.used_kwh(), 13.0, "{bases:?}");
        assert!(site.history(REGISTER).contains(&(at(111), json!(80.5))), "{bases:?}");
    }
}

#[test]
fn a_zero_reading_a_spike_and_a_new_meter_add_no_energy_and_are_reported() {
    let mut site = Site { minute: 100, ..Site::default() };
    for (minute, wh) in (0..).zip([70_000, 71_000, 0, 72_000, u32::MAX, 73_000, 40, 1_040]) {
        site.measure_idle(minute, wh);
    }
    assert_eq!(site.counts_kwh(), [70.0, 71.0, 71.0, 72.0, 72.0, 73.0, 73.0, 74.0]);
    assert_eq!(site.refusals.len(), 3);
    assert!(site.refusals[2].contains("0.04 kWh"));
}

#[test]
fn a_start_reading_of_zero_does_not_add_the_lifetime_total_to_the_energy() {
    for (is_register_known, used_kwh) in [(true, 8.0), (false, 7.0)] {
        let mut site = Site { minute: 1_000, ..Site::default() };
        if is_register_known {
            site.measure_idle(0, LIFETIME_WH);
        }
        site.start(10, 0);
        site.measure(20, &json!([{ "value": LIFETIME_WH + 1_000 }]));
        site.stop(300, LIFETIME_WH + 8_000);
        assert_eq!(site.used_kwh(), used_kwh);
    }
}

#[test]
fn the_final_reading_adds_the_energy_of_a_large_first_reading_that_counted_from_zero() {
    let mut site = Site { minute: 1_000, ..Site::default() };
    site.start(0, 0);
    site.measure(30, &json!([{ "value": 45_000 }]));
    site.stop(40, 60_000);
    assert_eq!(site.used_kwh(), 60.0);
}

#[test]
fn readings_that_are_listed_in_the_end_message_are_stored_once() {
    let mut site = Site { minute: 100, ..Site::default() };
    site.start(0, 70_000);
    site.measure(1, &json!([{ "value": 71_000 }]));
    let listed =
        [1, 2].map(|it| json!({ "timestamp": site.stamp(it), "sampledValue": [{ "value": 70_000 + 1_000 * it }] }));
    site.call(
        "StopTransaction",
        &json!({ "meterStop": 72_500, "timestamp": site.stamp(3), "transactionData": listed }),
    );
    assert_eq!(site.counts_kwh(), [70.0, 71.0, 72.0, 72.5]);
}

#[test]
fn a_wrong_clock_loses_no_reading() {
    let year_min = 365 * 24 * 60;
    for base in [Base::Lifetime, Base::Zero] {
        for lead_min in [60, -60, -2_880, -7 * year_min, -56 * year_min] {
            let mut site = Site::default();
            site.charge(0, 0, 10, (base, base), false);
            site.lead_min = lead_min;
            site.charge(20, 10_500, 10, (base, base), false);
            assert_eq!((site.counts_kwh().len(), site.used_kwh()), (24, 21.0), "{base:?}, {lead_min}");
            assert_eq!(site.latest(REGISTER).unwrap().0, at(31), "{base:?}, {lead_min}");
            assert_eq!(site.latest("chargingState").unwrap(), (at(31), json!("Idle")), "{base:?}, {lead_min}");
        }
    }
}

#[test]
fn unusual_phase_notations_are_read_and_unknown_measurands_are_reported() {
    let values = [
        json!([{ "measurand": "Current.Import", "phase": "N", "value": "9.5" }]),
        json!([{ "measurand": "Current.Import.L1", "value": "9.5" }, { "measurand": "Current.Import.N", "value": "11" }]),
    ];
    for values in values {
        let mut site = Site::default();
        site.measure(0, &values);
        assert_eq!((site.value("currentImport"), site.refusals), (json!(9.5), Vec::new()));
    }
    let mut site = Site::default();
    site.measure(0, &json!([{ "measurand": "Power.Total", "value": "1" }, { "measurand": "Voltage", "value": "230" }]));
    assert_eq!(site.refusals, ["the measurand `Power.Total` is not known", "a charger has no attribute for Voltage"]);
}

#[test]
fn the_step_to_an_exchanged_meter_is_no_use_even_if_it_is_small() {
    for start_wh in [0, 75_000, 5_000_000] {
        for restarts in [false, true] {
            let mut site = Site::default();
            site.start(0, LIFETIME_WH);
            site.minute = 10;
            site.stop(10, LIFETIME_WH + 1_000);
            site.exchange(20);
            for (minute, wh) in [(30, start_wh), (50, start_wh + 1_000)] {
                if restarts {
                    site.restart();
                }
                site.minute = minute + 10;
                site.start(minute, wh);
                site.stop(minute + 10, wh + 1_000);
            }
            assert_eq!(site.used_kwh(), 3.0, "{start_wh} {restarts}");
        }
    }
}

#[test]
fn the_old_meter_may_report_and_charge_between_an_exchange_and_the_swap() {
    for bases in [(Base::Lifetime, Base::Lifetime), (Base::Zero, Base::Lifetime), (Base::Zero, Base::Zero)] {
        for start_wh in [0, 72_000, 78_000, 5_000_000] {
            for restarts_after_each_call in [false, true] {
                let mut site = Site { restarts_after_each_call, minute: 1_000, ..Site::default() };
                site.measure_idle(0, LIFETIME_WH);
                site.exchange(10);
                for (minute, wh) in [(15, LIFETIME_WH), (30, 0), (45, LIFETIME_WH + 500)] {
                    site.measure_idle(minute, wh);
                }
                site.charge(50, 500, 3, bases, false);
                site.measure_idle(60, LIFETIME_WH + 4_000);
                site.measure_idle(120, start_wh);
                site.start(130, start_wh);
                site.stop(140, start_wh + 2_000);
                assert_eq!(site.used_kwh(), 6.0, "{bases:?}, {start_wh}: {:?}", site.counts_kwh());
            }
        }
    }
}

#[test]
fn an_exchange_hides_only_one_step_and_none_after_a_week() {
    let week_min = 7 * 24 * 60;
    for (minute, wh) in [(20, 75_000), (week_min + 20, LIFETIME_WH)] {
        let mut site = Site { restarts_after_each_call: true, minute: 2 * week_min, ..Site::default() };
        site.measure_idle(0, LIFETIME_WH);
        site.exchange(10);
        site.measure_idle(minute, wh);
        site.measure_idle(minute + 60, wh + 5_000);
        assert_eq!(site.used_kwh(), 5.0);
    }
}

#[test]
fn an_idle_reading_that_overtakes_a_charge_of_the_old_meter_does_not_end_the_wait_for_the_swap() {
    for restarts_after_each_call in [false, true] {
        let mut site = Site { restarts_after_each_call, minute: 1_000, ..Site::default() };
        site.measure_idle(0, LIFETIME_WH);
        site.exchange(10);
        site.measure_idle(500, LIFETIME_WH + 8_000);
        site.start(100, LIFETIME_WH);
        site.stop(200, LIFETIME_WH + 8_000);
        site.start(600, 90_000);
        site.stop(610, 92_000);
        assert_eq!(site.used_kwh(), 10.0, "{restarts_after_each_call}");
    }
}

#[test]
fn the_new_meter_is_recognised_in_a_transaction_without_a_start_reading() {
    for (has_periodic, start_wh, used_kwh) in [(true, 110_000, 33.0), (false, 500_000, 30.0)] {
        let mut site = Site { minute: 1_000, ..Site::default() };
        site.measure_idle(0, LIFETIME_WH);
        site.exchange(10);
        for (minute, wh, used_wh) in [(20, LIFETIME_WH, 30_000), (300, start_wh, 4_000)] {
            site.transactions += 1;
            site.event("Started", minute, &json!([]));
            if has_periodic {
                site.event("Updated", minute + 1, &json!([{ "value": wh + 1_000 }]));
            }
            site.event("Ended", minute + 60, &json!([{ "value": wh + used_wh, "context": "Transaction.End" }]));
        }
        assert_eq!(site.used_kwh(), used_kwh, "{:?}", site.counts_kwh());
    }
}

#[test]
fn turning_back_the_time_of_an_exchange_starts_no_wait_but_a_further_exchange_does() {
    for restarts_after_each_call in [false, true] {
        let mut site = Site { restarts_after_each_call, minute: 1_000, ..Site::default() };
        site.measure_idle(0, LIFETIME_WH);
        site.exchange(100);
        site.measure_idle(110, 80_000);
        site.exchange(10);
        site.measure_idle(120, 85_000);
        site.exchange(50);
        site.measure_idle(130, 95_000);
        assert_eq!(site.used_kwh(), 5.0, "{restarts_after_each_call}");
    }
}

#[test]
fn after_an_exchange_a_twin_without_offsets_gets_them_before_the_next_total() {
    let mut site = Site { minute: 100, ..Site::default() };
    site.measure_idle(0, LIFETIME_WH);
    for minute in [10, 20] {
        site.readings.clear();
        site.exchange(minute);
        site.measure_idle(minute + 1, LIFETIME_WH);
        assert_eq!(site.readings.iter().map(|(name, ..)| name).collect::<Vec<_>>(), ["meterOffsets", REGISTER]);
    }
}
