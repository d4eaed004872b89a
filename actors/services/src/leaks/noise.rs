//! Separates the noise of each pressure gauge from the noise that all share.
//!
//! Use varies from hour to hour, which moves all pressures together. In a network with much head loss, that is most of a
//! gauge's noise. Counting it as the gauge's own would hide the differences between gauges, which show a leak.

use kvarter_control::mean;

use super::network::Network;
use super::series::Day;

/// Variances of an hour, from the steps between the hours of a gauge's last day.
pub(super) struct Noise {
    pub(super) total: f64,
    /// The part that the other pressure gauges do not explain.
    pub(super) own: f64,
}

/// `days` are by gauge. `None`: the gauge has no two hours in a row.
pub(super) fn of(gauge: usize, days: &[Day], network: &Network) -> Option<Noise> {
    let effect = |gauge: usize| if network.is_inflow(gauge) { 0.0 } else { network.use_effects[gauge] };
    let step = |gauge: usize, hour: usize| Some(days[gauge].hours[hour]? - days[gauge].hours[hour - 1]?);
    // By least squares.
    let change_of_use = |hour: usize| {
        let mut products = 0.0;
        let mut squares = f64::MIN_POSITIVE;
        for other in (0..days.len()).filter(|other| *other != gauge) {
            let Some(step) = step(other, hour) else { continue };
            products += effect(other) * step;
            squares += effect(other).powi(2);
        }
        products / squares
    };
    let hours = 1..days[gauge].hours.len();
    let total = variance(hours.clone().filter_map(|hour| step(gauge, hour)))?;
    if effect(gauge) == 0.0 {
        return Some(Noise { total, own: total });
    }
    let own_steps = hours.filter_map(|hour| Some(step(gauge, hour)? - effect(gauge) * change_of_use(hour)));
    Some(Noise { total, own: variance(own_steps)? })
}

fn variance(steps: impl Iterator<Item = f64>) -> Option<f64> {
    mean(steps.map(|step| step.powi(2) / 2.0))
}

#[cfg(test)]
mod tests {
    use super::super::network::{Gauge, Pipe};
    use super::*;

    #[test]
    fn correlated_pressures_have_no_individual_noise_unless_there_is_only_one_gauge() {
        let main =
            Pipe { ends: [None, Some(0)], length_m: 1.0, flow_m3_h: 10.0, conductance: Some(1e3), can_be_shut: false };
        let mut network = Network::default();
        network.update(&[main], &[Gauge { node: Some(0), is_inflow: false }; 2], 1);
        let day = || Day { hours: (0..24).map(|hour| Some(f64::from(hour % 2))).collect(), ..Day::default() };
        let together = of(0, &[day(), day()], &network).unwrap();
        assert!(together.total == 0.5 && together.own < 1e-12, "{}", together.own);
        assert_eq!(of(0, &[day()], &network).unwrap().own, 0.5);
    }
}
