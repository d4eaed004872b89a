//! A row of history, and the series to which it belongs.

use std::ops::Range;
use std::sync::Arc;

/// In the column `who` of a reading with that quality. A column of its own would be another format of the files, which
/// nodes of different versions exchange.
pub(crate) const UNCERTAIN: &str = "uncertain";

/// In the column `who` of an imported reading, before the id of its import.
pub(crate) const IMPORT_PREFIX: &str = "import:";

/// 1 January 2000 in UTC. Until its first reading a service has no time, and its rows get the first moments of that day.
const UNDATED_US: Range<i64> = 946_684_800_000_000..946_771_200_000_000;

/// Whether a row's time says when something happened. Other rows are found like any, but history does not begin with them.
pub fn is_dated(time_us: i64) -> bool {
    !UNDATED_US.contains(&time_us)
}

/// What has happened to an attribute or its device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Event {
    /// The device has reported the value.
    Reported,
    /// Somebody wants the value from now on.
    Desired,
    /// Somebody does not want it any more.
    Released,
    /// A command was issued; its name is in the place of the attribute, and its arguments are the value.
    Command,
    /// The device was retired. The attribute is empty, and the value is the name of the device's kind.
    Retired,
}

impl Event {
    pub(crate) const ALL: [Self; 5] = [Self::Reported, Self::Desired, Self::Released, Self::Command, Self::Retired];

    /// As in the files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Reported => "reported",
            Self::Desired => "desired",
            Self::Released => "released",
            Self::Command => "command",
            Self::Retired => "retired",
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Value<Text = Arc<str>> {
    Number(f64),
    Text(Text),
    None,
}

impl Value {
    pub(crate) fn number(&self) -> Option<f64> {
        if let Self::Number(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn text(&self) -> Option<&Arc<str>> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn text_bytes(&self) -> usize {
        self.text().map_or(0, |text| text.len())
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Microseconds since 1970, like all times here.
    pub time_us: i64,
    pub event: Event,
    pub value: Value,
    /// Who did it; for what a device reported, empty, `uncertain` or `import:{id}`.
    pub who: Arc<str>,
}

impl Row {
    pub(crate) fn is_uncertain(&self) -> bool {
        self.event == Event::Reported && *self.who == *UNCERTAIN
    }

    /// The id of the import to which a reading belongs.
    pub(crate) fn import(&self) -> Option<&str> {
        self.who.strip_prefix(IMPORT_PREFIX).filter(|_| self.event == Event::Reported)
    }

    /// An upper bound of its memory.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + self.value.text_bytes() + self.who.len()
    }
}

/// The rows of one attribute of one device, and those of the device as a whole.
#[derive(Clone, Copy, Debug)]
pub struct Series<'a> {
    /// `{district}/{device}`
    pub device: &'a str,
    pub attribute: &'a str,
}

impl Series<'_> {
    /// Whether a row of the device belongs to the series.
    pub(crate) fn includes(&self, event: Event, attribute: &[u8]) -> bool {
        matches!(event, Event::Command | Event::Retired) || attribute == self.attribute.as_bytes()
    }
}
