//! A town's directory, and the rules of a language.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;

use jiff::civil::{date, time};
use kvarter_languages::test_harness::{language, languages, untranslated};
use kvarter_languages::{Language, Languages, Source, check, pseudo, text};

const BUILT_IN: &[(&str, &str)] = &[
    ("en/a.ftl", "hello = Hello, { $name }\nbins = { $count ->\n [one] one bin\n *[other] { $count } bins\n}\n"),
    ("da/a.ftl", "hello = Hej, { $name }\nbins = { $count } spande\n"),
];

fn with_town(files: &[(&str, &[u8])]) -> (Languages, Vec<String>) {
    let town = tempfile::tempdir().unwrap();
    for (path, content) in files {
        let path = town.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    let (languages, faults) = Source { built_in: BUILT_IN, town: Some(town.path().to_owned()) }.read();
    (languages, faults.iter().map(ToString::to_string).collect())
}

#[test]
fn a_town_adds_a_language_with_its_own_plurals_and_rewords_a_text() {
    let polish = "\u{feff}bins = { $count ->\r\n [one] kosz\r\n [few] kosze\r\n *[many] koszy\r\n}\r\n";
    let (languages, faults) = with_town(&[("PL/x.ftl", polish.as_bytes()), ("da/x.ftl", b"hello = Goddag, { $name }")]);
    assert_eq!(faults, [""; 0]);
    let polish = languages.find("pl_PL").unwrap();
    assert_eq!([1, 22, 5].map(|count| text!(polish, "bins", count = count)), ["kosz", "kosze", "koszy"]);
    assert_eq!(text!(polish, "hello", name = "{ $x }"), "Hello, { $x }");
    let danish = languages.find("da").unwrap();
    assert_eq!(text!(danish, "hello", name = "Bo"), "Goddag, Bo");
    assert_eq!(text!(danish, "bins", count = 2), "2 spande");
    assert_eq!(text!(languages.english(), "bins", count = f64::INFINITY), "inf bins");
    assert!(languages.find("de").unwrap_err().to_string().contains("there are en, da, pl"));
}

#[test]
fn faults_are_named_and_the_rest_is_used() {
    let (languages, faults) = with_town(&[
        ("de/a.ftl", b"bins = { $anzahl } Tonnen\nbroken text\nhello = Hallo, { $name }\n"),
        ("de/latin1.ftl", b"hello = Gr\xfc\xdf Gott"),
        ("german/a.ftl", b"hello = Servus"),
    ]);
    let places: Vec<_> = faults.iter().map(|fault| fault.split_once(':').unwrap().0).collect();
    assert_eq!(places, ["de/latin1.ftl", "german/a.ftl", "de/a.ftl, line 2"]);
    let german = languages.find("de").unwrap();
    assert_eq!(text!(german, "hello", name = "Bo"), "Hallo, Bo");
    assert_eq!(text!(german, "bins", count = 1), "one bin");
}

#[test]
fn texts_of_kinds_are_read_as_translators_tools_write_them() {
    let entries = [
        "msgid \"\"\r\nmsgstr \"\"\r\n\"Language: de\\n\"",
        "#. kind\nmsgctxt \"pump\"\nmsgid \"\"\n\"Pu\"\n\"mp\"\nmsgstr \"\\\"Pumpe\\\"\"",
        "msgctxt \"pump\"\nmsgid \"Speed\"\nmsgstr \"\"",
        "#, fuzzy\nmsgctxt \"pump\"\nmsgid \"Flow\"\nmsgstr \"Floh\"",
        "msgctxt \"pump\"\nmsgid \"{flow:1} l\"\nmsgstr \"{fluss:1} l\"",
        "msgctxt \"pump\"\nmsgid \"Power\"\nmsgstr Leistung",
    ];
    let (languages, faults) = with_town(&[("de/kinds.po", entries.join("\n\n").as_bytes())]);
    let german = languages.find("de").unwrap();
    assert_eq!(Vec::from_iter(german.kind_keys()), [("pump", "Pump")]);
    assert_eq!(german.kind_text("pump", "Pump"), Some("\"Pumpe\""));
    let places: Vec<_> = faults.iter().map(|fault| fault.split_once(':').unwrap().0).collect();
    assert_eq!(places, ["de/kinds.po, line 21", "de/kinds.po, line 25"]);
}

#[test]
fn the_pseudo_language_keeps_what_the_templates_of_kinds_need() {
    let file = pseudo::kinds_file([("grid", "at {price} EUR, `mode` is `{value:value}` on")]);
    assert!(file.content.ends_with("msgstr \"áţ {price} EUR, `mode` íš `{value:value}` óñ\"\n"), "{}", file.content);
}

#[test]
fn a_faulty_rewording_leaves_the_built_in_text_and_a_region_inherits() {
    let (languages, faults) = with_town(&[
        ("en/town.ftl", b"hello = Hi, { $nmae }"),
        ("da-DK/town.ftl", b"hello = Dav { no-such-text }"),
        ("da-DK/town.ftl~", b""),
        ("fr/town.ftl", "hello = { \"\\ua0€\" }".as_bytes()),
    ]);
    assert_eq!(faults, ["fr/town.ftl: ignored: an escape such as \\u00a0 lacks digits"]);
    assert_eq!(text!(languages.english(), "hello", name = "Bo"), "Hello, Bo");
    let danish = languages.find("da-DK").unwrap();
    assert_eq!(text!(danish, "hello", name = "Bo"), "Hej, Bo");
    assert_eq!(danish.chain().map(Language::code).collect::<Vec<_>>(), ["da-DK", "da", "en"]);
    let title = ["en", "da"].map(|tag| (tag.to_owned(), tag.to_owned())).into();
    assert_eq!([danish.own_text(&title), danish.translated(&title)], [Some("da"); 2]);
    let mismatches = check::mismatches(danish, with_town(&[]).0);
    assert_eq!(mismatches.iter().map(|fault| &fault.place).collect::<Vec<_>>(), ["da-DK, hello"]);
}

#[test]
fn a_region_changes_what_the_texts_of_its_parent_refer_to() {
    let german = "language-name = Deutsch\nmonth = Januar\nhello = Im { month }".as_bytes();
    let (languages, _) = with_town(&[("de/a.ftl", german), ("de-AT/a.ftl", "month = Jänner".as_bytes())]);
    assert_eq!(text!(languages.find("de-AT").unwrap(), "hello"), "Im Jänner");
    assert_eq!(["de", "de-AT"].map(|tag| languages.find(tag).unwrap().name()), ["Deutsch", "de-AT"]);
}

#[test]
fn a_check_remarks_on_omitted_variables_and_counts_copies_of_english_apart() {
    let (built_in, _) = with_town(&[]);
    let (languages, _) = with_town(&[("de/a.ftl", BUILT_IN[0].1.as_bytes()), ("de-AT/a.ftl", b"hello = Servus")]);
    let [exported, austrian] = ["de", "de-AT"].map(|tag| languages.find(tag).unwrap());
    assert_eq!(check::differences(exported, built_in, &[].into()), [false, false]);
    assert_eq!(check::differences(austrian, built_in, &[].into()), [false, true]);
    assert_eq!(
        check::omissions(austrian, built_in),
        ["de-AT, hello: it leaves out $name, which the English text shows"]
    );
}

#[test]
fn numbers_dates_and_times_follow_the_language() {
    let written = |tag| {
        let language = language(tag);
        let numbers = [language.number(-1234.5, 2), language.number(-0.004, 2)];
        format!("{}; {}; {}", numbers.join(" "), language.date(date(2026, 5, 3)), language.time(time(6, 5, 0, 0)))
    };
    assert_eq!(written("en"), "−1,234.50 0.00; 3 May 2026; 06:05");
    assert_eq!(written("da"), "−1.234,50 0,00; 3. maj 2026; 06.05");
    assert_eq!(untranslated(&written("en")), ["May"]);
    assert_eq!(untranslated(&written(pseudo::TAG)), [""; 0]);
}

#[test]
fn a_browser_gets_the_language_that_it_prefers() {
    let preferred = |header| languages().preferred(header).map(Language::code);
    assert_eq!(preferred("en-XA,en;q=0.9"), Some("en-XA"));
    assert_eq!(preferred("da-DK,en"), Some("da"));
    assert_eq!(preferred("tlh, da;q=0.5, EN-gb; q=0.8"), Some("en"));
    assert_eq!(preferred("tlh,da;q=0"), None);
}
