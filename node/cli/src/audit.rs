//! `kvarter audit`: who changed what, and which calls were denied.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, StdoutLock, Write as _};

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use kvarter_api::v1::{AuditEntry, AuditOutcome, ListAuditEntriesRequest};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::{district_of, short};
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_kit::failure::explained;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, time};
use kvarter_schedule::record_of;

use super::call::{succeed_if, with_client};
use super::json::{self, fields};
use super::query::{Query, matches};
use super::table::Table;
use super::twin::read_time;

/// Objects that a row of the table names. CSV and JSON have all.
const SHOWN_OBJECTS: usize = 3;
const COLUMNS: [&str; 12] = [
    "time",
    "subject",
    "name",
    "credential",
    "address",
    "node",
    "method",
    "objects",
    "summary",
    "outcome",
    "reason",
    "count",
];

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter audit --label street=Algade --since yesterday     who changed the lamps of a street
  kvarter audit --who mette@example.org --since 30d
  kvarter audit --denied
  kvarter audit --since yesterday --until today --json > audit.jsonl

Times are in the city's time zone. It needs the role auditor; selecting devices by more than their district or name also needs \
the role reader. If entries may be missing, the command says why and exits with 1.")]
pub(super) struct AuditArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// From this time on: 6h, yesterday, 2026-12-20 or `2026-12-20 18:00`
    #[arg(long, value_name = "TIME", default_value = "24h")]
    since: String,
    /// Before this time
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Only calls of this subject: client:NAME, an e-mail address, or person:PSEUDONYM
    #[arg(long, value_name = "SUBJECT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    who: Option<String>,
    /// Only entries about this twin or schedule, which may be retired; repeat it for more twins
    #[arg(long = "twin", value_name = "DEVICE", value_parser = crate::device_name::parse, conflicts_with = "Query")]
    twins: Vec<DeviceName>,
    #[command(flatten)]
    query: Query,
    /// Only calls of this method of the API, e.g. GrantRole
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    method: Option<String>,
    /// Only calls that lacked a right or a valid credential
    #[arg(long)]
    denied: bool,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    dialect: Dialect,
    /// Print JSON, one object per line
    #[arg(long, conflicts_with = "csv")]
    json: bool,
}

impl AuditArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        with_client(&self.connection, self.json, async |client, output| self.search(client, output).await)
    }

    async fn search(&self, client: &Client, output: Output) -> anyhow::Result<()> {
        let zone = time::city_zone(client).await?;
        let mut request = self.request(client, &zone).await?;
        let mut table = Table::new(&["TIME", "WHO", "FROM", "METHOD", "OBJECTS", "CHANGE", "OUTCOME"]);
        let mut csv = None;
        let mut warnings = BTreeSet::new();
        let mut entries = Vec::new();
        let mut names = BTreeMap::new();
        loop {
            let page = client.audit_entries(request.clone()).await?;
            if self.csv && csv.is_none() {
                csv = Some(begin_csv(self.dialect)?);
            }
            entries.extend(page.entries);
            names.extend(page.names);
            // An import may continue on the next page.
            let ready = match (request.twins.is_empty(), page.next_page_token.is_empty()) {
                (true, _) => std::mem::take(&mut entries),
                (false, true) => with_imports_joined(std::mem::take(&mut entries)),
                (false, false) => Vec::new(),
            };
            for entry in &ready {
                let row = Row { entry, names: &names, zone: &zone };
                match &mut csv {
                    Some(csv) => row.write_csv(csv)?,
                    None if output.is_json() => output.json(&row.json())?,
                    None => table.row_of(row.cells()),
                }
            }
            warnings.extend(page.warnings);
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                break;
            }
        }
        match csv {
            Some(csv) => csv.finish()?,
            None if output.is_json() => {}
            None if table.is_empty() => output.line(format!("no matching entries since {}", self.since))?,
            None => output.line(table)?,
        }
        for warning in &warnings {
            writeln!(io::stderr(), "incomplete: {warning}")?;
        }
        succeed_if(warnings.is_empty())
    }

    async fn request(&self, client: &Client, zone: &TimeZone) -> anyhow::Result<ListAuditEntriesRequest> {
        let now = time::now().to_zoned_datetime(zone.clone());
        let since = read_time(&self.since, &now)?;
        let until = self.until.as_ref().map(|until| read_time(until, &now)).transpose()?;
        ensure!(until.is_none_or(|until| since < until), "--until is not after --since {}", self.since);
        let mut twins: Vec<_> = self.twins.iter().map(ToString::to_string).collect();
        // People know a schedule by its name, and not by that of its record.
        twins.extend(self.twins.iter().filter_map(|twin| record_of(&twin.short()).ok()).map(String::from));
        let mut beyond_district = self.query.clone();
        beyond_district.district = None;
        if !beyond_district.is_all() {
            let selection = self.query.selection(client).await?;
            let selected = client.twins(selection.clone()).collect().await;
            let selected = selected.map_err(explained).context("the devices cannot be selected")?;
            twins.extend(selected.into_iter().filter_map(|twin| Some(twin.device?.name)));
            ensure!(!twins.is_empty(), matches::none_text(&selection, client).await);
        }
        Ok(ListAuditEntriesRequest {
            begin_time: Some(time::to_message(since)),
            end_time: until.map(time::to_message),
            subject: self.who.clone().unwrap_or_default(),
            twins,
            district: self.query.district.as_ref().map(ToString::to_string).unwrap_or_default(),
            method: self.method.clone().unwrap_or_default(),
            outcome: if self.denied { AuditOutcome::Denied } else { AuditOutcome::Unspecified }.into(),
            ..ListAuditEntriesRequest::default()
        })
    }
}

/// Replaces the calls of each import of readings by its first call, which counts them.
fn with_imports_joined(entries: Vec<AuditEntry>) -> Vec<AuditEntry> {
    let mut joined: Vec<AuditEntry> = Vec::new();
    let mut imports = BTreeMap::new();
    for entry in entries {
        if entry.method != "ExtendImport" {
            joined.push(entry);
            continue;
        }
        // The summary has the import's id.
        let AuditEntry { subject, credential, address, summary, outcome, reason, .. } = entry.clone();
        let index = *imports.entry((subject, credential, address, summary, outcome, reason)).or_insert(joined.len());
        let Some(first) = joined.get_mut(index) else {
            joined.push(entry);
            continue;
        };
        first.count += entry.count;
        first.objects.extend(entry.objects);
        first.objects.sort();
        first.objects.dedup();
    }
    joined
}

fn begin_csv(dialect: Dialect) -> io::Result<Writer<StdoutLock<'static>>> {
    let mut csv = Writer::new(io::stdout().lock(), dialect)?;
    COLUMNS.into_iter().try_for_each(|column| csv.text(column))?;
    csv.end_row()?;
    Ok(csv)
}

struct Row<'a> {
    entry: &'a AuditEntry,
    /// Of people, by pseudonym.
    names: &'a BTreeMap<String, String>,
    zone: &'a TimeZone,
}

impl Row<'_> {
    fn cells(&self) -> [String; 7] {
        let AuditEntry { subject, address, method, summary, reason, count, .. } = self.entry;
        let mut objects = self.objects();
        if objects.len() > SHOWN_OBJECTS {
            let more = objects.drain(SHOWN_OBJECTS..).len();
            objects.push(format!("and {more} more"));
        }
        let mut outcome = self.outcome().to_lowercase();
        if !reason.is_empty() {
            outcome += &format!(" ({reason})");
        }
        if *count > 1 {
            outcome += &format!(", {count} times");
        }
        let time = time::show(self.time(), self.zone);
        let cells =
            [time, self.named(subject), address.clone(), method.clone(), objects.join(" "), summary.clone(), outcome];
        cells.map(|cell| if cell.is_empty() { "-".to_owned() } else { cell })
    }

    fn write_csv(&self, csv: &mut Writer<impl io::Write>) -> io::Result<()> {
        let AuditEntry { subject, credential, address, node, method, summary, reason, count, .. } = self.entry;
        let name = self.names.get(subject).map_or("", String::as_str);
        csv.time(time::show(self.time(), self.zone))?;
        [subject, name, credential, address].into_iter().try_for_each(|text| csv.text(text))?;
        csv.number(node)?;
        let texts = [method, &self.objects().join(" "), summary, &self.outcome().to_lowercase(), reason];
        texts.into_iter().try_for_each(|text| csv.text(text))?;
        csv.number(count)?;
        csv.end_row()
    }

    fn json(&self) -> serde_json::Value {
        let entry = self.entry;
        fields!(entry: subject, credential, address, node, method, objects, summary, reason, count;
            "time": json::time(entry.time.as_ref()),
            "name": self.names.get(&entry.subject),
            "outcome": self.outcome(),
        )
    }

    fn time(&self) -> jiff::Timestamp {
        time::from_message(self.entry.time.unwrap_or_default())
    }

    fn outcome(&self) -> &'static str {
        self.entry.outcome().as_str_name().trim_start_matches("AUDIT_OUTCOME_")
    }

    fn objects(&self) -> Vec<String> {
        let shown = |object: &String| if district_of(object).is_some() { short(object) } else { self.named(object) };
        self.entry.objects.iter().map(shown).collect()
    }

    fn named(&self, subject: &str) -> String {
        self.names.get(subject).map_or_else(|| subject.to_owned(), |name| format!("{name} ({subject})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_of_readings_is_one_entry() {
        let call = |(method, summary): (&str, &str)| AuditEntry {
            method: method.to_owned(),
            summary: summary.to_owned(),
            objects: vec!["districts/a/devices/meter".to_owned()],
            count: 1,
            ..AuditEntry::default()
        };
        let [first, second, patch] = [("ExtendImport", "id=1"), ("ExtendImport", "id=2"), ("PatchDesired", "on=true")];
        let joined = with_imports_joined([first, patch, first, second, patch, first].map(call).to_vec());
        assert_eq!(joined, [AuditEntry { count: 3, ..call(first) }, call(patch), call(second), call(patch)]);
    }

    #[test]
    fn a_row_has_names_local_times_and_no_formulas() {
        let entry = AuditEntry {
            time: Some(prost_types::Timestamp { seconds: 1_800_000_000, nanos: 0 }),
            subject: "person:00ff".to_owned(),
            method: "IssueCommands".to_owned(),
            objects: (1..=5).map(|number| format!("districts/a/devices/l{number}")).collect(),
            summary: "=cmd()".to_owned(),
            outcome: AuditOutcome::Denied.into(),
            count: 7,
            ..AuditEntry::default()
        };
        let names = BTreeMap::from([("person:00ff".to_owned(), "mette@example.org".to_owned())]);
        let row = Row { entry: &entry, names: &names, zone: &TimeZone::get("Europe/Copenhagen").unwrap() };
        let cells = "2027-01-15 09:00:00+01:00|mette@example.org (person:00ff)|-|IssueCommands|a/l1 a/l2 a/l3 and 2 more|\
                     =cmd()|denied, 7 times";
        assert_eq!(row.cells().join("|"), cells);

        let mut written = Vec::new();
        let mut csv = Writer::new(&mut written, Dialect::default()).unwrap();
        row.write_csv(&mut csv).unwrap();
        csv.finish().unwrap();
        let line = "\u{feff}2027-01-15 09:00:00+01:00,person:00ff,mette@example.org,,,0,IssueCommands,\
                    a/l1 a/l2 a/l3 a/l4 a/l5,'=cmd(),denied,,7\n";
        assert_eq!(String::from_utf8(written).unwrap(), line);
        assert_eq!(line.split(',').count(), COLUMNS.len());
    }
}
