//! Exports whose titles, headings or times are easily misread, and the advice for files that are refused.

use super::layouts::{USE, assert_refused, counter, numbered, series, span};
use super::*;

/// The titles of Enedis, and the rows below them.
fn block(data: &str, direction: &str, unit: &str, rows: &str) -> String {
    format!("Identifiant PRM;Type de donnees;Grandeur metier;Unite\n10000000000001;{data};{direction};{unit}\n{rows}")
}

#[test]
fn neither_counts_nor_peaks_are_summed() {
    let rows = "Horodate;Type de releve;EAS F1;EAS T\n2026-12-01T01:00:00+01:00;Quotidien;7000;8500\n\
        2026-12-02T01:00:00+01:00;Quotidien;8000;9500\n\
        Periode;Identifiant calendrier fournisseur;Libelle calendrier fournisseur\nDu 2026-11-01T00:00:00+01:00 au;FC1;Base\n";
    let counts = block("Index", "Consommation", "Wh", rows);
    let rows = "Horodate;Valeur\n2026-12-01T12:00:00+01:00;4100\n2026-12-02T12:00:00+01:00;3900\n";
    let peaks = block("Puissance maximale quotidienne", "Consommation", "W", rows);
    let both = format!("{counts}{peaks}");
    for options in [USE, &["--per-interval"], &[USE, &["--skip-invalid"]].concat()] {
        assert_refused(&both, options, "set --map 'totalActiveEnergyImport=EAS T'");
        assert_refused(&peaks, options, "2 values: `Puissance maximale` is the highest power");
    }
    assert_eq!(counter(&both, &["--map", "totalActiveEnergyImport=EAS T"]), "12-01 00:00=8.5, 12-02 00:00=9.5");
}

#[test]
fn production_is_never_stored_as_consumption() {
    let rows = "Horodate;Valeur\n2026-12-01T01:30:00+01:00;400\n2026-12-01T02:00:00+01:00;600\n";
    let [used, produced] = ["Consommation", "Production"].map(|way| block("Courbe de charge", way, "W", rows));
    let expected = ["Import", "Export"].map(|way| {
        format!("town/10000000000001 totalActiveEnergy{way}: 12-01 00:00=0, 12-01 00:30=0.2, 12-01 01:00=0.5")
    });
    assert_eq!(series(&format!("{used}{produced}"), &["--per-interval"]), expected);
    let export = &["--per-interval", "--attribute", "totalActiveEnergyExport"];
    assert_eq!(series(&produced, export), expected[1..]);
    assert_refused(&used, export, "the values are totalActiveEnergyImport");
    for options in [USE, &["--per-interval", "--skip-invalid", "--map", "totalActiveEnergyImport=Valeur"]] {
        assert_refused(&produced, options, "the values are totalActiveEnergyExport");
    }
    let in_rows = "Identifiant PRM;Grandeur métier;Unité;Horodate;Valeur\n\
        10000000000001;PROD;W;2026-12-01 01:00;400\n10000000000001;PROD;W;2026-12-01 01:30;600";
    assert_eq!(series(in_rows, USE), expected[1..]);
}

#[test]
fn hours_that_end_at_24_pass_through_both_changes_of_summer_time() {
    let clocks = |day: &str, hours: Vec<u8>| {
        let rows = hours.iter().map(|hour| format!("meter;{day}/2026;{hour:02}:00;0,5\n"));
        format!("CUPS;Fecha;Hora;Consumo_kWh\n{}", String::from_iter(rows))
    };
    let spring = "03-28 23:00=0, 03-29 22:00=11.5 in 23";
    for skipped in [2, 3] {
        let hours = || (1..=24).filter(|hour| *hour != skipped);
        assert_eq!(span(&clocks("29/03", hours().collect()), USE), spring);
        assert_eq!(span(&numbered("29/03", hours()), USE), spring);
    }
    assert_eq!(span(&numbered("29/03", 1..=24).replace(";3;0,5", ";3;"), USE), spring);
    let autumn = clocks("25/10", (1..=3).chain(3..=24).collect());
    assert_eq!(span(&autumn, USE), "10-24 22:00=0, 10-25 23:00=12.5 in 25");
    assert_refused(&clocks("29/03", (1..=24).collect()), USE, "set --time-zone");
}

#[test]
fn a_divided_unit_keeps_its_prefix() {
    for (heading, count) in [("Consumo K Wh", "2000"), ("consumo_k_wh", "2000"), ("Use kW h", "2000"), ("Tank Wh", "2")]
    {
        let content = format!("device;time;{heading}\nmeter;2026-12-01 01:00;2000");
        assert_eq!(counter(&content, &USE[..2]), format!("12-01 00:00={count}"), "{heading}");
    }
}

#[test]
fn daily_registers_are_counts() {
    let content = "MPRN,Meter Serial Number,Read Value,Read Type,Read Date and End Time\n\
        meter,77,20.5,24 Hr Active Export Register (kWh),14-12-2026 00:00\n\
        meter,77,900.25,24 Hr Active Import Register (kWh),14-12-2026 00:00";
    let expected = [
        "town/meter totalActiveEnergyImport: 12-13 23:00=900.25",
        "town/meter totalActiveEnergyExport: 12-13 23:00=20.5",
    ];
    assert_eq!(series(content, &[]), expected);
    assert_refused(content, USE, "are counts, which must not be summed");
}

#[test]
fn heat_is_read_in_joules_and_under_other_headings() {
    for (heading, value) in [
        ("energy,J,inst-value,0,0,0", "7200000000"),
        ("ENERGY,WH,INST-VALUE,0,0,0", "2000000"),
        ("energy (MJ)", "7200"),
        ("Energi (MWh)", "2"),
    ] {
        let content = format!("Tidspunkt;Målernr;{heading}\n2026-12-01 01:00;61000001;{value}");
        assert_eq!(series(&content, &[]), ["town/61000001 energy: 12-01 00:00=2000"], "{heading}");
    }
}

#[test]
fn a_mapped_attribute_that_the_kind_lacks_is_named_with_its_counterpart() {
    let content = "device;time;Volumen\n61000003;2026-12-01 01:00;12";
    let advice = "as `volume`, but a water_meter has no such attribute: set --map 'waterConsumption=Volumen'";
    assert_refused(content, &["--map", "volume=Volumen"], advice);
    assert_refused(content, &["--map", "fillingLevel=Volumen"], "see `kvarter kind get water_meter`");
}

#[test]
fn a_refused_time_gets_the_format_that_reads_it() {
    let file = |time: &str| format!("device;time;energy\n61000001;{time};5");
    for (time, format, expected) in [
        ("20261204", "%Y%m%d", "12-03 23:00=5"),
        ("202612040600", "%Y%m%d%H%M", "12-04 05:00=5"),
        ("04-12-26 06:00", "%d-%m-%y %H:%M", "12-04 05:00=5"),
        ("4. dec 2026", "%d. %b %Y", "12-03 23:00=5"),
        ("12/14/26 6:00 PM", "%m/%d/%y %I:%M %p", "12-14 17:00=5"),
    ] {
        assert_refused(&file(time), &[], &format!("set --time-format '{format}'"));
        assert_eq!(counter(&file(time), &["--time-format", format]), expected);
    }
    assert_refused(&file("4. okt 2026"), &[], "an English month");
    assert_refused(&file("2026-12-23 13:00"), &[], "set --time-zone");
    assert_refused(&file("2027-02-01 13:00"), &[], "check its date");
    let now = "2027-01-05T12:00:00+01:00[Europe/Copenhagen]".parse().unwrap();
    let error = times::Times::new(None, now).read_text("01-04-2027 06:00").unwrap_err();
    assert!(error.ends_with("if its month comes before its day, set --time-format '%m-%d-%Y %H:%M'"), "{error}");
}

#[test]
fn a_document_or_a_binary_file_is_no_table() {
    let binary = Vec::from_iter((1..2_000_u32).map(|index| (index * 167).to_le_bytes()[0]));
    for (content, expected) in [(&b"%PDF-1.4\n1 0 obj\n"[..], "a PDF document"), (&binary, "binary data")] {
        let error = table_of(&devices(), content, &["--map", "energy=Energi"]).err().unwrap();
        assert!(error.contains(&format!("is not a table, but {expected}")), "{error}");
    }
}

#[test]
fn the_step_to_a_count_after_a_gap_is_no_fall() {
    let file = |heading: &str, marks: [&str; 2]| {
        format!(
            "device;time;energy;{heading}\n61000001;2026-12-01 01:00:00;100;\n\
             61000001;2026-12-01 01:59:59;107;\n61000001;2026-12-01 02:00:00;104;{}\n\
             61000001;2026-12-01 02:59:59;120;\n61000001;2026-12-01 03:00:00;108;{}",
            marks[0], marks[1]
        )
    };
    let expected = "12-01 00:00=100, 12-01 00:59=107, |12-01 01:00=104, 12-01 01:59=120, |12-01 02:00=108~";
    for content in [
        file("quality:energy", ["after_gap", "after_gap estimated"]),
        file("Remark", ["after_gap (A new count begins here.)", "after_gap estimated"]),
    ] {
        assert_eq!(counter(&content, &[]), expected);
        assert_eq!(table(&content, &[]).unwrap().warnings, [""; 0]);
    }
    assert_refused(&file("quality:energy", ["good", "good"]), &[], "falls 2 times");
}
