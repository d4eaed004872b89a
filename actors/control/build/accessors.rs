//! Writes Rust code for kinds: a type for each kind, for each attribute a constant and a method of `Twin`, and for
//! each reason and text a function or a constant.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::{self, Write as _};
use std::path::PathBuf;

use serde::Deserialize;

#[derive(Deserialize)]
struct Kind {
    name: String,
    class: Option<String>,
    #[serde(default)]
    rough: bool,
    attributes: Vec<Attribute>,
    #[serde(default)]
    inputs: Vec<Input>,
    #[serde(default)]
    reasons: BTreeMap<String, Templates>,
    #[serde(default)]
    texts: BTreeMap<String, Templates>,
}

#[derive(Deserialize)]
struct Templates {
    en: String,
}

#[derive(Deserialize)]
struct Attribute {
    number: u32,
    name: String,
    r#type: String,
    #[serde(default)]
    values: Vec<String>,
    #[serde(default)]
    property: bool,
    #[serde(default)]
    derived: bool,
    #[serde(default)]
    weekly_profile: bool,
    #[serde(default)]
    refers_to: Vec<String>,
}

#[derive(Deserialize)]
struct Input {
    kind: String,
    attribute: String,
    #[serde(default)]
    releases: Vec<String>,
}

/// The content of the module `kinds`. The paths of `files` are relative to the crate.
pub(crate) fn generate(files: &[PathBuf]) -> Result<String, Box<dyn Error>> {
    let mut kinds: Vec<Kind> = Vec::new();
    let mut sources = String::new();
    let mut documents = String::new();
    for file in files {
        let text = std::fs::read_to_string(file)?;
        let kind: Kind = serde_saphyr::from_str(&text).map_err(|error| format!("{}: {error}", file.display()))?;
        let source = format!("include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {file:?}))");
        writeln!(sources, "({:?}, Class::{}, {source}),", kind.name, kind.class_variant())?;
        // Without the types of its fields, `on` and `off` would become booleans.
        let options = serde_saphyr::options! { strict_booleans: true };
        let json: serde_json::Value = serde_saphyr::from_str_with_options(&text, options)?;
        writeln!(documents, "({:?}, Class::{}, {:?}),", kind.name, kind.class_variant(), json.to_string())?;
        kinds.push(kind);
    }
    let mut code = String::from("/// The names, classes and YAML documents of all built-in kinds.\n");
    writeln!(code, "pub const SOURCES: &[(&str, Class, &str)] = &[{sources}];")?;
    writeln!(code, "/// The same with their documents as JSON, which is much faster to read.")?;
    writeln!(code, "pub static DOCUMENTS: &[(&str, Class, &str)] = &[{documents}];")?;
    for kind in &kinds {
        check_inputs(kind, &kinds)?;
        write_kind(&mut code, kind)?;
    }
    Ok(code)
}

fn check_inputs(service: &Kind, kinds: &[Kind]) -> Result<(), String> {
    let check = |kind: &str, attribute: Option<&str>| {
        let known = kinds.iter().find(|known| known.name == kind);
        let known = known.ok_or_else(|| format!("inputs of {}: there is no kind `{kind}`", service.name))?;
        match attribute {
            Some(name) if known.attributes.iter().all(|attribute| attribute.name != name) => {
                Err(format!("inputs of {}: a {kind} has no attribute `{name}`", service.name))
            }
            _ => Ok(()),
        }
    };
    for input in &service.inputs {
        check(&input.kind, Some(&input.attribute))?;
        for released in &input.releases {
            match released.split_once('.') {
                Some((kind, reference)) => check(kind, Some(reference))?,
                None => check(released, None)?,
            }
        }
    }
    Ok(())
}

fn write_kind(code: &mut String, kind: &Kind) -> fmt::Result {
    let module = &kind.name;
    let marker = camel_case(module);
    writeln!(code, "#[derive(Clone, Copy, Debug)] pub struct {marker};")?;
    writeln!(code, "impl Kind for {marker} {{ const NAME: &'static str = {module:?};")?;
    writeln!(code, "const IS_ROUGH: bool = {};", kind.rough)?;
    writeln!(code, "const CLASS: Class = Class::{}; }}", kind.class_variant())?;
    writeln!(code, "pub mod {module} {{ use super::*;")?;
    for attribute in &kind.attributes {
        let Attribute { name, number, property, derived, weekly_profile, .. } = attribute;
        let constant = snake_case(name).to_uppercase();
        writeln!(
            code,
            "pub const {constant}: Attribute<super::{marker}, {}> = Attribute::new(AttributeKey {{ kind: {module:?}, \
             name: {name:?}, number: {number}, role: Role::of({property}, {}, {derived}), \
             has_weekly_profile: {weekly_profile} }});",
            attribute.rust_type(),
            !attribute.refers_to.is_empty(),
        )?;
        writeln!(
            code,
            "impl<'a> Twin<'a, super::{marker}> {{ pub fn r#{}(self) -> Option<<{} as Type>::Value<'a>> \
             {{ self.get({constant}) }} }}",
            snake_case(name),
            attribute.rust_type(),
        )?;
        if attribute.r#type == "enum" {
            write_enum(code, attribute)?;
        }
    }
    if kind.attributes.iter().any(|attribute| attribute.name == "reason" && attribute.derived) {
        writeln!(code, "impl Explained for super::{marker} {{}}")?;
    }
    if !kind.reasons.is_empty() {
        writeln!(code, "pub mod reason {{ use super::Reason;")?;
        for (name, templates) in &kind.reasons {
            write_reason(code, &marker, name, &templates.en)?;
        }
        writeln!(code, "}}")?;
    }
    writeln!(code, "pub mod text {{")?;
    let all: Vec<_> = kind.texts.iter().map(|(name, templates)| (name, &templates.en)).collect();
    writeln!(code, "/// The code of each text, with its English template.")?;
    writeln!(code, "pub const ALL: &[(&str, &str)] = &{all:?};")?;
    for (name, templates) in &kind.texts {
        write_text(code, name, &templates.en)?;
    }
    writeln!(code, "}} }}")
}

/// The English text: a constant, or a function whose parameters are its placeholders, in their order.
fn write_text(code: &mut String, name: &str, template: &str) -> fmt::Result {
    let mut parameters = String::new();
    let mut rust_template = template.to_owned();
    for placeholder in placeholders(template) {
        let (name, format) = placeholder.split_once(':').unwrap_or((placeholder, ""));
        let (rust_type, argument) = match format.parse::<u8>() {
            Ok(decimals) => ("f64", format!("{{{name}:.{decimals}}}")),
            Err(_) => ("impl std::fmt::Display", format!("{{{name}}}")),
        };
        write!(parameters, "r#{name}: {rust_type},")?;
        rust_template = rust_template.replace(&format!("{{{placeholder}}}"), &argument);
    }
    if parameters.is_empty() {
        return writeln!(code, "pub const {}: &str = {template:?};", name.to_uppercase());
    }
    writeln!(code, "pub fn r#{name}({parameters}) -> String {{ format!({rust_template:?}) }}")
}

fn placeholders(template: &str) -> impl Iterator<Item = &str> {
    template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}

/// A function whose parameters are the placeholders of the English template, in their order.
fn write_reason(code: &mut String, marker: &str, name: &str, template: &str) -> fmt::Result {
    let mut parameters = String::new();
    let mut calls = String::new();
    for placeholder in placeholders(template) {
        let (name, format) = placeholder.split_once(':').unwrap_or((placeholder, "0"));
        let (rust_type, call) = match format {
            "time" => ("crate::Time", format!("with_time({name:?}, r#{name})")),
            "name" => ("&str", format!("with_name({name:?}, r#{name})")),
            decimals => ("f64", format!("with_number({name:?}, r#{name}, {decimals})")),
        };
        write!(parameters, "r#{name}: {rust_type},")?;
        write!(calls, ".{call}")?;
    }
    writeln!(code, "pub fn r#{name}({parameters}) -> Reason<crate::kinds::{marker}> {{ Reason::new({name:?}){calls} }}")
}

fn write_enum(code: &mut String, attribute: &Attribute) -> fmt::Result {
    write!(code, "enumeration! {{ {}:", attribute.rust_type())?;
    for value in &attribute.values {
        let prefix = if value.starts_with(|first: char| first.is_ascii_digit()) { "N" } else { "" };
        write!(code, " {prefix}{} = {value:?},", camel_case(value))?;
    }
    writeln!(code, "}}")
}

impl Kind {
    fn class_variant(&self) -> String {
        camel_case(self.class.as_deref().unwrap_or("device"))
    }
}

impl Attribute {
    fn rust_type(&self) -> String {
        match self.r#type.as_str() {
            "number" => "f64".to_owned(),
            "integer" => "i64".to_owned(),
            "boolean" => "bool".to_owned(),
            "point" => "Point".to_owned(),
            "enum" => camel_case(&self.name),
            _ => "Text".to_owned(),
        }
    }
}

/// `availableIn15Minutes` becomes `available_in15_minutes`, and `LAeq` becomes `laeq`.
fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let mut previous = '_';
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && (previous.is_ascii_lowercase() || previous.is_ascii_digit()) {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
        previous = letter;
    }
    snake
}

fn camel_case(name: &str) -> String {
    let snake = snake_case(name);
    let words = snake.split('_').filter(|word| !word.is_empty());
    words.map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}
