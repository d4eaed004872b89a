//! A setting that makes a node's code for devices panic on one number: `drill.poison_number`.
//!
//! The launcher sets it. A node that was started otherwise does not have it, and cannot be poisoned.
const VARIABLE: &str = "KVARTER_NODE__DRILL__POISON_NUMBER";

/// The number on which nodes in this environment fail: a temperature that no load and no simulated building reports.
pub(crate) const POISON_NUMBER: f64 = 33.312_345;

/// The environment variable that the launcher sets for a node.
pub(crate) fn setting() -> String {
    format!("{VARIABLE}={POISON_NUMBER}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_poison_setting_has_the_variable_and_number_that_nodes_read() {
        let (name, number) = setting().split_once('=').map(|(a, b)| (a.to_owned(), b.parse())).unwrap();
        assert_eq!((name.as_str(), number), (VARIABLE, Ok(POISON_NUMBER)));
    }
}
