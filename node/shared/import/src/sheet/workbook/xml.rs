//! Reads the XML of a workbook with little memory, however long its texts are and however deeply it is nested.

use std::io::{BufReader, Read, Take};

use anyhow::ensure;
use quick_xml::Reader;
use quick_xml::events::Event;

use crate::sheet::{ROW_BYTES_MAX, too_large};

/// The elements whose texts a reader joins: the cells of `.xlsx`, its shared strings, and the cells of `.ods`.
const CELLS: [&str; 4] = ["c", "si", "table-cell", "covered-table-cell"];
/// The parser keeps the names of all open elements, so an element at this depth is limited like a cell.
const LIMITED_DEPTH: usize = 16;

pub(super) struct Xml<R> {
    reader: Reader<Take<BufReader<R>>>,
    buffer: Vec<u8>,
    depth: usize,
    /// From this depth on, all events share one limit on their size.
    limited_depth: usize,
}

impl<R: Read> Xml<R> {
    pub(super) fn new(source: R) -> Self {
        let mut reader = Reader::from_reader(BufReader::new(source).take(0));
        reader.config_mut().expand_empty_elements = true;
        reader.config_mut().check_end_names = false;
        Self { reader, buffer: Vec::new(), depth: 0, limited_depth: LIMITED_DEPTH }
    }

    /// The number of bytes before the next event.
    pub(super) fn position(&self) -> u64 {
        self.reader.buffer_position()
    }

    /// An empty element is a start and an end.
    pub(super) fn next(&mut self) -> anyhow::Result<Event<'_>> {
        if self.depth < self.limited_depth {
            self.limited_depth = LIMITED_DEPTH;
            self.reader.get_mut().set_limit(ROW_BYTES_MAX);
        }
        self.buffer.clear();
        let event = self.reader.read_event_into(&mut self.buffer);
        ensure!(
            self.reader.get_ref().limit() > 0,
            too_large(format_args!("a cell has more than {} MiB: shorten it", ROW_BYTES_MAX >> 20))
        );
        match &event {
            Ok(Event::Start(tag)) => {
                self.depth += 1;
                if CELLS.contains(&tag.local_name().into_inner()) {
                    self.limited_depth = self.limited_depth.min(self.depth);
                }
            }
            Ok(Event::End(_)) => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
        Ok(event?)
    }
}
