//! The currency of a report. Services count money in euros. Pure.

use anyhow::bail;
use kvarter_conventions::DKK_PER_EUR;

pub(super) const EUR: &str = "EUR";
pub(super) const DKK: &str = "DKK";

pub(super) struct Currency {
    /// As in ISO 4217.
    pub(super) code: String,
    pub(super) per_eur: f64,
    /// The rate is the krone's in ERM II, and not one that the user gave.
    pub(super) has_central_rate: bool,
}

impl Currency {
    pub(super) fn new(code: &str, rate: Option<f64>) -> anyhow::Result<Self> {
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

pub(super) fn parse_code(text: &str) -> Result<String, &'static str> {
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    if is_code { Ok(text.to_ascii_uppercase()) } else { Err("write a code of three letters, e.g. DKK") }
}

/// Reads a rate or a price, with a decimal point or comma.
pub(super) fn parse_positive(text: &str) -> Result<f64, &'static str> {
    let number = text.replace(',', ".").parse().ok().filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or("write a number above 0, e.g. 2.10 or 2,10")
}
