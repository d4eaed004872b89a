//! The currency of a report. Services count money in euros. Pure.

use anyhow::bail;
use kvarter_conventions::DKK_PER_EUR;

pub(super) const EUR: &str = "EUR";
pub(super) const DKK: &str = "DKK";

pub struct Currency {
    /// As in ISO 4217.
    pub code: String,
    pub per_eur: f64,
    /// The rate is the krone's in ERM II, and not one that the user gave.
    pub(super) has_central_rate: bool,
}

impl Currency {
    pub fn new(code: &str, rate: Option<f64>) -> anyhow::Result<Self> {
        let per_eur = match (code, rate) {
            (EUR, None) => 1.0,
            (EUR, Some(_)) => bail!("--rate converts euros: name the other currency with --currency"),
            (_, Some(rate)) => rate,
            (DKK, None) => DKK_PER_EUR,
            (_, None) => bail!("money is counted in EUR: give the value of one euro in {code} with --rate"),
        };
        Ok(Self { code: code.to_owned(), per_eur, has_central_rate: code == DKK && rate.is_none() })
    }
}
