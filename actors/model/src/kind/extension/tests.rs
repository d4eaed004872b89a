//! Changes by operators combined with those of a newer program.

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use kvarter_control::Value;

const PUMP: &str = "
name: pump
description: A pump.
source: ours
attributes:
  - {number: 1, name: speed, type: number, minimum: 0, maximum: 100, writable: true}
  - {number: 2, name: status, type: enum, values: [ok, blocked]}
commands:
  - {name: set_speed, arguments: [{name: speed, type: number, minimum: 0, maximum: 100}]}
safe_state: {speed: 0}
alarms:
  - 'blocked high: status = blocked'
  - 'fast low: speed > 90'
";

/// The kind after replacements in its text, each of which must match.
fn changed(changes: &[(&str, &str)]) -> Kind {
    let text = changes.iter().fold(PUMP.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from}");
        text.replacen(from, to, 1)
    });
    Kind::from_yaml(&text).unwrap()
}

const SETS: (&str, &str) = ("maximum: 100}]}", "maximum: 100}], sets: {speed: speed}, hold_s: 60}");

#[test]
fn an_extension_adds_new_items_and_keeps_the_changes_of_operators() {
    let base = changed(&[]);
    let stored = changed(&[
        ("minimum: 0, maximum: 100, writable", "minimum: 0, maximum: 80, writable"),
        ("blocked]}", "blocked, stolen]}\n  - {number: 9, name: owner, type: text}"),
        ("commands:", "commands:\n  - {name: flush}"),
        ("safe_state: {speed: 0}", ""),
    ]);
    let newer = changed(&[
        ("writable: true}", "writable: true, tolerance: 1}"),
        ("blocked]}", "blocked, dry]}\n  - {number: 3, name: flow, type: number}"),
        SETS,
        ("{speed: 0}", "{speed: 0}\nsafe_after_s: 900"),
    ]);
    let expected = changed(&[
        ("maximum: 100, writable: true}", "maximum: 80, writable: true, tolerance: 1}"),
        (
            "blocked]}",
            "blocked, stolen, dry]}\n  - {number: 9, name: owner, type: text}\n  - {number: 3, name: flow, type: number}",
        ),
        ("commands:", "commands:\n  - {name: flush}"),
        SETS,
        ("safe_state: {speed: 0}", "safe_after_s: 900"),
    ]);
    assert_eq!(stored.extended(&base, &newer), (expected, vec![]));
}

#[test]
fn an_item_whose_name_or_number_is_taken_is_refused_with_the_reason() {
    let base = changed(&[]);
    let stored = changed(&[
        ("blocked]}", "blocked]}\n  - {number: 3, name: owner, type: text}"),
        ("commands:", "commands:\n  - {name: flush}"),
    ]);
    let newer = changed(&[
        (
            "blocked]}",
            "blocked]}\n  - {number: 3, name: flow, type: number}\n  - {number: 4, name: hours, type: integer}",
        ),
        ("commands:", "commands:\n  - {name: flush, arguments: [{name: minutes, type: integer}]}"),
    ]);
    let retired = Kind { is_retired: true, ..stored };
    let (extended, refused) = retired.extended(&base, &newer);
    let hours = newer.attribute_named("hours").cloned().unwrap();
    let attributes = retired.attributes.iter().cloned().chain([hours]).collect();
    assert_eq!(extended, Kind { attributes, ..retired });
    let refused: Vec<_> = refused.iter().map(ToString::to_string).collect();
    assert_eq!(
        refused,
        [
            "kind `pump`: attribute `flow`: name or number is used twice",
            "kind `pump`: command `flush`: name is used twice",
        ]
    );
    assert_eq!(extended.extended(&newer, &newer), (extended.clone(), vec![]), "once");
}

#[test]
fn alarm_rules_are_merged_one_by_one() {
    let with_rules = |rules: &[&str]| Kind { alarms: rules.iter().map(ToString::to_string).collect(), ..changed(&[]) };
    let base = with_rules(&["blocked high: status = blocked", "fast low: speed > 90", "slow low: speed < 5"]);
    let newer = with_rules(&[
        "blocked critical: status = blocked",
        "fast low: speed > 95",
        "quiet low: silent for 1h",
        "stuck high: speed ignored for 5m",
    ]);
    // Operators added two rules, changed one, and left the others alone.
    let stored = with_rules(&[
        "ours low: speed > 50",
        "blocked high: status = blocked",
        "fast high: speed > 80",
        "slow low: speed < 5",
        "stuck low: silent for 2h",
    ]);
    let (extended, refused) = stored.extended(&base, &newer);
    let expected = with_rules(&[
        "ours low: speed > 50",
        "blocked critical: status = blocked",
        "fast high: speed > 80",
        "stuck low: silent for 2h",
        "quiet low: silent for 1h",
    ]);
    assert_eq!(extended, expected);
    let refused: Vec<_> = refused.iter().map(ToString::to_string).collect();
    assert_eq!(refused, ["kind `pump`: alarm `stuck high: speed ignored for 5m`: name is used twice"]);
    // What operators removed does not come back with a later change.
    assert_eq!(with_rules(&[]).extended(&base, &newer).0.alarms, newer.alarms[2..]);
}

/// A possible change by an operator; `choice` selects the changed item.
fn change(kind: &mut Kind, what: u8, choice: u8) {
    let few = choice % 3;
    match what {
        0 => kind.attributes[0].maximum = Some(f64::from(choice)),
        1 => kind.attributes[0].tolerance = few.into(),
        2 => kind.attributes[1].values.push(format!("value{few}")),
        3 => kind.attributes.push(Attribute {
            number: crate::AttributeNumber(u16::from(few) + 3),
            name: format!("more{}", choice % 4),
            ..kind.attributes[usize::from(choice) % 2].clone()
        }),
        4 => kind.commands.push(CommandKind { name: format!("command{few}"), ..kind.commands[0].clone() }),
        5 => drop(kind.safe_state.insert("speed".to_owned(), Value::Number(choice.into()))),
        6 => kind.safe_state.clear(),
        7 => kind.safe_after_s = few.into(),
        8 => kind.commands[0].sets = BTreeMap::from([("speed".to_owned(), "speed".to_owned())]),
        9 => kind.commands[0].hold_s = few.into(),
        10 => kind.commands[0].sets.clear(),
        11 => kind.alarms.push(format!("more{few} low: speed > {choice}")),
        12 => drop(kind.alarms.pop()),
        13 => kind.alarms.iter_mut().take(1).for_each(|rule| *rule = rule.replace("high: ", "low: ")),
        _ => kind.commands[0].arguments[0].maximum = Some(choice.into()),
    }
}

/// `kind` after those changes that are valid.
fn after(kind: &Kind, changes: &[(u8, u8)]) -> Kind {
    changes.iter().fold(kind.clone(), |kind, (what, choice)| {
        let mut changed = kind.clone();
        change(&mut changed, *what, *choice);
        changed.check().ok().filter(|changed| changed.check_extension(&kind).is_ok()).unwrap_or(kind)
    })
}

proptest! {
    #[test]
    fn an_extension_is_always_valid_idempotent_and_minimal(
        operators in vec((0..14_u8, 0..120_u8), 0..8),
        program in vec((0..14_u8, 0..120_u8), 0..8),
    ) {
        let base = changed(&[]);
        let (stored, newer) = (after(&base, &operators), after(&base, &program));
        let (extended, _) = stored.extended(&base, &newer);
        prop_assert_eq!(extended.clone().check(), Ok(extended.clone()));
        prop_assert_eq!(extended.check_extension(&stored), Ok(()));
        prop_assert_eq!(extended.extended(&newer, &newer), (extended.clone(), vec![]), "again");
        prop_assert_eq!(base.extended(&base, &newer), (newer, vec![]), "nobody changed it");
        prop_assert_eq!(stored.extended(&base, &base), (stored, vec![]), "nothing is new");
    }
}
