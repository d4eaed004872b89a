//! Writes small workbooks for tests.

use std::fmt::Write as _;
use std::io::{Cursor, Write as _};

const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const RELATIONSHIPS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

/// An `.xlsx` file with these sheets, each a name and rows with `|` between cells. `#1.5` is a number; `%`, `@` and `~`
/// in place of `#` format it as percent, as a time, and with four digits. All else is text.
pub(crate) fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
    let mut parts = Vec::new();
    let mut add = |name: &str, xml: String| parts.push((name.to_owned(), xml));
    let mut names = String::new();
    let mut targets = String::new();
    for (id, (name, rows)) in (1..).zip(sheets) {
        write!(names, r#"<sheet name="{name}" sheetId="{id}" r:id="r{id}"/>"#).unwrap();
        write!(targets, r#"<Relationship Id="r{id}" Type="{RELATIONSHIPS}/worksheet" Target="worksheets/{id}.xml"/>"#)
            .unwrap();
        let rows: String =
            rows.lines().map(|row| format!("<row>{}</row>", row.split('|').map(cell).collect::<String>())).collect();
        add(
            &format!("xl/worksheets/{id}.xml"),
            format!(r#"<worksheet xmlns="{MAIN}"><sheetData>{rows}</sheetData></worksheet>"#),
        );
    }
    let book = format!(r#"<Relationship Id="r1" Type="{RELATIONSHIPS}/officeDocument" Target="xl/workbook.xml"/>"#);
    add("_rels/.rels", format!("<Relationships>{book}</Relationships>"));
    add("xl/_rels/workbook.xml.rels", format!("<Relationships>{targets}</Relationships>"));
    add(
        "xl/workbook.xml",
        format!(r#"<workbook xmlns="{MAIN}" xmlns:r="{RELATIONSHIPS}"><sheets>{names}</sheets></workbook>"#),
    );
    let formats = r#"<numFmts><numFmt numFmtId="164" formatCode="0000"/></numFmts>"#;
    let styles: String = [0, 9, 22, 164].map(|id| format!(r#"<xf numFmtId="{id}"/>"#)).concat();
    add("xl/styles.xml", format!(r#"<styleSheet xmlns="{MAIN}">{formats}<cellXfs>{styles}</cellXfs></styleSheet>"#));
    archive(&Vec::from_iter(parts.iter().map(|(name, xml)| (name.as_str(), xml.as_bytes()))))
}

pub(super) fn archive(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        archive.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(content).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

fn cell(text: &str) -> String {
    match ['#', '%', '@', '~'].iter().position(|sign| text.starts_with(*sign)) {
        Some(style) => format!(r#"<c s="{style}"><v>{}</v></c>"#, &text[1..]),
        None => format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#),
    }
}
