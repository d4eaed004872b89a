//! Steps of services with requests that are refused, and how the service's twin reports them.

use super::commands::{set_mode, step, taken};
use super::*;
use crate::Mode;
use crate::message::PatchDesired;

fn patch_of(device: &str, values: &[(&str, ValueRef<'_>)]) -> PatchDesired {
    let set = values.iter().map(|(name, value)| named_value(name, *value)).collect();
    PatchDesired { name: device.to_owned(), set, ..Default::default() }
}

/// The next step of `a/lighting`, which asks for no changes.
fn quiet(cursor: u64) -> message::StepService {
    message::StepService { commands: Vec::new(), ..step(cursor - 1, cursor, 0) }
}

/// The refused requests that the service's twin reports.
fn refused(shard: &Shard) -> Option<String> {
    let twin = shard.state.device_named("a/lighting")?;
    match twin.reported_attribute(AttributeNumber(4))?.value.as_ref() {
        ValueRef::Text(text) => Some(text.to_owned()),
        other => panic!("{other:?}"),
    }
}

/// The twin of `a/lighting`, as returned to callers.
fn seen(shard: &Shard) -> message::Twin {
    shard.reader().twin_message(shard.state.device_named("a/lighting").unwrap())
}

#[test]
fn refused_parts_of_a_step_are_reported_in_every_mode() {
    for mode in [Mode::Off, Mode::Advise, Mode::Automatic] {
        let mut shard = Shard::with_lamps(2);
        taken(&mut shard, quiet(1));
        set_mode(&mut shard, mode.name());
        let about = message::DeviceFigures { name: "a/phantom".into(), figures: Vec::new() };
        let asked = message::StepService {
            wishes: vec![
                patch_of("a/lamp-0", &[("dimmingLevel", ValueRef::Number(40.0))]),
                patch_of("a/ghost", &[("dimmingLevel", ValueRef::Number(40.0))]),
                patch_of(
                    "a/lamp-1",
                    &[
                        ("charm", ValueRef::Number(1.0)),
                        ("dimmingLevel", ValueRef::Text("bright")),
                        ("minimumLevel", ValueRef::Number(5.0)),
                    ],
                ),
            ],
            commands: vec![message::IssueCommand { action: "sing".into(), ..dimming("a/lamp-0", "c", 1.0, 0) }],
            records: vec![device("a/order", "luminaire")],
            derived: vec![about],
            ..quiet(2)
        };
        let message::ServiceStepTaken { steered, refused: parts, .. } = taken(&mut shard, asked);
        assert_eq!(steered, mode == Mode::Automatic);
        assert!(parts.iter().all(|part| !part.transient), "{parts:?}");
        let mut parts: Vec<_> = parts.iter().map(|part| (part.place, part.attribute.as_str())).collect();
        parts.sort_unstable();
        assert_eq!(parts, [(1, ""), (2, "charm"), (2, "dimmingLevel"), (3, ""), (4, ""), (5, "")], "{mode:?}");
        let refusal = refused(&shard).unwrap();
        assert!(refusal.contains("ghost") && refusal.ends_with(" more"), "{refusal}");
        let has_desired_values = |lamp| !shard.state.device_named(lamp).unwrap().desired_values().is_empty();
        assert_eq!((has_desired_values("a/lamp-0"), has_desired_values("a/lamp-1")), (steered, false));

        taken(&mut shard, message::StepService { only_stores: true, ..quiet(3) });
        assert_eq!(refused(&shard).unwrap(), refusal, "it was not asked again");
        taken(&mut shard, quiet(4));
        assert_eq!(refused(&shard).unwrap(), "");
    }
}

#[test]
fn refusals_for_a_held_or_recently_retired_device_are_transient() {
    let mut shard = Shard::with_lamps(3);
    taken(&mut shard, quiet(1));
    set_mode(&mut shard, "automatic");
    shard.patch(desiring("a/lamp-1", "dimmingLevel", ValueRef::Number(93.0), Priority::Operator));
    shard.ask(retire("a/lamp-2"));
    let ask = |shard: &mut Shard, cursor| {
        let asked = message::StepService {
            wishes: ["a/lamp-1", "a/lamp-2"]
                .map(|lamp| patch_of(lamp, &[("dimmingLevel", ValueRef::Number(9.0))]))
                .into(),
            ..step(cursor - 1, cursor, 1)
        };
        let parts = taken(shard, asked).refused;
        parts.iter().map(|part| (part.place, part.transient)).collect::<Vec<_>>()
    };
    // An operator controls one lamp, so the service's desired value for it is stored at its lower priority. The command
    // for that lamp and the value for the retired lamp are refused as transient.
    assert_eq!(ask(&mut shard, 2), [(1, true), (2, true)]);
    assert_eq!(refused(&shard), None);
    shard.now.0 += 60_000_000;
    assert_eq!(ask(&mut shard, 3), [(1, false), (2, true)]);
    assert_eq!(refused(&shard).unwrap(), "lamp-2: device `a/lamp-2` is not registered");
}

#[test]
fn a_service_twin_shows_whether_it_runs_and_when_it_last_stepped() {
    let mut shard = Shard::with_lamps(1);
    taken(&mut shard, quiet(1));
    set_mode(&mut shard, "automatic");
    taken(&mut shard, quiet(2));
    assert_eq!((seen(&shard).stepped_us, seen(&shard).running), (shard.now.0, true));
    set_mode(&mut shard, "advise");
    shard.now.0 += 5;
    taken(&mut shard, quiet(3));
    let stepped_us = shard.now.0;
    for (seconds, running) in [(59, true), (60, false)] {
        shard.now.0 = stepped_us + seconds * 1_000_000;
        assert_eq!((seen(&shard).stepped_us, seen(&shard).running), (stepped_us, running));
    }
}

#[test]
fn refusals_are_not_written_to_a_custom_attribute_with_the_same_number() {
    let text = "
name: lighting
class: service
description: Of somebody who counted from four.
source: nobody's
attributes: [{number: 4, name: lamps, type: integer}]
";
    let mut shard = Shard::with_lamps(1);
    shard.catalog = Catalog::built_in().kinds().map(|kind| Kind::clone(kind)).chain(Kind::from_yaml(text)).collect();
    let asked = message::StepService { wishes: vec![patch_of("a/ghost", &[])], ..quiet(1) };
    assert_eq!(taken(&mut shard, asked).refused.len(), 1);
    assert!(shard.state.device_named("a/lighting").unwrap().reported_attribute(AttributeNumber(4)).is_none());
}

#[test]
fn a_second_service_does_not_take_an_attribute_until_the_first_stops_steering() {
    let mut shard = Shard::with_lamps(1);
    let level = |shard: &Shard| shard.state.device_named("a/lamp-0").unwrap().desired().next().unwrap().value.clone();
    let dim = |level| vec![patch_of("a/lamp-0", &[("dimmingLevel", ValueRef::Number(level))])];
    let of_rival = |step| message::StepService { name: "a/grid".into(), kind: "grid".into(), ..step };
    taken(&mut shard, quiet(1));
    taken(&mut shard, of_rival(quiet(1)));
    set_mode(&mut shard, "automatic");
    shard.ask(patch("a/grid", "mode", ValueRef::Text("automatic"), 0));
    taken(&mut shard, of_rival(message::StepService { wishes: dim(30.0), ..quiet(2) }));

    let parts = taken(&mut shard, message::StepService { wishes: dim(60.0), ..step(1, 2, 0) }).refused;
    assert_eq!(parts.iter().map(|part| (part.place, part.transient)).collect::<Vec<_>>(), [(0, false), (1, false)]);
    assert!(refused(&shard).unwrap().contains("lamp-0: `a/grid` also sets `dimmingLevel`"));
    assert_eq!(level(&shard), Value::Number(30.0));

    shard.ask(patch("a/grid", "mode", ValueRef::Text("advise"), 0));
    assert_eq!(taken(&mut shard, message::StepService { wishes: dim(60.0), ..quiet(3) }).refused, []);
    assert_eq!(level(&shard), Value::Number(60.0));
}
