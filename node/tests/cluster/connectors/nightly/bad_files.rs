//! No file stops the others, however much it claims to contain, and even if it ends the connector.
use std::fs;
use std::io::{Cursor, Read as _, Write as _};

use tokio::process::Command;

use super::{CONNECTOR_LOG, Town, read_log};
use crate::test_harness::{kvarter, terminate};

const MIB: usize = 1 << 20;
const HEADER: &str = "device,time,energy\n";

/// The program with 300 MB of memory and so many seconds of CPU time, which does not depend on the machine's load.
fn capped(cpu_s: u32) -> Command {
    limited(&format!("ulimit -d 292000 && ulimit -t {cpu_s}"))
}

fn limited(limits: &str) -> Command {
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("{limits} && exec \"$0\" \"$@\""));
    command.arg(kvarter().as_std().get_program()).env_remove("KVARTER_ENDPOINT").kill_on_drop(true);
    // The stacks of threads count as memory.
    command.env("TOKIO_WORKER_THREADS", "2");
    command
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packed = Vec::new();
    flate2::read::GzEncoder::new(text.as_bytes(), flate2::Compression::fast()).read_to_end(&mut packed).unwrap();
    packed
}

fn zip(files: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in files {
        archive.start_file(*name, zip::write::SimpleFileOptions::default().compression_level(Some(1))).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// Each row is its repetitions, the empty cells at its start, and how often `text` follows them.
fn ods(rows: &[(u32, u32, u32)], text: &str) -> Vec<u8> {
    let row = |(rows, empty, filled): &(u32, u32, u32)| {
        format!(
            "<table:table-row table:number-rows-repeated='{rows}'><table:table-cell table:number-columns-repeated='{empty}'/>\
             <table:table-cell table:number-columns-repeated='{filled}' office:value-type='string'>{text}</table:table-cell>\
             </table:table-row>"
        )
    };
    let content = format!("<table:table table:name='A'>{}</table:table>", String::from_iter(rows.iter().map(row)));
    zip(&[("mimetype", "application/vnd.oasis.opendocument.spreadsheet"), ("content.xml", &content)])
}

/// It claims all cells of a sheet, and four billion strings.
fn xlsx(strings: &str, styles: &str, rows: &str) -> Vec<u8> {
    let link = |kind: &str, target: &str| {
        format!("<Relationships><Relationship Id='r' Type='/relationships/{kind}' Target='{target}'/></Relationships>")
    };
    zip(&[
        ("_rels/.rels", &link("officeDocument", "xl/workbook.xml")),
        ("xl/_rels/workbook.xml.rels", &link("worksheet", "worksheets/1.xml")),
        ("xl/workbook.xml", "<workbook><sheets><sheet name='A' r:id='r'/></sheets></workbook>"),
        ("xl/sharedStrings.xml", &format!("<sst uniqueCount='4000000000'>{strings}</sst>")),
        ("xl/styles.xml", &format!("<styleSheet><cellXfs>{styles}</cellXfs></styleSheet>")),
        ("xl/worksheets/1.xml", &format!("<worksheet><dimension ref='A1:XFD1048576'/><sheetData>{rows}</sheetData>")),
    ])
}

/// The cells at these rows and columns share the second string, which has 30,000 letters and spans two records.
fn xls(cells: impl IntoIterator<Item = [u16; 2]>) -> Vec<u8> {
    let record = |kind: u16, parts: &[&[u8]]| {
        let content = parts.concat();
        [&kind.to_le_bytes()[..], &u16::try_from(content.len()).unwrap().to_le_bytes(), &content].concat()
    };
    let begin = record(0x809, &[&[0, 6, 5, 0]]);
    let formatted = b"\x01\0\x08\x01\0a\0\0\0\0";
    let strings = record(0xfc, &[&[0; 8], formatted, &30_000_u16.to_le_bytes(), &[0], &[b'x'; 15_000]]);
    let book = |sheet_position: usize| {
        let sheet = record(0x85, &[&u32::try_from(sheet_position).unwrap().to_le_bytes(), b"\0\0\x01\0A"]);
        [&begin[..], &sheet, &strings, &record(0x3c, &[&[0], &[b'x'; 15_000]]), &record(0xa, &[])].concat()
    };
    let cell =
        |[row, column]: [u16; 2]| record(0xfd, &[&row.to_le_bytes(), &column.to_le_bytes(), &[0, 0, 1, 0, 0, 0]]);
    let stream = [book(book(0).len()), begin.clone(), cells.into_iter().flat_map(cell).collect(), record(0xa, &[])];
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    file.create_stream("Workbook").unwrap().write_all(&stream.concat()).unwrap();
    file.into_inner().into_inner()
}

/// Each with the reason for its refusal. One that lacks a column has been read to its end.
fn bad_files() -> Vec<(&'static str, Vec<u8>, &'static str)> {
    let string = |letters: usize| format!("<si><t>{}</t></si>", "x".repeat(letters));
    let row = |column: &str, number| format!("<row><c r='{column}{number}' t='s'><v>0</v></c></row>");
    let rows = |column| String::from_iter((1..20_000).map(|number| row(column, number)));
    vec![
        ("stray.ods", ods(&[(1, 0, 3), (1_048_574, 1, 0), (1, 16_383, 1)], "x"), "has no column"),
        ("rows.ods", ods(&[(4_000_000_000, 0, 50)], "x"), "too many repeated"),
        ("columns.ods", ods(&[(1, 0, 4_000_000_000)], "x"), "too many repeated"),
        (
            "spaces.ods",
            ods(&[(1, 0, 1)], &format!("x{}x", "<text:s text:c='4000000000'/>".repeat(20_000))),
            "has no column",
        ),
        ("nested.ods", ods(&[(1, 0, 1)], &format!("<{}>", "a".repeat(100)).repeat(MIB)), "a cell has more than"),
        ("stray.xlsx", xlsx(&string(1), "", &(row("A", 1) + &row("XFD", 1_048_576))), "has no column"),
        ("far.xlsx", xlsx(&string(1), "", &rows("XFD")), "too many repeated"),
        ("shared.xlsx", xlsx(&string(30_000), "", &rows("A")), "too many repeated"),
        ("text.xlsx", xlsx(&string(200 * MIB), "", ""), "a cell has more than"),
        ("strings.xlsx", xlsx(&string(30_000).repeat(12_000), "", ""), "too many texts"),
        ("styles.xlsx", xlsx("", &"<xf/>".repeat(3 * MIB), ""), "too many texts"),
        ("small.xls", xls([[0, 0], [9, 9]]), "has no column"),
        ("wide.xls", xls([[0, 0], [18_655, 200]]), "has no column"),
        ("stray.xls", xls([[0, 0], [65_535, 255]]), "too many repeated"),
        ("shared.xls", xls((0..60_000).map(|row| [row, 0])), "too many texts"),
        ("bomb.csv.gz", gzip(&"\n".repeat(MIB)).repeat(5_000), "more than 512 MiB"),
        ("bomb.zip", zip(&[("a.csv", &"\n".repeat(513 * MIB))]), "more than 512 MiB"),
        ("commas.csv", format!("{HEADER}{}\n", ",".repeat(30_000_000)).into(), "line 2: the row has more than"),
        (
            "quote.csv",
            format!("{HEADER}\"{}", "meter-1,1,1\n".repeat(5 * MIB)).into(),
            "line 2: a quote is never closed",
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn each_bad_file_is_refused_within_five_seconds_and_300_mb() {
    let town = Town::start().await;
    for (name, content, reason) in bad_files() {
        fs::write(town.path(name), content).unwrap();
        let mut command = capped(5);
        command.args(["connect", "files", "--try"]).arg(town.path(name)).arg("--profile").arg(town.cluster.profile());
        let output = command.output().await.unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code().is_some() && error.contains(reason), "{name}: {}: {error}", output.status);
    }
    town.upload("tuesday.csv", &town.night(0));
    let _connector = town.connect_with(capped(600), &[]);
    town.shows_energy("schools/meter-7", 1_030.0).await;
    town.shows_delivery("refused").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_waits_while_the_temporary_directory_has_no_room_to_unpack_it() {
    let town = Town::start().await;
    let spool =
        xlsx(&format!("<si><t>{}</t></si>", "x".repeat(1_000)), "", &"<row><c t='s'><v>0</v></c></row>".repeat(200));
    let padded = town.night(0) + &"\n".repeat(100_000);
    for (name, content) in [("a.ods", ods(&[(1, 0, 1)], &padded)), ("b.xlsx", spool), ("c.csv.gz", gzip(&padded))] {
        fs::write(town.path(name), content).unwrap();
        // No file can grow beyond 60 blocks, which is enough for the log and for the compressed copy.
        let connector = town.connect_with(limited("trap '' XFSZ && ulimit -f 60"), &["--pattern", name]);
        let line = format!("`{name}` cannot be stored yet");
        town.wait(&line, async || read_log(&town.dir.path().join(CONNECTOR_LOG)).contains(&line)).await;
        assert!(terminate(connector).await.success() && town.path(name).exists());
    }
    let _connector = town.connect(&[]);
    town.shows_energy("schools/meter-7", 1_030.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn selected_files_count_once_however_they_are_compressed_and_others_raise_no_alarm() {
    let town = Town::start().await;
    let night = town.night(0);
    let others = ["heat.csv.md5", "invoice.pdf"];
    others.into_iter().for_each(|name| town.upload(name, "0\n"));
    fs::write(town.path("heat.csv.gz"), gzip(&night)).unwrap();
    fs::write(town.path("HEAT.zip"), zip(&[("a.csv", &night)])).unwrap();
    let _connector = town.connect(&["--pattern", "heat*"]);
    town.wait("both are put away", async || fs::read_dir(town.path("done")).is_ok_and(|it| it.count() == 2)).await;
    town.shows_energy("schools/meter-7", 1_030.0).await;
    town.shows_delivery("onTime").await;
    assert_eq!(Vec::from_iter(town.deliveries().await.iter().map(|it| it["repeats"].as_i64())), [Some(1)]);
    assert!(others.into_iter().all(|name| town.path(name).exists()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_is_refused_after_two_crashes_but_not_after_a_stop_or_an_outage() {
    let mut town = Town::start().await;
    let folder = town.path("");
    let marks = || {
        let names = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().file_name());
        names.filter(|name| name.to_string_lossy().starts_with(".reading-")).count()
    };
    // Reading these rows takes much longer than any step of the test.
    fs::write(town.path("monday.csv.gz"), [gzip(HEADER), gzip(&"a,1,1\n".repeat(MIB)).repeat(10)].concat()).unwrap();
    let connector = town.connect(&[]);
    town.wait("the file is being read", async || marks() == 1).await;
    assert!(terminate(connector).await.success());
    assert_eq!(marks(), 0);

    let mut connector = town.connect(&[]);
    town.wait("the file is read after the stop", async || marks() == 1).await;
    town.cluster.kill(1).await;
    town.wait("the outage has withdrawn the mark", async || marks() == 0).await;
    connector.kill().await.unwrap();
    town.cluster.bring_back(&[1]).await;

    town.upload("tuesday.csv", &town.night(0));
    while marks() < 2 {
        let crashes = marks();
        let mut connector = town.connect(&[]);
        town.wait("the file is read again", async || marks() > crashes).await;
        connector.kill().await.unwrap();
    }
    let _connector = town.connect(&[]);
    town.shows_energy("schools/meter-7", 1_030.0).await;
    town.has_only_alarm("the file `monday.csv.gz` was refused: the connector has ended twice").await;
    town.wait("the file and its marks are gone", async || marks() == 0 && !town.path("monday.csv.gz").exists()).await;
}
