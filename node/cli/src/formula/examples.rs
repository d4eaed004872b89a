//! The formulas of `kvarter dev`.

use kvarter_api::Client;
use kvarter_api::v1::Formula;

/// The name, the kind, the title and the text of each.
const EXAMPLES: [[&str; 4]; 2] = [
    ["cooling", "heat_meter", "Cooling", "forwardTemperature - returnTemperature"],
    ["powerPerPerson", "building", "Power per person", "activePower / peopleOccupancy"],
];

/// Adds the examples, unless the town has formulas already.
pub async fn put_example_formulas(client: &Client) -> anyhow::Result<()> {
    if client.formulas().await?.is_empty() {
        for [name, kind, title, text] in EXAMPLES.map(|example| example.map(str::to_owned)) {
            client.put_formula(Formula { name, kind, title, text, ..Formula::default() }).await?;
        }
    }
    Ok(())
}
