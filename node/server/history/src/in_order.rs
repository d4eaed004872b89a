//! Reads several files at once, series by series. Only one row group of each file is in memory at a time.

use std::collections::VecDeque;
use std::rc::Rc;

use parquet::errors::ParquetError;

use crate::file::{Names, Reader};
use crate::row::{Row, Series};

/// Calls `visit` for each series in the order of their names, with the rows that each of the `files` has of it.
pub(crate) fn each_series(
    files: &[Reader],
    mut visit: impl FnMut(Series<'_>, &mut [Vec<Row>]) -> Result<(), ParquetError>,
) -> Result<(), ParquetError> {
    let mut cursors: Vec<_> =
        files.iter().map(|reader| Cursor { reader, next_group: 0, runs: VecDeque::new() }).collect();
    cursors.iter_mut().try_for_each(Cursor::fill)?;
    let mut of_files = vec![Vec::new(); files.len()];
    while let Some(names) = cursors.iter().filter_map(|cursor| Some(&cursor.runs.front()?.names)).min().cloned() {
        for (cursor, rows) in cursors.iter_mut().zip(&mut of_files) {
            rows.clear();
            while let Some(mut run) = cursor.runs.pop_front_if(|run| run.names == names) {
                rows.append(&mut run.rows);
                cursor.fill()?;
            }
        }
        visit(Series { device: &names.0, attribute: &names.1 }, &mut of_files)?;
    }
    Ok(())
}

struct Cursor<'a> {
    reader: &'a Reader,
    next_group: usize,
    /// The unread series of the current row group. Empty only at the end of the file.
    runs: VecDeque<Run>,
}

/// The rows of a series in one group.
struct Run {
    names: (Rc<str>, Rc<str>),
    rows: Vec<Row>,
}

impl Cursor<'_> {
    fn fill(&mut self) -> Result<(), ParquetError> {
        while self.runs.is_empty()
            && let Some(group) = self.reader.groups().get(self.next_group)
        {
            self.next_group += 1;
            self.reader.select(
                group,
                |_| Some(()),
                |(), names, row| match self.runs.back_mut() {
                    Some(run) if run.has(names) => run.rows.push(row.to_row()),
                    _ => self.runs.push_back(Run::new(names, row.to_row())),
                },
            )?;
        }
        Ok(())
    }
}

impl Run {
    fn new((device, attribute): Names<'_>, row: Row) -> Self {
        let text = |name| Rc::from(String::from_utf8_lossy(name));
        Self { names: (text(device), text(attribute)), rows: vec![row] }
    }

    fn has(&self, names: Names<'_>) -> bool {
        (self.names.0.as_bytes(), self.names.1.as_bytes()) == names
    }
}
