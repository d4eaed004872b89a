//! `kvarter completions` and `kvarter man-pages`: files for packages, generated from the program's own arguments.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::CommandFactory;
use clap_complete::Shell;

use crate::arguments::Arguments;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Packages install these scripts. To load one yourself:
  source <(kvarter completions bash)                 for this session
  kvarter completions fish > ~/.config/fish/completions/kvarter.fish")]
pub(crate) struct CompletionsArguments {
    /// Shell that the script is for
    shell: Shell,
}

impl CompletionsArguments {
    pub(crate) fn run(&self) -> anyhow::Result<ExitCode> {
        std::io::stdout().write_all(&script(self.shell))?;
        Ok(ExitCode::SUCCESS)
    }
}

/// In memory first: `clap_complete` panics when its reader closes the output.
fn script(shell: Shell) -> Vec<u8> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "kvarter", &mut script);
    script
}

#[derive(Debug, clap::Args)]
pub(crate) struct ManPagesArguments {
    /// Directory for the pages; created if missing
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

impl ManPagesArguments {
    pub(crate) fn run(&self) -> anyhow::Result<ExitCode> {
        std::fs::create_dir_all(&self.dir)
            .and_then(|()| clap_mangen::generate_to(Arguments::command(), &self.dir))
            .with_context(|| format!("cannot write manual pages to {}", self.dir.display()))?;
        Ok(ExitCode::SUCCESS)
    }
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;

    #[test]
    fn every_shell_completes_nested_commands_and_their_options() {
        for shell in Shell::value_variants() {
            let script = String::from_utf8(script(*shell)).unwrap();
            for word in ["release-all", "replay"] {
                assert!(script.contains(word), "{shell}: {word}");
            }
        }
    }

    #[test]
    fn every_command_has_a_manual_page_with_its_options() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(ManPagesArguments { dir: dir.path().join("man1") }.run().unwrap(), ExitCode::SUCCESS);
        let page = |name: &str| std::fs::read_to_string(dir.path().join("man1").join(name)).unwrap();
        assert!(page("kvarter.1").contains("kvarter\\-dev(1)"));
        assert!(page("kvarter-dev.1").contains("\\-\\-replay"));
        assert!(page("kvarter-twin-release-all.1").contains("Examples:"));
    }
}
