//! The generated block of each built-in service's page: where it runs, its inputs, settings and metrics.
use kvarter_actors::{Attribute, Catalog, Class, Definition, Input, Kind};
use kvarter_control::Reach;

use super::kinds::{common_service_attributes, meaning, value, values};
use super::markdown::{code, codes, link, paragraph, table};
use super::quantity::duration;
use crate::repository;

const BEGIN: &str = "<!-- generated: inputs and settings -->\n";
const END: &str = "<!-- end of generated -->\n";
const KINDS_PAGE: &str = "../reference/kinds.md";

/// The path of each page, and its text with a current block.
pub(super) fn pages() -> Vec<(String, String)> {
    let definitions = kvarter_services::all();
    let page = |kind: &Kind| {
        let path = format!("node/docs/services/{}.md", kind.name);
        assert!(repository::paths().contains(&path), "the service needs a page {path}, with the lines\n{BEGIN}{END}");
        let text = repository::read(&path);
        let around = text.split_once(BEGIN).and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
        let (before, after) = around.unwrap_or_else(|| panic!("{path} needs the lines\n{BEGIN}{END}"));
        let definition = definitions.iter().find(|definition| definition.kind == kind.name);
        let text = format!("{before}{BEGIN}{}{END}{after}", block(kind, definition));
        (path, text)
    };
    Catalog::built_in().kinds().filter(|kind| kind.class == Class::Service).map(|kind| page(kind)).collect()
}

/// The service `alarms` is part of the shards, and has no definition.
fn block(kind: &Kind, definition: Option<&Definition>) -> String {
    let mut text = format!("<!-- From actors/kinds/services. Do not edit; run: {} -->\n\n", super::REWRITE);
    text.extend(definition.map(scope));
    let headings = ["input", "need", "age at most", "must be followed within", "without it"];
    text += &table(headings, kind.inputs.iter().map(input));
    if !kind.inputs.is_empty() {
        text += &paragraph("[When inputs fail](README.md#when-inputs-fail) explains the columns.");
    }

    let common = common_service_attributes();
    let own = kind.attributes.iter().filter(|attribute| common.iter().all(|other| other.name != attribute.name));
    let (settings, metrics): (Vec<_>, Vec<_>) = own.partition(|attribute| attribute.writable);
    let setting = |it: &Attribute| {
        let default = kind.safe_state.get(&it.name).map_or_else(|| "none".to_owned(), |default| code(value(default)));
        [code(&it.name), default, values(it, KINDS_PAGE), meaning(it)]
    };
    text += &table(["setting", "default", "values", "meaning"], settings.into_iter().map(setting));
    let metric = |it: &Attribute| [code(&it.name), values(it, KINDS_PAGE), meaning(it)];
    text += &table(["metric", "values", "meaning"], metrics.into_iter().map(metric));
    let mode = value(&kind.safe_state["mode"]);
    text + &paragraph(&format!(
        "It also has [the attributes of every service]({KINDS_PAGE}#services). Its `mode` is `{mode}` by default."
    ))
}

fn scope(definition: &Definition) -> String {
    let place = if definition.reach == Reach::City { "once for the city" } else { "in each district" };
    let kinds: Vec<_> = definition.runs_with.iter().map(|kind| link(KINDS_PAGE, kind)).collect();
    if kinds.is_empty() {
        return paragraph(&format!("The service runs {place}."));
    }
    let condition = if definition.reach == Reach::City { "if there is" } else { "that has" };
    paragraph(&format!("The service runs {place} {condition} a twin of the kind {}.", kinds.join(" or ")))
}

fn input(input: &Input) -> [String; 5] {
    let Input { kind, attribute, .. } = input;
    let need = match (input.required, input.releases.is_empty()) {
        (false, _) => "optional".to_owned(),
        (true, true) => "required".to_owned(),
        (true, false) => format!("required, also for {}", codes(&input.releases, ", ")),
    };
    let need = match input.alternative.as_slice() {
        [] => need,
        others => format!("required, or else {}", codes(others, " with ")),
    };
    let age_max = if input.age_max_s == 0 { "any".to_owned() } else { duration(input.age_max_s) };
    let follows = if input.follows_within_s == 0 { String::new() } else { duration(input.follows_within_s) };
    [format!("[`{kind}.{attribute}`]({KINDS_PAGE}#{kind})"), need, age_max, follows, input.without.clone()]
}
