//! The languages of what is printed for people outside the control room: reports, drivers' sheets and the portal.

use jiff::civil::Date;

const WEEKDAYS: [(&str, &str); 7] = [
    ("Monday", "mandag"),
    ("Tuesday", "tirsdag"),
    ("Wednesday", "onsdag"),
    ("Thursday", "torsdag"),
    ("Friday", "fredag"),
    ("Saturday", "lørdag"),
    ("Sunday", "søndag"),
];

const MONTHS: [(&str, &str); 12] = [
    ("January", "januar"),
    ("February", "februar"),
    ("March", "marts"),
    ("April", "april"),
    ("May", "maj"),
    ("June", "juni"),
    ("July", "juli"),
    ("August", "august"),
    ("September", "september"),
    ("October", "oktober"),
    ("November", "november"),
    ("December", "december"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Language {
    /// English
    En,
    /// Danish
    Da,
}

/// Formats the English or the Danish template.
#[macro_export]
macro_rules! say {
    ($speaker:expr, $english:literal, $danish:literal) => {
        $speaker.pick(format!($english), format!($danish))
    };
}
pub use say;

impl Language {
    /// As in BCP 47.
    pub fn code(self) -> &'static str {
        self.pick("en", "da")
    }

    pub fn pick<T>(self, english: T, danish: T) -> T {
        match self {
            Self::En => english,
            Self::Da => danish,
        }
    }

    pub fn weekday(self, day: Date) -> &'static str {
        let (english, danish) = WEEKDAYS[usize::from(day.weekday().to_monday_zero_offset().unsigned_abs())];
        self.pick(english, danish)
    }

    /// `December 2026`
    pub fn month(self, day: Date) -> String {
        let (english, danish) = MONTHS[usize::from(day.month().unsigned_abs()) - 1];
        format!("{} {}", self.pick(english, danish), day.year())
    }

    /// `24 December 2026`
    pub fn date(self, day: Date) -> String {
        format!("{}{} {}", day.day(), self.pick("", "."), self.month(day))
    }
}
