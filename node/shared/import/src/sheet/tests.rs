//! Reads files as people save them, and what the writer has written.

use std::io::Read as _;

use proptest::prelude::*;

use super::test_harness::{archive, workbook};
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

#[test]
fn libreoffice_cells_keep_their_places_through_repetitions_comments_and_text_boxes() {
    let content = r#"<style:style style:name="off"><style:table-properties table:display="false"/></style:style>
        <table:table table:name="Old" table:style-name="off">ID</table:table><table:table table:name="Empty"/>
        <table:table table:name="R&amp;D">ID<table:table-row table:number-rows-repeated="2">
          <table:table-cell office:value-type="string"><office:annotation><text:p>why</text:p></office:annotation><text:p
            >a<text:s text:c="2"/>&amp;&#248;</text:p><text:p>b</text:p><draw:frame><draw:image/><draw:text-box
            ><text:p>note</text:p></draw:text-box></draw:frame></table:table-cell>
          <table:covered-table-cell/>
          <table:table-cell table:number-columns-repeated="2" office:value="1.50"><text:p>1,5</text:p></table:table-cell>
          <table:table-cell office:value-type="date" office:date-value="2026-12-01T14:00:00"/>
          <table:table-cell office:value-type="string" office:string-value=""><text:p>#N/A</text:p></table:table-cell>
          <table:table-cell table:number-columns-repeated="16000"/></table:table-row>
        <table:table-row table:number-rows-repeated="1048572"><table:table-cell/></table:table-row>ID</table:table>"#;
    let id = r#"<table:table-row><table:table-cell office:string-value="id"/></table:table-row>"#;
    let content = format!("\u{feff}<office:document-content>{}</office:document-content>", content.replace("ID", id));
    let sheet = open(&archive(&[("content.xml", content.as_bytes())]), None).unwrap();
    assert_eq!(sheet.to_string(), "list, sheet `R&D`");
    let row = |line| format!("{line}: a  &ø\nb||1.5|1.5|2026-12-01 14:00:00|#N/A");
    assert_eq!(rows(&sheet).unwrap(), [row(2), row(3), "1048576: id".to_owned()]);
}

#[test]
fn a_compressed_file_is_read_if_it_is_whole_and_has_one_table() {
    let read = |bytes: &[u8]| {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        rows(&Sheet::open(file.path(), Encoding::default(), |_| 0)?)
    };
    let gzip = |bytes: &[u8]| {
        let mut packed = Vec::new();
        flate2::read::GzEncoder::new(bytes, flate2::Compression::fast()).read_to_end(&mut packed).unwrap();
        packed
    };
    let book = workbook(&[("Bins", "id\na")]);
    let with_extras = archive(&[("out/a.csv", b"id\na"), ("out/a.csv.md5", b"0"), ("__MACOSX/out/._a.csv", b"0")]);
    for bytes in [[gzip(b"id\n"), gzip(b"a")].concat(), gzip(&book), archive(&[("a.xlsx", &book)]), with_extras] {
        assert_eq!(read(&bytes).unwrap(), ["2: a"]);
    }
    let whole = gzip(b"id\na");
    let two = archive(&[("a.csv", b"id\na"), ("b.csv", b"id\nb")]);
    // Each field is changed in the entry's own header and in the archive's directory.
    let with_field = |offset: usize, byte: u8| {
        let mut bytes = archive(&[("a.csv", b"id\na")]);
        let directory = bytes.windows(4).position(|start| start == b"PK\x01\x02").unwrap();
        bytes[offset] = byte;
        bytes[directory + 2 + offset] = byte;
        bytes
    };
    let bzip2 = with_field(8, 12);
    let wrong_checksum = with_field(14, 0);
    for (bytes, cause) in [
        (&whole[..whole.len() - 1], "may be cut off"),
        (&two, "but has 2: `a.csv`, `b.csv`"),
        (&bzip2, "another method than Deflate"),
        (&wrong_checksum, "or damaged"),
    ] {
        let error = read(bytes).unwrap_err();
        assert!(format!("{error:#}").contains(cause) && !is_out_of_space(&error), "{error:#}");
    }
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
