//! The commands of `kvarter` that call a cluster, or read data saved from one.
//!
//! Each is a module. Those that call a cluster are `call::Call`s and share
//! `table` and `json`. Deliberately not here: the readers of files (`node/import`), the notifier and the archive
//! (`node/edge`), and commands that need the server (`node`).

mod alarm;
mod audit;
mod call;
mod client;
mod cluster;
mod command;
mod config;
mod data;
mod debug;
mod device;
pub mod duration;
mod erase;
mod feed;
mod health;
mod history;
mod import;
mod inbox;
mod incident;
mod json;
mod kind;
mod link;
mod login;
mod order;
mod page;
mod permissions;
mod query;
mod report;
mod restore;
mod role;
mod service;
mod similar;
mod subjects;
mod table;
mod timetable;
mod tour;
mod twin;
mod vote;
mod whoami;

use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches, Subcommand};
use kvarter_kit::{failure, language};

use call::ClientCommand;
pub use call::with_client;
pub use data::publish_examples;
pub use incident::apply_example_playbooks;
pub use restore::ConfirmRestoreArguments;

#[derive(Debug, Subcommand)]
enum StatusSubject {
    /// Check whether the node on this machine is alive
    Health(health::HealthArguments),
    /// Show the state of the cluster, drain and remove nodes
    Cluster(ClientCommand<cluster::ClusterCommand>),
}

#[derive(Debug, Subcommand)]
enum Subject {
    /// Read and control devices through their digital twins, and register devices
    Twin(ClientCommand<twin::TwinCommand>),
    /// Send commands to devices and follow their progress
    Command(ClientCommand<command::CommandCommand>),
    /// Let the cluster send a command to many devices; list, halt and undo such orders
    Order(ClientCommand<order::OrderCommand>),
    /// Follow readings, commands and changes as they are committed
    Feed(ClientCommand<feed::FeedCommand>),
    /// Read and check the files that `feed archive` writes
    History(history::HistoryArguments),
    /// Show the kinds of devices, and add your own
    Kind(ClientCommand<kind::KindCommand>),
    /// Copy your own kinds, the settings of services and the roles to another cluster
    Config(ClientCommand<config::ConfigCommand>),
    /// List, acknowledge and shelve alarms, and send notifications
    Alarm(ClientCommand<alarm::AlarmCommand>),
    /// Lead incidents, release warnings, write reports, and apply playbooks
    Incident(ClientCommand<incident::IncidentCommand>),
    /// Erase a person's name from personal attributes, roles and sessions
    Erase(erase::EraseArguments),
    /// Show who changed what, and which calls were denied
    Audit(audit::AuditArguments),
    /// Show the city in a browser
    Page(ClientCommand<page::PageCommand>),
    Login(login::LoginArguments),
    Logout(login::LogoutArguments),
    /// Import streets, water networks, timetables, old readings and past reports from files
    Import(ClientCommand<import::ImportCommand>),
    /// Import a public transport timetable, as `import gtfs` does
    Timetable(ClientCommand<timetable::TimetableCommand>),
    /// Show services, check their inputs, and set their mode: off, advise or automatic
    Service(ClientCommand<service::ServiceCommand>),
    /// List the planned tours of waste trucks, and print a sheet for each driver
    Tour(ClientCommand<tour::TourCommand>),
    /// Publish open data on the portal; list and withdraw data sets
    Data(ClientCommand<data::DataCommand>),
    /// Give a driver or a crew a link to their work in the portal; list and revoke such links
    Link(ClientCommand<link::LinkCommand>),
    /// Make codes for a vote on citizens' ideas, and count published ballots again
    Vote(vote::VoteArguments),
    /// Read citizens' reports; publish, forward or reject them
    Inbox(ClientCommand<inbox::InboxCommand>),
    /// Write what the services gained in a month, as a page with plots and as CSV
    Report(report::ReportArguments),
    Device(device::DeviceArguments),
    Connect(kvarter_connectors::ConnectArguments),
    /// Grant and revoke roles, and find out why somebody may or may not do something
    Role(ClientCommand<role::RoleCommand>),
    /// Give programs their tokens, and list, rotate and revoke tokens, certificates and sessions
    Client(ClientCommand<client::CredentialCommand>),
    /// Show who you are to the cluster, and your roles
    Whoami(whoami::WhoamiArguments),
    /// Collect diagnostics for support
    Debug(ClientCommand<debug::DebugCommand>),
}

impl StatusCommand {
    /// Runs the command. Needs the process's cryptography provider.
    pub fn run(self) -> anyhow::Result<ExitCode> {
        match *self.0 {
            StatusSubject::Health(arguments) => arguments.run(),
            StatusSubject::Cluster(command) => command.run(),
        }
    }
}

impl Command {
    /// Runs the command. Needs the process's cryptography provider.
    pub fn run(self) -> anyhow::Result<ExitCode> {
        match *self.0 {
            Subject::Twin(command) => command.run(),
            Subject::Command(command) => command.run(),
            Subject::Order(command) => command.run(),
            Subject::Feed(command) => command.run(),
            Subject::History(command) => command.run(),
            Subject::Kind(command) => command.run(),
            Subject::Config(command) => command.run(),
            Subject::Alarm(command) => alarm::run(command),
            Subject::Incident(command) => command.run(),
            Subject::Erase(arguments) => arguments.run(),
            Subject::Audit(arguments) => arguments.run(),
            Subject::Page(command) => command.run(),
            Subject::Login(arguments) => arguments.run(),
            Subject::Logout(arguments) => arguments.run(),
            Subject::Import(command) => command.run(),
            Subject::Timetable(command) => command.run(),
            Subject::Service(command) => command.run(),
            Subject::Data(command) => command.run(),
            Subject::Link(command) => command.run(),
            Subject::Vote(arguments) => arguments.run(),
            Subject::Tour(command) => command.run(),
            Subject::Inbox(command) => command.run(),
            Subject::Report(arguments) => arguments.run(),
            Subject::Device(arguments) => arguments.run(),
            Subject::Connect(arguments) => arguments.run().map_err(failure::explained_if_of_a_call),
            Subject::Role(command) => command.run(),
            Subject::Client(command) => command.run(),
            Subject::Whoami(arguments) => arguments.run(),
            Subject::Debug(command) => command.run(),
        }
    }
}

/// Wraps an enum of commands, so that their arguments stay private.
macro_rules! opaque {
    ($(#[$doc:meta])* $Command:ident($Subject:ident)) => {
        $(#[$doc])*
        #[derive(Debug)]
        pub struct $Command(Box<$Subject>);

        impl FromArgMatches for $Command {
            fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
                $Subject::from_arg_matches(matches).map(Box::new).map(Self)
            }

            fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
                self.0.update_from_arg_matches(matches)
            }
        }

        impl Subcommand for $Command {
            fn augment_subcommands(command: clap::Command) -> clap::Command {
                $Subject::augment_subcommands(command)
            }

            fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
                $Subject::augment_subcommands_for_update(command)
            }

            fn has_subcommand(name: &str) -> bool {
                $Subject::has_subcommand(name)
            }
        }
    };
}

opaque! {
    /// One of the commands that the help lists before the backups, with its arguments.
    StatusCommand(StatusSubject)
}

opaque! {
    /// One of the other commands, with its arguments.
    Command(Subject)
}
