//! Planted evenings pass through the real service with the example playbooks, and through the notifier's muting, pace and ledger.
//!
//! Not part of it: readings, the rules that raise alarms, the cluster and the network. `KVARTER_SEEDS=FIRST..END` chooses seeds.

use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_api::v1::{DesiredValue, Device};
use kvarter_control::kinds::{self, alarm, incident, operations, playbook, receiver, report, weather};
use kvarter_control::playbook::Playbook;
use kvarter_control::test_harness::{Harness, START};
use kvarter_control::{Kind, ValueRef};

use super::super::ledger::Ledger;
use super::super::notice::{Change, Event};
use super::super::pace::{Pace, is_urgent};
use super::super::test_harness;
use super::alertmanager::Route;
use super::planted::{Cause, END_S, Evening, ONSET_S, PlantedAlarm, TICK_S};
use super::*;

/// The playbooks were tuned on seeds below 100, and Alertmanager is tuned on these.
const TUNING: Range<u64> = 0..4;
const SEEDS: Range<u64> = 1_000..1_002;
/// The longest wait for the next run of the service and the next poll of the notifier.
const LATENCY_S: i64 = 7;
/// The control room takes an incident after this time. In a storm nobody does.
const TAKEN_AFTER_S: i64 = 240;
const START_S: i64 = START.0 / 1_000_000;

fn seeds(default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("KVARTER_SEEDS") else { return default };
    let (first, end) = text.split_once("..").unwrap();
    first.parse().unwrap()..end.parse().unwrap()
}

struct Town {
    harness: Harness,
    ledger: Ledger,
    pace: Pace,
    /// The times of the messages with a new critical alarm.
    urgent_s: Vec<i64>,
    /// By the index in the evening, which is also in the name.
    alarms: BTreeMap<usize, Alarm>,
    messages: Vec<(i64, Vec<Change>)>,
}

impl Town {
    fn play(evening: &Evening, end_s: i64, is_staffed: bool) -> Self {
        let mut harness = Harness::of(kvarter_services::all().into_iter().find(|it| it.kind == "operations").unwrap());
        for document in kvarter_services::EXAMPLE_PLAYBOOKS {
            let name = Playbook::record(&Playbook::parse(document).unwrap().name);
            harness.register::<kinds::Playbook>(&name, None);
            harness.set(&name, playbook::DOCUMENT, document);
        }
        harness.register::<kinds::Receiver>("city/room", None);
        harness.set("city/room", receiver::RECEIVER, "room");
        let station = |index: usize| format!("{}/station-{index}", evening.stations[index].district());
        for (index, place) in evening.stations.iter().enumerate() {
            harness.register::<kinds::Weather>(&station(index), Some(place.point()));
        }
        harness.run();
        let mut town = Self {
            harness,
            ledger: Ledger::default(),
            pace: Pace::default(),
            urgent_s: Vec::new(),
            alarms: BTreeMap::new(),
            messages: Vec::new(),
        };

        // To save time, the service runs only when something has happened, and every two minutes.
        let tick = |at_s: i64| at_s + (-at_s).rem_euclid(TICK_S);
        let mut times: BTreeSet<i64> = evening.alarms.iter().flat_map(|it| [it.raised_s, it.cleared_s]).collect();
        times.extend(evening.reports.iter().map(|it| tick(it.0)).chain(evening.rain.iter().map(|it| tick(it.0))));
        times.extend((0..end_s).step_by(120));
        for now_s in times.range(..end_s).copied() {
            town.harness.now = START.plus_seconds(now_s as f64);
            evening.alarms.iter().enumerate().for_each(|(index, alarm)| town.update(index, alarm, now_s));
            for (index, (_, category, place)) in
                evening.reports.iter().enumerate().filter(|(_, it)| tick(it.0) == now_s)
            {
                let name = format!("city/report-{index}");
                town.harness.register::<kinds::Report>(&name, Some(place.point()));
                town.harness.set(&name, report::CATEGORY, category);
            }
            for (_, index, mm) in evening.rain.iter().filter(|it| tick(it.0) == now_s) {
                town.harness.report(&station(*index), weather::PRECIPITATION, *mm);
            }
            if is_staffed {
                town.take_incidents();
            }
            // A notifier may poll between the two services.
            town.poll(now_s);
            town.harness.run();
            town.poll(now_s + LATENCY_S);
        }
        town
    }

    fn update(&mut self, index: usize, planted: &PlantedAlarm, now_s: i64) {
        let harness = &mut self.harness;
        if planted.raised_s == now_s {
            let name = format!("city/{index}");
            let (kind, rule, severity) = planted.rule;
            harness.register::<kinds::Alarm>(&name, Some(planted.place.point()));
            harness.label(&name, "about_kind", kind);
            harness.set(&name, alarm::STATUS, alarm::Status::Active);
            harness.set(&name, alarm::RULE, rule);
            harness.set(&name, alarm::SEVERITY, severity);
            harness.set(&name, alarm::ALERT_SOURCE, &planted.source);
            harness.set(&name, alarm::MEMBER_COUNT, planted.devices);
            harness.set(&name, alarm::RAISED_AT, harness.now.seconds());
            let severity = clap::ValueEnum::from_str(severity.name(), true).unwrap();
            self.alarms.insert(index, Alarm { severity, raised_s: START_S + now_s, ..test_harness::alarm(&name) });
        } else if planted.cleared_s == now_s {
            let known = self.alarms.get_mut(&index).unwrap();
            harness.set(&known.name, alarm::STATUS, alarm::Status::Cleared);
            known.state = State::Cleared;
        }
    }

    fn take_incidents(&mut self) {
        for name in self.harness.names::<kinds::Incident>() {
            let taken_s = self.harness.in_force(&name, incident::OPENED_AT).unwrap() + TAKEN_AFTER_S as f64;
            if taken_s <= self.harness.now.seconds() {
                self.harness.set(&name, incident::TAKEN_AT, taken_s);
            }
        }
    }

    fn twins<K: Kind>(&self) -> Vec<Twin> {
        let desired = |(attribute, value): (&str, ValueRef<'_>)| {
            let value =
                if let ValueRef::Text(text) = value { Some(text.into()) } else { value.number().map(Value::from) };
            DesiredValue { attribute: attribute.to_owned(), value, ..DesiredValue::default() }
        };
        let twin = |name: String| {
            let taken =
                self.harness.in_force(&name, incident::TAKEN_AT).map(|at_s| ("takenAt", ValueRef::Number(at_s)));
            let desired = self.harness.content(&name).into_iter().chain(taken).map(desired).collect();
            Twin { desired, device: Some(Device { name, ..Device::default() }), ..Twin::default() }
        };
        self.harness.names::<K>().into_iter().map(twin).collect()
    }

    fn poll(&mut self, now_s: i64) {
        for alarm in self.alarms.values_mut() {
            alarm.routing.incident = self.harness.in_force(&alarm.name, alarm::INCIDENT).unwrap_or_default().to_owned();
        }
        let checked_s = self.harness.metric(operations::CHECKED_UNTIL).or(Some(0.0));
        let alarms = self.alarms.values().cloned().collect();
        let all = combine(
            alarms,
            &self.twins::<kinds::Incident>(),
            &self.twins::<kinds::IncidentStep>(),
            checked_s,
            START_S + now_s,
        );
        let all = Vec::from_iter(&all);
        if self.pace.must_wait(&all, &self.ledger, START_S + now_s) {
            return;
        }
        if all.iter().any(|alarm| is_urgent(alarm, &self.ledger)) {
            self.urgent_s.push(now_s);
        }
        let mut changes = self.ledger.changes(&all, Severity::Medium, START_S + now_s);
        changes.iter().for_each(|change| self.ledger.confirm(change));
        changes.retain(|change| change.event != Event::Acknowledged);
        if !changes.is_empty() {
            self.pace.note_message(START_S + now_s);
            self.messages.push((now_s, changes));
        }
    }

    /// The first incident with the right cause and one of the planted alarms counts. All others are false.
    fn score(&self, evening: &Evening, cause: Cause) -> Score {
        let caused: Vec<&Alarm> =
            self.alarms.iter().filter(|(index, _)| evening.alarms[**index].is_caused).map(|it| it.1).collect();
        let incidents = self.harness.names::<kinds::Incident>();
        let right = incidents.iter().find(|name| {
            self.harness.in_force(name, incident::PLAYBOOK) == Some(cause.playbook())
                && caused.iter().any(|it| it.routing.incident == **name)
        });
        let times = |is_meant: &dyn Fn(&Alarm) -> bool| -> Vec<i64> {
            self.messages
                .iter()
                .filter(|(_, changes)| changes.iter().any(|it| is_meant(&it.alarm)))
                .map(|it| it.0)
                .collect()
        };
        let is_right = |alarm: &Alarm| right.is_some_and(|name| last_part(name) == alarm.name);
        let is_caused = |alarm: &Alarm| caused.iter().any(|it| it.name == alarm.name);
        Score {
            first_min: minutes(times(&|it| is_right(it) || is_caused(it))),
            recognised_min: minutes(times(&is_right)),
            messages: times(&|it| it.name.starts_with("incident") || is_caused(it)).len() as f64,
            all_messages: self.messages.len() as f64,
            missed: usize::from(right.is_none()),
            false_incidents: incidents.len() - usize::from(right.is_some()),
        }
    }
}

/// Minutes count from the onset. The last two are sums, and the others means.
#[derive(Clone, Copy, Debug, Default)]
struct Score {
    /// The first message about anything that it has caused.
    first_min: f64,
    /// The message that names the incident; for Alertmanager, the first with two of its devices.
    recognised_min: f64,
    messages: f64,
    /// With those about everyday alarms.
    all_messages: f64,
    missed: usize,
    false_incidents: usize,
}

fn minutes(times: impl IntoIterator<Item = i64>) -> f64 {
    (times.into_iter().filter(|at_s| *at_s >= ONSET_S).min().unwrap_or(END_S) - ONSET_S) as f64 / 60.0
}

fn mean(scores: impl Iterator<Item = Score>) -> Score {
    let scores: Vec<Score> = scores.collect();
    let of = |part: fn(&Score) -> f64| scores.iter().map(part).sum::<f64>() / scores.len() as f64;
    Score {
        first_min: of(|it| it.first_min),
        recognised_min: of(|it| it.recognised_min),
        messages: of(|it| it.messages),
        all_messages: of(|it| it.all_messages),
        missed: scores.iter().map(|it| it.missed).sum(),
        false_incidents: scores.iter().map(|it| it.false_incidents).sum(),
    }
}

fn baseline(route: Route, evenings: &[Evening]) -> Score {
    mean(evenings.iter().map(|evening| {
        let messages = route.messages(&evening.alarms);
        let devices = |alerts: &[usize]| {
            alerts.iter().map(|it| &evening.alarms[*it]).filter(|it| it.is_caused).map(|it| it.devices).sum::<i64>()
        };
        let times = |least: i64| messages.iter().filter(move |it| devices(&it.alerts) >= least).map(|it| it.at_s);
        Score {
            first_min: minutes(times(1)),
            recognised_min: minutes(times(2)),
            messages: messages.iter().filter(|it| devices(&it.changed) > 0).count() as f64,
            all_messages: messages.len() as f64,
            ..Score::default()
        }
    }))
}

/// The fastest route of the grid, and the fastest that sends at most so many messages.
fn tuned(messages_max: f64) -> [Route; 2] {
    let evenings: Vec<_> = TUNING.flat_map(|seed| Cause::ALL.map(|cause| Evening::new(seed, Some(cause)))).collect();
    let mut scores: Vec<_> = Route::grid().into_iter().map(|route| (route, baseline(route, &evenings))).collect();
    scores.sort_by(|one, other| one.1.recognised_min.total_cmp(&other.1.recognised_min));
    [scores[0].0, scores.iter().find(|(_, score)| score.messages <= messages_max).unwrap().0]
}

#[test]
fn planted_incidents_are_found_sooner_and_with_fewer_messages_than_by_grouping() {
    let results = Cause::ALL.map(|cause| {
        let evenings: Vec<_> = seeds(SEEDS).map(|seed| Evening::new(seed, Some(cause))).collect();
        let own = mean(evenings.iter().map(|evening| Town::play(evening, END_S, true).score(evening, cause)));
        (cause, evenings, own)
    });
    let overall = mean(results.iter().map(|it| it.2));
    let [fastest, frugal] = tuned(overall.messages);
    let routes = [("default", Route::DEFAULT), ("fastest", fastest), ("frugal", frugal)];
    println!("{routes:?}");
    for (cause, evenings, own) in &results {
        println!("{cause:?}\n  kvarter {own:.1?}");
        routes.iter().for_each(|(name, route)| println!("  {name:7} {:.1?}", baseline(*route, evenings)));
    }
    let [default, fastest, frugal] = routes.map(|(_, route)| mean(results.iter().map(|it| baseline(route, &it.1))));
    println!("All\n  kvarter {overall:.1?}\n  default {default:.1?}\n  fastest {fastest:.1?}\n  frugal  {frugal:.1?}");
    assert_eq!(overall.missed, 0);
    assert!(overall.recognised_min < default.recognised_min.min(frugal.recognised_min));
    assert!(overall.messages < default.messages.min(fastest.messages));
    assert!(overall.false_incidents * 10 <= Cause::ALL.len() * seeds(SEEDS).count());
}

#[test]
fn ordinary_evenings_have_few_false_incidents() {
    let incidents = |seed| Town::play(&Evening::new(seed, None), END_S, true).harness.names::<kinds::Incident>().len();
    let count: usize = seeds(SEEDS).map(incidents).sum();
    println!("{count} false incidents on {} ordinary evenings", seeds(SEEDS).count());
    assert!(count * 10 <= seeds(SEEDS).count());
}

#[test]
fn a_storm_of_a_thousand_alarms_is_at_most_ten_messages_in_ten_minutes_besides_critical_ones() {
    let rules =
        [("flood_level", "high_water", alarm::Severity::High), ("luminaire", "silent", alarm::Severity::Medium)];
    let span = ONSET_S..ONSET_S + 600;
    let worst = [Some(rules[0]), Some(rules[1]), None].map(|rule| {
        let storms: Vec<_> = seeds(1_000..1_001).take(5).map(|seed| Evening::storm(seed, rule)).collect();
        let own = storms.iter().map(|storm| {
            let town = Town::play(storm, span.end, false);
            println!("{} messages with a new critical alarm", town.urgent_s.len());
            town.messages.iter().filter(|it| span.contains(&it.0) && !town.urgent_s.contains(&it.0)).count()
        });
        let own: Vec<_> = own.collect();
        let grouped = storms
            .iter()
            .map(|it| Route::DEFAULT.messages(&it.alarms).iter().filter(|it| span.contains(&it.at_s)).count());
        println!("storm of {rule:?}: kvarter {own:?}, default {:?}", Vec::from_iter(grouped));
        own.into_iter().max().unwrap()
    });
    assert!(worst.iter().all(|count| *count <= 10), "{worst:?}");
}

#[test]
fn an_alarm_is_sent_when_the_service_does_not_check_it_or_its_incident_cannot_be_read() {
    let routing = Routing { incident: "city/incident-1".to_owned(), ..Routing::default() };
    let alarm = Alarm { raised_s: 100, routing, ..test_harness::alarm("a") };
    let is_muted = |checked_s, now_s| combine(vec![alarm.clone()], &[], &[], checked_s, now_s)[0].routing.is_muted;
    assert!(is_muted(Some(0.0), 119));
    assert!(!is_muted(Some(0.0), 120) && !is_muted(Some(100.0), 101) && !is_muted(None, 101));
}

#[test]
fn an_incident_mutes_no_alarm_that_is_more_severe() {
    let name = "city/incident-1".to_owned();
    let routing = Routing { incident: name.clone(), ..Routing::default() };
    let high = DesiredValue { attribute: "severity".to_owned(), value: Some("high".into()), ..DesiredValue::default() };
    let incidents =
        [Twin { desired: vec![high], device: Some(Device { name, ..Device::default() }), ..Twin::default() }];
    let is_muted = |severity| {
        let alarm = Alarm { severity, routing: routing.clone(), ..test_harness::alarm("a") };
        combine(vec![alarm], &incidents, &[], Some(100.0), 100)[1].routing.is_muted
    };
    assert_eq!([Severity::High, Severity::Critical].map(is_muted), [true, false]);
}

#[test]
fn an_incident_with_a_lead_still_sends_its_updates() {
    let open = Alarm { rule: INCIDENT.to_owned(), ..test_harness::alarm("incident-1") };
    let grown = Alarm { state: State::Acknowledged, description: "more alarms".to_owned(), ..open.clone() };
    let mut ledger = Ledger::default();
    let events = [&open, &grown, &grown, &grown].map(|alarm| {
        let change = ledger.changes(&[alarm], alarm.severity, 0).pop()?;
        ledger.confirm(&change);
        Some(change.event)
    });
    assert_eq!(events, [Some(Event::Raised), Some(Event::Acknowledged), Some(Event::Changed), None]);
}
