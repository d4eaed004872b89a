//! `kvarter languages`: writes the built-in texts to files for a translator, and checks a town's own.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Write as _, stdout};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use kvarter_languages::{Fault, Source, check, po, pseudo, text};
use kvarter_records::translation::built_in_entries;

pub(crate) const HELP: &str = "\
Kvarter has English and Danish. It reads further languages and reworded texts from the directory that KVARTER_LANGUAGES \
names, by default /etc/kvarter/languages. That has a directory for each language, such as de. A missing text is shown in English.

Examples:
  kvarter languages export en /etc/kvarter/languages/de    the English texts, to translate into German
  kvarter languages check                                  how much is translated, and what is wrong

Restart the nodes, the portal and the notifier after a change.";

#[derive(Debug, Subcommand)]
pub(crate) enum LanguagesCommand {
    /// Write the built-in texts of a language into a new directory
    Export {
        /// en or da; en-XA is English with accented letters, which shows texts that cannot be translated
        language: String,
        directory: PathBuf,
    },
    /// List the languages, and name the faults in a town's files; exit with 1 if there is one
    Check {
        /// The directory with the town's languages [default: KVARTER_LANGUAGES, or /etc/kvarter/languages]
        directory: Option<PathBuf>,
    },
}

impl LanguagesCommand {
    pub(crate) fn run(self, source: Source) -> anyhow::Result<ExitCode> {
        match self {
            Self::Export { language, directory } => export(&Source { town: None, ..source }, &language, &directory),
            Self::Check { directory } => check(&Source { town: directory.or(source.town), ..source }),
        }
    }
}

fn export(built_in: &Source, tag: &str, directory: &Path) -> anyhow::Result<ExitCode> {
    let languages = built_in.load();
    let language = languages.find(tag)?;
    let mut files = language.files().to_vec();
    if tag.eq_ignore_ascii_case(pseudo::TAG) {
        files = pseudo::files(language);
        files.push(pseudo::kinds_file(built_in_entries().iter().map(po::Entry::key)));
    } else if language == languages.english() {
        files.push(po::file(language.code(), built_in_entries()));
    }
    let is_empty = fs::read_dir(directory).map_or(true, |mut entries| entries.next().is_none());
    ensure!(is_empty, "{} is not empty; name a new directory, so that no translation is replaced", directory.display());
    fs::create_dir_all(directory).with_context(|| format!("{} cannot be created", directory.display()))?;
    for file in &files {
        // Without subdirectories, which a ConfigMap cannot have.
        let below_language: Vec<&str> = file.path.split('/').skip(1).collect();
        let path = directory.join(below_language.join("-"));
        fs::write(&path, &file.content).with_context(|| format!("{} cannot be written", path.display()))?;
    }
    writeln!(stdout(), "wrote {} files to {}", files.len(), directory.display())?;
    Ok(ExitCode::SUCCESS)
}

fn check(source: &Source) -> anyhow::Result<ExitCode> {
    let built_in = Source { town: None, ..*source }.load();
    let entries = built_in_entries();
    let of_kinds: BTreeSet<_> = entries.iter().map(po::Entry::key).collect();
    let total = built_in.english().ids().len() + of_kinds.len();
    let (languages, mut faults) = source.read();
    for language in languages.iter() {
        let differences = check::differences(language, built_in, &of_kinds);
        let changed = differences.iter().filter(|differs| **differs).count();
        let same = differences.len() - changed;
        let counts = if language == languages.english() {
            format!("{total} texts, {changed} reworded")
        } else {
            format!("{changed} translated, {same} the same as in English, {} missing", total - differences.len())
        };
        writeln!(stdout(), "{} ({}): {counts}", language.code(), language.name())?;
        for omission in check::omissions(language, built_in) {
            writeln!(stdout(), "remark: {omission}")?;
        }
        faults.extend(check::mismatches(language, built_in));
        let choice = text!(language, "language-is-local");
        if language.code() != pseudo::TAG && choice != "false" && !(choice == "true" && language.is_local()) {
            let cause = "write false, untranslated, or true in one language other than English".to_owned();
            faults.push(Fault { place: format!("{}, language-is-local", language.code()), cause });
        }
        for (context, english) in language.kind_keys().difference(&of_kinds) {
            let place = format!("{}, msgctxt {context:?}, msgid {english:?}", language.code());
            faults.push(Fault { place, cause: "no built-in kind has this text".to_owned() });
        }
    }
    for fault in &faults {
        writeln!(stdout(), "fault: {fault}")?;
    }
    Ok(if faults.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
