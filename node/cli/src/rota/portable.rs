//! Rotas in the file of `kvarter config`.

use std::collections::BTreeMap;

use kvarter_api::v1::{Rota, RotaSwap};
use kvarter_api::{ApiError, Client};
use kvarter_kit::output::Output;
use kvarter_records::routing::{Selection, selection_from_public, selection_to_public};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// By their names.
pub(crate) type PortableRotas = BTreeMap<String, PortableRota>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PortableRota {
    receivers: Vec<String>,
    first_day: String,
    handover: String,
    #[serde(default)]
    swaps: Vec<PortableSwap>,
    #[serde(default, skip_serializing_if = "Selection::is_empty")]
    selection: Selection,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PortableSwap {
    receiver: String,
    days: String,
    #[serde(default)]
    hours: String,
}

impl PortableRota {
    fn of(Rota { receivers, first_day, handover, swaps, selection, .. }: Rota) -> Self {
        let swaps = swaps.into_iter().map(|RotaSwap { receiver, days, hours }| PortableSwap { receiver, days, hours });
        Self { receivers, first_day, handover, swaps: swaps.collect(), selection: selection_from_public(selection) }
    }

    fn to_rota(&self, name: &str, version: u64) -> Rota {
        let Self { receivers, first_day, handover, swaps, selection } = self.clone();
        // An absent selection would keep the stored one.
        let selection = Some(selection_to_public(selection).unwrap_or_default());
        let swaps = swaps.into_iter().map(|PortableSwap { receiver, days, hours }| RotaSwap { receiver, days, hours });
        Rota { name: name.to_owned(), receivers, first_day, handover, swaps: swaps.collect(), version, selection }
    }
}

pub(crate) async fn export(client: &Client) -> anyhow::Result<PortableRotas> {
    Ok(stored(client).await?.into_iter().map(|rota| (rota.name.clone(), PortableRota::of(rota))).collect())
}

/// Returns how many rotas were changed, and how many the cluster refuses.
pub(crate) async fn apply(
    wanted: &PortableRotas,
    dry_run: bool,
    client: &Client,
    output: Output,
) -> anyhow::Result<(usize, usize)> {
    let stored = if wanted.is_empty() { Vec::new() } else { stored(client).await? };
    let mut changed = 0;
    let mut refused = 0;
    for (name, portable) in wanted {
        let known = stored.iter().find(|rota| rota.name == *name);
        let rota = portable.to_rota(name, known.map_or(0, |known| known.version));
        if known.cloned().map(PortableRota::of).as_ref() == Some(portable) {
            continue;
        }
        let mut removed = known.map(|known| known.swaps.clone()).unwrap_or_default();
        removed.retain(|swap| !rota.swaps.contains(swap));
        let outcome = client.submit_rota(rota, dry_run).await;
        if let Err(error @ ApiError::Rejected { .. }) = &outcome {
            output.print(
                &json!({ "rota": name, "error": error.to_string() }),
                format!("rota {name}: skipped: {error}"),
            )?;
            refused += 1;
            continue;
        }
        let warnings = outcome?.warnings;
        let change = if known.is_some() { "changed" } else { "new" };
        output.print(&json!({ "rota": name, "change": change }), format!("rota {name}: {change}"))?;
        for RotaSwap { days, .. } in removed {
            let text = format!("rota {name}: loses its swap of {days}, which is not in the file");
            output.print(&json!({ "rota": name, "removed_swap": days }), text)?;
        }
        for warning in warnings {
            output.note(format!("rota {name}: warning: {warning}"))?;
        }
        changed += 1;
    }
    Ok((changed, refused))
}

async fn stored(client: &Client) -> Result<Vec<Rota>, ApiError> {
    Ok(client.rotas(1).await?.rotas.into_iter().filter_map(|stored| stored.rota).collect())
}
