//! The page of the commands of `kvarter`, from their help.
use clap::{Arg, Command};

use super::markdown::{code, codes, fenced, heading, link, paragraph, sentences, table};

/// Most commands have these options, so the page describes them once.
const COMMON: [&str; 2] = ["endpoint", "profile"];

const INTRODUCTION: &str = "\
`kvarter COMMAND --help` prints the same text. [Errors](errors.md#exit-codes) lists the exit codes.

Commands that call a cluster take these options:

";

pub(super) fn page() -> String {
    let mut program = kvarter_node::command();
    program.build();
    let twin = program.find_subcommand("twin").unwrap();
    let mut page = INTRODUCTION.to_owned();
    page += &table(["option", "meaning"], twin.get_arguments().filter(|argument| is_common(argument)).map(row));
    let summary = |command: &Command| {
        let mut below = Vec::new();
        add_leaves(command, &mut below);
        let links = below.iter().filter(|leaf| name(leaf) != name(command)).map(|leaf| {
            let short = name(leaf).strip_prefix(name(command)).unwrap().trim();
            format!("[`{short}`](#{})", crate::page::anchor(name(leaf)))
        });
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        [link("", name(command)), about, links.collect::<Vec<_>>().join(", ")]
    };
    for (task, names) in kvarter_node::COMMAND_GROUPS {
        let commands = names.iter().map(|name| program.find_subcommand(name).unwrap());
        page += &paragraph(&format!("**{task}**"));
        page += &table(["command", "purpose", "subcommands"], commands.map(summary));
    }
    page.extend(subcommands(&program).map(|command| section(command, 2)));
    page
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|below| !below.is_hide_set() && below.get_name() != "help")
}

fn add_leaves<'a>(command: &'a Command, leaves: &mut Vec<&'a Command>) {
    if subcommands(command).next().is_none() {
        leaves.push(command);
    }
    subcommands(command).for_each(|below| add_leaves(below, leaves));
}

/// Such as `kvarter twin list`.
fn name(command: &Command) -> &str {
    command.get_bin_name().unwrap()
}

fn is_common(argument: &Arg) -> bool {
    argument.is_global_set() && argument.get_long().is_some_and(|long| COMMON.contains(&long))
}

fn section(command: &Command, level: usize) -> String {
    let mut text = heading(level, name(command));
    let about = command.get_long_about().or(command.get_about()).map(ToString::to_string).unwrap_or_default();
    text.extend(about.split("\n\n").map(|part| paragraph(&sentences([part.replace('\n', " ")]))));
    if !command.is_subcommand_required_set() {
        let usage = command.clone().render_usage().to_string();
        text += &fenced(&usage);
        let is_own = |argument: &&Arg| {
            !argument.is_hide_set() && !is_common(argument) && !matches!(argument.get_long(), Some("help" | "version"))
        };
        let mut arguments: Vec<_> = command.get_arguments().filter(is_own).collect();
        arguments.sort_by_key(|argument| !argument.is_positional());
        text += &table(["argument", "meaning"], arguments.into_iter().map(row));
    }
    text.extend(command.get_after_long_help().or(command.get_after_help()).map(|help| fenced(&help.to_string())));
    text.extend(subcommands(command).map(|below| section(below, 3)));
    text
}

fn row(argument: &Arg) -> [String; 2] {
    let help = argument.get_long_help().or(argument.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut parts = vec![help.replace("\n\n", " ").replace('\n', " ")];
    if argument.get_action().takes_values() {
        let choices = argument.get_possible_values();
        let choices = choices.iter().filter(|choice| !choice.is_hide_set()).map(|choice| match choice.get_help() {
            Some(help) => format!("`{}` ({help})", choice.get_name()),
            None => code(choice.get_name()),
        });
        let choices: Vec<_> = choices.collect();
        if !choices.is_empty() {
            parts.push(format!("One of {}", choices.join(", ")));
        }
        let defaults = argument.get_default_values();
        if !defaults.is_empty() && !argument.is_hide_default_value_set() {
            parts.push(format!("Default: {}", codes(defaults.iter().map(|value| value.to_string_lossy()), ", ")));
        }
    }
    parts.extend(argument.get_env().map(|variable| format!("Environment: `{}`", variable.display())));
    [code(argument.to_string()), sentences(parts)]
}
