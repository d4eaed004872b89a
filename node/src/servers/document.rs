//! A TOML file in which single values are replaced. All other text stays as its author wrote it.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use kvarter_conventions::text::decode_file;
use kvarter_kit::file::{directory_of, replace_private_file};
use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table, Value};

/// Keys are paths through tables, such as `["cluster", "join"]`.
#[derive(Clone, Debug)]
pub(super) struct Document {
    pub(super) file: PathBuf,
    pub(super) is_changed: bool,
    text: String,
    root: Value,
}

impl Document {
    pub(super) fn read(file: &Path) -> anyhow::Result<Self> {
        let bytes = std::fs::read(file).with_context(|| file.display().to_string())?;
        // The file is written again in UTF-8, and keeps the mark by which its editor recognises that.
        let mark = if bytes.starts_with("\u{feff}".as_bytes()) { "\u{feff}" } else { "" };
        let text = mark.to_owned() + &decode_file(bytes).with_context(|| file.display().to_string())?;
        let root: Table = text.parse().with_context(|| format!("correct {} first", file.display()))?;
        Ok(Self { file: file.to_owned(), is_changed: false, text, root: root.into() })
    }

    pub(super) fn value(&self, key: &[&str]) -> Option<&Value> {
        key.iter().try_fold(&self.root, |table, name| table.get(*name))
    }

    pub(super) fn text(&self, key: &[&str]) -> Option<&str> {
        self.value(key)?.as_str()
    }

    /// A single string counts as a list of one. `None` for a value of another type.
    pub(super) fn list(&self, key: &[&str]) -> Option<Vec<String>> {
        let value = self.value(key)?;
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        items.iter().map(|item| item.as_str().map(str::to_owned)).collect()
    }

    /// The keys of a table.
    pub(super) fn names(&self, key: &[&str]) -> Vec<String> {
        self.value(key).and_then(Value::as_table).into_iter().flat_map(Table::keys).cloned().collect()
    }

    /// Fails if the file lacks `key`.
    pub(super) fn set(&mut self, key: &[&str], value: impl Into<Value>) -> anyhow::Result<()> {
        let value = value.into();
        if self.value(key) == Some(&value) {
            return Ok(());
        }
        let root = DeTable::parse(&self.text)?;
        let root = Spanned::new(root.span(), DeValue::Table(root.into_inner()));
        let old = key.iter().try_fold(&root, |table, name| table.get_ref().get(*name));
        let old = old.with_context(|| format!("{} lacks `{}`: add it", self.file.display(), key.join(".")))?;
        let written = match value.as_array() {
            Some(items) if self.text[old.span()].contains('\n') => self.on_lines(old, items),
            _ => value.to_string(),
        };
        let text = format!("{}{written}{}", &self.text[..old.span().start], &self.text[old.span().end..]);
        drop(root);
        self.root = text.parse::<Table>()?.into();
        self.text = text;
        self.is_changed = true;
        Ok(())
    }

    /// An array with an item on each line, and the comments of the `old` one behind the items that they followed.
    fn on_lines(&self, old: &Spanned<DeValue<'_>>, items: &[Value]) -> String {
        let mut lines: Vec<String> = items.iter().map(|item| format!("\n    {item},")).collect();
        let mut orphans = String::new();
        let mut end = old.span().end - 1;
        for item in old.get_ref().as_array().into_iter().flat_map(|items| items.iter().rev()) {
            let gap = &self.text[item.span().end..end];
            match items.iter().position(|kept| kept.as_str() == item.get_ref().as_str()) {
                Some(index) => lines[index] += &comments(gap),
                None => orphans.insert_str(0, &comments(&format!("\n{gap}"))),
            }
            end = item.span().start;
        }
        format!("[{}{}{orphans}\n]", comments(&self.text[old.span().start..end]), lines.concat())
    }

    /// Replaces the file, which keeps its owner, group and mode. A link stays a link.
    pub(super) fn write(&self) -> std::io::Result<()> {
        let file = self.file.canonicalize()?;
        let old = file.metadata()?;
        let fresh = file.with_extension("toml.next");
        replace_private_file(&fresh, self.text.as_bytes())?;
        if chown(&fresh, Some(old.uid()), Some(old.gid())).is_err() {
            // Only root can give a file away. Others keep the owner by writing in place.
            std::fs::remove_file(&fresh)?;
            return std::fs::write(&file, &self.text);
        }
        std::fs::set_permissions(&fresh, old.permissions())?;
        std::fs::rename(&fresh, &file)?;
        std::fs::File::open(directory_of(&file))?.sync_all()
    }
}

/// The comments in the text between two items of an array.
fn comments(gap: &str) -> String {
    let comment = |(index, line): (usize, &str)| {
        let lead = if index == 0 { " " } else { "\n    " };
        Some(format!("{lead}{}", &line[line.find('#')?..]))
    };
    gap.lines().enumerate().filter_map(comment).collect()
}
