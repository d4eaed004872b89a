//! Each layout gives the same readings, or a message, when it is saved with another separator, encoding or form of dates.

use jiff::ToSpan as _;
use jiff::civil::Date;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::layouts::shown;
use super::*;

const ISO: &str = "%Y-%m-%d";
const DATE_FORMS: [&str; 8] =
    [ISO, "%Y/%m/%d", "%d-%m-%Y", "%d.%m.%Y", "%d/%m/%Y", "%m/%d/%Y", "%-m/%-d/%Y", "%m-%d-%Y"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Layout {
    HeaderForEachMeter,
    MeanPower,
    TitleBlock,
    RowForEachDay,
    NumberedHours,
    Qualities,
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Utf8,
    Utf8WithMark,
    Utf16,
    Windows,
}

/// How a file is saved.
#[derive(Clone, Debug)]
struct Variant {
    separator: u8,
    has_decimal_comma: bool,
    has_quotes: bool,
    /// A spreadsheet gives all rows the same number of cells.
    is_padded: bool,
    encoding: Encoding,
    date_form: &'static str,
}

impl Layout {
    fn options(self) -> &'static [&'static str] {
        match self {
            Self::HeaderForEachMeter => &[],
            _ => &["--attribute", "totalActiveEnergyImport", "--per-interval"],
        }
    }

    /// Two days from `first` on, with `|` between the cells. Each hour uses 1.25 kWh.
    fn rows(self, first: Date, variant: &Variant) -> Vec<String> {
        let zone = time::parse_zone("Europe/Copenhagen").unwrap();
        let midnight = |days: i32| (first + days.days()).to_zoned_datetime(zone.clone()).unwrap();
        let hours = |days: i32| {
            let all = std::iter::successors(Some(midnight(days)), |hour| Some(hour + 1.hour()));
            Vec::from_iter(all.take_while(|hour| *hour < midnight(days + 1)))
        };
        let all = [hours(0), hours(1)].concat().into_iter();
        let date = |time: &jiff::ZonedDateTime| time.strftime(variant.date_form).to_string();
        let start = |time: &jiff::ZonedDateTime| format!("{} {}", date(time), time.strftime("%H:%M"));
        let end = |time: &jiff::ZonedDateTime| start(&(time + 1.hour()));
        let used = if variant.has_decimal_comma { "1,25" } else { "1.25" };
        let (head, rows): (String, Vec<String>) = match self {
            Self::HeaderForEachMeter => {
                let header = |records: &str| format!("#serial-number|device-identification|created|{records}");
                let (energy, temperature) = ("energy,Wh,inst-value,0,0,0", "flow-temp,°C,inst-value,0,0,0");
                let one = all.clone().map(|hour| format!("16|61000001|{}|9000|{used}", start(&hour)));
                let other = all.map(|hour| format!("16|61000002|{}|{used}|7000", start(&hour)));
                let second = header(&format!("{temperature}|{energy}"));
                (header(&format!("{energy}|{temperature}")), one.chain([second]).chain(other).collect())
            }
            Self::MeanPower => (
                "MPRN|Meter Serial Number|Read Value|Read Type|Read Date and End Time".to_owned(),
                all.rev().map(|hour| format!("meter|77|{used}|Active Import Interval (kW)|{}", end(&hour))).collect(),
            ),
            Self::TitleBlock => (
                format!(
                    "Identifiant PRM|Type de données|Date de début|Unité\n10000000000001|Courbe de charge|{}|W\nHorodate|Valeur",
                    date(&midnight(0))
                ),
                all.map(|hour| format!("{}|1250", end(&hour))).collect(),
            ),
            Self::RowForEachDay => (
                format!("MPAN|Date{}", String::from_iter((1..=24).map(|hour| format!("|{hour:02}:00")))),
                [0, 1]
                    .map(|day| format!("meter|{}{}", date(&midnight(day)), format!("|{used}").repeat(hours(day).len())))
                    .into(),
            ),
            Self::NumberedHours => {
                let numbered = [0, 1].into_iter().flat_map(|day| hours(day).into_iter().zip(1..));
                let rows = numbered.map(|(hour, number)| format!("meter|{}|{number}|{used}|R", date(&hour)));
                ("CUPS|Fecha|Hora|Consumo_kWh|Método_obtención".to_owned(), rows.collect())
            }
            Self::Qualities => {
                let qualities = all.zip(["Målt", "Mangler", "Estimeret"].into_iter().cycle());
                let rows = qualities
                    .map(|(hour, quality)| format!("meter|{}|{}|{used}|KWH|{quality}", start(&hour), end(&hour)));
                ("MålepunktsID|Fra_dato|Til_dato|Mængde|Måleenhed|Kvalitet".to_owned(), rows.collect())
            }
        };
        head.lines().map(str::to_owned).chain(rows).collect()
    }

    fn read(self, first: Date, variant: &Variant, options: &[&str]) -> Result<Table, String> {
        let encoding = if matches!(variant.encoding, Encoding::Windows) { "windows-1252" } else { "utf-8" };
        table_of(
            &devices(),
            variant.saved(&self.rows(first, variant)),
            &[self.options(), options, &["--encoding", encoding]].concat(),
        )
    }
}

impl Variant {
    const PLAIN: Self = Self {
        separator: b';',
        has_decimal_comma: false,
        has_quotes: false,
        is_padded: false,
        encoding: Encoding::Utf8,
        date_form: ISO,
    };

    fn saved(&self, rows: &[String]) -> Vec<u8> {
        let quotes = if self.has_quotes { csv::QuoteStyle::Always } else { csv::QuoteStyle::Necessary };
        let mut builder = csv::WriterBuilder::new();
        builder.flexible(true).delimiter(self.separator).quote_style(quotes).terminator(csv::Terminator::CRLF);
        let mut writer = builder.from_writer(Vec::new());
        let width = rows.iter().map(|row| row.split('|').count()).max().unwrap();
        for row in rows {
            let padding = if self.is_padded { width - row.split('|').count() } else { 0 };
            writer.write_record(row.split('|').chain(std::iter::repeat_n("", padding))).unwrap();
        }
        let text = String::from_utf8(writer.into_inner().unwrap()).unwrap();
        match self.encoding {
            Encoding::Utf8 => text.into_bytes(),
            Encoding::Utf8WithMark => format!("\u{feff}{text}").into_bytes(),
            Encoding::Utf16 => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Encoding::Windows => text.chars().map(|character| u8::try_from(character).unwrap()).collect(),
        }
    }
}

fn variants() -> impl Strategy<Value = Variant> {
    let encodings = select(&[Encoding::Utf8, Encoding::Utf8WithMark, Encoding::Utf16, Encoding::Windows][..]);
    let all = (select(&b",;\t|"[..]), any::<[bool; 3]>(), encodings, select(&DATE_FORMS[..]));
    all.prop_map(|(separator, [has_decimal_comma, has_quotes, is_padded], encoding, date_form)| Variant {
        separator,
        has_decimal_comma,
        has_quotes,
        is_padded,
        encoding,
        date_form,
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_layout_is_misread_when_it_is_saved_in_another_way(
        layout in select(&[
            Layout::HeaderForEachMeter,
            Layout::MeanPower,
            Layout::TitleBlock,
            Layout::RowForEachDay,
            Layout::NumberedHours,
            Layout::Qualities,
        ][..]),
        first in select(&["03-04", "03-11", "03-12", "03-28", "03-29", "06-30", "10-24", "10-25", "12-01"][..]),
        variant in variants(),
        skips_invalid: bool,
    ) {
        let first: Date = format!("2026-{first}").parse().unwrap();
        let plain = layout.read(first, &Variant::PLAIN, &[]).unwrap();
        if ![Layout::HeaderForEachMeter, Layout::Qualities].contains(&layout) {
            let readings = &plain.series[0].readings;
            let hours = (readings[readings.len() - 1].time_us - readings[0].time_us) / kvarter_conventions::time::HOUR_US;
            prop_assert!((47..=49).contains(&hours));
            prop_assert_eq!(readings[readings.len() - 1].number(), 1.25 * hours as f64);
        }
        let options: &[&str] = if skips_invalid { &["--skip-invalid"] } else { &[] };
        let table = match layout.read(first, &variant, options) {
            Ok(table) => table,
            Err(error) => {
                prop_assert!(error.contains("--time-format"), "{error}");
                prop_assert!(variant.date_form.contains("/%Y") || variant.date_form.starts_with("%m"), "{error}");
                let has_clock = ![Layout::RowForEachDay, Layout::NumberedHours].contains(&layout);
                let format = format!("{}{}", variant.date_form, if has_clock { " %H:%M" } else { "" });
                layout.read(first, &variant, &["--time-format", &format]).unwrap()
            }
        };
        prop_assert_eq!(shown(&table), shown(&plain));
    }
}
