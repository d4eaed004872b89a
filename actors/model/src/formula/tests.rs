//! Tests the language on the built-in kinds.

use std::sync::Arc;

use super::*;
use crate::Catalog;
use crate::kind::{AlarmRule, Trigger};

const INLET: &str = "north/inlet";

fn inlet(name: &str) -> NamedDevice {
    NamedDevice { id: 7, name: name.to_owned(), kind: "water_meter".to_owned(), declaration: String::new() }
}

fn document(catalog: &Catalog, name: &str, kind: &str, text: &str) -> FormulaDocument {
    let stored = catalog.formulas().get(name).map(|stored| stored.document.number);
    FormulaDocument {
        name: name.to_owned(),
        kind: kind.to_owned(),
        text: text.to_owned(),
        number: stored.or(catalog.formulas().free_number(catalog.kind(kind).unwrap(), 0, &[])).unwrap(),
        named: [(INLET.to_owned(), inlet(INLET))].into(),
        ..FormulaDocument::default()
    }
}

/// The built-in catalog with these formulas, each as its name, its kind and its text.
fn with(formulas: &[[&str; 3]]) -> Result<Catalog, FormulaError> {
    let add = |catalog: Catalog, [name, kind, text]: &[&str; 3]| {
        catalog.with_formula(&document(&catalog, name, kind, text), None)
    };
    formulas.iter().try_fold(Catalog::built_in(), add)
}

fn formula(kind: &str, text: &str) -> Arc<Formula> {
    let catalog = with(&[["result", kind, text]]).unwrap_or_else(|error| panic!("{text}: {error}"));
    Arc::clone(catalog.formulas().named("result").unwrap())
}

#[test]
fn the_unit_and_the_summary_follow_from_the_inputs() {
    for (kind, text, unit, summary) in [
        ("heat_meter", "forwardTemperature - returnTemperature", "KEL", "mean"),
        ("heat_meter", "(forwardTemperature + returnTemperature) / 2", "CEL", "mean"),
        ("heat_meter", "flow * (forwardTemperature - returnTemperature) * 1.163 [kWh/m3/K]", "KWT", "mean"),
        ("heat_meter", "use(energy) / building.floorArea", "kWh/m²", "amount"),
        ("heat_meter", "use(energy) / use(volume)", "kWh/m³", "mean"),
        ("heat_meter", "use(energy) / 1 [h]", "KWT", "mean"),
        ("heat_meter", "change(energy, 24h)", "KWH", "mean"),
        ("heat_meter", "change(returnTemperature, 2h)", "KEL", "mean"),
        ("building", "sum(use(energy) of heat_meter where building = this) / floorArea", "kWh/m²", "amount"),
        (
            "building",
            "use(north/inlet.waterConsumption) - sum(use(waterConsumption) of water_meter where zone = a-1, at least 95%)",
            "MTQ",
            "amount",
        ),
        ("building", "COUNT(status = blocked OF pump IN old-town)", "", "mean"),
        ("pump", "speed > 0 and flow < 1 for 5m", "", "state"),
    ] {
        let attribute = &formula(kind, text).attribute;
        assert_eq!((&*attribute.unit, &*attribute.summary), (unit, summary), "{text}");
    }
}

#[test]
fn operators_have_their_usual_precedence_and_a_missing_value_matters_only_where_it_decides() {
    for (text, speed, expected) in [
        ("1 + speed * 2 - -3", Some(4.0), Some(12.0)),
        ("speed / 2 / 2", Some(8.0), Some(2.0)),
        ("1 / speed", Some(0.0), None),
        ("1 / (speed - 0.1 - 0.2)", Some(0.3), None),
        ("speed + 0.1 = 0.3", Some(0.2), Some(1.0)),
        ("not speed > 1 or false and speed > 1", Some(0.0), Some(1.0)),
        ("if speed >= 5 then max(speed, 7, 6) else abs(-speed)", Some(5.0), Some(7.0)),
        ("1 > 2 and speed > 0", None, Some(0.0)),
        ("1 < 2 and speed > 0", None, None),
        ("speed > 0 or true", None, Some(1.0)),
    ] {
        assert_eq!(formula("pump", text).program.value(&|_| speed), expected, "{text}");
    }
}

#[test]
fn a_mistake_is_found_with_its_place() {
    for (kind, text, place, problem) in [
        ("pump", "speed > 0 and flw < 1", "flw", "the kind `pump` has no attribute `flw`: write `flow`"),
        ("noise", "mean(LAeq, 1h)", "mean(LAeq, 1h)", "decibels or directions"),
        ("pump", "rate * 2", "rate", "it has speed, flow"),
        ("building", "sum(power of heat_meter where bilding = this)", "bilding", "write `building`"),
        ("pump", "Speed * 2", "Speed", "write `speed`"),
        ("pump", "1 + (speed - flow)", "(speed - flow)", "the units do not match: % and m³/h"),
        ("pump", "speed and flow > 1", "speed and flow > 1", "this needs a condition"),
        ("pump", "status = broken", "broken", "never `broken`, only ok, runningDry, blocked"),
        ("pump", "status + 1", "status + 1", "this needs a number, but has a text"),
        ("pump", "flow > 1,5", "1", "write a decimal point"),
        ("pump", "flow > 1.8m", "1.8m", "a unit stands in brackets"),
        ("pump", "flow > 1 for ever", "ever", "neither a number nor a time"),
        ("pump", "(flow + 1", "", "the formula ends here, but needs `)`"),
        ("pump", "flow 1", "1", "expected an operator, or the end"),
        ("pump", "flow − 1", "−", "expected an operator"),
        ("pump", "sqrt(flow)", "sqrt", "there is no function `sqrt`"),
        ("pump", "mean(flow, 40d)", "mean(flow, 40d)", "windows last from 1s to 31d"),
        ("pump", "flow-pump-2.flow", "flow-pump-2", "as operators need spaces"),
        ("pump", "use(flow)", "flow", "only a counter has a use"),
        ("heat_meter", "energy * 2", "energy", "is a counter: write `use(energy)`"),
        ("heat_meter", "use(energy, 90m)", "use(energy, 90m)", "whole hours"),
        ("building", "sum(power of heatmeter)", "heatmeter", "is no kind of device"),
        ("pump", "sum(power of heat_meter where building = this)", "building", "never to pump"),
        ("building", "sum(power of heat_meter where flow = 1)", "flow", "is an attribute"),
    ] {
        let error = with(&[["result", kind, text]]).unwrap_err();
        assert!(error.problem.contains(problem), "{text}: {error}");
        assert_eq!(&text[error.span.unwrap()], place, "{text}");
    }
}

#[test]
fn limits_and_conflicts_are_refused() {
    let many = (1..=40).map(|minutes| format!("mean(flow, {minutes}m)")).collect::<Vec<_>>().join("+");
    for (name, text, problem) in [
        ("result", &*"(".repeat(900), "at most 24 levels"),
        ("result", &"-".repeat(900), "at most 24 levels"),
        ("result", &"flow + ".repeat(200), "at most 1000 bytes"),
        ("result", &many, "at most 64 inputs"),
        ("result", "flowMax * 2", "needs a measured input"),
        ("result", "status", "not a text"),
        ("flow", "speed * 2", "has an attribute `flow`"),
        ("my result", "speed * 2", "begins with a letter"),
        ("for", "speed * 2", "a word of the language"),
    ] {
        let error = with(&[[name, "pump", text]]).unwrap_err();
        assert!(error.problem.contains(problem), "{name}: {error}");
    }
}

#[test]
fn only_a_result_without_a_unit_can_be_given_one() {
    let catalog = Catalog::built_in();
    let unit = |text, unit: &str| {
        let stated = FormulaDocument { unit: unit.to_owned(), ..document(&catalog, "result", "heat_meter", text) };
        Ok::<_, FormulaError>(
            catalog.with_formula(&stated, None)?.formulas().named("result").unwrap().attribute.unit.clone(),
        )
    };
    assert_eq!(unit("100 * returnTemperature / forwardTemperature", "%").unwrap(), "P1");
    assert_eq!(unit("use(energy) / 1000 [kWh/MWh]", "").unwrap(), "MWH");
    assert!(unit("use(energy)", "MWh").unwrap_err().problem.contains("converts nothing"));
}

#[test]
fn formulas_build_on_each_other_without_cycles() {
    let (first, second) = (["first", "pump", "flow * 2"], ["second", "pump", "first > flowMax"]);
    assert!(with(&[first, second]).unwrap().formulas().named("second").unwrap().depends_on("first"));
    let problem = |edit| with(&[first, second, edit]).unwrap_err().problem;
    assert!(problem(["first", "pump", "if second then flow else 0"]).contains("second uses first uses second"));
    assert!(problem(["first", "pump", "speed"]).starts_with("the formula `second` would no longer work: the units"));
}

#[test]
fn a_kind_without_its_formulas_is_the_stored_one() {
    let catalog = Catalog::built_in();
    let alarm = document(&catalog, "noFlow", "pump", "count(flow < 1 of pump) > 2");
    let catalog = catalog.with_formula(&FormulaDocument { severity: "high".to_owned(), ..alarm }, None).unwrap();
    let pump = Kind::clone(catalog.kind("pump").unwrap());
    assert!(pump.alarms.contains(&"no_flow high: noFlow = true".to_owned()));
    assert!(pump.attribute_named("noFlowMissing").unwrap().is_computed());
    assert_eq!(pump.without_formulas(), **catalog.stored_kind("pump").unwrap());
}

#[test]
fn a_result_needs_the_rights_to_all_that_it_can_depend_on() {
    let catalog = with(&[
        ["heat", "building", "sum(use(energy) of heat_meter where building = this)"],
        ["town", "pump", "sum(heat of building in quay) * flow / north/inlet.minFlow"],
    ]);
    let sources = |name| {
        let formula = catalog.as_ref().unwrap().formulas().named(name).unwrap();
        assert!(formula.attribute.about_people);
        let sources = formula.sources.iter();
        sources.map(|it| (&*it.selection.kind, &*it.selection.district, it.is_local)).collect::<Vec<_>>()
    };
    assert_eq!(sources("heat"), [("heat_meter", "", true)]);
    assert_eq!(
        sources("town"),
        [("building", "quay", false), ("heat_meter", "quay", false), ("water_meter", "north", false)]
    );
}

#[test]
fn the_text_follows_a_renamed_device() {
    let mut document = document(&Catalog::built_in(), "result", "pump", "north/inlet.maxFlow - north/inlet.minFlow");
    document.follow(&inlet("south/main"));
    assert_eq!(document.text, "south/main.maxFlow - south/main.minFlow");
    assert_eq!(document.named, [("south/main".to_owned(), inlet("south/main"))].into());
}

#[test]
fn a_rule_of_a_kind_takes_any_condition_about_its_present_values() {
    let catalog = Catalog::built_in();
    let parse = |text| AlarmRule::parse(text, catalog.kind("pump").unwrap());
    let rule = parse("dry high: speed > 0 and flow < 1 for 5m").unwrap();
    assert!(matches!(&rule.trigger, Trigger::Holds { program, .. } if program.terms.len() == 2));
    assert_eq!(rule.lasting.as_secs(), 300);
    assert!(parse("dry high: speed > 0 and flw < 1").unwrap_err().contains("no attribute `flw`"));
    assert!(parse("dry high: mean(flow, 1h) < 1 or speed > 1").unwrap_err().contains("kvarter formula"));
}
