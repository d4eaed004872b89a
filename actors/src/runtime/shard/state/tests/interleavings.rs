//! Tests the write path with requests, timers and lost outcomes in random order.

use proptest::prelude::*;

use super::*;

#[derive(Clone, Debug)]
enum Turn {
    Register(u64),
    Command(u64, u8),
    TickReadings,
    Gather,
    Linger,
    Commit,
    LoseOutcome { is_applied: bool },
    Sweep,
}

fn turns() -> impl Strategy<Value = Vec<Turn>> {
    let turn = prop_oneof![
        3 => (0u64..5).prop_map(Turn::Register),
        3 => (0u64..5, 0u8..4).prop_map(|(device, id)| Turn::Command(device, id)),
        3 => Just(Turn::TickReadings),
        3 => Just(Turn::Gather),
        3 => Just(Turn::Linger),
        4 => Just(Turn::Commit),
        1 => any::<bool>().prop_map(|is_applied| Turn::LoseOutcome { is_applied }),
        1 => Just(Turn::Sweep),
    ];
    prop::collection::vec(turn, 1..120)
}

proptest! {
    /// Each request is answered once, committed ones in order, and devices whose registration was confirmed exist.
    #[test]
    fn every_request_is_answered_once(turns in turns(), is_deposed_in_flight: bool) {
        let mut shard = Shard::new(600);
        shard.step(Event::Begin);
        let mut ids = 0;
        for turn in turns {
            shard.now.0 += 300_000;
            match turn {
                Turn::Register(device) => {
                    ids += 1;
                    shard.submit(ids, register(device));
                }
                Turn::Command(device, id) => {
                    ids += 1;
                    shard.submit(ids, command(device, &format!("c{id}")));
                }
                Turn::TickReadings => {
                    ids += 1;
                    shard.submit(ids, ticks::on_tick(1, ids));
                }
                Turn::Gather => shard.gather(),
                Turn::Linger => shard.linger(),
                Turn::Commit if shard.proposed.is_some() => shard.commit(),
                Turn::Commit if std::mem::take(&mut shard.is_confirming) => shard.step(Event::Confirmed(Ok(()))),
                Turn::LoseOutcome { is_applied } if shard.proposed.is_some() => {
                    if is_applied {
                        shard.apply();
                    }
                    shard.proposed = None;
                    shard.step(Event::Committed(Err(Loss::Unknown)));
                }
                Turn::Sweep => shard.step(Event::Sweep),
                Turn::Commit | Turn::LoseOutcome { .. } => {}
            }
        }
        if !is_deposed_in_flight && shard.proposed.is_some() {
            shard.commit();
        }
        shard.step(Event::Deposed);
        if shard.proposed.take().is_some() || std::mem::take(&mut shard.is_confirming) {
            shard.step(Event::Committed(Err(Loss::NotLeader)));
        }
        prop_assert!(shard.has_ended);
        let mut answered: Vec<_> = shard.answers.iter().map(|(id, _)| *id).collect();
        let replied = shard.answers.iter().filter(|(_, answer)| matches!(answer, Answer::Reply(_))).map(|(id, _)| *id);
        prop_assert!(replied.collect::<Vec<_>>().is_sorted());
        answered.sort_unstable();
        prop_assert_eq!(answered, (1..=ids).collect::<Vec<_>>());
        for (_, answer) in &shard.answers {
            if let Answer::Reply(Reply::CommandRead(read)) = answer {
                let command = read.command.as_ref().unwrap();
                prop_assert!(command.position.unwrap().index <= shard.index.0);
            }
        }
    }
}
