//! The generated block of each built-in service's page: where it runs, its inputs, settings and metrics.
//!
//! Also the tables of results in README and in the index of services. A row has the title or the first sentence of a
//! service's page, and its headline: the bold text with which the section "Result" begins.
use kvarter_actors::{Attribute, Catalog, Class, Definition, Input, Kind};
use kvarter_control::Reach;

use super::kinds::{common_service_attributes, meaning, value, values};
use super::markdown::{code, codes, link, paragraph, table};
use super::quantity::duration;
use crate::repository;

const INPUTS: &str = "<!-- generated: inputs and settings -->\n";
const RESULTS: &str = "<!-- generated: results -->\n";
const END: &str = "<!-- end of generated -->\n";
const KINDS_PAGE: &str = "../reference/kinds.md";
const IN_README: [&str; 5] = ["leaks", "maintenance", "parking_guidance", "public_transport", "waste"];
const DIRECTORY: &str = "node/docs/services";

/// The path of each page that has a generated block, and its text with a current block.
pub(super) fn pages() -> Vec<(String, String)> {
    let definitions = kvarter_services::all();
    let mut pages = Vec::new();
    let mut readme_rows = Vec::new();
    let mut index_rows = Vec::new();
    for kind in Catalog::built_in().kinds().filter(|kind| kind.class == Class::Service) {
        let name = &kind.name;
        let path = format!("{DIRECTORY}/{name}.md");
        let text = repository::read(&path).replace('\n', " ");
        let part = |begin: &str, end: &str| match split(&text, begin, end) {
            Some((_, part, _)) => part.to_owned(),
            None => panic!("{path} needs the text \"{begin}…{end}\", as lighting.md has it"),
        };
        let title = part("# ", "  ");
        let purpose = part(&format!("  `{name}` "), ". ");
        let headline = part("## Result **", "**");
        if IN_README.contains(&name.as_str()) {
            readme_rows.push([format!("[{title}]({path})"), headline.clone()]);
        }
        index_rows.push([format!("[`{name}`]({name}.md)"), purpose, headline]);
        let definition = definitions.iter().find(|definition| definition.kind == *name);
        pages.push(with_block(&path, INPUTS, "actors/kinds/services", &block(kind, definition)));
    }
    readme_rows.sort();
    index_rows.sort();
    let readme = table(["service", "result"], readme_rows);
    let index = table(["service", "what it does", "result"], index_rows);
    pages.push(with_block("README.md", RESULTS, "the services' pages", &readme));
    pages.push(with_block(&format!("{DIRECTORY}/README.md"), RESULTS, "the services' pages", &index));
    pages
}

/// The text before the first `begin`, between that and the next `end`, and after it.
fn split<'a>(text: &'a str, begin: &str, end: &str) -> Option<(&'a str, &'a str, &'a str)> {
    let (before, rest) = text.split_once(begin)?;
    let (between, after) = rest.split_once(end)?;
    Some((before, between, after))
}

/// The path of a page, and its text with `block` after the line `begin`. `origin` says where to change the block.
fn with_block(path: &str, begin: &str, origin: &str, block: &str) -> (String, String) {
    let text = repository::read(path);
    let (before, _, after) = split(&text, begin, END).unwrap_or_else(|| panic!("{path} needs the lines\n{begin}{END}"));
    let notice = format!("<!-- From {origin}. Do not edit; run: {} -->", super::REWRITE);
    (path.to_owned(), format!("{before}{begin}{notice}\n\n{block}{END}{after}"))
}

/// The service `alarms` is part of the shards, and has no definition.
fn block(kind: &Kind, definition: Option<&Definition>) -> String {
    let mut text = definition.map(scope).unwrap_or_default();
    if kind.inputs.iter().any(|input| !input.required) {
        text += &paragraph(
            "*Optional* means that the service keeps running without the input. \
             It may still need the input to work with that device, as the last column says.",
        );
    }
    let headings = ["input", "need", "maximum age", "device must follow within", "what happens without this input"];
    text += &table(headings, kind.inputs.iter().map(input));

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
    if kind.rough {
        text += &paragraph(
            "This service's `gain` is only [a rough estimate](../guide/report.md#rough-gains), so totals leave it out.",
        );
    }
    let mode = value(&kind.safe_state["mode"]);
    text + &paragraph(&format!(
        "The service also has [the attributes that all services share]({KINDS_PAGE}#services). \
         Its `mode` is `{mode}` by default."
    ))
}

fn scope(definition: &Definition) -> String {
    let place = if definition.reach == Reach::City { "as one instance for the whole city" } else { "in each district" };
    let kinds: Vec<_> = definition.runs_with.iter().map(|kind| link(KINDS_PAGE, kind)).collect();
    if kinds.is_empty() {
        return paragraph(&format!("The service runs {place}."));
    }
    let condition = if definition.reach == Reach::City { "if there is" } else { "that has" };
    paragraph(&format!("The service runs {place} {condition} a twin of the kind {}.", kinds.join(" or ")))
}

fn input(input: &Input) -> [String; 5] {
    let Input { kind, attribute, .. } = input;
    let need = match input.alternative.as_slice() {
        [] if input.required => "required".to_owned(),
        [] => "optional".to_owned(),
        others => format!("required, unless the device has {}", codes(others, " and ")),
    };
    let need = match input.only_with.as_slice() {
        [] => need,
        others => need.replacen("required", &format!("required for a device with {}", codes(others, " and ")), 1),
    };
    let age_max = if input.age_max_s == 0 { "any".to_owned() } else { duration(input.age_max_s) };
    let follows = if input.follows_within_s == 0 { String::new() } else { duration(input.follows_within_s) };
    let name = if input.setting {
        format!("the setting `{attribute}`")
    } else {
        format!("[`{kind}.{attribute}`]({KINDS_PAGE}#{kind})")
    };
    [name, need, age_max, follows, input.without.clone()]
}
