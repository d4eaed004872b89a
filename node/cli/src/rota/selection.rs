//! The options of `kvarter rota put` that say which alarms a rota gets.

use kvarter_api::v1::AlarmSelection;

#[derive(Debug, clap::Args)]
pub(super) struct RotaSelectionArguments {
    /// Only alarms of these city systems: lighting, traffic, buses, parking, waste, fleets, energy, heat, water, air, citizens, data, operations or other
    #[arg(long = "system", value_name = "SYSTEM", value_delimiter = ',')]
    systems: Vec<String>,
    /// Only alarms about devices or services of these kinds
    #[arg(long = "kind", value_name = "KIND", value_delimiter = ',')]
    kinds: Vec<String>,
    /// Only alarms in these districts
    #[arg(long = "district", value_name = "DISTRICT", value_delimiter = ',')]
    districts: Vec<String>,
    /// Only alarms about devices with this label; repeat it to require several
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = parse_label)]
    labels: Vec<(String, String)>,
    /// Only alarms that no other selection takes
    #[arg(long, conflicts_with_all = ["systems", "kinds", "districts", "labels"])]
    rest: bool,
    /// Remove the rota's selection, so that it gets all alarms
    #[arg(long, conflicts_with_all = ["systems", "kinds", "districts", "labels", "rest"])]
    everything: bool,
}

impl RotaSelectionArguments {
    /// Returns `None` if none of the options is given. The cluster then keeps the stored selection.
    pub(super) fn into_selection(self) -> anyhow::Result<Option<AlarmSelection>> {
        let Self { systems, kinds, districts, labels, rest, everything } = self;
        let count = labels.len();
        let selection = AlarmSelection { systems, kinds, districts, labels: labels.into_iter().collect(), rest };
        anyhow::ensure!(
            selection.labels.len() == count,
            "--label names a key twice, but a device has one value for it"
        );
        let is_given = everything || selection != AlarmSelection::default();
        Ok(is_given.then_some(selection))
    }
}

fn parse_label(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, such as owner=port")?;
    Ok((key.to_owned(), value.to_owned()))
}
