//! The commands of `kvarter --help`, grouped by task. clap itself has only one heading for all subcommands.

use clap::Command;

/// Each heading with its commands. A test checks that every visible command is here once.
pub const COMMAND_GROUPS: &[(&str, &[&str])] = &[
    ("Try it", &["dev", "replay", "page", "device"]),
    (
        "Read and control devices",
        &["twin", "command", "order", "schedule", "feed", "history", "formula", "compare", "summaries"],
    ),
    ("Add devices and data", &["kind", "connect", "publish", "import", "timetable"]),
    ("Run city services", &["service", "calendar", "trial", "report", "alarm", "rota", "incident", "tour", "link"]),
    ("Serve citizens", &["portal", "inbox", "vote", "data"]),
    ("Manage access", &["login", "logout", "whoami", "role", "client", "audit", "person", "erase"]),
    ("Install and configure", &["setup", "server", "certs", "kubernetes", "config", "languages", "completions"]),
    ("Operate the cluster", &["node", "edge", "cluster", "health", "doctor", "debug"]),
    ("Back up and restore", &["backup", "check-backup", "confirm-backup-key", "restore"]),
];

pub(super) fn help_template(program: &Command) -> String {
    let groups: String = COMMAND_GROUPS.iter().map(|(heading, names)| group_help(program, heading, names)).collect();
    let style = program.get_styles().get_header();
    format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}{style}Options:{style:#}\n{{options}}{{after-help}}")
}

/// Renders a program that has only these commands, so that clap aligns, wraps and styles them.
fn group_help(program: &Command, heading: &'static str, names: &[&'static str]) -> String {
    let summary = |name: &&'static str| {
        let about = program.find_subcommand(name).and_then(Command::get_about);
        Command::new(*name).about(about.cloned().unwrap_or_default())
    };
    let mut group = Command::new("group")
        .subcommand_help_heading(heading)
        .subcommands(names.iter().map(summary))
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .max_term_width(super::HELP_COLUMNS)
        .help_template("{all-args}");
    format!("{}\n", group.render_help().ansi())
}
