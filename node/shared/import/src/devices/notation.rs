//! Writes an option in a hint as its reader has to type it.

/// Where the options of a list come from.
#[derive(Clone, Copy, Debug, Default)]
pub enum OptionNotation {
    #[default]
    CommandLine,
    /// The table `[load]` of a drill's script.
    Script,
}

impl OptionNotation {
    pub(super) fn option(self, name: &str) -> String {
        match self {
            Self::CommandLine => format!("--{name}"),
            Self::Script => format!("`{name}` in [load]"),
        }
    }

    /// The option that names the column of `field`.
    pub(super) fn mapping(self, field: &str) -> String {
        match self {
            Self::CommandLine => format!("--map {field}=COLUMN"),
            Self::Script => format!("`map = [\"{field}=COLUMN\"]` in [load]"),
        }
    }
}
