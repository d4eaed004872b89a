//! The files of all languages: those in the program, and a town's own, which override them text by text.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use kvarter_conventions::text::decode_file;
use unic_langid::LanguageIdentifier;

use crate::Languages;
use crate::catalogue::Catalogue;

const DIRECTORY_VARIABLE: &str = "KVARTER_LANGUAGES";
const DIRECTORY_DEFAULT: &str = "/etc/kvarter/languages";

/// Where the catalogues are. It reads nothing before [`Source::load`].
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// The path, such as `da/portal.ftl`, and the content of each file.
    pub built_in: &'static [(&'static str, &'static str)],
    pub town: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub struct File {
    /// Begins with the tag of its language.
    pub path: String,
    pub content: String,
}

/// A part of a catalogue that is ignored.
#[derive(Debug, thiserror::Error)]
#[error("{place}: {cause}")]
pub struct Fault {
    pub place: String,
    pub cause: String,
}

impl Source {
    /// With the town's directory that the environment names, or else the default one if it exists.
    pub fn of_environment(built_in: &'static [(&'static str, &'static str)]) -> Self {
        let named = env::var_os(DIRECTORY_VARIABLE).filter(|name| !name.is_empty()).map(PathBuf::from);
        let default = Path::new(DIRECTORY_DEFAULT);
        Self { built_in, town: named.or_else(|| default.exists().then(|| default.to_owned())) }
    }

    /// Like [`Source::read`], and prints the faults as warnings.
    pub fn load(&self) -> Languages {
        let (languages, faults) = self.read();
        for fault in faults {
            // If standard error is closed, nobody can be warned.
            drop(writeln!(io::stderr(), "warning: {fault}"));
        }
        languages
    }

    /// Never fails, since a mistake in a translation must not stop a node. The memory is not freed: call it once.
    pub fn read(&self) -> (Languages, Vec<Fault>) {
        let mut faults = Vec::new();
        let built_in = self.built_in.iter().map(|&(path, content)| File { path: path.into(), content: content.into() });
        let mut files: Vec<File> = built_in.collect();
        if let Some(town) = &self.town {
            read_below(town, "", &mut files, &mut faults);
        }
        (languages_of(files, &mut faults), faults)
    }
}

/// Later files override earlier ones.
pub(crate) fn languages_of(files: Vec<File>, faults: &mut Vec<Fault>) -> Languages {
    let english = LanguageIdentifier::from_bytes(b"en").expect("a valid tag");
    let mut by_tag: BTreeMap<LanguageIdentifier, Vec<File>> = BTreeMap::from([(english.clone(), Vec::new())]);
    for file in files {
        match tag_of(&file.path) {
            Some(tag) => by_tag.entry(tag).or_default().push(file),
            None => {
                let cause = "ignored: it must be in a subdirectory with a language tag, such as de or pt-BR".to_owned();
                faults.push(Fault { place: file.path, cause });
            }
        }
    }
    let mut catalogues: Vec<Catalogue> = Vec::new();
    for (tag, files) in by_tag {
        // A tag sorts before those of its regions.
        let parent = catalogues.iter().find(|earlier| earlier.tag == tag.language.as_str());
        catalogues.push(Catalogue::new(&tag, parent, files, faults));
    }
    catalogues.sort_by_key(|catalogue| catalogue.tag != english.to_string());
    Languages(catalogues.leak())
}

fn tag_of(path: &str) -> Option<LanguageIdentifier> {
    let (directory, _) = path.split_once('/')?;
    let tag: LanguageIdentifier = directory.parse().ok()?;
    // The grammar of tags also admits words such as `german`.
    (tag.language.as_str().len() <= 3).then_some(tag)
}

/// Appends the files below `root/prefix` in the order of their paths. `prefix` is empty or ends with a slash.
pub(crate) fn read_below(root: &Path, prefix: &str, files: &mut Vec<File>, faults: &mut Vec<Fault>) {
    let directory = root.join(prefix);
    let names = fs::read_dir(&directory).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    let mut names: Vec<_> = names.unwrap_or_else(|error| {
        faults.push(Fault { place: directory.display().to_string(), cause: format!("cannot be read: {error}") });
        Vec::new()
    });
    names.sort();
    for name in names.iter().map(|name| name.to_string_lossy()).filter(|name| !is_copy(name)) {
        let path = format!("{prefix}{name}");
        if root.join(&path).is_dir() {
            read_below(root, &format!("{path}/"), files, faults);
            continue;
        }
        match fs::read(root.join(&path)).and_then(decode_file) {
            Ok(content) => files.push(File { path, content }),
            Err(error) => faults.push(Fault { place: path, cause: format!("cannot be read: {error}") }),
        }
    }
}

/// Kubernetes keeps the files of a volume a second time in a hidden directory, and translators' tools leave the others.
fn is_copy(name: &str) -> bool {
    name.starts_with('.') || name.ends_with('~') || name.ends_with(".mo")
}
