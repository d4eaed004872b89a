//! How long cars would wait at a signal with a fixed plan, whose cycle and greens suit the traffic (Webster, Traffic
//! Signal Settings, 1958). Adaptive signals are compared with it.

/// Cars that leave a lane in a second of green.
const SATURATION: f64 = 0.5;
/// Time of each phase without traffic, seconds: amber, clearance and the first car's start.
const LOST_S: f64 = 6.0;
const CYCLE_MAX_S: f64 = 120.0;
/// Above this load, the formula does not hold.
const LOAD_MAX: f64 = 0.95;
/// Load of a phase without traffic, so that the loads never add up to 0.
const LOAD_MIN: f64 = 0.01;

/// Seconds that a car of each lane waits on average. `shares` has the part of each lane that each phase serves, and
/// `rates` the cars that come in a second. No green is shorter than that of its phase in `greens_min_s`.
pub(super) fn waiting_s(shares: &[Vec<f64>], rates: &[f64], greens_min_s: &[f64]) -> Vec<f64> {
    let loads = phase_loads(shares, rates);
    let sum: f64 = loads.iter().sum();
    let lost_s = LOST_S * loads.len() as f64;
    let best_s = ((1.5 * lost_s + 5.0) / (1.0 - sum.min(0.9))).min(CYCLE_MAX_S);
    let green_s = |(load, least_s): (&f64, &f64)| ((best_s - lost_s) * load / sum).max(*least_s);
    let greens_s: Vec<f64> = loads.iter().zip(greens_min_s).map(green_s).collect();
    let cycle_s = lost_s + greens_s.iter().sum::<f64>();
    let greens: Vec<f64> = greens_s.iter().map(|green_s| green_s / cycle_s).collect();
    let of_lane = |(lane, rate): (usize, &f64)| {
        let green: f64 =
            greens.iter().zip(shares).map(|(green, shares)| green * shares.get(lane).unwrap_or(&0.0)).sum();
        if green <= 0.0 || *rate <= 0.0 {
            return 0.0;
        }
        let load = (rate / SATURATION / green).min(LOAD_MAX);
        let even_s = cycle_s * (1.0 - green).powi(2) / (2.0 * (1.0 - green * load));
        let random_s = load.powi(2) / (2.0 * rate * (1.0 - load));
        0.9 * (even_s + random_s)
    };
    rates.iter().enumerate().map(of_lane).collect()
}

/// The share of the time for which each phase needs green. A lane is spread over the phases that serve it best.
fn phase_loads(shares: &[Vec<f64>], rates: &[f64]) -> Vec<f64> {
    let mut loads = vec![LOAD_MIN; shares.len()];
    for (lane, rate) in rates.iter().enumerate() {
        let of_lane = || shares.iter().map(|shares| shares.get(lane).copied().unwrap_or_default());
        let best = of_lane().fold(0.0, f64::max);
        let served: f64 = of_lane().filter(|share| *share == best).sum();
        for (load, _) in loads.iter_mut().zip(of_lane()).filter(|(_, share)| *share == best && best > 0.0) {
            *load = load.max(rate / SATURATION / served);
        }
    }
    loads
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cars_wait_as_long_as_websters_formula_predicts() {
        // Two phases with a lane each, 360 cars an hour: loads of 0.2, a cycle of 38.3 s with 13.2 s of green each.
        let waiting = waiting_s(&[vec![1.0, 0.0], vec![0.0, 1.0]], &[0.1, 0.1], &[6.0; 2]);
        assert!((waiting[0] - 12.95).abs() < 0.01 && waiting[0] == waiting[1], "{waiting:?}");
        assert_eq!(waiting_s(&[vec![1.0]], &[0.0], &[6.0]), [0.0]);
        let busy = waiting_s(&[vec![1.0, 1.0], vec![0.0, 0.0]], &[9.0, 0.1], &[6.0; 2]);
        assert!(busy.iter().all(|waiting_s| waiting_s.is_finite()));
        let slow = waiting_s(&[vec![1.0, 0.0], vec![0.0, 1.0]], &[0.1, 0.1], &[30.0; 2]);
        assert!(slow[0] > waiting[0], "{slow:?}");
    }

    #[test]
    fn a_phase_for_turning_cars_adds_no_load_for_lanes_that_another_phase_serves_fully() {
        let shares = [vec![1.0, 0.0], vec![0.5, 0.0], vec![0.0, 1.0]];
        assert_eq!(phase_loads(&shares, &[0.2, 0.1]), [0.4, LOAD_MIN, 0.2]);
    }
}
