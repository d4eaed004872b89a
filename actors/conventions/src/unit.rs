//! Units of measurement: UN/CEFACT common codes (Recommendation 20), which are stored, and the symbols that users see.

/// The krone's central rate in ERM II.
pub const DKK_PER_EUR: f64 = 7.46038;

/// Codes with their symbols. If a code has several, the first one is shown.
const UNITS: [(&str, &str); 55] = [
    ("2N", "dB"),
    ("59", "ppm"),
    ("61", "ppb"),
    ("A97", "hPa"),
    ("AMP", "A"),
    ("BAR", "bar"),
    ("CEL", "°C"),
    ("CMT", "cm"),
    ("D54", "W/m²"),
    ("DAY", "d"),
    ("DD", "°"),
    ("E32", "l/h"),
    // From ISO 4217, since Recommendation 20 has no currencies.
    ("EUR", "EUR"),
    ("EUR", "€"),
    ("FAH", "°F"),
    ("FOT", "ft"),
    ("G51", "l/s"),
    ("GP", "mg/m³"),
    ("GQ", "µg/m³"),
    ("GRM", "g"),
    ("HM", "mph"),
    ("HTZ", "Hz"),
    ("HUR", "h"),
    ("INH", "in"),
    ("KEL", "K"),
    ("KGM", "kg"),
    ("KMH", "km/h"),
    ("KMT", "km"),
    ("KPA", "kPa"),
    ("KVA", "kVA"),
    ("KWH", "kWh"),
    ("KWT", "kW"),
    ("L2", "l/min"),
    ("LTR", "l"),
    ("LTR", "L"),
    ("LUX", "lx"),
    ("MAW", "MW"),
    ("MIN", "min"),
    ("MMT", "mm"),
    ("MQH", "m³/h"),
    ("MQS", "m³/s"),
    ("MTK", "m²"),
    ("MTQ", "m³"),
    ("MTR", "m"),
    ("MTS", "m/s"),
    ("MWH", "MWh"),
    ("P1", "%"),
    ("PAL", "Pa"),
    ("SEC", "s"),
    ("SMI", "mi"),
    ("TNE", "t"),
    ("VLT", "V"),
    ("WHR", "Wh"),
    ("WTT", "W"),
    ("YRD", "yd"),
];

/// The code for the symbol of a unit. `m3` can be written for `m³`.
pub fn unit_code(symbol: &str) -> Option<&'static str> {
    // The Greek letter mu looks like the micro sign, and the ordinal indicator like the degree sign.
    let alike = [("m2", "m²"), ("m3", "m³"), ("μ", "µ"), ("º", "°")];
    let symbol = alike.iter().fold(symbol.to_owned(), |symbol, (other, ours)| symbol.replace(other, ours));
    UNITS.iter().find(|(_, known)| *known == symbol).map(|(code, _)| *code)
}

/// The symbol to display for a code: empty for a number of things (`C62`), and the code itself if its symbol is not
/// known.
pub fn unit_symbol(code: &str) -> &str {
    match code {
        "C62" => "",
        _ => UNITS.iter().find(|(known, _)| *known == code).map_or(code, |(_, symbol)| *symbol),
    }
}

/// The symbols to display, by code.
pub fn unit_symbols() -> impl Iterator<Item = (&'static str, &'static str)> {
    let codes = UNITS.iter().map(|(code, _)| *code).chain(["C62"]);
    codes.map(|code| (code, unit_symbol(code)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symbols_become_codes_and_codes_symbols() {
        for (code, symbol) in UNITS {
            assert_eq!((unit_code(symbol), unit_code(unit_symbol(code))), (Some(code), Some(code)));
        }
        for (typed, code, shown) in [("m3/h", "MQH", "m³/h"), ("μg/m3", "GQ", "µg/m³"), ("ºC", "CEL", "°C")] {
            assert_eq!((unit_code(typed), unit_symbol(code)), (Some(code), shown));
        }
        assert_eq!((unit_code("CEL"), unit_code(""), unit_code("furlong")), (None, None, None));
        assert_eq!((unit_symbol("C62"), unit_symbol("X99"), unit_symbol("")), ("", "X99", ""));
    }
}
