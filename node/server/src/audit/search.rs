//! Reads a page of audit entries day by day, merging each day's files by time. This does blocking I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Take};

use kvarter_conventions::district_of;
use serde::{Deserialize, Serialize};

use super::files::{self, FileIndex, Files};
use super::{Entry, Outcome};
use crate::api::timestamp;

/// A page ends once this many bytes have been read, so that a call ends in time and its response stays small.
const READ_BYTES: usize = 8 << 20;

/// The conditions of a search in the audit log. A field that is absent or empty matches every entry.
#[derive(Default)]
pub(crate) struct AuditFilter {
    pub(crate) begin_us: Option<i64>,
    pub(crate) end_us: Option<i64>,
    pub(crate) subject: Option<String>,
    pub(crate) twins: BTreeSet<String>,
    pub(crate) district: Option<String>,
    pub(crate) method: String,
    pub(crate) outcome: Option<Outcome>,
}

/// The position at which a search continues. It is valid on every node, since all nodes have the same files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct AuditCursor {
    day: String,
    /// The byte offset at which reading continues in each file of `day`, by file name.
    offsets: BTreeMap<String, u64>,
}

#[derive(Debug, Default)]
pub(crate) struct AuditPage {
    pub(crate) entries: Vec<Entry>,
    /// Where the next page begins, or `None` if this is the last page.
    pub(crate) next: Option<AuditCursor>,
    /// Reasons why entries may be missing from the page.
    pub(crate) warnings: Vec<String>,
}

impl AuditFilter {
    /// Returns `None` if `entry` does not match the filter. Otherwise returns it, reduced to the twins or the district
    /// that the search asked for.
    fn apply(&self, mut entry: Entry) -> Option<Entry> {
        let is_about_objects = !self.twins.is_empty() || self.district.is_some();
        entry.narrow(|object| {
            (self.twins.is_empty() || self.twins.contains(object))
                && (self.district.is_none() || district_of(object) == self.district.as_deref())
        });
        let is_match = self.begin_us.is_none_or(|begin_us| entry.time_us >= begin_us)
            && self.end_us.is_none_or(|end_us| entry.time_us < end_us)
            && self.subject.as_ref().is_none_or(|subject| entry.subject == *subject)
            && (self.method.is_empty() || entry.method.eq_ignore_ascii_case(&self.method))
            && self.outcome.is_none_or(|outcome| entry.outcome == outcome)
            && !(is_about_objects && entry.objects.is_empty());
        is_match.then_some(entry)
    }
}

/// A reader of one audit file, with the entry that it yields next.
struct Head<'a> {
    name: &'a str,
    reader: BufReader<Take<File>>,
    /// The byte offset of the line that holds `entry`.
    offset: u64,
    line: Vec<u8>,
    /// The file's next entry, or `None` at the end of the file.
    entry: Option<Entry>,
}

impl Head<'_> {
    /// Reads the next entry, and returns the previous one. An unfinished last line is ignored, since it is still being
    /// copied or was never synced.
    fn advance(&mut self, warnings: &mut Vec<String>) -> io::Result<Option<Entry>> {
        loop {
            self.offset += self.line.len() as u64;
            self.line.clear();
            self.reader.read_until(b'\n', &mut self.line)?;
            if !self.line.ends_with(b"\n") {
                return Ok(self.entry.take());
            }
            if let Ok(entry) = serde_json::from_slice(&self.line) {
                return Ok(self.entry.replace(entry));
            }
            let warning = format!("the file audit/{} has damaged lines", self.name);
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
}

pub(super) fn page(
    files: &Files,
    filter: &AuditFilter,
    cursor: Option<AuditCursor>,
    entries_max: usize,
) -> io::Result<AuditPage> {
    let first = || AuditCursor { day: files::day_of(filter.begin_us.unwrap_or(0)), ..AuditCursor::default() };
    let cursor = cursor.unwrap_or_else(first);
    let last_day = files::day_of(filter.end_us.unwrap_or(i64::MAX).saturating_sub(1));
    let is_wanted = |name: &&String| {
        let may_match = filter.outcome != Some(Outcome::Denied) || files::has_attempts(name);
        may_match && (&*cursor.day..=&*last_day).contains(&files::day_of_file(name))
    };
    let index = files.index(FileIndex::clone);
    let mut page = AuditPage::default();
    if let Some(name) = index.deleted.iter().rfind(is_wanted) {
        let day = files::day_of_file(name);
        page.warnings.push(format!("entries up to {day} were deleted for lack of room: see `audit.bytes`"));
    }
    let names: Vec<_> = index.lengths.keys().filter(is_wanted).collect();
    let mut read_bytes = 0;
    for names in names.chunk_by(|one, other| files::day_of_file(one) == files::day_of_file(other)) {
        let mut heads = Vec::new();
        for name in names {
            let offset = cursor.offsets.get(*name).copied().unwrap_or_default();
            let reader = BufReader::new(files.read(name, offset)?);
            let mut head = Head { name, reader, offset, line: Vec::new(), entry: None };
            head.advance(&mut page.warnings)?;
            heads.push(head);
        }
        while let Some(head) = earliest(&mut heads) {
            if page.entries.len() >= entries_max || read_bytes >= READ_BYTES {
                let offsets = heads.iter().map(|head| (head.name.to_owned(), head.offset)).collect();
                page.next = Some(AuditCursor { day: files::day_of_file(names[0]).to_owned(), offsets });
                return Ok(page);
            }
            read_bytes += head.line.len();
            match head.advance(&mut page.warnings)? {
                Some(Entry { outcome: Outcome::Lost, node, count, time_us, .. }) => {
                    let time = timestamp(time_us);
                    page.warnings.push(match count {
                        Some(count) => format!("node {node} could not write {count} entries before {time}"),
                        None => {
                            format!("node {node} has lost entries that it could not write before its restart at {time}")
                        }
                    });
                }
                entry => page.entries.extend(entry.and_then(|entry| filter.apply(entry))),
            }
        }
    }
    Ok(page)
}

fn earliest<'a, 'b>(heads: &'a mut [Head<'b>]) -> Option<&'a mut Head<'b>> {
    let open = heads.iter_mut().filter(|head| head.entry.is_some());
    open.min_by_key(|head| head.entry.as_ref().map(|entry| entry.time_us))
}
