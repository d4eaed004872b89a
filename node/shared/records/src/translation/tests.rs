//! The Danish of the built-in kinds, and what a town's languages and its operators do to a kind.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_control::kinds::Playbook;
use kvarter_languages::Source;
use kvarter_languages::test_harness::{language, languages};
use kvarter_model::Attribute;

use super::*;
use crate::catalog::Kinds;
use crate::sentences::Sentences;

fn town() -> Languages {
    let built_in = &[
        ("en/kinds.po", "msgctxt \"luminaire\"\nmsgid \"Street lamp\"\nmsgstr \"Lamp post\""),
        ("pt-BR/kinds.po", "msgctxt \"luminaire\"\nmsgid \"Street lamp\"\nmsgstr \"Poste\""),
        ("da/kinds.po", "msgctxt \"luminaire\"\nmsgid \"Street lamp\"\nmsgstr \"Lygte\""),
    ];
    Source { built_in, town: None }.load()
}

fn title(texts: &[(&str, &str)]) -> Title {
    texts.iter().map(|&(language, text)| (language.to_owned(), text.to_owned())).collect()
}

fn lamp(texts: &[(&str, &str)]) -> Kind {
    Kind { title: title(texts), ..Kind::clone(Catalog::built_in().kind("luminaire").unwrap()) }
}

#[test]
fn danish_has_exactly_the_texts_of_the_built_in_kinds() {
    let entries = built_in_entries();
    let danish = language(DANISH).kind_keys();
    let missing = entries.iter().filter(|entry| !danish.contains(&entry.key()));
    let missing: String = missing.map(|entry| Entry { comment: String::new(), ..entry.clone() }.lines()).collect();
    let known: BTreeSet<_> = entries.iter().map(Entry::key).collect();
    let unused: Vec<_> = danish.iter().filter(|key| !known.contains(*key)).collect();
    assert!(
        missing.is_empty() && unused.is_empty(),
        "in node/locales/da/kinds.po, remove {unused:#?}, and add:\n{missing}"
    );
}

/// Asserts that each item has a title in both languages, and that no name or title stands for two of them.
fn assert_titled<'a>(owner: &str, items: impl IntoIterator<Item = (&'a str, Option<&'a Title>)>) {
    let mut names_by_text = BTreeMap::new();
    for (name, title) in items {
        let titles = ["en", "da"].map(|language| {
            let text = title.and_then(|title| title.get(language));
            text.unwrap_or_else(|| panic!("{owner}: `{name}` has no title in `{language}`")).as_str()
        });
        for text in titles.into_iter().chain([name]) {
            let first = *names_by_text.entry(text.to_lowercase()).or_insert(name);
            assert_eq!(first, name, "{owner}: `{text}` stands for both");
        }
    }
}

fn assert_attributes_titled(owner: &str, attributes: &[Attribute]) {
    assert_titled(owner, attributes.iter().map(|attribute| (attribute.name.as_str(), Some(&attribute.title))));
    for attribute in attributes {
        let owner = format!("{owner}.{}", attribute.name);
        assert_titled(&owner, attribute.values.iter().map(|value| (value.as_str(), attribute.value_titles.get(value))));
        assert_attributes_titled(&owner, &attribute.columns);
    }
}

#[test]
fn everything_built_in_has_unambiguous_titles_in_english_and_danish() {
    let catalog: Catalog = Catalog::built_in().kinds().map(|kind| translated(kind, languages())).collect();
    assert_titled("kinds", catalog.kinds().map(|kind| (kind.name.as_str(), Some(&kind.title))));
    for kind in catalog.kinds() {
        assert_attributes_titled(&kind.name, &kind.attributes);
        assert_titled(&kind.name, kind.commands.iter().map(|command| (command.name.as_str(), Some(&command.title))));
        for command in &kind.commands {
            assert_attributes_titled(&format!("{}.{}", kind.name, command.name), &command.arguments);
        }
        let rules = kind.alarms.iter().filter_map(|rule| rule.split_whitespace().next());
        let rules = rules.chain(kind.alarm_titles.keys().map(String::as_str));
        assert_titled(&kind.name, rules.map(|rule| (rule, kind.alarm_titles.get(rule))));
    }
}

#[test]
fn a_built_in_kind_has_only_english_and_is_stored_as_before_when_it_is_put_again() {
    for kind in Catalog::built_in().kinds() {
        for Slot { entry, texts } in slots(&mut Kind::clone(kind)) {
            assert!(texts.keys().all(|code| code == ENGLISH), "translate this in node/locales: {entry:?}");
        }
        assert_eq!(untranslated(translated(kind, languages()), None, languages()), **kind);
    }
}

#[test]
fn a_town_rewords_english_and_adds_a_language_but_the_words_of_operators_win() {
    let town = town();
    let stored = lamp(&[("en", "Street lamp"), ("da", "Gadelampe")]);
    let shown = translated(&stored, town);
    assert_eq!(shown, lamp(&[("en", "Lamp post"), (STORED, "Street lamp"), ("pt-BR", "Poste"), ("da", "Gadelampe")]));
    assert_eq!(untranslated(shown, Some(&stored), town), stored);

    let renamed = lamp(&[("en", "Lantern")]);
    assert_eq!(translated(&renamed, town), renamed);
    let reverted = lamp(&[("en", "Street lamp"), ("da", "Lygte")]);
    assert_eq!(untranslated(reverted.clone(), Some(&stored), town), reverted);
}

#[test]
fn a_pair_of_english_and_danish_has_other_languages_if_it_is_built_in() {
    let shown = |english, danish| ["en", "da", "en-XA"].map(|tag| of_pair::<Playbook>(language(tag), english, danish));
    assert_eq!(shown("Power cut", "Mørke"), ["Power cut", "Mørke", "Þóŵéŕ çúţ"]);
    assert_eq!(shown("Fire", ""), ["Fire"; 3]);
    assert_eq!(shown("", "Brand"), ["Brand"; 3]);
}

#[test]
fn a_portuguese_town_reads_and_labels_the_local_texts_as_portuguese() {
    let built_in = &[
        ("en/town.ftl", "title-local-headline = Headline in { $language }"),
        ("da/town.ftl", "language-is-local = false"),
        ("pt/town.ftl", "language-name = Português\nlanguage-is-local = true"),
        ("pt-BR/town.ftl", "language-name = Brasileiro"),
    ];
    let town = Source { built_in, town: None }.load();
    let readers = ["en", "da", "pt", "pt-BR"].map(|tag| town.find(tag).unwrap());
    assert_eq!(readers.map(|reader| of_pair::<Playbook>(reader, "Fire", "Fogo")), ["Fire", "Fire", "Fogo", "Fogo"]);
    let kinds = Kinds::new([shown(Catalog::built_in().kind("operations").unwrap(), town)]);
    let stored = "rain needs this work: Dig / Cavar";
    let tasks = readers.map(|reader| Sentences::without_twins(reader, &kinds, &TimeZone::UTC).translate(stored));
    assert_eq!(tasks[1..3], ["Rain needs this work: Dig", "Rain needs this work: Cavar"]);

    let mut labels = String::new();
    for kind in Catalog::built_in().kinds() {
        let shown = translated(kind, town);
        labels
            .extend(shown.attributes.iter().filter(|it| it.name.ends_with("Da")).map(|it| it.title[ENGLISH].as_str()));
        assert_eq!(untranslated(shown, None, town), **kind);
    }
    assert!(labels.contains("Headline in Português") && !labels.contains("Danish"), "{labels}");
}

#[test]
fn a_built_in_category_has_a_danish_title_unless_a_person_has_set_one() {
    let value = |attribute: &str, text: &str, priority: Priority| DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(text.into()),
        priority: priority.into(),
        ..DesiredValue::default()
    };
    let english = value("titleEn", "Street light", Priority::Service);
    let built_in = value("titleDa", "Gadelys", Priority::Service);
    let own = value("titleDa", "Lygter", Priority::Operator);
    let released = value("titleDa", "Lys", Priority::Service);
    for (stored, expected) in [(None, &built_in), (Some(&released), &built_in), (Some(&own), &own)] {
        let device = Some(v1::Device { kind: ReportCategory::NAME.to_owned(), ..v1::Device::default() });
        let desired = [&english].into_iter().chain(stored).cloned().collect();
        let mut twin = v1::Twin { device, desired, ..v1::Twin::default() };
        complete_category(&mut twin, languages());
        assert_eq!(twin.desired, [english.clone(), expected.clone()]);
    }
}
