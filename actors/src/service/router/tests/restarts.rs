//! Tests which log entries a service instance gets when its actor is restarted.

use super::*;

#[test]
fn a_restarted_instance_gets_its_entries_again_and_the_others_do_not() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.ask(samples::register([samples::device("b/lamp", "luminaire")]));
    shard.observe("lamp", "temperature", 40.0, minute(1));
    let other_lamp = shard.state.find("b/lamp").unwrap();
    shard.ask(Request::OpenStream(samples::opening(2)));
    let temperature = u16::try_from(luminaire::TEMPERATURE.key.number).unwrap();
    shard.ask(samples::submit(2, 0, 1, &[(other_lamp.0, temperature, 0, ValueRef::Number(20.0))]));
    shard.read();
    let [failed, other] = shard.router.instances().try_into().unwrap();
    let readings = |shard: &mut TestShard, id| {
        let events = shard.router.batch(id).events;
        events.iter().filter(|(_, event)| matches!(event, Event::Reading { .. })).count()
    };
    assert_eq!([failed, other].map(|id| readings(&mut shard, id)), [1, 1]);
    shard.router.resume(failed, &shard.state);
    shard.read();
    assert_eq!([failed, other].map(|id| readings(&mut shard, id)), [1, 0]);
    assert_eq!(shard.router.backlog(), 0);
}

#[test]
fn an_instance_that_restarts_without_a_twin_gets_the_readings_since_its_twin_was_retired() {
    for is_lamp_replaced in [false, true] {
        let mut shard = lamp(TestShard::automatic::<Echo>());
        shard.report("lamp", "temperature", 40.0, minute(1));
        let [id] = shard.router.instances().try_into().unwrap();
        let retire =
            |name: &str| Request::RetireDevice(message::RetireDevice { name: name.to_owned(), with_holds: false });
        shard.ask(retire(SERVICE));
        // Simulate that the instance's actor fails, as it would when its next step conflicts with the retirement of its
        // twin.
        shard.instance = None;
        shard.router.suspend(id);
        if is_lamp_replaced {
            shard.ask(retire("a/lamp"));
            shard.ask(samples::register([samples::device("a/other", "luminaire")]));
        }
        shard.observe(if is_lamp_replaced { "other" } else { "lamp" }, "temperature", 41.0, minute(2));
        shard.read();

        shard.router.resume(id, &shard.state);
        shard.run();
        assert_eq!(kept(&shard), 1);
    }
}

#[test]
fn a_batch_never_has_events_beyond_its_position_while_the_log_is_read_again() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    for name in ["b/lamp", "b/later"] {
        shard.ask(samples::register([samples::device(name, "luminaire")]));
    }
    shard.read();
    let [failed, other] = shard.router.instances().try_into().unwrap();
    shard.router.resume(failed, &shard.state);
    assert!(shard.router.position() < shard.applied());
    let batch = shard.router.batch(other);
    assert_eq!((batch.events.len(), batch.position.index), (1, shard.applied().0));
}

#[test]
fn the_log_is_not_read_again_for_an_instance_that_has_long_been_failing() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.observe("lamp", "temperature", 40.0, minute(11));
    for (entries, is_read_again) in [(STALLED_ENTRIES_MAX / 2, true), (STALLED_ENTRIES_MAX * 2, false)] {
        let router = Router::new(vec![Definition::of::<Echo>()], &shard.state, LogIndex(entries));
        assert_eq!((router.position().0 < entries, router.backlog()), (is_read_again, usize::from(!is_read_again)));
    }
}
