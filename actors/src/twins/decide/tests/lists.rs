//! Imported lists, and their undo.

use kvarter_access::Rights;
use kvarter_conventions::time::{DAY, SECOND_US};

use super::authorization::binding;
use super::moves::{departing, free, relocate};
use super::*;
use crate::message::KeptReason;
use crate::{DEVICE_SETTINGS, DeviceSettings, SettingFormat};

pub(super) fn import_list(id: &str, devices: impl IntoIterator<Item = message::DeviceRegistration>) -> Request {
    let list = Some(message::ListName { id: id.into(), title: "lamps.csv".into() });
    Request::RegisterDevices(message::RegisterDevices {
        devices: devices.into_iter().collect(),
        list,
        ..Default::default()
    })
}

fn undo(id: &str) -> Request {
    Request::UndoImport(message::UndoImport { id: id.into(), ..Default::default() })
}

pub(super) fn undo_part(shard: &mut Shard, id: &str) -> message::ImportsListed {
    let Reply::ImportsListed(listed) = shard.ask(undo(id)) else { panic!("not undone") };
    listed
}

fn reasons(listed: &message::ImportsListed) -> Vec<(&str, KeptReason)> {
    listed.kept.iter().map(|kept| (kept.name.as_str(), kept.reason())).collect()
}

fn lamp(number: u32, minimum: f64) -> message::DeviceRegistration {
    with_properties(&format!("a/lamp-{number}"), "luminaire", &[("minimumLevel", ValueRef::Number(minimum))])
}

fn described(number: u32, value: u32) -> message::DeviceRegistration {
    message::DeviceRegistration {
        title: Some(value.to_string()),
        location: Some(message::Point { latitude_e7: value.cast_signed(), longitude_e7: 10 }),
        labels: [("pole".to_owned(), value.to_string())].into(),
        ..lamp(number, value.into())
    }
    .with_device_settings(all_settings(value))
}

/// Every setting of the table, with values that follow from `value`.
fn all_settings(value: u32) -> DeviceSettings {
    let mut settings = DeviceSettings::default();
    for (setting, factor) in DEVICE_SETTINGS.iter().zip(1..) {
        let given = match setting.format {
            SettingFormat::Seconds { .. } => ValueRef::Integer((value * factor * 60).into()).to_message(),
            SettingFormat::Integer { min, max } => ValueRef::Integer(value.clamp(min, max).into()).to_message(),
            SettingFormat::Hours => ValueRef::Text(&format!("23..{}", value % 20)).to_message(),
        };
        settings.set(setting, Some(given));
    }
    settings
}

fn content(shard: &Shard, number: u32) -> (crate::Description, Vec<message::Value>) {
    let twin = shard.state.device_named(&format!("a/lamp-{number}")).unwrap();
    (twin.description(), twin.desired_values().iter().map(|desired| desired.value.to_message()).collect())
}

#[test]
fn an_undo_restores_each_field_that_nobody_has_changed_since_and_names_the_others() {
    let mut shard = Shard::with_lamps(4);
    shard.ask(register([described(1, 20)]));
    let before = [content(&shard, 0), content(&shard, 1)];
    assert_eq!(before[1].0.settings.iter().count(), DEVICE_SETTINGS.len());
    let wrong = import_list("wrong", (0..4).map(|number| described(number, 3)));
    shard.ask(wrong.clone());
    shard.ask(wrong.clone());
    shard.ask(patch("a/lamp-2", "minimumLevel", ValueRef::Number(40.0), 0));
    shard.ask(retire("a/lamp-3"));
    shard.ask(register([described(3, 3)]));
    let successor = content(&shard, 3);
    shard.restart();

    // The node has to look for a device whose twin is gone, since it may have moved.
    let followed = undo_part(&mut shard, "wrong").to_follow;
    assert_eq!(followed.as_ref().unwrap().moved[0].name, "a/lamp-3");
    let request = message::UndoImport { id: "wrong".into(), followed, ..Default::default() };
    let Reply::ImportsListed(undone) = shard.ask(Request::UndoImport(request)) else { panic!("not undone") };
    assert_eq!([content(&shard, 0), content(&shard, 1)], before);
    assert_eq!(content(&shard, 2), (before[0].0.clone(), vec![ValueRef::Number(40.0).to_message()]));
    assert_eq!(content(&shard, 3), successor);
    assert_eq!(reasons(&undone), [("a/lamp-2", KeptReason::Changed)]);
    assert_eq!(undone.kept[0].fields, ["property:minimumLevel"]);

    shard.ask(register([described(0, 3)]));
    shard.restart();
    assert_eq!(undo_part(&mut shard, "wrong"), message::ImportsListed { reverted: Vec::new(), ..undone });
    assert_eq!(shard.refusal(wrong).reason(), FailureReason::Conflict);
    assert_eq!(shard.refusal(import_list("No id", [lamp(0, 5.0)])).field, "import_id");
}

#[test]
fn overlapping_lists_can_be_undone_in_any_order() {
    for order in [["3", "4", "5"], ["3", "5", "4"], ["4", "3", "5"], ["5", "4", "3"]] {
        let mut shard = Shard::with_lamps(2);
        shard.ask(register([described(1, 20)]));
        let before = [content(&shard, 0), content(&shard, 1)];
        for value in 3..=5_u32 {
            shard.now.0 += SECOND_US;
            shard.ask(import_list(&value.to_string(), [described(0, value), described(1, value)]));
        }
        for id in order {
            undo_part(&mut shard, id);
            shard.restart();
        }
        assert_eq!([content(&shard, 0), content(&shard, 1)], before, "{order:?}");
    }
}

#[test]
fn added_devices_are_retired_in_parts_unless_they_are_in_use() {
    let mut shard = Shard::with_lamps(1);
    let count_before = shard.state.devices(DeviceNumber(0)).count();
    shard.ask(import_list("wrong", (1..=600).map(|number| lamp(number, 3.0))));
    shard.ask(attach(1, &["a/lamp-1"]));
    shard.ask(register([lamp(2, 40.0)]));
    shard.ask(patch("a/lamp-3", "dimmingLevel", ValueRef::Number(0.0), 0));
    assert!(undo_part(&mut shard, "wrong").is_unfinished);
    shard.restart();
    let undone = undo_part(&mut shard, "wrong");
    assert_eq!(reasons(&undone), ["a/lamp-1", "a/lamp-2", "a/lamp-3"].map(|name| (name, KeptReason::InUse)));
    assert_eq!(shard.state.devices(DeviceNumber(0)).count(), count_before + 3);
}

#[test]
fn an_undo_keeps_an_added_device_that_a_remaining_device_refers_to() {
    let mut shard = Shard::new();
    let pump = |name, tank| with_properties(name, "water_pump", &[("tank", ValueRef::Text(tank))]);
    shard.ask(import_list("wrong", [pump("a/p1", "t1"), device("a/t1", "water_tank"), device("a/t2", "water_tank")]));
    shard.ask(register([pump("a/p2", "t2")]));
    assert_eq!(reasons(&undo_part(&mut shard, "wrong")), [("a/t2", KeptReason::InUse)]);
}

#[test]
fn an_undo_keeps_a_chain_of_added_devices_that_a_remaining_device_refers_to() {
    let mut shard = Shard::new();
    let supplied = |name, upstream| with_properties(name, "luminaire", &[("upstream", ValueRef::Text(upstream))]);
    shard.ask(import_list("wrong", [lamp(0, 3.0), supplied("a/lamp-1", "a/lamp-0"), supplied("a/lamp-2", "a/lamp-1")]));
    shard.ask(register([supplied("a/other", "a/lamp-1")]));
    assert_eq!(reasons(&undo_part(&mut shard, "wrong")), ["a/lamp-0", "a/lamp-1"].map(|it| (it, KeptReason::InUse)));
}

#[test]
fn added_devices_stay_if_one_that_has_left_the_district_may_refer_to_them() {
    let mut shard = Shard::new();
    let supplied = with_properties("a/lamp-1", "luminaire", &[("upstream", ValueRef::Text("a/lamp-0"))]);
    shard.ask(import_list("wrong", [lamp(0, 3.0), supplied]));
    relocate(&mut shard, "a/lamp-1", &mut Shard::new(), "b/lamp-1");
    assert_eq!(reasons(&undo_part(&mut shard, "wrong")), ["a/lamp-0", "a/lamp-1"].map(|it| (it, KeptReason::InUse)));
    assert!(shard.state.device_named("a/lamp-0").is_some());
}

#[test]
fn an_added_device_that_has_moved_is_kept_without_asking_its_new_district() {
    let mut shard = Shard::new();
    shard.ask(import_list("wrong", [lamp(0, 3.0)]));
    relocate(&mut shard, "a/lamp-0", &mut Shard::new(), "b/lamp-0");
    let undone = undo_part(&mut shard, "wrong");
    assert_eq!(undone.to_follow, None);
    assert_eq!(reasons(&undone), [("a/lamp-0", KeptReason::InUse)]);
}

/// Renames a device in place, and frees its old name.
fn rename(shard: &mut Shard, from: &str, to: &str) {
    shard.ask(departing(from, to, Vec::new(), false));
    shard.ask(free(from));
}

#[test]
fn an_undo_finds_renamed_devices_and_leaves_later_bearers_of_their_names_alone() {
    let mut shard = Shard::with_lamps(1);
    shard.commit(|decider| decider.assign_ids());
    let before = content(&shard, 0);
    shard.ask(import_list("wrong", [described(0, 3), lamp(1, 3.0), lamp(2, 3.0), lamp(3, 3.0)]));
    for number in 0..4 {
        rename(&mut shard, &format!("a/lamp-{number}"), &format!("a/lamp-1{number}"));
    }
    shard.ask(register([described(0, 3), lamp(1, 3.0)]));
    shard.ask(register([with_properties("a/other", "luminaire", &[("upstream", ValueRef::Text("lamp-12"))])]));
    shard.ask(retire("a/lamp-13"));
    let successor = content(&shard, 0);

    let undone = undo_part(&mut shard, "wrong");
    assert_eq!(reasons(&undone), [("a/lamp-12", KeptReason::InUse), ("a/lamp-3", KeptReason::Gone)]);
    assert_eq!([content(&shard, 10), content(&shard, 0)], [before, successor]);
    assert!(shard.state.device_named("a/lamp-1").is_some() && shard.state.device_named("a/lamp-11").is_none());
}

#[test]
fn a_list_stays_in_scope_when_the_old_twins_of_its_moved_devices_are_forgotten() {
    let mut shard = Shard::new();
    shard.ask(import_list("wrong", [labelled("a/lamp", "luminaire", "owner", "me")]));
    let departure = relocate(&mut shard, "a/lamp", &mut Shard::new(), "b/lamp");
    shard.sweep_after(2 * DAY);
    assert_eq!(shard.state.identity(DeviceNumber(departure.device)), None);
    for (owner, count) in [("you", 0), ("me", 1), ("me", 1)] {
        let bindings = [binding("engineer", Some("luminaire"), Some(owner))];
        let reply = shard.ask_as("", Some(Rights::of(&bindings)), undo("wrong"));
        let Reply::ImportsListed(listed) = reply else { panic!("{reply:?}") };
        assert_eq!(listed.imports.len(), count, "{owner}");
    }
}

#[test]
fn a_list_keeps_no_copy_of_the_content_of_a_record() {
    let mut shard = Shard::new();
    let order = |text| with_properties("a/order", "work_order", &[("description", ValueRef::Text(text))]);
    shard.ask(register([order("Call Mette")]));
    shard.ask(import_list("orders", [order("Visit Mette")]));
    shard.ask(register([order("Done")]));
    assert!(shard.pages().iter().all(|(_, bytes)| !String::from_utf8_lossy(bytes).contains("Mette")));
    assert_eq!(reasons(&undo_part(&mut shard, "orders")), [("a/order", KeptReason::Record)]);
}

#[test]
fn an_undo_sets_no_label_that_its_caller_could_not_set() {
    let mut shard = Shard::new();
    shard.ask(register([labelled("a/lamp", "luminaire", "owner", "you")]));
    shard.ask(import_list("owners", [labelled("a/lamp", "luminaire", "owner", "me")]));
    assert!(shard.error_as(&[binding("engineer", None, Some("me"))], undo("owners")).contains("you lack"));
    assert_eq!(undo_part(&mut shard, "owners").reverted, ["a/lamp"]);
}

#[test]
fn a_full_shard_forgets_its_oldest_list() {
    let mut shard = Shard::with_lamps(1);
    for number in 0..1_001_u32 {
        shard.now = Timestamp(NOW_US + i64::from(number));
        shard.ask(import_list(&number.to_string(), [lamp(0, (10 + number % 2).into())]));
    }
    assert_eq!(["0", "1", "1000"].map(|id| shard.state.imports_of("a", id).len()), [0, 1, 1]);
}

#[test]
fn changes_beyond_the_size_limit_are_counted_and_large_lists_replace_older_ones() {
    let mut shard = Shard::new();
    for round in 0..30 {
        let labels = (0..8).map(|key| (format!("k{key}"), format!("{round:064}")));
        let lamp = |number| message::DeviceRegistration { labels: labels.clone().collect(), ..lamp(number, 3.0) };
        shard.now = Timestamp(NOW_US + round);
        shard.ask(import_list(&(round / 6).to_string(), (0..800).map(lamp)));
    }
    let lists = shard.state.imports_of("a", "");
    assert!(lists.iter().all(|(_, page)| page.import.id != "0" && page.import.list.unwrap().unrecorded > 0));
    assert_eq!(lists.iter().map(|(_, page)| page.bytes()).sum::<usize>().div_ceil(1 << 20), 16);
}
