//! Effects of several program versions on the kinds of one cluster.

use kvarter_control::{Plausibility, Value};

use super::*;
use crate::Attribute;

/// Starts `program` in a cluster with these documents, and returns what was refused.
fn start(program: &Catalog, documents: &mut BTreeMap<String, Bytes>) -> Vec<String> {
    let renewal = program.renewal(documents, u32::MAX);
    assert!(renewal.is_complete);
    documents.extend(renewal.documents.into_iter().map(|(key, document)| (key, document.unwrap())));
    renewal.refused.iter().map(ToString::to_string).collect()
}

fn pump(change: impl Fn(&mut Kind)) -> Catalog {
    let mut pump = Kind::clone(Catalog::built_in().kind("pump").unwrap());
    change(&mut pump);
    [pump].into_iter().collect()
}

fn stored(documents: &BTreeMap<String, Bytes>) -> Kind {
    Kind::from_document("kinds/pump", &documents["kinds/pump"]).unwrap()
}

fn put(documents: &mut BTreeMap<String, Bytes>, kind: &Kind) {
    documents.insert(kind.document_key(), kind.to_document());
}

#[test]
fn each_program_version_extends_the_stored_kinds_once_in_any_order_of_restarts() {
    let (older, newer) =
        (pump(|_| {}), pump(|pump| (pump.safe_after_s, pump.attributes[1].maximum) = (900, Some(5.0))));
    let mut documents = BTreeMap::new();
    start(&older, &mut documents);
    let by_operators = Kind { safe_after_s: 60, ..stored(&documents) };
    put(&mut documents, &by_operators);
    assert_eq!(start(&newer, &mut documents), [""; 0]);
    let mut expected = by_operators;
    expected.attributes[1].maximum = Some(5.0);
    assert_eq!(stored(&documents), expected);
    let extended = documents.clone();
    for program in [&newer, &older, &newer] {
        assert_eq!(start(program, &mut documents), [""; 0]);
        assert_eq!(documents, extended);
    }
}

#[test]
fn a_dropped_safe_state_is_removed_unless_operators_have_put_it_to_use() {
    let older = Kind::clone(
        pump(|pump| pump.safe_state = [("speed".to_owned(), Value::Number(0.0))].into()).kind("pump").unwrap(),
    );
    let newer = Kind::clone(pump(|_| {}).kind("pump").unwrap());
    assert_eq!(renewed(older.clone(), &older, newer.clone()), newer);
    let by_operators = Kind { safe_after_s: 60, ..older.clone() };
    assert_eq!(renewed(older, &by_operators, newer), by_operators);
}

#[test]
fn the_basins_of_an_existing_cluster_accept_a_level_just_below_zero() {
    let newer = Kind::clone(Catalog::built_in().kind("basin").unwrap());
    let mut older = newer.clone();
    older.attributes.iter_mut().find(|attribute| attribute.name == "level").unwrap().minimum = Some(0.0);
    assert_eq!(renewed(older.clone(), &older, newer).attribute_named("level").unwrap().minimum, Some(-0.5));
}

#[test]
fn a_released_service_gets_its_reworded_description() {
    let newer = Kind::clone(Catalog::built_in().kind("lighting").unwrap());
    let description = "Dims each lamp of a district to the traffic beside it, daylight and its safe minimum.";
    let stored = Kind { description: description.to_owned(), ..newer.clone() };
    let (extended, _) = stored.extended(&newer.released(&stored, false), &newer);
    assert_eq!(extended.description, newer.description);
}

#[test]
fn an_attribute_of_a_later_version_is_added_once_the_cluster_has_that_version() {
    let held = Catalog::built_in().renewal(&BTreeMap::new(), SAFE_DEFAULTS_VERSION - 1);
    assert!(!held.is_complete);
    let mut documents: BTreeMap<_, _> = held.documents.into_iter().map(|(key, it)| (key, it.unwrap())).collect();
    let has_attribute = |documents: &BTreeMap<String, Bytes>| {
        let kind = Kind::from_document("kinds/data_set", &documents["kinds/data_set"]).unwrap();
        kind.attribute_named("withTitles").is_some()
    };
    assert!(!has_attribute(&documents));
    assert_eq!(start(&Catalog::built_in(), &mut documents), [""; 0]);
    assert!(has_attribute(&documents));
}

#[test]
fn built_in_danish_titles_are_removed_after_the_upgrade_and_those_of_operators_stay() {
    let with_danish = |title: &str| {
        pump(|pump| {
            pump.title.insert("da".to_owned(), title.to_owned());
            pump.attributes[0].title.insert("da".to_owned(), "Hastighed".to_owned());
        })
    };
    let mut documents = BTreeMap::new();
    start(&with_danish("Pumpe"), &mut documents);
    put(&mut documents, with_danish("Vores pumpe").kind("pump").unwrap());
    assert_eq!(start(&pump(|_| {}), &mut documents), [""; 0]);
    assert_eq!(stored(&documents).title["da"], "Vores pumpe");
    assert_eq!(stored(&documents).attributes[0].title.get("da"), None);
}

#[test]
fn a_kind_defined_by_operators_is_not_overwritten_by_a_built_in_one_of_the_same_name() {
    let mut documents = BTreeMap::new();
    start(&std::iter::empty::<Kind>().collect(), &mut documents);
    let own = Kind { description: "Ours.".to_owned(), ..Kind::clone(pump(|_| {}).kind("pump").unwrap()) };
    put(&mut documents, &own);
    let refused = start(&pump(|pump| pump.safe_after_s = 900), &mut documents);
    assert_eq!(refused.len(), 1);
    assert!(refused[0].starts_with("kind `pump`: name: was used before"), "{refused:?}");
    assert_eq!(stored(&documents), own);
}

#[test]
fn an_own_kind_shadows_a_built_in_one_and_a_reworded_one_does_not() {
    for name in ["report", "incident", "warning"] {
        let own = Kind { name: name.to_owned(), ..Kind::clone(Catalog::built_in().kind("work_order").unwrap()) };
        assert!(Catalog::from_iter([own]).shadows_built_in(name), "{name}");
    }
    assert!(!pump(|pump| pump.description = "Ours.".to_owned()).shadows_built_in("pump"));
}

#[test]
fn an_own_service_shadows_a_built_in_one_despite_their_common_attributes() {
    let runs_inside = |model| {
        let model = Kind::clone(Catalog::built_in().kind(model).unwrap());
        let own = Kind { name: "ideas".to_owned(), description: "Ours.".to_owned(), ..model };
        Catalog::from_iter([own]).runs_inside("ideas")
    };
    assert!(!runs_inside("waste"));
    assert!(runs_inside("ideas"));
}

/// The kinds of released programs that did not store them as such in the cluster: commit, name, highest number of an
/// attribute, commands, and XXH3 of the document.
const RELEASED: &str = include_str!("released.txt");

#[test]
fn unchanged_kinds_of_released_programs_are_upgraded_to_the_current_ones() {
    let built_in = Catalog::built_in();
    for (release, is_first) in [("56f42bf", true), ("21e0c95", false)] {
        let mut documents = BTreeMap::new();
        for line in RELEASED.lines().filter(|line| line.starts_with(release)) {
            let [_, name, highest, commands, digest] = line.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let kind = built_in.kind(name).unwrap();
            let mut released = kind.released(kind, is_first);
            let later =
                [kind.refused_attribute(), kind.problem_attribute(), kind.attribute_named("pausedWhenReleased")];
            let later = later.map(|it| Some(it?.number));
            // Added later to services, below their own attributes.
            let was_there =
                |it: &Attribute| it.number.0 <= highest.parse().unwrap() && !later.contains(&Some(it.number));
            released.attributes.retain(|it| was_there(it) && !kind.is_input_text(it));
            released.safe_state.retain(|name, _| released.attributes.iter().any(|it| it.name == *name));
            released.commands.truncate(commands.parse().unwrap());
            let document = released.to_document();
            assert_eq!(
                format!("{:016x}", xxh3_64(&document)),
                digest,
                "{name}: `released` has to say what it was in {release}"
            );
            documents.insert(released.document_key(), document);
            assert!(!Catalog::from_iter([released]).shadows_built_in(name), "{name}");
        }
        assert!(documents.len() > 20);
        assert_eq!(start(&built_in, &mut documents), [""; 0]);
        for kind in built_in.kinds() {
            let stored = Kind::from_document(&kind.document_key(), &documents[&kind.document_key()]).unwrap();
            assert_eq!(stored, **kind, "{release}");
        }
    }
}

#[test]
fn newer_rules_of_plausibility_arrive_unless_operators_have_their_own() {
    let frozen_after = |seconds| Plausibility { unchanged_max_s: seconds, ..Plausibility::default() };
    let measured = "{name: gauge, description: d, source: s, attributes: [
        {number: 1, name: a, type: number}, {number: 2, name: b, type: number}]}";
    let older = Kind::from_yaml(measured).unwrap();
    let mut newer = older.clone();
    newer.attributes.iter_mut().for_each(|attribute| attribute.plausible = frozen_after(600));
    let mut by_operators = older.clone();
    by_operators.attributes[0].plausible = frozen_after(60);

    let renewed = renewed(older, &by_operators, newer);
    let rules: Vec<_> = renewed.attributes.into_iter().map(|attribute| attribute.plausible).collect();
    assert_eq!(rules, [frozen_after(60), frozen_after(600)]);
}

#[test]
fn inputs_are_upgraded_individually_and_those_that_operators_changed_stay() {
    let service = |inputs: &[(&str, u32)]| {
        let input = |(name, age): &(&str, u32)| format!("{{kind: k, attribute: {name}, age_max_s: {age}, without: w}}");
        let inputs = inputs.iter().map(input).collect::<Vec<_>>().join(", ");
        let text =
            format!("{{name: s, class: service, description: d, source: s, attributes: [], inputs: [{inputs}]}}");
        Kind::from_yaml(&text).unwrap()
    };
    let older = service(&[("a", 1), ("b", 1), ("dropped", 1)]);
    let by_operators = service(&[("a", 5), ("b", 1), ("dropped", 1), ("theirs", 5)]);
    let newer = service(&[("a", 2), ("b", 2), ("new", 2)]);
    assert_eq!(renewed(older, &by_operators, newer.clone()), service(&[("a", 5), ("b", 2), ("new", 2), ("theirs", 5)]));

    let renewed = renewed(service(&[]), &service(&[]), newer.clone());
    assert!(renewed.attribute_named("fallback").is_some());
    assert_eq!(renewed, newer);
}

/// The stored kind after the older program, a change by operators, and the newer program.
fn renewed(older: Kind, by_operators: &Kind, newer: Kind) -> Kind {
    let mut documents = BTreeMap::new();
    start(&[older].into_iter().collect(), &mut documents);
    put(&mut documents, by_operators);
    assert_eq!(start(&[newer].into_iter().collect(), &mut documents), [""; 0]);
    let key = by_operators.document_key();
    Kind::from_document(&key, &documents[&key]).unwrap()
}

#[test]
fn only_an_unrelated_kind_shadows_a_built_in_one() {
    assert!(!pump(|pump| pump.attributes.truncate(2)).shadows_built_in("pump"));
    let unrelated = pump(|pump| {
        pump.description = "Ours.".to_owned();
        pump.attributes[1].name = "colour".to_owned();
    });
    assert!(unrelated.shadows_built_in("pump"));
}
