//! A simulated city: when its devices report, which faults affect their reports, and how they execute commands.
//!
//! Start at [`SimulatedCity::report_next`]. `plan` computes where devices are, `beat` when they report, and `reports`
//! holds delayed readings. `measure` has the values that devices report, `complaints` what people report. `light`
//! records the lamps of a city. Everything is a function of seed, start and commands: there is no clock and no shared
//! random generator.
pub(crate) mod beat;
pub(crate) mod buses;
pub(crate) mod charger;
pub(crate) mod charging;
mod complaints;
pub(crate) mod fault_profile;
pub(crate) mod faults;
pub(crate) mod fleet;
pub(crate) mod light;
mod live;
pub(crate) mod plan;
pub(crate) mod preset;
pub(crate) mod registers;
mod reports;
pub(crate) mod scenario;
pub(crate) mod setpoints;
mod steering;
pub(crate) mod traffic;
pub(crate) mod utilities;

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::MINUTE_S;

use crate::causes::Sky;
use crate::device::DeviceIndex;
use crate::draw::{Draw, Subject};
use crate::measure::Site;
use crate::order::{Instruction, Order, OrderRefused};
use crate::replay::bins::RecordedBins;
use crate::signal::{Signal, SimulatedKind, TimedReading, Value};
use beat::{Beat, beats};
use buses::Buses;
use charger::Charger;
use charging::{ChargingAccount, ChargingMetrics};
use complaints::complaints;
use fault_profile::{FaultProfile, Obedience, is_on_radio};
use faults::Faults;
use fleet::Fleet;
use light::{LightAccount, LightMetrics};
use plan::{District, Ordinal, Plan};
use registers::Registers;
use reports::{Delayed, Introductions, Restarting};
use scenario::{Course, Scenario};
use setpoints::{Account, Setpoints};
use traffic::Traffic;
use utilities::Utilities;

/// The most recent skies, by minute.
const SKIES: usize = 8;

#[derive(Clone, Debug)]
pub(crate) struct SimulatedCity {
    pub(crate) plan: Plan,
    pub(crate) course: Course,
    beats: Vec<Beat>,
    /// Readings that arrive late.
    delayed: Delayed,
    /// Devices that restart after blackouts.
    restarting: Vec<Restarting>,
    introductions: Introductions,
    pub(crate) registers: Registers,
    pub(crate) setpoints: Setpoints,
    pub(crate) faults: Faults,
    /// The storm pumps whose level switch is closed.
    pub(crate) switched_on: BTreeSet<DeviceIndex>,
    /// By ordinal.
    pub(crate) chargers: Vec<Charger>,
    pub(crate) traffic: Traffic,
    pub(crate) buses: Buses,
    pub(crate) fleet: Fleet,
    pub(crate) utilities: Utilities,
    /// How bins fill, if not as the seed says.
    pub(crate) recorded_bins: Option<RecordedBins>,
    /// Weather stations report the illuminance at the photocell that defines darkness, instead of their own.
    pub(crate) reports_photocell: bool,
    skies: [Option<(i64, Sky)>; SKIES],
    /// Number of commands so far.
    orders: i64,
    /// The districts whose devices report; `None` for all.
    played: Option<BTreeSet<District>>,
    accounts: Option<(LightAccount, ChargingAccount)>,
}

impl SimulatedCity {
    /// The city of `plan` from `start` on. Its devices report `signals`, with the faults of `defaults` unless a
    /// scenario changes them.
    pub(crate) fn new(
        plan: Plan,
        start: Timestamp,
        signals: &[Signal],
        defaults: FaultProfile,
        scenario: Option<&Scenario>,
    ) -> Self {
        let course = Course::new(scenario, start, defaults);
        let restarts = course.restarts().into_iter().filter(|restart| restart.at >= start);
        let has_segments = signals.iter().any(|signal| signal.kind() == SimulatedKind::RoadSegment);
        let segments = if has_segments { plan.count(SimulatedKind::RoadSegment) } else { 0 };
        let chargers = (0..plan.count(SimulatedKind::EvCharger)).map(|ordinal| {
            let charger = Charger::new(plan.seed, plan.device(SimulatedKind::EvCharger, ordinal), ordinal);
            if plan.is_live { charger.with_taxis(ordinal) } else { charger }
        });
        Self {
            beats: beats(&plan, signals, start),
            delayed: Delayed::default(),
            restarting: restarts.map(|restart| Restarting::new(restart, plan.device_count())).collect(),
            introductions: Introductions::new(start, segments),
            registers: Registers::new(plan.seed, plan.centre),
            setpoints: Setpoints::default(),
            faults: Faults::default(),
            switched_on: BTreeSet::new(),
            chargers: chargers.collect(),
            traffic: Traffic::new(&plan, start),
            buses: Buses::new(&plan, start),
            fleet: if signals.contains(&Signal::FleetVehicleStops) {
                Fleet::new(&plan, start)
            } else {
                Fleet::default()
            },
            utilities: Utilities::new(&plan, signals, start),
            recorded_bins: None,
            reports_photocell: false,
            skies: [None; SKIES],
            orders: 0,
            played: None,
            accounts: None,
            plan,
            course,
        }
    }

    /// Restricts reports to the devices of these districts, and records their light and charging during `span`.
    pub(crate) fn watched(mut self, districts: BTreeSet<District>, span: (Timestamp, Timestamp)) -> Self {
        let charging = ChargingAccount::new(&self.plan, &districts, span);
        self.accounts = Some((LightAccount::new(&self.plan, &districts, span), charging));
        self.played = Some(districts);
        self
    }

    pub(crate) fn report_only(&mut self, signals: &[Signal], from: Timestamp) {
        self.beats = beats(&self.plan, signals, from);
    }

    /// Results for lamps and chargers before `until`, by district; empty if they are not recorded.
    pub(crate) fn metrics(&mut self, until: Timestamp) -> (Vec<LightMetrics>, Vec<ChargingMetrics>) {
        self.watch(until);
        self.accounts.as_ref().map(|(light, charging)| (light.metrics(), charging.metrics())).unwrap_or_default()
    }

    fn watch(&mut self, until: Timestamp) {
        if let Some((mut light, mut charging)) = self.accounts.take() {
            light.advance(until, self);
            charging.advance(until, self);
            self.accounts = Some((light, charging));
        }
    }

    /// The districts whose devices report, if these are not all.
    pub(crate) fn played_districts(&self) -> impl Iterator<Item = District> {
        self.played.iter().flatten().copied()
    }

    /// Whether a device reports at all.
    pub(crate) fn is_played(&self, kind: SimulatedKind, ordinal: Ordinal) -> bool {
        self.played.as_ref().is_none_or(|districts| districts.contains(&self.plan.district(kind, ordinal)))
    }

    /// When the next report is due. It may still get lost.
    pub(crate) fn next_due(&self) -> Option<Timestamp> {
        let beats = self.beats.iter().map(Beat::due);
        let restarts = self.restarting.iter().filter_map(Restarting::due);
        beats.chain(restarts).chain(self.delayed.due()).chain(self.introductions.due()).min()
    }

    /// Produces the next due report, or delivers the next delayed reading.
    pub(crate) fn report_next(&mut self, readings: &mut Vec<TimedReading>) {
        let Some(due) = self.next_due() else { return };
        self.watch(due);
        self.registers.extend(due, &self.course);
        self.drive_fleet(due);
        self.run_utilities(due);
        if self.delayed.due() == Some(due) {
            readings.extend(self.delayed.take());
        } else if self.introductions.due() == Some(due) {
            let segment = self.introductions.take();
            self.introduce(segment, due, readings);
        } else if let Some(place) = self.restarting.iter().position(|one| one.due() == Some(due)) {
            self.restart_next(place, readings);
        } else if let Some(place) = self.beats.iter().position(|beat| beat.due() == due) {
            let beat = &mut self.beats[place];
            let device = self.plan.device(beat.kind, beat.next_turn());
            // Put back after the report.
            let (interval, signals) = (beat.interval(), std::mem::take(&mut beat.signals));
            self.report(device, &signals, due, interval, readings);
            self.beats[place].signals = signals;
        }
    }

    /// Executes `order` on a device at the moment `at`, and appends the readings that it then reports.
    pub(crate) fn execute(
        &mut self,
        device: DeviceIndex,
        order: &Order,
        at: Timestamp,
        readings: &mut Vec<TimedReading>,
    ) -> Result<Obedience, OrderRefused> {
        let instruction = order.understood_by(self.plan.role(device).0)?;
        Ok(self.obey(device, instruction, at, readings))
    }

    /// Applies a requested action, unless the device ignores it.
    pub(crate) fn obey(
        &mut self,
        device: DeviceIndex,
        instruction: Instruction,
        at: Timestamp,
        readings: &mut Vec<TimedReading>,
    ) -> Obedience {
        let (kind, ordinal) = self.plan.role(device);
        self.orders += 1;
        let fault_profile = self.course.fault_profile(at, self.plan.remoteness(kind, ordinal));
        let obedience = fault_profile.obedience(self.plan.seed, device, self.orders);
        if obedience == Obedience::Ignored {
            return obedience;
        }
        self.watch(at);
        self.registers.extend(at, &self.course);
        self.settle(device, at);
        let charger = self.chargers.get_mut(ordinal as usize).filter(|_| kind == SimulatedKind::EvCharger);
        let signal = match instruction {
            Instruction::Set(signal, _) if self.faults.ignores_orders(device, signal) => signal,
            Instruction::Set(signal, value) => {
                if let (Signal::EvChargerChargingLimit, Value::Number(limit_w), Some(charger)) =
                    (signal, &value, charger)
                {
                    charger.limit_w = limit_w.min(charger.rating_w);
                }
                if let (SimulatedKind::TrafficSignal, Some(number)) = (kind, value.number()) {
                    self.steer(ordinal, signal, number, at);
                }
                if let (Signal::BusDepartures, Value::Text(departures)) = (signal, &value) {
                    self.drive_buses(at);
                    self.buses.hold(ordinal, departures, at);
                }
                if let (Signal::FleetVehicleStops, Value::Text(stops)) = (signal, &value) {
                    self.drive_fleet(at);
                    self.fleet.send(ordinal, stops, at);
                }
                self.setpoints.want(device, signal, value);
                signal
            }
            Instruction::SwitchFeeder { feeder, is_closed } => {
                for lamp in self.plan.partners(kind, ordinal, SimulatedKind::Luminaire) {
                    self.settle(self.plan.device(SimulatedKind::Luminaire, lamp), at);
                }
                self.setpoints.switch_feeder(ordinal, feeder, is_closed);
                Signal::CabinetTotalActivePower
            }
            Instruction::Unlock => {
                if let Some(charger) = charger {
                    charger.unlock();
                }
                Signal::EvChargerChargingState
            }
        };
        let observed = self.setpoints.report_moment(device, at);
        let sky = self.sky(at);
        let site = Site::new(self, device, at, &sky);
        let echoed = echo(signal).filter_map(|signal| Some((signal, site.reading(signal)?)));
        readings.extend(echoed.map(|(signal, value)| TimedReading { observed, device, signal, value }));
        obedience
    }

    /// Saves a device's accumulated amount before a command changes its rate.
    fn settle(&mut self, device: DeviceIndex, at: Timestamp) {
        self.run_utilities(at);
        self.advance_charger(device, at);
        let sky = self.sky(at);
        let amount = Site::new(self, device, at, &sky).gathered();
        self.setpoints.settle(device, Account { at, amount });
    }

    /// Advances a charger, or those behind a transformer.
    fn advance_charger(&mut self, device: DeviceIndex, at: Timestamp) {
        let (kind, ordinal) = self.plan.role(device);
        if kind == SimulatedKind::EvCharger {
            self.chargers[ordinal as usize].advance(at);
        } else if kind == SimulatedKind::Transformer {
            let chargers = self.plan.in_district(SimulatedKind::EvCharger, District(ordinal));
            chargers.for_each(|charger| self.chargers[charger as usize].advance(at));
        }
    }

    /// Produces the regular report of `device` about `signals`, subject to faults.
    fn report(
        &mut self,
        device: DeviceIndex,
        signals: &[Signal],
        due: Timestamp,
        interval: SignedDuration,
        readings: &mut Vec<TimedReading>,
    ) {
        let (kind, ordinal) = self.plan.role(device);
        if !self.is_played(kind, ordinal) {
            return;
        }
        if kind == SimulatedKind::CitizenReports {
            return self.complain(device, due, readings);
        }
        if kind == SimulatedKind::Pump {
            self.switch_storm_pump(device, due);
        }
        let remoteness = self.plan.remoteness(kind, ordinal);
        // Devices that depend on the grid send nothing without it.
        if !is_on_radio(kind) && !self.course.effect(due, remoteness).has_power {
            return;
        }
        let fault_profile = self.course.fault_profile(due, remoteness);
        if fault_profile.outage_end(self.plan.seed, device, kind, due).is_some() {
            return;
        }
        let buffer = SignedDuration::from_secs_f64(fault_profile.buffer_s);
        let Some(arrival) = fault_profile.arrival(self.plan.seed, device, signals[0], due, interval) else { return };
        let from = readings.len();
        self.measure(device, signals, (arrival.measured, arrival.observed), readings);
        if arrival.is_doubled {
            readings.extend_from_within(from..);
        }
        if let Some(delay) = arrival.delay {
            self.delayed.put(due + delay, readings.drain(from..));
        }
        // Reports that a wired device stored during an outage that has just ended.
        let reports = (1..).map(|number| interval * number).take_while(|ago| !is_on_radio(kind) && *ago <= buffer);
        for moment in reports.map(|ago| due - ago) {
            let outage_end = self.course.defaults.outage_end(self.plan.seed, device, kind, moment);
            if outage_end.is_none_or(|end| end > due) {
                break;
            }
            self.measure(device, signals, (moment, moment), readings);
        }
    }

    /// Appends what people report on a channel. Each report has its own observation time.
    fn complain(&mut self, channel: DeviceIndex, due: Timestamp, readings: &mut Vec<TimedReading>) {
        let sky = self.sky(due);
        let mut observed = due;
        for (number, (service, place)) in (0..).zip(complaints(self, channel, due, &sky)) {
            let when = due.as_microsecond() + number;
            let id = Draw::new(self.plan.seed, Subject::Report, channel.0, when).below(u32::MAX - 1) + 1;
            let service = Signal::CitizenReportsServiceCode.choice(service).unwrap_or(Value::Poison);
            let values = [
                (Signal::CitizenReportsServiceCode, service),
                (Signal::CitizenReportsLocation, Value::Point(place)),
                (Signal::CitizenReportsServiceRequestId, Value::Label(id)),
            ];
            readings.extend(values.map(|(signal, value)| TimedReading { observed, device: channel, signal, value }));
            observed += SignedDuration::from_micros(1);
        }
    }

    /// Appends the values that a device measures at one moment, with another as the observation time.
    fn measure(
        &mut self,
        device: DeviceIndex,
        signals: &[Signal],
        (measured, observed): (Timestamp, Timestamp),
        readings: &mut Vec<TimedReading>,
    ) {
        self.advance_charger(device, measured);
        let (kind, ordinal) = self.plan.role(device);
        if matches!(kind, SimulatedKind::TrafficSignal | SimulatedKind::TrafficFlowSensor) {
            self.drive(measured);
        }
        if kind == SimulatedKind::Bus {
            self.drive_buses(measured);
        }
        let remoteness = self.plan.remoteness(kind, ordinal);
        let firmware = self.course.fault_profile(measured, remoteness).firmware(self.plan.seed, device, measured);
        let shown = firmware.stuck_at.unwrap_or(measured);
        let sky = self.sky(shown);
        let (site, fault_profile) =
            (Site::new(self, device, shown, &sky), self.course.fault_profile(measured, remoteness));
        let mut draw = Draw::new(self.plan.seed, Subject::Transport, device.0, -measured.as_millisecond());
        let observed = self.setpoints.after_orders(device, observed);
        for signal in signals {
            let Some(value) = site.reading(*signal) else { continue };
            let value = fault_profile.spoil(&firmware, *signal, value, &mut draw);
            readings.push(TimedReading { observed, device, signal: *signal, value });
        }
    }

    /// Reports everything about a segment of a street. It is entered by people, so it is not subject to faults.
    fn introduce(&mut self, segment: Ordinal, at: Timestamp, readings: &mut Vec<TimedReading>) {
        let kind = SimulatedKind::RoadSegment;
        if !self.is_played(kind, segment) {
            return;
        }
        let (device, sky) = (self.plan.device(kind, segment), self.sky(at));
        let site = Site::new(self, device, at, &sky);
        let signals = Signal::ALL.into_iter().filter(|signal| signal.kind() == kind);
        let values = signals.filter_map(|signal| Some((signal, site.value(signal)?)));
        readings.extend(values.map(|(signal, value)| TimedReading { observed: at, device, signal, value }));
    }

    /// Appends all values of `devices` at `at`, without faults of transport. Streets then report nothing more.
    pub(crate) fn report_all(&mut self, devices: &[DeviceIndex], at: Timestamp, readings: &mut Vec<TimedReading>) {
        self.registers.extend(at, &self.course);
        self.drive_fleet(at);
        self.run_utilities(at);
        self.introductions = Introductions::new(at, 0);
        for &device in devices {
            let (kind, ordinal) = self.plan.role(device);
            if kind == SimulatedKind::RoadSegment {
                self.introduce(ordinal, at, readings);
            } else if kind != SimulatedKind::CitizenReports {
                let signals = self.signals_of(kind);
                self.measure(device, &signals, (at, at), readings);
            }
        }
    }

    /// All that devices of `kind` report regularly.
    fn signals_of(&self, kind: SimulatedKind) -> Vec<Signal> {
        let own = self.beats.iter().filter(|beat| beat.kind == kind);
        own.flat_map(|beat| beat.signals.iter().copied()).collect()
    }

    /// A device that restarts after a blackout reports all its values.
    fn restart_next(&mut self, place: usize, readings: &mut Vec<TimedReading>) {
        let Some((restart, device, due)) = self.restarting[place].take() else { return };
        let (kind, ordinal) = self.plan.role(device);
        let remoteness = self.plan.remoteness(kind, ordinal);
        let [from, to] = restart.part;
        if is_on_radio(kind) || remoteness < from || remoteness >= to || !self.is_played(kind, ordinal) {
            return;
        }
        let signals = self.signals_of(kind);
        self.measure(device, &signals, (due, due), readings);
    }

    /// The conditions over the whole city in the minute of `at`.
    pub(crate) fn sky(&mut self, at: Timestamp) -> Sky {
        let minute = at.as_second().div_euclid(MINUTE_S);
        let place = usize::try_from(minute.rem_euclid(8)).expect("below the number of skies");
        if let Some((kept, sky)) = self.skies[place]
            && kept == minute
        {
            return sky;
        }
        let start = Timestamp::from_second(minute * MINUTE_S).unwrap_or(at);
        let sky = Sky::at(self.plan.seed, self.plan.centre, start);
        self.skies[place] = Some((minute, sky));
        sky
    }
}

/// The signals that a device reports after a command about `signal`: that one, and those that it changes at once.
fn echo(signal: Signal) -> impl Iterator<Item = Signal> {
    let follows: &[Signal] = match signal {
        Signal::LuminaireDimmingLevel => &[Signal::LuminaireActivePower, Signal::LuminairePowerState],
        Signal::EvChargerChargingLimit => &[Signal::EvChargerChargingState, Signal::EvChargerPowerActiveImport],
        Signal::EvChargerChargingState => &[Signal::EvChargerConnectorStatus, Signal::EvChargerPowerActiveImport],
        Signal::BatteryPowerSetpoint => &[Signal::BatteryActivePower, Signal::BatteryBatteryStatus],
        Signal::WindTurbinePowerLimit => &[Signal::WindTurbineActivePower],
        Signal::SolarPowerLimit => &[Signal::SolarActivePower],
        Signal::ElectricityMeterConnected => &[Signal::ElectricityMeterTotalActivePower],
        Signal::TrafficSignalCurrentTimePlan => &[Signal::TrafficSignalCycleLength],
        Signal::WaterPumpRunning => &[Signal::WaterPumpFlow, Signal::WaterPumpActivePower],
        Signal::PumpSpeed => &[Signal::PumpFlow, Signal::PumpActivePower],
        _ => &[],
    };
    std::iter::once(signal).chain(follows.iter().copied())
}

#[cfg(test)]
mod tests;
