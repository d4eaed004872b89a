//! Three processes on one twin under seeded faults: never two may write, and one does soon after the last fault.

use proptest::prelude::*;

use super::tests::{answer, enrolled};
use super::*;

const STEP: Duration = Duration::from_millis(250);
/// Faults begin within this time.
const FAULTY: Duration = Duration::from_secs(300);
/// The longest delay, pause, loss of contact or outage.
const FAULT_MAX: Duration = Duration::from_secs(20);
/// From the end of the last fault to a holder that stays.
const MOVE_MAX: Duration = Duration::from_secs(30);

/// A linear congruential generator.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u32) -> u32 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        u32::try_from(self.0 >> 32).unwrap() % bound
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.below(count) == 0
    }

    fn duration(&mut self) -> Duration {
        FAULT_MAX * self.below(101) / 100
    }
}

struct Process {
    lease: Lease,
    /// Of its call, with the time at which it arrives.
    answer: Option<(Instant, Answer)>,
    paused_until: Instant,
    cut_off_until: Instant,
    yields_until: Instant,
}

struct World {
    dice: Dice,
    now: Instant,
    is_faulty: bool,
    twin: Content,
    backup: Content,
    down_until: Instant,
    /// Writes that reach the cluster after their senders have given up.
    late: Vec<(Instant, Call)>,
    processes: Vec<Process>,
}

fn lost() -> Answer {
    Answer::Failed("no answer".to_owned())
}

impl World {
    fn new(seed: u64) -> Self {
        let now = Instant::now();
        let mut world = Self {
            dice: Dice(seed),
            now,
            is_faulty: true,
            twin: enrolled(),
            backup: enrolled(),
            down_until: now,
            late: Vec::new(),
            processes: Vec::new(),
        };
        for _ in 0..3 {
            let process = world.new_process();
            world.processes.push(process);
        }
        world
    }

    /// Some have the same server.
    fn new_process(&mut self) -> Process {
        let id = format!("{:x}", self.dice.0);
        let lease = Lease::new(id, &format!("kv{}", self.dice.below(3)), false, self.now);
        Process { lease, answer: None, paused_until: self.now, cut_off_until: self.now, yields_until: self.now }
    }

    fn step(&mut self) {
        self.now += STEP;
        let now = self.now;
        for (_, write) in self.late.extract_if(.., |(at, _)| *at <= now) {
            answer(&mut self.twin, write);
        }
        if self.is_faulty && self.dice.one_in(40) {
            self.begin_fault();
        }
        for index in 0..self.processes.len() {
            self.step_process(index);
        }
    }

    fn begin_fault(&mut self) {
        let index = self.dice.below(3) as usize;
        let until = self.now + self.dice.duration();
        match self.dice.below(12) {
            0..3 => self.processes[index].paused_until = until,
            3..6 => self.processes[index].cut_off_until = until,
            6..8 => self.processes[index].yields_until = until,
            8..10 => self.processes[index] = self.new_process(),
            10 => self.backup.clone_from(&self.twin),
            _ => self.restore(),
        }
    }

    /// The nodes are down for longer than a term, and no call outlives them.
    fn restore(&mut self) {
        self.twin.clone_from(&self.backup);
        self.late.clear();
        for process in &mut self.processes {
            process.answer = process.answer.take().map(|(at, _)| (at, lost()));
        }
        self.down_until = self.now + FAULT_MAX;
    }

    fn step_process(&mut self, index: usize) {
        let now = self.now;
        let process = &mut self.processes[index];
        if now < process.paused_until {
            return;
        }
        if let Some((_, answer)) = process.answer.take_if(|(at, _)| *at <= now) {
            process.lease.on_answer(answer, now);
        }
        let intent = if now < process.yields_until { Intent::Yield } else { Intent::Acquire };
        let is_cut_off = now < process.cut_off_until || now < self.down_until;
        // Wall clocks may show anything.
        let Some(call) = process.lease.next_call(intent, false, now, self.dice.below(1_000).into()) else { return };
        let answer = if is_cut_off { (now, lost()) } else { self.send(call) };
        self.processes[index].answer = Some(answer);
    }

    fn send(&mut self, call: Call) -> (Instant, Answer) {
        if !self.is_faulty || !self.dice.one_in(8) {
            return (self.now, answer(&mut self.twin, call));
        }
        let later = self.now + self.dice.duration();
        match self.dice.below(3) {
            0 => return (later, answer(&mut self.twin, call)),
            1 => drop(answer(&mut self.twin, call)),
            _ => self.late.push((later, call)),
        }
        (self.now, lost())
    }

    /// The ids of the processes that may write, also of paused ones.
    fn writers(&self) -> Vec<String> {
        let leases = self.processes.iter().map(|process| &process.lease);
        leases.filter(|lease| lease.may_write(self.now)).map(|lease| lease.id.clone()).collect()
    }

    fn run(&mut self, time: Duration, holds: impl Fn(&[String]) -> bool) -> Result<(), TestCaseError> {
        let end = self.now + time;
        while self.now < end {
            self.step();
            let writers = self.writers();
            prop_assert!(holds(&writers), "{:?} may write, with the twin {:?}", writers, self.twin);
        }
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn at_most_one_process_may_write_and_one_does_soon_after_the_last_fault(seed in any::<u64>()) {
        let mut world = World::new(seed);
        world.run(FAULTY, |writers| writers.len() <= 1)?;
        world.is_faulty = false;
        world.run(FAULT_MAX + MOVE_MAX, |writers| writers.len() <= 1)?;
        let holder = world.writers();
        prop_assert_eq!(holder.len(), 1);
        world.run(MOVE_MAX, |writers| writers == holder.as_slice())?;
    }
}
