//! Generates `node/docs/reference`, the block of each service's page, the tables of results, and release numbers.
//!
//! A test fails if one of its pages is out of date. With the variable `KVARTER_REWRITE`, it writes the pages instead.
mod api;
mod commands;
mod constants;
mod errors;
mod kinds;
mod limits;
mod markdown;
mod metrics;
mod protos;
mod quantity;
mod release;
mod services;
mod settings;

use crate::repository;

const REWRITE: &str = "KVARTER_REWRITE=1 cargo test --test manual reference";

/// Compares a file with the text that it should have, or writes that text.
fn check_file(path: &str, text: &str) {
    let file = repository::root().join(path);
    if std::env::var_os("KVARTER_REWRITE").is_some() {
        std::fs::write(file, text).unwrap();
    }
    let written = repository::read(path);
    let same_lines = written.lines().zip(text.lines()).take_while(|(old, new)| old == new).count();
    assert!(written == text, "{path} is out of date from line {}; write it with: {REWRITE}", same_lines + 1);
}

/// `origin` says where to change the page's content.
fn check_page(name: &str, title: &str, origin: &str, body: &str) {
    let text = format!("# {title}\n\n<!-- Generated from {origin}. Do not edit; run: {REWRITE} -->\n\n{body}");
    check_file(&format!("node/docs/reference/{name}.md"), &format!("{}\n", text.trim_end()));
}

#[test]
fn the_pages_of_the_reference_are_up_to_date() {
    check_page("api", "gRPC API", "node/api/proto", &api::page());
    check_page("commands", "Commands", "the help of `kvarter`", &commands::page());
    check_page("errors", "Errors", "node/api/proto", &errors::page());
    check_page("kinds", "Kinds", "actors/kinds", &kinds::page());
    check_page("limits", "Limits", limits::TEMPLATE, &limits::page());
    check_page("metrics", "Metrics", "the instruments in node/server", &metrics::page());
    check_page("settings", "Settings of a node", "node/server/src/config/sample.toml", &settings::page());
}

/// This is one test, because both steps may write README.
#[test]
fn the_pages_of_services_their_results_and_the_copies_of_the_release_number_are_up_to_date() {
    release::check_copies();
    for (path, text) in services::pages() {
        check_file(&path, &text);
    }
}
