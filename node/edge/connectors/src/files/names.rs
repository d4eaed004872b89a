//! The names of files in a watched folder: which are read, and what a file is called once it is put away. Pure.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use kvarter_import::sheet::is_checksum;

/// The subfolder for stored files.
pub(super) const DONE: &str = "done";
/// The subfolder for files that cannot be read.
pub(super) const REFUSED: &str = "refused";
/// A person puts this before the name of a file from `done/` to have it stored again.
pub(super) const AGAIN_PREFIX: &str = "again-";
/// The number of hexadecimal digits in the id of a delivery.
pub(super) const ID_DIGITS: usize = 16;

/// Follows the name of a refused file in the name of the file with its reason.
const REASON_ENDING: &str = ".reason.txt";
/// Programs such as WinSCP, rclone and browsers upload under these endings, and rename the file when it is complete.
const UPLOAD_ENDINGS: [&str; 7] = [".part", ".partial", ".filepart", ".tmp", ".temp", ".crdownload", "~"];
/// Hidden files, the locks of office programs, and the directory that `fsck` keeps at the top of a file system.
const IGNORED_BEGINNINGS: [&str; 3] = [".", "~", "lost+found"];
/// With these lengths, a name with an id and [`REASON_ENDING`] has less than the 255 bytes that file systems allow.
const STEM_BYTES: usize = 200;
const EXTENSION_BYTES: usize = 8;

/// Whether an entry of the folder is passed over without a notice.
pub(super) fn is_ignored(name: &str) -> bool {
    let name = name.to_lowercase();
    [DONE, REFUSED].contains(&name.as_str())
        || name.ends_with(REASON_ENDING)
        || is_checksum(&name)
        || UPLOAD_ENDINGS.into_iter().any(|ending| name.ends_with(ending))
        || IGNORED_BEGINNINGS.into_iter().any(|beginning| name.starts_with(beginning))
}

/// Names of files in any letter case, in which `*` stands for any text and `?` for one character.
#[derive(Clone, Debug)]
pub(super) struct NamePattern(Vec<char>);

impl FromStr for NamePattern {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.is_empty() || text.contains(['/', '[', '{']) {
            return Err("write the name of a file, with * for any text and ? for one character, such as heat-*.csv");
        }
        Ok(Self(text.to_lowercase().chars().collect()))
    }
}

impl NamePattern {
    fn matches(&self, name: &str) -> bool {
        let name = Vec::from_iter(name.to_lowercase().chars());
        // The lengths of the beginnings of the name that fit the pattern so far, in ascending order.
        let mut lengths = vec![0];
        for sign in &self.0 {
            let fits = |length: &&usize| name.get(**length).is_some_and(|letter| *sign == '?' || sign == letter);
            lengths = match lengths.first() {
                Some(shortest) if *sign == '*' => (*shortest..=name.len()).collect(),
                _ => lengths.iter().filter(fits).map(|length| length + 1).collect(),
            };
        }
        lengths.contains(&name.len())
    }
}

/// Whether a file fits one of `patterns`, if there are any. One that is put back counts under its first name too.
pub(super) fn is_selected(name: &str, patterns: &[NamePattern]) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| pattern.matches(name) || pattern.matches(&without_id(name)))
}

/// Returns the name under which a file is put away, such as `heat.3f9a01c2d4e5f607.csv`. The id depends on the content,
/// so a file can only ever replace a copy of itself.
pub(super) fn with_id(name: &str, id: &str) -> String {
    if name.contains(id) {
        return name.to_owned();
    }
    let (stem, extension) = match name.rsplit_once('.') {
        Some((stem, extension)) if extension.len() <= EXTENSION_BYTES => (stem, format!(".{extension}")),
        _ => (name, String::new()),
    };
    format!("{}.{id}{extension}", &stem[..stem.floor_char_boundary(STEM_BYTES)])
}

/// The name under which a file has first arrived. A restore may have lost the record that has it.
pub(super) fn without_id(name: &str) -> String {
    let Some(id) = id_in(name) else { return name.to_owned() };
    name.trim_start_matches(AGAIN_PREFIX).replace(&format!(".{id}"), "")
}

/// The id in a name that may come from [`with_id`]. The connector deletes no other files.
pub(super) fn id_in(name: &str) -> Option<&str> {
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let (_stem, endings) = name.split_once('.')?;
    endings.rsplit('.').find(|part| part.len() == ID_DIGITS && part.bytes().all(is_digit))
}

pub(super) fn reason_beside(refused: &Path) -> PathBuf {
    let mut path = refused.as_os_str().to_owned();
    path.push(REASON_ENDING);
    path.into()
}

#[cfg(test)]
mod tests {
    use kvarter_kit::part::parse_options;

    use super::*;

    const ID: &str = "3f9a01c2d4e5f607";

    #[test]
    fn uploads_hidden_files_and_reasons_are_ignored() {
        for name in ["heat.csv.filepart", "HEAT.TMP", ".heat.csv.Xy12", "~$heat.xlsx", "done", "a.csv.reason.txt"] {
            assert!(is_ignored(name), "{name}");
        }
        assert!(["heat.csv.MD5", "heat.sha256sum", "SHA256SUMS"].into_iter().all(is_ignored));
        for name in ["heat.csv", "part", "done.csv", "heat.txt"] {
            assert!(!is_ignored(name), "{name}");
        }
    }

    #[test]
    fn a_table_of_settings_has_one_pattern_or_several() {
        for (line, expected) in [("pattern = '*.csv'", [true, false]), ("pattern = ['*.csv', 'a,?.zip']", [true, true])]
        {
            let files: crate::files::FilesArguments = parse_options(&line.parse().unwrap()).unwrap();
            assert_eq!(["heat.csv", "a,1.zip"].map(|name| is_selected(name, &files.pattern)), expected);
        }
    }

    #[test]
    fn patterns_select_whole_names_also_of_files_that_are_put_back() {
        let patterns = ["Heat-*.csv", "måler-??.csv.gz"].map(|pattern| pattern.parse().unwrap());
        let returned = format!("{AGAIN_PREFIX}{}", with_id("måler-01.csv.gz", ID));
        for name in ["heat-.csv", "HEAT-a.csv.csv", "MÅLER-æø.csv.gz", &returned] {
            assert!(is_selected(name, &patterns), "{name}");
        }
        for name in ["heat-1.csv.pdf", "old-heat-1.csv", "måler-1.csv.gz", ""] {
            assert!(!is_selected(name, &patterns), "{name}");
        }
        "in/*.csv".parse::<NamePattern>().unwrap_err();
    }

    #[test]
    fn a_file_keeps_its_extension_and_its_name_fits_a_file_system() {
        assert_eq!(with_id("heat.csv", ID), "heat.3f9a01c2d4e5f607.csv");
        assert_eq!(with_id("heat", ID), "heat.3f9a01c2d4e5f607");
        assert_eq!(with_id(&with_id("heat.csv", ID), ID), with_id("heat.csv", ID));
        assert_eq!(without_id("again-heat.3f9a01c2d4e5f607.csv"), "heat.csv");
        let long = with_id(&format!("x{}.csv", "å".repeat(125)), ID);
        assert!(reason_beside(Path::new(&long)).as_os_str().len() <= 255);
        assert_eq!([long.as_str(), "notes.txt"].map(id_in), [Some(ID), None]);
    }
}
