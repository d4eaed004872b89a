//! The commands that pages show. Those in `console` blocks are run, and those in `sh` blocks are parsed.
//!
//! `node/docs/contributing.md` describes how to write them. [`pages`] has a test for each page.
mod output;
mod pages;
mod shell;
mod terminal;

use std::time::Duration;

use clap::error::ErrorKind;
use tokio::time::{Instant, sleep};

use self::terminal::{Cluster, Terminal};
use crate::page::{Block, Page};

/// Far longer than a cluster takes to reach the state that a page shows.
const POLL_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_PAUSE: Duration = Duration::from_millis(300);

/// Subcommands that change nothing, and can therefore be repeated.
const READ_ONLY: [&str; 12] =
    ["actors", "cat", "check", "explain", "export", "get", "history", "holds", "list", "replicas", "show", "status"];

/// A command of a `console` block.
struct Example {
    line: usize,
    command: String,
    output: Vec<String>,
}

fn examples(block: &Block) -> Vec<Example> {
    let mut examples: Vec<Example> = Vec::new();
    for line in &block.lines {
        match (examples.last_mut(), line.text.strip_prefix("$ ")) {
            (Some(last), _) if last.command.ends_with('\\') => last.command += &format!("\n{}", line.text),
            (_, Some(command)) => {
                examples.push(Example { line: line.number, command: command.to_owned(), output: Vec::new() });
            }
            (Some(last), None) => last.output.push(line.text.clone()),
            (None, None) => panic!("line {}: a console block must begin with `$ `", line.number),
        }
    }
    examples
}

/// Whether the command line calls `kvarter`, and only to read.
fn is_read_only(line: &str) -> bool {
    let reads = |words: &Vec<String>| {
        let Ok(matches) = kvarter_node::command().try_get_matches_from(words) else { return false };
        let path = std::iter::successors(matches.subcommand(), |(_, below)| below.subcommand());
        path.last().is_some_and(|(name, _)| READ_ONLY.contains(&name))
    };
    let calls = shell::kvarter_calls(line);
    !calls.is_empty() && calls.iter().all(reads)
}

/// Repeats a read-only command until it prints what the page shows. The error is what it printed last.
async fn check(terminal: &Terminal, example: &Example, timeout: Duration) -> Result<(), String> {
    let deadline = Instant::now() + if is_read_only(&example.command) { timeout } else { Duration::ZERO };
    loop {
        let (status, printed) = terminal.run(&example.command).await;
        if output::is_as_shown(&example.output, &printed, status.success()) {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(format!("{printed}({status})"));
        }
        sleep(POLL_PAUSE).await;
    }
}

/// Runs a page from top to bottom, and describes each command that differs from it.
async fn run(page: &Page) -> Vec<String> {
    let terminal = Terminal::open(Cluster::of(page)).await;
    let mut failures = Vec::new();
    for block in &page.blocks {
        if let Some(name) = block.title() {
            terminal.write(name, &block.lines.iter().map(|line| format!("{}\n", line.text)).collect::<String>());
        }
        if block.language() != "console" {
            continue;
        }
        for example in examples(block) {
            // After a failure, the cluster may never reach the state that the page shows.
            let timeout = if failures.is_empty() { POLL_TIMEOUT } else { POLL_TIMEOUT / 20 };
            if let Err(printed) = check(&terminal, &example, timeout).await {
                let Example { line, command, output } = example;
                let shown = output.join("\n");
                failures.push(format!("{}:{line}: $ {command}\n-- shown:\n{shown}\n-- printed:\n{printed}", page.path));
            }
        }
    }
    terminal.close().await;
    failures
}

#[test]
fn commands_that_are_not_run_are_understood() {
    let mut count = 0;
    let mut failures = Vec::new();
    for page in Page::all() {
        for block in page.blocks.iter().filter(|block| block.language() == "sh") {
            let script: String = block.lines.iter().map(|line| format!("{}\n", line.text)).collect();
            for words in shell::kvarter_calls(&script) {
                count += 1;
                let Err(error) = kvarter_node::command().try_get_matches_from(&words) else { continue };
                let has_variable = words.iter().any(|word| word.contains('$'));
                match error.kind() {
                    ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {}
                    ErrorKind::ValueValidation if has_variable => {}
                    _ => failures.push(format!("{}: {}\n{error}", page.path, words.join(" "))),
                }
            }
        }
    }
    assert!(count > 20, "only {count} commands were found");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn only_commands_that_change_nothing_are_repeated() {
    assert!(is_read_only("kvarter twin list --kind luminaire | head -3"));
    assert!(!is_read_only("kvarter twin set harbour/list level=1"));
    assert!(!is_read_only("kvarter twin list && kvarter twin retire harbour/lamp-1"));
    assert!(!is_read_only("python3 gateway.py"));
}
