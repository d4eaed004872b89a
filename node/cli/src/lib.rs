//! The commands of `kvarter` that call a cluster, or read data saved from one.
//!
//! Each is a module. Those that call a cluster are `call::Call`s and share
//! `table` and `json`. Deliberately not here: the readers of files (`node/shared/import`), reports (`node/cli/documents`), the notifier
//! and the archive (`node/edge`), and commands that need the server (`node`).

mod alarm;
mod audit;
mod calendar;
mod call;
mod client;
mod cluster;
mod command;
mod compare;
mod config;
mod data;
mod debug;
mod device;
mod device_name;
pub mod doctor;
pub mod duration;
mod erase;
mod feed;
mod formula;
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
mod person;
mod report;
mod restore;
mod role;
mod rota;
mod schedule;
mod secret;
mod service;
mod subjects;
mod summaries;
mod table;
mod timetable;
mod tour;
mod town;
mod trace;
mod trial;
mod twin;
mod vote;
mod whoami;

use std::process::ExitCode;

use clap::Subcommand;
use kvarter_export::query;
use kvarter_kit::{failure, similar};
use kvarter_languages::Source;

pub use calendar::parse_calendar;
pub use call::with_client;
use call::{ClientCommand, exit_code};
pub use data::publish_examples;
pub use formula::examples::put_example_formulas;
pub use incident::apply_example_playbooks;
pub use report::check_path as check_page_path;
pub use restore::ConfirmRestoreArguments;

// The commands that the help lists before the backups.
#[expect(private_interfaces, reason = "callers only parse and run it")]
#[derive(Debug, Subcommand)]
pub enum StatusCommand {
    /// Check whether the node on this machine is alive
    Health(health::HealthArguments),
    /// Show the state of the cluster, drain and remove nodes
    Cluster(ClientCommand<cluster::ClusterCommand>),
}

#[expect(private_interfaces, reason = "callers only parse and run it")]
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Read and control devices through their digital twins, and register devices
    Twin(ClientCommand<twin::TwinCommand>),
    /// Send commands to devices and follow their progress
    Command(ClientCommand<command::CommandCommand>),
    /// Let the cluster send a command to many devices; list, halt and undo such orders
    Order(ClientCommand<order::OrderCommand>),
    /// Set values on devices by the calendar, the clock, the sun or a reading
    Schedule(ClientCommand<schedule::ScheduleCommand>),
    /// Compute attributes and alarms from other attributes
    Formula(ClientCommand<formula::FormulaCommand>),
    /// Follow readings, commands and changes as they are committed
    Feed(ClientCommand<feed::FeedCommand>),
    /// Read and check the files that `feed archive` writes
    History(history::HistoryArguments),
    /// Compare the use of buildings or devices with the year before, and save such tables
    Compare(ClientCommand<compare::CompareCommand>),
    /// Choose which devices keep hours and days when their readings expire
    Summaries(ClientCommand<summaries::SummariesCommand>),
    /// Show the kinds of devices, and add your own
    Kind(ClientCommand<kind::KindCommand>),
    /// Copy your own kinds, the settings of services, schedules, rotas and roles to another cluster
    Config(ClientCommand<config::ConfigCommand>),
    /// List, acknowledge and shelve alarms, and send notifications
    Alarm(ClientCommand<alarm::AlarmCommand>),
    /// Set which receivers of alarms are on call, by the week and for swapped days
    Rota(ClientCommand<rota::RotaCommand>),
    /// Enter the town's holidays, which schedules, rotas and services follow
    Calendar(ClientCommand<calendar::CalendarCommand>),
    /// Lead incidents, release warnings, write reports, and apply playbooks
    Incident(ClientCommand<incident::IncidentCommand>),
    /// Show what is stored about a person, or end the access of a colleague who leaves
    Person(ClientCommand<person::PersonCommand>),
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
    /// Measure what a service saves, by switching between it and the previous control
    Trial(ClientCommand<trial::TrialCommand>),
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
    /// Write what the services gained in a month or a year, as a page with plots and as CSV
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
        exit_code(match self {
            Self::Health(arguments) => arguments.run(),
            Self::Cluster(command) => command.run(),
        })
    }
}

impl Command {
    /// Runs the command. Needs the process's cryptography provider.
    pub fn run(self, languages: &Source) -> anyhow::Result<ExitCode> {
        exit_code(match self {
            Self::Twin(command) => command.run(),
            Self::Command(command) => command.run(),
            Self::Order(command) => command.run(),
            Self::Schedule(command) => command.run(),
            Self::Formula(command) => command.run(),
            Self::Feed(command) => command.run(),
            Self::History(command) => command.run(),
            Self::Compare(command) => command.run(),
            Self::Kind(command) => command.run(),
            Self::Config(command) => command.run(),
            Self::Alarm(command) => return alarm::run(command, languages),
            Self::Rota(command) => command.run(),
            Self::Calendar(command) => command.run(),
            Self::Incident(command) => command.run_with(languages),
            Self::Person(command) => command.run(),
            Self::Erase(arguments) => arguments.run(),
            Self::Audit(arguments) => arguments.run(),
            Self::Page(command) => command.run(),
            Self::Login(arguments) => arguments.run(),
            Self::Logout(arguments) => arguments.run(),
            Self::Import(command) => command.run(),
            Self::Timetable(command) => command.run(),
            Self::Service(command) => command.run(),
            Self::Trial(command) => command.run_with(languages),
            Self::Summaries(command) => command.run(),
            Self::Data(command) => command.run(),
            Self::Link(command) => command.run(),
            Self::Vote(arguments) => arguments.run(),
            Self::Tour(command) => command.run_with(languages),
            Self::Inbox(command) => command.run(),
            Self::Report(arguments) => arguments.run(languages),
            Self::Device(arguments) => arguments.run(),
            Self::Connect(arguments) => arguments.run().map_err(failure::explained_if_of_a_call),
            Self::Role(command) => command.run(),
            Self::Client(command) => command.run(),
            Self::Whoami(arguments) => arguments.run(),
            Self::Debug(command) => command.run(),
        })
    }
}
