//! A garage that is full on each afternoon, a larger one further away, a bay and a sign.

use kvarter_control::kinds::garage::{AVAILABLE_SPOT_NUMBER, OCCUPIED_SPOT_NUMBER, STATUS, Status, TOTAL_SPOT_NUMBER};
use kvarter_control::kinds::{Garage, ParkingBay, ParkingSign, parking_bay, parking_sign};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};

const PLACES: i64 = 100;

#[derive(Default)]
pub(super) struct Centre {
    half_hours: i64,
    /// Half hours of this day in which the sign has led to the full garage.
    misled: u32,
}

impl Plant for Centre {
    const RULE: &str = "No sign leads to a full garage for more than two hours.";
    // It learns the weekly profile, and the fault begins at nine o'clock.
    const STEPS_BEFORE_FAULT: usize = 14 * 48 + 18;
    const STEPS_WITH_FAULT: usize = 48;

    fn build(harness: &mut Harness) -> Self {
        harness.register::<Garage>("near", Some(at(50.0)));
        harness.set("near", TOTAL_SPOT_NUMBER, PLACES);
        harness.register::<Garage>("far", Some(at(900.0)));
        harness.set("far", TOTAL_SPOT_NUMBER, 5 * PLACES);
        harness.register::<ParkingBay>("bay", None);
        harness.register::<ParkingSign>("sign", Some(at(0.0)));
        Self::default()
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(30 * MINUTE);
        self.half_hours += 1;
        let of_day = self.half_hours % 48;
        let cars = (150 - 10 * (of_day - 28).abs()).clamp(10, PLACES);
        let shown = harness.in_force("sign", parking_sign::DESTINATION).unwrap_or_default().to_owned();
        self.misled = if of_day == 0 { 0 } else { self.misled + u32::from(shown == "near" && cars == PLACES) };
        harness.report("sign", parking_sign::DESTINATION, &shown);
        for (garage, places) in [("near", PLACES), ("far", 5 * PLACES)] {
            harness.report(garage, AVAILABLE_SPOT_NUMBER, places - cars);
            harness.report(garage, OCCUPIED_SPOT_NUMBER, cars);
            harness.report(garage, STATUS, Status::Open);
        }
        harness.report("bay", parking_bay::STATUS, parking_bay::Status::Free);
    }

    fn check(&self, _harness: &Harness) -> Result<(), String> {
        require(self.misled <= 4, "the sign has led to the full garage for 2.5 hours")
    }
}
