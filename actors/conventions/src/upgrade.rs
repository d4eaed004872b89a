//! What nodes and clients agree on about a held upgrade: `node/docs/decisions/upgrade-hold.md`.

/// The cluster's version is held while a kind with this name is stored, retired or not.
pub const HOLD_KIND: &str = "upgrade_hold";

/// Explains that `feature` needs a higher cluster version, and how the cluster gets it.
pub fn refusal(feature: &str, needed: u32, is_held: bool) -> String {
    let remedy = if is_held {
        "the upgrade is held; finish it with `kvarter cluster upgrade finish`"
    } else {
        "upgrade every node"
    };
    format!("cluster version {needed} is needed for {feature}: {remedy}")
}
