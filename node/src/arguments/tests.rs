//! What the command line accepts.

use std::collections::BTreeSet;
use std::path::Path;

use clap::error::ErrorKind;
use kvarter_actors::Catalog;

use super::*;

fn parse(line: &str) -> Result<Arguments, clap::Error> {
    Arguments::try_parse_from(line.split_whitespace())
}

#[test]
fn the_arguments_are_consistent() {
    Arguments::command().debug_assert();
}

#[test]
fn the_documented_commands_are_understood() {
    for line in [
        "kvarter node --config node.toml",
        "kvarter node --print-sample",
        "kvarter cluster status --json",
        "kvarter cluster replicas --hash --endpoint localhost:1,localhost:2",
        "kvarter node",
        "kvarter cluster node remove kvarter-2",
        "kvarter cluster node lost kvarter-2",
        "kvarter cluster node rebuild kvarter-2",
        "kvarter cluster drain 2 --undo",
        "kvarter twin get harbour/lamp-1 --stale 2s",
        "kvarter twin list --kind luminaire --profile client.toml",
        "kvarter twin list harbour --where level>50 --where on=true --near 56.15,10.2,500",
        "kvarter twin list --district harbour --box -1.5,-2,3,4",
        "kvarter twin set harbour/lamp-1 level=40 --if-version 3",
        "kvarter twin retire harbour/lamp-1",
        "kvarter twin retire --label street=Algade --yes",
        "kvarter command cancel harbour/lamp-1/A-1",
        "kvarter command send-all set_level level=4 --kind luminaire --where level>5 --wave 20 --dry-run",
        "kvarter command send harbour/lamp-1 set_level level=-4 --priority emergency --watch",
        "kvarter command watch harbour/lamp-1/A-1",
        "kvarter feed watch --district harbour --cursor 3:1042:7",
        "kvarter kind get luminaire --yaml",
        "kvarter kind delete bench --json",
    ] {
        parse(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
}

#[test]
fn wrong_usage_is_reported_before_anything_is_called() {
    for line in [
        "kvarter cluster node remove 0",
        "kvarter cluster scale 0",
        "kvarter twin get lamp-1",
        "kvarter twin set harbour/lamp-1",
        "kvarter twin retire",
        "kvarter twin retire --yes",
        "kvarter twin retire harbour/lamp-1 --kind luminaire",
        "kvarter twin list --where level~50",
        "kvarter command send-all set_level --kind luminaire --wave 201",
        "kvarter twin list --near 56.15,10.2",
        "kvarter twin list --near 1,2,3 --box 1,2,3,4",
        "kvarter twin list harbour --district harbour",
        "kvarter twin set harbour/lamp-1 level",
        "kvarter command send harbour/lamp-1 set_level --timeout 30",
        "kvarter feed watch --cursor 3:1042:7 --from-beginning",
        "kvarter zookeeper",
    ] {
        let error = parse(line).expect_err(line);
        assert!(!matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion), "{line}");
    }
}

#[test]
fn every_command_has_help() {
    fn check(command: &clap::Command) {
        assert!(command.get_about().is_some(), "{}", command.get_name());
        command.get_subcommands().for_each(check);
    }
    check(&Arguments::command());
}

#[test]
fn every_command_is_in_one_group_of_the_help() {
    let program = command();
    let visible = program.get_subcommands().filter(|command| !command.is_hide_set());
    let mut visible: Vec<_> = visible.map(clap::Command::get_name).collect();
    let mut grouped: Vec<_> = COMMAND_GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
    visible.sort_unstable();
    grouped.sort_unstable();
    assert_eq!(grouped, visible);

    let help = command().render_long_help().to_string();
    for (heading, names) in COMMAND_GROUPS {
        let section = help.split("\n\n").find(|section| section.starts_with(heading)).expect(heading);
        assert!(names.iter().all(|name| section.contains(&format!("\n  {name} "))), "{section}");
    }
}

/// The examples in the help of `command` and its subcommands.
fn examples(command: &clap::Command) -> Vec<String> {
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let help = help.replace("\\\n    ", "");
    let own = help.lines().map(str::trim_start).filter(|line| line.starts_with("kvarter ")).map(str::to_owned);
    own.chain(command.get_subcommands().flat_map(examples)).collect()
}

/// The name at the start of an assignment, a condition or a path.
fn name_in(text: &str) -> &str {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').next().unwrap_or_default()
}

/// As a shell splits a line with single quotes.
fn words(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (index, part) in line.split('\'').enumerate() {
        if index % 2 == 1 { words.push(part) } else { words.extend(part.split_whitespace()) }
    }
    words
}

#[test]
fn every_example_is_understood_and_names_what_kinds_have() {
    let catalog = Catalog::built_in();
    let attribute = |name: &str| catalog.kinds().find_map(|kind| kind.attributes.iter().find(|it| it.name == name));
    let is_writable = |name: &str| {
        let mut attributes = catalog.kinds().filter_map(|kind| kind.attribute_named(name));
        name == "title" || attributes.any(|attribute| attribute.writable || attribute.property)
    };
    let takes = |action: &str, argument: &str| {
        let mut commands = catalog.kinds().flat_map(|kind| &kind.commands).filter(|command| command.name == action);
        commands.any(|command| command.arguments.iter().any(|declared| declared.name == argument))
    };
    let examples = examples(&Arguments::command());
    assert!(examples.len() > 30, "{examples:?}");
    for example in examples {
        // The end of an example: an explanation, or the destination of its output.
        let line = ["  ", " | ", " > "].iter().fold(&*example, |line, end| line.split(end).next().unwrap_or_default());
        let words = words(line);
        if let Err(error) = Arguments::try_parse_from(&words) {
            panic!("{example}: {error}");
        }
        for pair in words.windows(2) {
            let name = name_in(pair[1]);
            let is_right = match (words.get(1..3).unwrap_or_default(), pair[0]) {
                (_, "--where") => attribute(name).is_some(),
                (_, "--label") => true,
                (["twin", "set"], _) if pair[1].contains('=') => is_writable(name),
                (["twin", "release"], before) if before.contains('/') => is_writable(name),
                (["command", "send"], _) if pair[1].contains('=') => takes(words[4], name),
                (["command", "send-all"], _) if pair[1].contains('=') => takes(words[3], name),
                _ => true,
            };
            assert!(is_right, "{example}: no kind has `{name}` there");
        }
        for path in example.split(".reported.").skip(1) {
            assert!(attribute(name_in(path)).is_some(), "{example}: no kind has `{}`", name_in(path));
        }
    }
}

/// Adds a line for each command, option and positional argument below `command`, under each of its names.
fn add_interface(path: &str, command: &clap::Command, lines: &mut BTreeSet<String>) {
    for argument in command.get_arguments() {
        let value = if argument.get_action().takes_values() { "=" } else { "" };
        let names = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        lines.extend(names.map(|name| format!("{path} --{name}{value}")));
    }
    lines.extend(command.get_positionals().zip(1..).map(|(_, place)| format!("{path} <{place}>")));
    for below in command.get_subcommands() {
        for name in std::iter::once(below.get_name()).chain(below.get_all_aliases()) {
            add_interface(&format!("{path} {name}"), below, lines);
        }
    }
    lines.insert(path.to_owned());
}

/// The options of the last release whose removal the changelog announces, in the order of `commands.txt`.
const REMOVED: [&str; 10] = [
    "kvarter audit --from=",
    "kvarter data publish --description-da=",
    "kvarter data publish --title-da=",
    "kvarter incident warning cancel --headline-da=",
    "kvarter incident warning cancel --instruction-da=",
    "kvarter incident warning release --headline-da=",
    "kvarter incident warning release --instruction-da=",
    "kvarter incident warning update --headline-da=",
    "kvarter incident warning update --instruction-da=",
    "kvarter twin set --clear=",
];

#[test]
fn released_commands_and_options_are_still_understood() {
    let mut today = BTreeSet::new();
    add_interface("kvarter", &Arguments::command(), &mut today);
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.3.0/commands.txt");
    if !file.exists() {
        std::fs::write(&file, today.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
        panic!("{} was missing and is written now", file.display());
    }
    let released = std::fs::read_to_string(&file).unwrap();
    let lost: Vec<_> = released.lines().filter(|line| !today.contains(*line)).collect();
    assert_eq!(lost, REMOVED);
}
