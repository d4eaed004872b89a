//! Runs system programs that cause and undo faults.
use tokio::process::Command;

use crate::children;

/// Runs a tool to its end, and returns its standard output.
pub(crate) async fn run(tool: &mut Command) -> anyhow::Result<String> {
    let words = std::iter::once(tool.as_std().get_program()).chain(tool.as_std().get_args());
    let command = words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ");
    children::run_to_end(&command, tool).await
}

pub(crate) fn is_installed(tool: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|directory| directory.join(tool).is_file())
}

/// One word for a shell.
pub(crate) fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A command line from which a shell reads exactly these words.
pub(crate) fn quoted(words: &[String]) -> String {
    let is_plain =
        |word: &str| !word.is_empty() && word.chars().all(|it| it.is_alphanumeric() || "-_./:=@,".contains(it));
    words.iter().map(|word| if is_plain(word) { word.clone() } else { quote(word) }).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_tool_that_fails_explains_why() {
        let failed = run(Command::new("sh").args(["-c", "echo busy >&2; exit 3"])).await.unwrap_err().to_string();
        assert_eq!(failed, "sh -c echo busy >&2; exit 3: busy (exit status: 3)");
        assert!(!is_installed("no-such-tool") && is_installed("sh"));
    }
}
