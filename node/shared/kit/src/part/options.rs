//! Reads a part's table as the options of its command, so that both have the same names, defaults and checks.

use std::collections::BTreeSet;
use std::error::Error as _;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, ArgMatches, Command};
use toml::{Table, Value};

use super::Fault;

/// The keys that every part can have. A part does not get them, but a mistyped key may mean one.
const KEYS_OF_EVERY_PART: [&str; 3] = ["servers", "shared", "profile"];

/// Keys are the long options of `A` and the names of its positional arguments, with `_` or `-`. Hidden options and the
/// environment do not count. Returns a fault for each wrong key, and quotes no value.
pub fn parse_options<A: clap::Args>(table: &Table) -> Result<A, Vec<Fault>> {
    let command = command::<A>();
    let mut words = Vec::new();
    let mut faults = Vec::new();
    for (key, value) in table {
        match words_of(&command, key, value) {
            Ok(own) => words.extend(own),
            Err(cause) => faults.push(Fault::new(key, cause)),
        }
    }
    match parse(&command, &words).and_then(|matches| A::from_arg_matches(&matches)) {
        Ok(options) if faults.is_empty() => return Ok(options),
        Ok(_) => {}
        Err(error) => {
            // A key with a wrong value was left out, and is not missing.
            let refused: BTreeSet<String> = faults.iter().map(|fault| fault.key.replace('-', "_")).collect();
            let further = faults_of_all(&command, &error);
            faults.extend(further.into_iter().filter(|fault| !refused.contains(&fault.key)));
        }
    }
    Err(faults)
}

/// Follows "there is no …": asks whether the nearest of `known` was meant, or else lists them.
pub fn did_you_mean<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    let typed = typed.to_lowercase();
    let nearest = known.iter().map(|name| (strsim::osa_distance(&typed, name), *name)).min();
    match nearest {
        Some((errors, name)) if errors <= 1 + typed.len() / 4 => format!("did you mean `{name}`?"),
        Some(_) => format!("there are {}", known.join(", ")),
        None => "there are none".to_owned(),
    }
}

/// Words the message of a command for the file: `--key-file` becomes the key `key_file`. A command that the message
/// quotes, and so each option after the word `kvarter`, stays as it is.
pub fn options_as_keys(message: &str) -> String {
    let mut worded = Vec::new();
    for (index, span) in message.split('`').enumerate() {
        let quote = if index % 2 == 0 { "`" } else { "" };
        let mut is_command = false;
        let mut words = Vec::new();
        for word in span.split(' ') {
            is_command |= word == "kvarter";
            let as_key = if is_command { None } else { option_as_key(word, quote) };
            words.push(as_key.unwrap_or_else(|| word.to_owned()));
        }
        worded.push(words.join(" "));
    }
    worded.join("`")
}

/// `None` if `word` is no option. Punctuation around it stays.
fn option_as_key(word: &str, quote: &str) -> Option<String> {
    let (before, rest) = word.split_once("--")?;
    let end = rest.find(|sign: char| !sign.is_ascii_alphanumeric() && !matches!(sign, '-' | '_'));
    let (name, after) = rest.split_at(end.unwrap_or(rest.len()));
    let is_option = matches!(before, "" | "(") && name.starts_with(|first: char| first.is_ascii_lowercase());
    is_option.then(|| format!("{before}{quote}{}{quote}{after}", name.replace('-', "_")))
}

/// The command of `A`, in which each argument is a long option.
fn command<A: clap::Args>() -> Command {
    let as_option = |argument: Arg| {
        let id = argument.get_id().clone();
        let option = if argument.is_positional() { argument.long(id) } else { argument };
        option.env(None::<&'static str>)
    };
    let bare = Command::new("part").no_binary_name(true).disable_help_flag(true);
    let mut command = A::augment_args(bare).mut_args(as_option);
    command.build();
    command
}

fn options(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|option| !option.is_hide_set())
}

fn key_of(option: &Arg) -> String {
    option.get_long().unwrap_or_default().replace('-', "_")
}

fn parse(command: &Command, words: &[String]) -> Result<ArgMatches, clap::Error> {
    command.clone().try_get_matches_from(words)
}

/// One key as words of a command line, or what is wrong with it.
fn words_of(command: &Command, key: &str, value: &Value) -> Result<Vec<String>, String> {
    let key = key.replace('-', "_");
    let Some(option) = options(command).find(|option| key_of(option) == key) else {
        let keys: Vec<String> = options(command).map(key_of).collect();
        let hint = did_you_mean(&key, keys.iter().map(String::as_str).chain(KEYS_OF_EVERY_PART));
        return Err(format!("there is no key `{key}`; {hint}"));
    };
    let long = option.get_long().unwrap_or_default();
    if !option.get_action().takes_values() {
        let is_set = value.as_bool().ok_or_else(|| format!("`{key}` must be true or false, without quotes"))?;
        return Ok(if is_set { vec![format!("--{long}")] } else { Vec::new() });
    }
    let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    if values.len() != 1 && !matches!(option.get_action(), ArgAction::Append) {
        return Err(format!("`{key}` takes one value, not a list"));
    }
    let mut words = Vec::new();
    for value in values {
        let text = text_of(value).ok_or_else(|| format!("`{key}` must be a text in quotes, or a number"))?;
        let word = format!("--{long}={text}");
        // Clap stops at the first error, so each value is tried alone.
        if let Err(error) = parse(command, std::slice::from_ref(&word))
            && let Some(cause) = wrong_value(&error, &text)
        {
            return Err(format!("`{key}`: {cause}"));
        }
        words.push(word);
    }
    Ok(words)
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Integer(_) | Value::Float(_) | Value::Datetime(_) => Some(value.to_string()),
        Value::Boolean(_) | Value::Array(_) | Value::Table(_) => None,
    }
}

/// Why `text` is refused. `None` if `error` is about other keys.
fn wrong_value(error: &clap::Error, text: &str) -> Option<String> {
    match error.kind() {
        ErrorKind::InvalidValue | ErrorKind::ValueValidation if text.is_empty() => Some("it is empty".to_owned()),
        ErrorKind::InvalidValue => Some(format!("write one of {}", context(error, ContextKind::ValidValue).join(", "))),
        ErrorKind::ValueValidation => {
            let cause = error.source().map_or_else(|| "it is not valid".to_owned(), ToString::to_string);
            // A parser may repeat its input, and a URL may have a password.
            Some(if text.contains(['/', '@']) { cause.replace(text, "…") } else { cause })
        }
        _ => None,
    }
}

/// The faults of keys that are right one by one: some are missing, or exclude each other.
fn faults_of_all(command: &Command, error: &clap::Error) -> Vec<Fault> {
    let named = context(error, ContextKind::InvalidArg);
    let fault = |usage: &String| {
        let keys = keys_in(usage);
        let key = keys.first().map_or("", String::as_str);
        let cause = if error.kind() == ErrorKind::MissingRequiredArgument {
            let help = options(command).find(|option| key_of(option) == key).and_then(Arg::get_help);
            let help = help.map(|help| format!(". {help}")).unwrap_or_default();
            format!("`{}` is missing{help}", keys.join("` or `"))
        } else {
            let others = keys_in(&context(error, ContextKind::PriorArg).join(" "));
            format!("`{key}` cannot be used with `{}`", others.join("` or `"))
        };
        Fault::new(key, cause)
    };
    match error.kind() {
        ErrorKind::MissingRequiredArgument | ErrorKind::ArgumentConflict if !named.is_empty() => {
            named.iter().map(fault).collect()
        }
        other => vec![Fault::new("", format!("its keys are not valid: {other}"))],
    }
}

fn context(error: &clap::Error, kind: ContextKind) -> Vec<String> {
    match error.get(kind) {
        Some(ContextValue::String(one)) => vec![one.clone()],
        Some(ContextValue::Strings(all)) => all.clone(),
        _ => Vec::new(),
    }
}

/// The keys in a usage such as `<--url <URL>|--file <FILE>>`.
fn keys_in(usage: &str) -> Vec<String> {
    let options = usage.split([' ', '<', '>', '|']).filter_map(|word| word.strip_prefix("--"));
    options.map(|name| name.replace('-', "_")).collect()
}

#[cfg(test)]
mod tests;
