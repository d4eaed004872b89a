//! Tests of the replies to requests that read a shard's state.

use std::collections::BTreeMap;

use super::*;

fn reader(shard: &Shard) -> Reader<'_> {
    Reader { age: Duration::from_millis(40), ..shard.reader() }
}

fn twin_named(shard: &Shard, name: &str) -> message::Twin {
    let reply = reader(shard).read(&read_twin(name));
    let Some(Reply::TwinRead(read)) = reply else { panic!("{reply:?}") };
    assert_eq!((read.index, read.age_ms), (shard.index.0, 40));
    read.twin.unwrap()
}

fn devices_of(page: &message::TwinsListed) -> Vec<u32> {
    page.twins.iter().map(|twin| twin.device).collect()
}

fn found(shard: &Shard, filter: message::TwinFilter) -> Vec<u32> {
    filtered(&shard.reader(), filter).iter().map(|twin| twin.device).collect()
}

#[test]
fn a_value_three_intervals_old_reads_as_stale() {
    let mut shard = Shard::with_lamps(1);
    shard.submit(&[
        (0, 1, 0, ValueRef::Number(1.0)),
        (0, 2, 0, ValueRef::Number(-1.0)),
        (0, 5, 0, ValueRef::Number(1.0)),
    ]);
    let qualities = |shard: &Shard| {
        let twin = twin_named(shard, "a/lamp-0");
        twin.reported.iter().map(|reported| reported.quality).collect::<Vec<_>>()
    };
    shard.now.0 += 3 * 900 * 1_000_000;
    assert_eq!(qualities(&shard), [1, 3, 1]);
    shard.now.0 += 1;
    assert_eq!(qualities(&shard), [4, 4, 1], "the nominal power has no rhythm");
}

#[test]
fn a_twin_shows_its_open_commands_and_its_connectivity() {
    let mut shard = Shard::with_lamps(1);
    shard.now.0 += 5;
    shard.ask(attach(1, &["a/lamp-0"]));
    shard.ask(set_level("a/lamp-0", "open", 10.0, 0));
    shard.ask(set_level("a/lamp-0", "ended", 10.0, 0));
    shard.ask(acknowledge(0, "ended", 2));
    let twin = twin_named(&shard, "a/lamp-0");
    assert_eq!((twin.connected, twin.connectivity_us), (true, NOW_US + 5));
    assert_eq!(twin.open_commands.iter().map(|command| command.id.as_str()).collect::<Vec<_>>(), ["open"]);
    let ended = Request::ReadCommand(message::ReadCommand { name: "a/lamp-0".into(), id: "ended".into() });
    let Some(Reply::CommandRead(read)) = reader(&shard).read(&ended) else { panic!("no receipt") };
    let receipt = read.command.unwrap();
    assert_eq!((receipt.state, receipt.detail.as_str()), (4, "told"));
    let unknown = Request::ReadCommand(message::ReadCommand { name: "a/lamp-0".into(), id: "x".into() });
    let Some(Reply::Failure(failure)) = reader(&shard).read(&unknown) else { panic!("a receipt of nothing") };
    assert_eq!(failure.message, "device `a/lamp-0` has no command `x`, or it ended too long ago");
}

#[test]
fn a_list_is_read_page_by_page() {
    let mut shard = Shard::with_lamps(70);
    shard.ask(register([device("b/lamp", "luminaire"), device("b/bus", "bus")]));
    shard.ask(retire("a/lamp-3"));
    let page = |district: &str, kind: &str, from_device: u32, limit: u32| {
        let (district, kind) = (district.into(), kind.into());
        let page = list(
            &shard.reader(),
            message::ListTwins { district, kind, from_device, limit, ..message::ListTwins::default() },
        );
        (devices_of(&page), page.next_device)
    };
    assert_eq!(page("a", "", 0, 4), (vec![0, 1, 2, 4], Some(5)));
    assert_eq!(page("a", "", 66, 100), (vec![66, 67, 68, 69, 70], None));
    assert_eq!(page("", "luminaire", 69, 0), (vec![69, 71], None));
    assert_eq!(page("b", "bus", 0, 1), (vec![72], None));
    assert_eq!(page("b", "", 0, 1), (vec![71], Some(72)));
    assert_eq!(page("c", "", 0, 1), (vec![], None));
    assert_eq!(page("", "", 900, 1), (vec![], None));
}

#[test]
fn a_list_page_ends_at_its_size_limit() {
    let mut shard = Shard::new();
    let labels = (0..8).map(|label| (format!("l{label:030}"), "x".repeat(64))).collect::<BTreeMap<_, _>>();
    let devices = (0..1_000).map(|number| message::DeviceRegistration {
        labels: labels.clone(),
        ..device(&format!("a/lamp-{number}"), "luminaire")
    });
    shard.ask(register(devices));
    let (mut seen, mut pages, mut next) = (Vec::new(), 0, Some(0));
    while let Some(from_device) = next {
        let page =
            list(&shard.reader(), message::ListTwins { from_device, limit: 1_000, ..message::ListTwins::default() });
        assert!(page.encoded_len() < 520 * 1024, "{} bytes", page.encoded_len());
        seen.extend(devices_of(&page));
        (pages, next) = (pages + 1, page.next_device);
    }
    assert_eq!((seen, pages), ((0..1_000).collect(), 2));
}

#[test]
fn names_can_be_looked_up_by_number_even_for_retired_devices() {
    let mut shard = Shard::with_lamps(4);
    shard.ask(retire("a/lamp-3"));
    let page = list(&shard.reader(), message::ListTwins { devices: vec![3, 900, 1], ..message::ListTwins::default() });
    let named = page.twins.iter().map(|twin| (twin.device, twin.name.as_str(), twin.kind.as_str()));
    assert_eq!(named.collect::<Vec<_>>(), [(3, "a/lamp-3", "luminaire"), (1, "a/lamp-1", "luminaire")]);
    assert_eq!(page.next_device, None);
}

#[test]
fn a_list_shows_what_its_filter_lets_through() {
    let mut shard = Shard::with_lamps(3);
    let location = Some(message::Point { latitude_e7: 561_500_000, longitude_e7: 102_000_000 });
    let labels =
        |street: &str| [("street".to_owned(), street.to_owned()), ("owner".to_owned(), "city".to_owned())].into();
    let placed = [(device("a/lamp-1", "luminaire"), "Algade"), (device("a/station", "weather"), "Havnegade")];
    shard.ask(register(placed.map(|(device, street)| message::DeviceRegistration {
        location,
        labels: labels(street),
        ..device
    })));
    shard.submit(&[(0, 1, 0, ValueRef::Number(80.0)), (1, 1, 0, ValueRef::Number(20.0))]);
    let level_above = |bound: i64| message::AttributeCondition {
        attribute: "dimmingLevel".into(),
        comparison: 5,
        value: Some(ValueRef::Integer(bound).to_message()),
    };
    let list = |r#where, area| found(&shard, message::TwinFilter { r#where, area, ..Default::default() });
    let near = || Some(message::twin_filter::Area::Circle(message::Circle { center: location, radius_m: 5.0 }));
    assert_eq!(list(vec![level_above(10)], None), [0, 1], "not the one that reports none");
    assert_eq!(list(vec![level_above(50)], None), [0]);
    assert_eq!(list(vec![level_above(10), level_above(50)], None), [0], "all must hold");
    assert_eq!(list(vec![], near()), [1, 4]);
    assert_eq!(list(vec![level_above(10)], near()), [1]);
    let labelled = |labels| found(&shard, message::TwinFilter { labels, ..Default::default() });
    assert_eq!(labelled([("owner".to_owned(), "city".to_owned())].into()), [1, 4]);
    assert_eq!(labelled(labels("Algade")), [1], "all must hold");
}

#[test]
fn a_list_can_be_filtered_by_the_priority_and_holder_of_holds() {
    let mut shard = Shard::with_lamps(4);
    for (lamp, priority, holder) in
        [(0, 2, "client:anna"), (0, 3, "a/lighting"), (1, 3, "a/lighting"), (2, 2, "command 7")]
    {
        let set = patch(&format!("a/lamp-{lamp}"), "dimmingLevel", ValueRef::Number(40.0), 0);
        let Request::PatchDesired(set) = set else { panic!("no patch") };
        shard.ask(Request::PatchDesired(message::PatchDesired { priority, holder: holder.into(), ..set }));
    }
    let held = |priorities: &[u32], holder: &str| {
        let held = Some(message::HoldFilter {
            priorities: priorities.to_vec(),
            holder: holder.into(),
            or_open_command: false,
        });
        found(&shard, message::TwinFilter { held, ..Default::default() })
    };
    assert_eq!(held(&[], ""), [0, 1, 2]);
    assert_eq!(held(&[1, 2], ""), [0, 2]);
    assert_eq!(held(&[3], "a/lighting"), [0, 1], "also where it is outranked");
    assert_eq!((held(&[], "command"), held(&[], "comm")), (vec![2], vec![]), "whole words");
    assert!(held(&[2], "a/lighting").is_empty(), "of one wish");
}

#[test]
fn several_twins_are_read_at_once() {
    let shard = Shard::with_lamps(3);
    let names = ["a/lamp-2", "a/none", "a/lamp-0"].map(str::to_owned).to_vec();
    let request = Request::ReadTwins(message::ReadTwins { names, consistency: None, with_past: false });
    let Some(Reply::TwinsRead(read)) = reader(&shard).read(&request) else { panic!("no twins") };
    assert_eq!(read.twins.iter().map(|twin| twin.device).collect::<Vec<_>>(), [2, 0]);
    assert_eq!(read.age_ms, 40);
}

#[test]
fn a_read_too_large_for_one_message_is_refused_and_a_smaller_one_succeeds() {
    let mut shard = Shard::new();
    let names: Vec<_> = (0..1_000).map(|number| format!("a/order-{number}")).collect();
    shard.ask(register(names.iter().map(|name| device(name, "work_order"))));
    let line = format!("{{\"type\":\"LineString\",\"coordinates\":[{}]}}", vec!["[10.2,56.1]"; 320].join(","));
    shard.commit(|decider| {
        let priorities = [Priority::Emergency, Priority::Operator, Priority::Service, Priority::Schedule];
        for (name, priority) in names.iter().flat_map(|name| priorities.map(|priority| (name, priority))) {
            let mut patch = desiring(name, "area", ValueRef::Text(&line), priority);
            patch.set.push(named_value("description", ValueRef::Text(&line[..2_000])));
            let request = Request::PatchDesired(patch);
            let reply = decider.decide(&message::ShardRequest::new(ShardId(1), request)).unwrap();
            assert!(matches!(reply.reply_at(LogIndex(1)), Reply::DesiredPatched(_)), "{priority:?}");
        }
    });
    let read = |names: &[String]| {
        reader(&shard).read(&Request::ReadTwins(message::ReadTwins {
            names: names.to_vec(),
            consistency: None,
            with_past: false,
        }))
    };
    let Some(Reply::Failure(failure)) = read(&names) else { panic!("it was not refused") };
    assert_eq!(failure.message, "1000 twins take more than 15728640 bytes: ask for fewer");
    let Some(Reply::TwinsRead(half)) = read(&names[..500]) else { panic!("no twins") };
    assert_eq!(half.twins.len(), 500);
}
