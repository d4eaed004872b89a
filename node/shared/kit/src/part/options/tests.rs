//! Tables that are read as options, and the errors for wrong ones.

use super::*;

#[derive(Debug, PartialEq, clap::Args)]
struct Example {
    /// Where it is stored
    place: String,
    #[arg(long, env = "PATH")]
    key_file: Option<String>,
    #[arg(long = "label")]
    labels: Vec<String>,
    #[arg(long, default_value_t = 30)]
    days: i32,
    #[arg(long, conflicts_with = "key_file")]
    plain: bool,
    #[arg(long, value_parser = ["met", "dmi"])]
    from: Option<String>,
    #[arg(long, value_parser = refuse)]
    url: Option<String>,
    #[arg(long, hide = true)]
    internal: bool,
}

fn refuse(text: &str) -> Result<String, String> {
    Err(format!("{text} has no host"))
}

fn read(text: &str) -> Result<Example, Vec<Fault>> {
    parse_options(&text.parse::<Table>().unwrap())
}

fn causes(text: &str) -> Vec<String> {
    read(text).unwrap_err().into_iter().map(|fault| fault.cause).collect()
}

#[test]
fn a_table_has_the_options_and_defaults_of_the_command_but_not_its_environment() {
    let example = read("place = '--here'\nlabel = ['a=1', 'b=2']\nplain = true").unwrap();
    let labels = vec!["a=1".to_owned(), "b=2".to_owned()];
    let place = "--here".to_owned();
    let expected =
        Example { place, key_file: None, labels, days: 30, plain: true, from: None, url: None, internal: false };
    assert_eq!(example, expected);
}

#[test]
fn a_hyphen_a_single_value_for_a_list_and_a_flag_that_is_false_are_understood() {
    let example = read("place = 'x'\nkey-file = 'k'\nlabel = 'a=1'\ndays = -1\nplain = false").unwrap();
    assert_eq!(example.key_file.as_deref(), Some("k"));
    assert_eq!(example.labels, ["a=1"]);
    assert_eq!(example.days, -1);
}

#[test]
fn all_faults_are_named_at_once_and_without_secrets() {
    let text = "days = [1, 2]\nfrom = 's3cret'\nkeyfile = 'k'\nplain = 'yes'\nserver = 'a'\nurl = 'x://me:s3cret@'";
    let expected = [
        "`days` takes one value, not a list",
        "`from`: write one of met, dmi",
        "there is no key `keyfile`; did you mean `key_file`?",
        "`plain` must be true or false, without quotes",
        "there is no key `server`; did you mean `servers`?",
        "`url`: … has no host",
        "`place` is missing. Where it is stored",
    ];
    assert_eq!(causes(text), expected);
}

#[test]
fn a_key_with_a_wrong_value_is_not_also_missing() {
    assert_eq!(causes("place = true"), ["`place` must be a text in quotes, or a number"]);
}

#[test]
fn keys_that_exclude_each_other_are_both_named() {
    let cause = causes("place = 'x'\nkey_file = 'k'\nplain = true").concat();
    assert!(cause.contains("`key_file`") && cause.contains("`plain`"), "{cause}");
}

#[test]
fn a_hidden_option_is_no_key() {
    let cause = causes("place = 'x'\ninternal = true").concat();
    assert!(cause.starts_with("there is no key `internal`; there are place, key_file"), "{cause}");
}

#[test]
fn options_in_a_message_become_keys_unless_they_belong_to_a_command() {
    for (message, expected) in [
        ("--district or --id-label: it is empty", "`district` or `id_label`: it is empty"),
        ("set `--no-register` (--at)", "set `no_register` (`at`)"),
        ("see `kvarter connect --help`, then --name", "see `kvarter connect --help`, then `name`"),
        ("run: kvarter role grant --kind bin", "run: kvarter role grant --kind bin"),
        ("xn--bcher.example has no -----BEGIN", "xn--bcher.example has no -----BEGIN"),
    ] {
        assert_eq!(options_as_keys(message), expected);
    }
}
