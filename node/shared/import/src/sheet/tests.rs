//! Reads files as people save them, and what the writer has written.

use proptest::prelude::*;

use super::test_harness::workbook;
use super::*;

fn open(bytes: &[u8], name: Option<&str>) -> anyhow::Result<Sheet> {
    Sheet::read(&Content::of_bytes("list".as_ref(), bytes, Encoding::default())?, name, |cells| {
        usize::from(cells.contains(&"id"))
    })
}

/// Each row as `LINE: CELL|CELL`.
fn rows(sheet: &Sheet) -> anyhow::Result<Vec<String>> {
    let mut rows = sheet.rows()?;
    let mut all = Vec::new();
    while let Some((line, row)) = rows.next()? {
        all.push(format!("{line}: {}", row.iter().collect::<Vec<_>>().join("|")));
    }
    Ok(all)
}

#[test]
fn rows_have_the_lines_that_an_editor_shows() {
    for end in ["\n", "\r\n"] {
        let text = "Bins\n\nid;note\n\n\na;\"two\nlines\"\n;\nb; last ".replace('\n', end);
        let sheet = open(text.as_bytes(), None).unwrap();
        assert_eq!(sheet.header(), ["id", "note"]);
        assert_eq!(rows(&sheet).unwrap(), [format!("6: a|two{end}lines"), "9: b|last".to_owned()]);
    }
    assert_eq!(rows(&open(b"id,note\ra,1\rb,2\r", None).unwrap()).unwrap(), ["2: a|1", "3: b|2"]);
}

#[test]
fn a_file_that_breaks_off_is_an_error_with_its_line() {
    for (bytes, cause) in [
        (&b"id,note\na,1\nb,\"open\nc,3\n"[..], "line 3: a quote is never closed"),
        (b"\xef\xbb\xbfid,note\na,1\nb,\xf8\n", "line 3: the text is not UTF-8"),
        (&workbook(&[("Bins", "id\na")])[..200], "cannot be read as .xlsx"),
        (b"\n\n", "is empty"),
    ] {
        let error = open(bytes, None).and_then(|sheet| rows(&sheet)).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn workbook_cells_are_read_according_to_their_format() {
    let bytes = workbook(&[("Bins", "Bins of the town\n\nid|volume|level|seen\n~42|#1100.5|%0.07|@46357.5833333333")]);
    assert_eq!(rows(&open(&bytes, None).unwrap()).unwrap(), ["4: 0042|1100.5|7%|2026-12-01 14:00:00"]);
}

#[test]
fn the_first_sheet_with_a_header_is_read_unless_one_is_named() {
    let bytes = workbook(&[("Cover", "Assets"), ("Bins", "id\nbin"), ("Lamps", "id\nlamp")]);
    let sheet = open(&bytes, None).unwrap();
    assert_eq!(rows(&sheet).unwrap(), ["2: bin"]);
    assert!(sheet.to_string().ends_with(", sheet `Bins`"));
    assert!(sheet.sheets_left_out().unwrap().to_string().contains("`Cover`, `Lamps`"));
    assert_eq!(rows(&open(&bytes, Some("lamps")).unwrap()).unwrap(), ["2: lamp"]);
    let error = open(&bytes, Some("Pumps")).err().unwrap().to_string();
    assert!(error.ends_with("has no sheet `Pumps`, only `Cover`, `Bins`, `Lamps`"), "{error}");
}

/// The number in the second column of the first row.
fn first_number(bytes: &[u8], given: Option<DecimalMark>) -> String {
    let sheet = open(bytes, None).unwrap();
    let numbers = sheet.numbers(&[1, 2].into(), given).unwrap();
    let mut rows = sheet.rows().unwrap();
    match numbers.read(1, &rows.next().unwrap().unwrap().1[1]) {
        Ok(Some(number)) => format!("{}{}", number.digits, number.rest),
        Ok(None) => "none".to_owned(),
        Err(_) => "ambiguous".to_owned(),
    }
}

#[test]
fn a_number_is_read_with_the_decimal_mark_that_the_file_shows() {
    for (list, expected) in [
        ("id;a\nx;1.234,5", "1234.5"),
        ("id;a\nx;1,234.5", "1234.5"),
        ("id;a\nx;6.223.433", "6223433"),
        ("id;a\nx;1\u{a0}100 l", "1100l"),
        ("id;a\nx;−0,125m3", "-0.125m3"),
        ("id;a\nx;1,1E+03", "1.1E+03"),
        ("id;a\nx;1,125", "1.125"),
        ("id,a\nx,1.125", "1.125"),
        ("id;a;b\nx;1.100;56,15", "1100"),
        ("id,a,b\nx,1.100,\"56,15\"", "1100"),
        ("id,a,b\nx,\"1,100\",56.15", "1100"),
        ("id;a\nx;1.100\ny;2.5", "1.100"),
        ("id;a\nx;1.100\ny;660", "ambiguous"),
        ("id;a;b\nx;1.100;56.15", "ambiguous"),
        ("id,a\nx,\"1,100\"", "ambiguous"),
        ("id;a\nx;1.10.0", "none"),
        ("id;a\nx;240-660", "none"),
        ("id;a\nx;large", "none"),
    ] {
        assert_eq!(first_number(list.as_bytes(), None), expected, "{list}");
    }
    assert_eq!(first_number(b"id;a\nx;1.100", Some(DecimalMark::Comma)), "1100");
    assert_eq!(first_number(&workbook(&[("A", "id|a|b\nx|#1.125|56,15")]), None), "1.125");
    assert_eq!(first_number(&workbook(&[("A", "id|a|b\nx|1.100|#56.15")]), None), "ambiguous");
}

fn written(texts: &[&str], dialect: Dialect) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut writer = Writer::new(&mut bytes, dialect).unwrap();
    writer.text("id").unwrap();
    writer.text("note").unwrap();
    writer.end_row().unwrap();
    for text in texts {
        writer.number(-1.5).unwrap();
        writer.text(text).unwrap();
        writer.end_row().unwrap();
    }
    writer.finish().unwrap();
    bytes
}

#[test]
fn formulas_and_texts_that_look_like_numbers_stay_text() {
    let texts = ["=1+1", "@SUM(A1)", "-2", "\t=1", "0042", "1-2", "17", "2026-12-01 14:00:00", "Bøgevej"];
    let text = String::from_utf8(written(&texts, Dialect { decimal_comma: true })).unwrap();
    let cells: Vec<_> = text.strip_prefix("\u{feff}id;note\n-1,5;").unwrap().trim_end().split("\n-1,5;").collect();
    assert_eq!(cells, ["'=1+1", "'@SUM(A1)", "'-2", "'\t'=1", "'0042", "'1-2", "17", "2026-12-01 14:00:00", "Bøgevej"]);
}

#[test]
fn an_apostrophe_that_protects_nothing_is_part_of_the_text() {
    assert_eq!(rows(&open(b"id\n's-Hertogenbosch", None).unwrap()).unwrap(), ["2: 's-Hertogenbosch"]);
}

proptest! {
    #[test]
    fn any_text_is_read_back_as_it_was_written(text in "[-=+@'\" \t\r\n\0,;|01.eø\u{a0}\u{feff}]{0,6}", decimal_comma: bool) {
        let sheet = open(&written(&[&text], Dialect { decimal_comma }), None).unwrap();
        let mut rows = sheet.rows().unwrap();
        prop_assert_eq!(&rows.next().unwrap().unwrap().1[1], text);
    }
}

#[test]
fn a_formula_after_another_separator_and_a_month_stay_text() {
    for (text, cell) in
        [("x;=1+1;", "x;'=1+1;"), ("a,'-cmd", "a,''-cmd"), ("[1,-2.5]", "[1,-2.5]"), ("4711-03", "'4711-03")]
    {
        assert_eq!(writer::protected(text), cell);
        assert_eq!(writer::unprotected(cell), text);
    }
}

proptest::proptest! {
    #[test]
    fn rounding_keeps_15_digits(digits in -1e6..1e6_f64, exponent in -20..20_i32, cents in 0..1_000_000_000_u32) {
        for number in [digits * 10_f64.powi(exponent), f64::from(cents) * 0.01 + 0.1] {
            proptest::prop_assert_eq!(rounded(number), format!("{number:.14e}").parse::<f64>().unwrap());
        }
    }
}
