//! Stored texts are recognised and translated.

use kvarter_languages::Source;
use kvarter_languages::test_harness::language;

use super::*;
use crate::translation::{shown, test_harness};

#[test]
fn nested_sentences_are_translated_and_other_texts_stay() {
    let kinds = Kinds::new(["alarm", "maintenance"].map(test_harness::kind));
    let in_danish = |text: &str| Sentences::without_twins(language("da"), &kinds, &TimeZone::UTC).translate(text);
    let stored = "Wearing out or failed: pump-1 (draws 12.5 % more power, 9 days left), \
                  quay/pump-2 (3 extra starts a day, 20 days left) and 4 more.";
    let danish = "Slidt eller defekt: Pump 1 (bruger 12,5 % mere strøm, 9 døgn tilbage), \
                  Pump 2 (3 ekstra starter om dagen, 20 døgn tilbage) og 4 mere.";
    assert_eq!(in_danish(stored), danish);
    let unknown = "a (b), ".repeat(300);
    assert_eq!(in_danish(&unknown), unknown);
}

#[test]
fn a_drivers_sentence_is_recognised_after_a_town_has_reworded_it() {
    let built_in = &[
        ("en/kinds.po", "msgctxt \"waste\"\nmsgid \"The bin {bin:name} is moved.\"\nmsgstr \"Put {bin:name} back.\""),
        ("da/kinds.po", "msgctxt \"waste\"\nmsgid \"The bin {bin:name} is moved.\"\nmsgstr \"Hent {bin:name}.\""),
    ];
    let town = Source { built_in, town: None }.load();
    let kinds = Kinds::new([shown(Catalog::built_in().kind("waste").unwrap(), town)]);
    for (tag, expected) in [("en", "Put Bin 7 back."), ("da", "Hent Bin 7.")] {
        let translated = Sentences::without_twins(town.find(tag).unwrap(), &kinds, &TimeZone::UTC)
            .translate("The bin quay/bin-7 is moved.");
        assert_eq!(translated, expected);
    }
}

fn built_in() -> Kinds {
    Kinds::new(Catalog::built_in().kinds().map(|kind| test_harness::kind(&kind.name)))
}

#[test]
fn a_sentence_has_its_code_and_its_arguments() {
    let kinds = Kinds::new(["alarm", "luminaire"].map(test_harness::kind));
    let parts = Grammar::new(&kinds).recognise("quay/lamp-1, lamp-2 and 2 more: `temperature` is older than 5 min");
    let [TextPart { kind, code, arguments, .. }] = &parts[..] else { panic!("{parts:?}") };
    assert_eq!([kind, code], ["alarm", "input_stale"]);
    assert_eq!(arguments["twins"].names, ["quay/lamp-1", "lamp-2"]);
    assert_eq!([arguments["twins"].omitted_count, arguments["age"].seconds], [2, 300]);
}

#[test]
fn only_words_that_fit_no_template_lack_a_code() {
    let kinds = Kinds::new(["alarm", "luminaire"].map(test_harness::kind));
    for (text, unknown) in [
        ("lamp-1 reports nothing and is left to its local control and 3 more", &[][..]),
        ("a is not registered, but is the `temperature` of b, reports nothing", &[]),
        (
            "reports nothing, hue is frozen or implausible, the moon is up",
            &["hue is frozen or implausible", "the moon is up"],
        ),
        ("has many of at most 7 ørings", &["has many of at most 7 ørings"]),
    ] {
        let parts = Grammar::new(&kinds).recognise(text);
        assert_eq!(parts.iter().map(|part| part.text.as_str()).collect::<String>(), text);
        let words = parts.iter().filter(|part| part.code.is_empty() && part.text != ", ");
        assert_eq!(words.map(|part| part.text.as_str()).collect::<Vec<_>>(), unknown);
    }
}

#[test]
fn every_declared_text_is_recognised_as_itself_and_has_danish() {
    let kinds = built_in();
    let grammar = Grammar::new(&kinds);
    let templates: Vec<_> = kinds.iter().flat_map(|kind| kind.texts.values()).collect();
    assert!(templates.len() > 200);
    for template in templates {
        let (before, slots) = split(&template.title["en"]);
        let mut text = before.to_owned();
        for slot in slots {
            text += match slot.format {
                "name" => "a/b-1",
                "district" => "a",
                "attribute" => "level",
                "kind" => "pump",
                "duration" => "5 min",
                "time" => "2027-01-15T08:00:00Z",
                "text" => "looks for leaks",
                _ => "2",
            };
            text += slot.after;
        }
        let parts = grammar.recognise(&text);
        let [TextPart { kind, code, .. }] = &parts[..] else { panic!("{text}: {parts:?}") };
        let found = &kinds.named(kind).expect(&text).texts[code];
        assert_eq!(found.title["da"], template.title["da"], "{text}");
    }
}

#[test]
fn a_pathological_text_is_recognised_and_the_response_can_be_decoded() {
    use prost::Message as _;

    let kinds = built_in();
    let grammar = Grammar::new(&kinds);
    for piece in ["a reports nothing (", "a, ", "reports nothing and 1 more and 1 more (a: ", " and 1 more"] {
        let text = format!("reports nothing{}", piece.repeat(100));
        let recognised = kvarter_api::v1::RecognisedText { parts: grammar.recognise(&text) };
        let decoded = kvarter_api::v1::RecognisedText::decode(&*recognised.encode_to_vec()).unwrap();
        assert_eq!(decoded.parts.iter().map(|part| part.text.as_str()).collect::<String>(), text);
    }
}

#[test]
fn only_the_task_of_an_example_playbook_is_shown_in_one_language() {
    let kinds = Kinds::new(["playbook", "operations"].map(test_harness::kind));
    let zone = TimeZone::UTC;
    let task = |tag: &str, work: &str| {
        let sentences = Sentences::without_twins(language(tag), &kinds, &zone);
        sentences.translate(&format!("rain needs this work: {work}")).split_once(": ").unwrap().1.to_owned()
    };
    assert_eq!(["en", "da", "en-XA"].map(|tag| task(tag, "Power cut / Mørke")), ["Power cut", "Mørke", "Þóŵéŕ çúţ"]);
    assert_eq!(task("da", "Power cut"), "Strømafbrydelse");
    assert_eq!(["en", "da"].map(|tag| task(tag, "pump / valve")), ["pump / valve", "valve / pump"]);
}
