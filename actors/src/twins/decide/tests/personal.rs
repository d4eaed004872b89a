//! Personal attributes: who sees and sets them, when their values end, and their erasure.

use kvarter_access::Binding;
use kvarter_conventions::time::{DAY, to_micros};

use super::lists::{import_list, undo_part};
use super::*;

const ORDER: &str = "a/order";
const ANNA: &str = "Anna Ørsted";

fn rights(role: &str) -> Rights {
    Rights::of(&[Binding { role: role.to_owned(), ..Binding::default() }])
}

/// A work order that is assigned to Anna.
fn annas(name: &str) -> message::DeviceRegistration {
    with_properties(name, "work_order", &[("assignedTo", ValueRef::Text(ANNA))])
}

fn assigning(twin: &str, priority: Priority, name: &str) -> message::PatchDesired {
    desiring(twin, "assignedTo", ValueRef::Text(name), priority)
}

fn ask_as(shard: &mut Shard, role: &str, request: Request) -> Reply {
    shard.ask_as("", Some(rights(role)), request)
}

pub(super) fn list(shard: &Shard, role: &str, filter: message::TwinFilter) -> Vec<message::Twin> {
    filtered(&Reader { rights: &rights(role), ..shard.reader() }, filter)
}

pub(super) fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

pub(super) fn has(shard: &Shard, text: &str) -> bool {
    shard.pages().iter().any(|(_, page)| contains(page, text))
}

pub(super) fn sweep_after(shard: &mut Shard, time: Duration) {
    shard.now.0 += to_micros(time);
    shard.commit(|decider| {
        decider.limit_personal(100);
        decider.sweep(100)
    });
}

fn erase(shard: &mut Shard, text: &str, dry_run: bool) -> (usize, u64) {
    let erased = erasing(shard, message::EraseValues { dry_run, ..erasure_of(text) });
    (erased.values.len(), erased.remaining)
}

pub(super) fn erasure_of(text: &str) -> message::EraseValues {
    message::EraseValues { text: text.to_owned(), ..Default::default() }
}

pub(super) fn erasing(shard: &mut Shard, request: message::EraseValues) -> message::ValuesErased {
    let reply = shard.ask(Request::EraseValues(request));
    let Reply::ValuesErased(erased) = reply else { panic!("{reply:?}") };
    erased
}

#[test]
fn without_the_permission_a_personal_value_is_absent_and_no_filter_finds_it() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    let shown = |role| list(&shard, role, message::TwinFilter::default())[0].desired.len();
    assert_eq!(["reader", "engineer", "crew"].map(shown), [0, 0, 1]);
    let compared = |comparison, text| {
        let value = Some(ValueRef::Text(text).to_message());
        let condition = message::AttributeCondition { attribute: "assignedTo".to_owned(), comparison, value };
        message::TwinFilter { r#where: vec![condition], ..Default::default() }
    };
    let held = message::TwinFilter { held: Some(message::HoldFilter::default()), ..Default::default() };
    for filter in [compared(1, ANNA), compared(2, "Bo"), held] {
        assert_eq!(["reader", "crew"].map(|role| list(&shard, role, filter.clone()).len()), [0, 1], "{filter:?}");
    }
    assert_eq!(list(&shard, "reader", message::TwinFilter { search: "anna".to_owned(), ..Default::default() }), []);
}

#[test]
fn a_writer_without_the_permission_learns_nothing_and_a_gateway_cannot_attach() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    let lower = Request::PatchDesired(assigning(ORDER, Priority::Default, "Bo"));
    let guess = register([annas(ORDER)]);
    for request in [lower.clone(), guess] {
        let reply = format!("{:?}", ask_as(&mut shard, "engineer", request));
        assert!(reply.contains("lack the permission `read-personal`") && !reply.contains(ANNA), "{reply}");
    }
    assert!(format!("{:?}", ask_as(&mut shard, "crew", lower)).contains(ANNA), "it is outranked");
    shard.ask(open(1, "gateway", 1));
    assert!(format!("{:?}", shard.ask(attach(1, &[ORDER]))).contains("cannot have a gateway"));
}

#[test]
fn the_advice_of_a_service_has_no_personal_value() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    let patches = [ORDER, "a/unknown"].map(|twin| assigning(twin, Priority::Service, ANNA)).to_vec();
    let (name, kind) = ("a/maintenance".to_owned(), "maintenance".to_owned());
    let step = message::StepService { name, kind, wishes: patches, observed_us: NOW_US, ..Default::default() };
    shard.ask(Request::StepService(step.into()));
    assert!(has(&shard, "order assignedTo=(personal)"));
    assert!(!contains(&shard.facts.encode_to_vec(), ANNA));
}

#[test]
fn a_personal_value_ends_after_its_lifetime() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    sweep_after(&mut shard, 89 * DAY);
    assert!(has(&shard, ANNA) && shard.facts.facts.is_empty());
    sweep_after(&mut shard, DAY);
    assert!(!has(&shard, ANNA) && !contains(&shard.facts.encode_to_vec(), ANNA));
}

#[test]
fn setting_the_same_personal_value_again_changes_nothing() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    sweep_after(&mut shard, DAY);
    let twins = |shard: &Shard| list(shard, "crew", message::TwinFilter::default());
    let before = twins(&shard);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    shard.ask(register([annas(ORDER)]));
    assert_eq!(twins(&shard), before);
}

#[test]
fn a_personal_value_without_an_end_replaces_a_hold_of_the_same_value() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    let hold = message::PatchDesired { for_ms: 60_000, ..assigning(ORDER, Priority::Operator, ANNA) };
    shard.ask(Request::PatchDesired(hold));
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    sweep_after(&mut shard, DAY);
    assert!(has(&shard, ANNA));
}

#[test]
fn a_value_set_before_its_attribute_became_personal_gets_the_lifetime_too() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    let mut unmarked = Kind::clone(shard.catalog.kind("work_order").unwrap());
    unmarked.attributes.iter_mut().for_each(|attribute| attribute.personal_days = 0);
    shard.catalog = [unmarked].into_iter().collect();
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    sweep_after(&mut shard, 200 * DAY);
    shard.catalog = Catalog::built_in();
    assert!(has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));
    sweep_after(&mut shard, Duration::ZERO);
    assert!(has(&shard, ANNA) && !has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));
    sweep_after(&mut shard, 90 * DAY);
    assert!(!has(&shard, ANNA));
}

#[test]
fn a_registration_removes_a_personal_value() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    let properties = [("assignedTo".to_owned(), message::Value::default())].into();
    shard.ask(register([message::DeviceRegistration { properties, ..device(ORDER, "work_order") }]));
    assert!(!has(&shard, ANNA));
}

#[test]
fn an_erasure_ends_the_text_at_every_priority_and_does_not_write_it() {
    let mut shard = Shard::with("work_order", &[ORDER]);
    shard.ask(register([device("b/order", "work_order")]));
    shard.patch(assigning(ORDER, Priority::Emergency, "Anna Ørstedsen"));
    shard.patch(assigning(ORDER, Priority::Operator, ANNA));
    shard.patch(assigning(ORDER, Priority::Default, ANNA));
    shard.patch(assigning("b/order", Priority::Service, "anna ørsted "));
    let request = Request::EraseValues(message::EraseValues { dry_run: true, ..erasure_of(ANNA) });
    assert!(matches!(ask_as(&mut shard, "operator", request), Reply::Failure(_)));
    assert_eq!(erase(&mut shard, "ANNA ØRSTED", true), (3, 0));
    assert_eq!(erase(&mut shard, "ANNA ØRSTED", false), (3, 0));
    assert!(!format!("{:?}", shard.facts).to_lowercase().contains("anna"));
    assert_eq!(erase(&mut shard, ANNA, false), (0, 0));
    assert_eq!(list(&shard, "crew", message::TwinFilter::default())[0].desired.len(), 1, "another name stays");
}

#[test]
fn an_erasure_of_many_values_reports_how_many_remain() {
    let mut shard = Shard::new();
    let order = |number| annas(&format!("a/order-{number}"));
    shard.ask_together([register((0..600).map(order)), register((600..1_002).map(order))]);
    assert_eq!([erase(&mut shard, ANNA, false), erase(&mut shard, ANNA, false)], [(1_000, 2), (2, 0)]);
    assert!(!has(&shard, ANNA));
}

const ADDRESS: &str = "anna@example.org";
const HER_TEXT: &str = "The lamp at my bedroom flickers";

/// A record in the district `city`. `author` is the value of its author label, or empty for no label.
pub(super) fn record(name: &str, kind: &str, author: &str, texts: &[(&str, &str)]) -> message::DeviceRegistration {
    let properties = texts.iter().map(|(name, text)| ((*name).to_owned(), ValueRef::Text(text).to_message())).collect();
    let mut record = message::DeviceRegistration { properties, ..device(&format!("city/{name}"), kind) };
    if !author.is_empty() {
        record.labels.insert(kvarter_conventions::AUTHOR_LABEL.to_owned(), author.to_owned());
    }
    record
}

/// A shard in which Anna has written the report `hers` and two ideas. She only follows the report `his`, which names
/// her.
fn with_citizens() -> Shard {
    let mut shard = Shard::new();
    let follower =
        |name, report, author| record(name, "report_follower", author, &[("report", report), ("email", ADDRESS)]);
    let comment =
        |name, author| record(name, "report_comment", author, &[("report", "hers"), ("description", "Again")]);
    let idea = |name, status| record(name, "idea", "", &[("status", status), ("title", "Ramp"), ("contact", ADDRESS)]);
    shard.ask(register([
        record("order", "work_order", "", &[("description", &format!("Repair it: {HER_TEXT}"))]),
        record("hers", "report", "", &[("description", HER_TEXT), ("photos", "f00d"), ("workOrder", "order")]),
        record("his", "report", "", &[("description", "Ask Anna Ørsted, or jo.anna@example.org."), ("photos", "beef")]),
        follower("writes", "hers", "true"),
        follower("follows", "his", "false"),
        comment("own", "true"),
        comment("foreign", "false"),
        comment("released", ""),
        idea("new", "support"),
        idea("chosen", "done"),
    ]));
    shard
}

pub(super) fn named(values: &[message::ErasedValue]) -> String {
    let mut named: Vec<_> = values.iter().map(|it| format!("{}.{}", &it.name["city/".len()..], it.attribute)).collect();
    named.sort();
    named.join(" ")
}

const HERS: &str = "chosen.contact follows.email hers.description hers.photos new.contact new.title order.description \
    own.description writes.email";

#[test]
fn an_address_leads_to_what_its_owner_wrote_and_not_to_what_she_follows() {
    let mut shard = with_citizens();
    let erased = erasing(&mut shard, erasure_of(ADDRESS));
    assert_eq!(named(&erased.values), HERS);
    assert_eq!(named(&erased.mentions), "chosen.title released.description");
    assert!(!has(&shard, HER_TEXT) && !has(&shard, "f00d") && has(&shard, "beef"));
}

#[test]
fn a_follower_of_an_earlier_release_is_the_author_only_if_it_came_with_the_report() {
    for (delay, is_kept) in [(Duration::from_secs(1), false), (Duration::from_secs(60), true)] {
        let mut shard = Shard::new();
        shard.ask(register([record("hers", "report", "", &[("description", HER_TEXT)])]));
        sweep_after(&mut shard, delay);
        shard.ask(register([record("follows", "report_follower", "", &[("report", "hers"), ("email", ADDRESS)])]));
        erase(&mut shard, ADDRESS, false);
        assert_eq!(has(&shard, HER_TEXT), is_kept, "{delay:?}");
    }
}

#[test]
fn a_name_within_a_text_is_listed_and_erased_only_on_request() {
    let mut shard = with_citizens();
    assert_eq!(erasing(&mut shard, erasure_of("Anna Ørs")).mention_count, 0);
    let listed = erasing(&mut shard, erasure_of(ANNA));
    assert_eq!([named(&listed.values), named(&listed.mentions)], ["", "his.description"]);
    let erased = erasing(&mut shard, message::EraseValues { with_mentions: true, ..erasure_of(ANNA) });
    assert_eq!([named(&erased.values), named(&erased.mentions)], ["his.description his.photos", ""]);
}

#[test]
fn a_repeated_erasure_needs_no_text_and_spares_what_was_set_later() {
    let mut shard = with_citizens();
    let time_us = shard.now.0 + 1;
    let by_digest = message::PastErasure::of_text(" Anna@Example.org", 7, time_us);
    assert!(!contains(&by_digest.encode_to_vec(), "example"));
    let attributes = vec!["description".to_owned()];
    let by_name = |record: &str| message::PastErasure {
        time_us,
        record: record.to_owned(),
        attributes: attributes.clone(),
        ..Default::default()
    };
    sweep_after(&mut shard, DAY);
    shard.ask(Request::PatchDesired(assigning("city/order", Priority::Operator, ADDRESS)));
    shard.ask(register([record("later", "report", "", &[("description", ADDRESS)])]));
    let mut repeat = |past| named(&erasing(&mut shard, message::EraseValues { past, ..Default::default() }).values);
    assert_eq!(repeat(vec![by_digest]), HERS);
    assert_eq!(repeat(["city/his", "city/later", "city/gone"].map(by_name).to_vec()), "his.description");
}

#[test]
fn a_patch_that_clears_text_from_a_citizen_reports_it_as_erased() {
    let mut shard = with_citizens();
    let mut clear = |name: &str, attributes: &[&str]| {
        let clear = attributes.iter().map(|attribute| (*attribute).to_owned()).collect();
        let priority = Priority::Operator.to_message();
        let patch = message::PatchDesired { name: name.to_owned(), clear, priority, ..Default::default() };
        shard.patch(patch).erased.join(" ")
    };
    assert_eq!(clear("city/new", &["contact", "title", "cost"]), "contact title");
    assert_eq!(clear("city/new", &["contact"]), "", "nothing was left");
    assert_eq!(clear("city/order", &["description"]), "");
}

/// A shard in which `a/old` was retired, and `a/new` is registered. Both have a label that contains Anna's name.
fn with_annas_meters() -> Shard {
    let mut shard = Shard::with_lamps(1).with_ids();
    let labels = [("owner", format!("c/o {ANNA}")), ("street", "Algade".to_owned())];
    let labels = labels.map(|(key, value)| (key.to_owned(), value));
    let meter = |name| message::DeviceRegistration { labels: labels.clone().into(), ..device(name, "water_meter") };
    shard.ask(register([meter("a/old"), meter("a/new")]));
    shard.ask(Request::RetireDevice(message::RetireDevice { name: "a/old".to_owned(), with_holds: false }));
    shard
}

fn retired_labels(shard: &Shard) -> Vec<&String> {
    shard.state.retired_lives().flat_map(|life| life.labels.keys()).collect()
}

#[test]
fn an_erasure_removes_the_labels_of_retired_devices_that_contain_the_text() {
    let mut shard = with_annas_meters();
    assert_eq!(erase(&mut shard, "Ann", false), (0, 0));
    assert_eq!(erase(&mut shard, ANNA, true), (1, 0));
    assert_eq!(retired_labels(&shard), ["owner", "street"]);

    assert_eq!(erase(&mut shard, &ANNA.to_uppercase(), false), (1, 0));
    shard.restart();
    assert_eq!(retired_labels(&shard), ["street"]);
    assert!(shard.state.device_named("a/new").unwrap().labels().contains_key("owner"));

    shard.ask(Request::RetireDevice(message::RetireDevice { name: "a/new".to_owned(), with_holds: false }));
    assert_eq!(erase(&mut shard, ANNA, false), (1, 0));
    sweep_after(&mut shard, 30 * DAY);
    assert!(!has(&shard, ANNA));
}

#[test]
fn an_erasure_removes_the_hash_of_a_replaced_label() {
    for is_retired in [false, true] {
        let mut shard = with_annas_meters();
        erase(&mut shard, ANNA, false);
        let labels = [("owner".to_owned(), "the next tenant".to_owned())].into();
        shard.ask(register([message::DeviceRegistration { labels, ..device("a/new", "water_meter") }]));
        if is_retired {
            shard.ask(Request::RetireDevice(message::RetireDevice { name: "a/new".to_owned(), with_holds: false }));
        }
        assert_eq!(erase(&mut shard, "Anna Algade", false), (0, 0), "no single label had both words");
        assert_eq!(erase(&mut shard, &ANNA.to_lowercase(), false), (1, 0));
        assert_eq!(erase(&mut shard, ANNA, true), (0, 0));
    }
}

#[test]
fn an_erasure_removes_the_labels_that_a_device_had_when_it_was_renamed() {
    let mut shard = with_annas_meters();
    shard.rename("a/new", "a/newer");
    shard.ask(Request::RetireDevice(message::RetireDevice { name: "a/newer".to_owned(), with_holds: false }));
    assert_eq!(erase(&mut shard, ANNA, false), (3, 0));
    sweep_after(&mut shard, 30 * DAY);
    assert!(!has(&shard, ANNA));
}

#[test]
fn the_erasure_of_a_label_is_repeated_after_a_restore_but_spares_later_devices() {
    let value = erasing(&mut with_annas_meters(), erasure_of(ANNA)).values.remove(0);
    assert!(value.is_followed);
    let mut restored = with_annas_meters();
    let past = message::PastErasure { record: value.name, attributes: vec![value.attribute], ..Default::default() };
    for (time_us, left) in [(restored.now.0 - 1, 2), (restored.now.0, 1)] {
        let past = vec![message::PastErasure { time_us, ..past.clone() }];
        erasing(&mut restored, message::EraseValues { past, ..Default::default() });
        assert_eq!(retired_labels(&restored).len(), left);
    }
}

#[test]
fn a_dry_run_gives_the_texts_of_what_an_erasure_removes_only_on_request() {
    let mut shard = with_citizens();
    let request = message::EraseValues { dry_run: true, with_texts: true, ..erasure_of(ADDRESS) };
    let found = erasing(&mut shard, request);
    assert_eq!(named(&found.values), HERS);
    let text = found.values.iter().find(|it| it.kind == "report" && it.attribute == "description").unwrap();
    assert_eq!((text.text.as_str(), text.is_in_history), (HER_TEXT, false));
    assert!(text.until_us > shard.now.0 && shard.facts.facts.is_empty());

    let erased = erasing(&mut shard, erasure_of(ADDRESS));
    assert!(erased.values.iter().chain(&erased.mentions).all(|value| value.text.is_empty()));
}

/// A shard in which staff have named Anna in several places.
fn with_notes() -> Shard {
    let mut shard = Shard::new();
    let note = format!("Ask {ANNA} first");
    shard.ask(register([
        message::DeviceRegistration { title: Some(note.clone()), ..labelled("city/pump", "pump", "owner", ANNA) },
        record("alarm-1", "alarm", "", &[("note", note.as_str())]),
        record("answered", "report", "", &[("answer", note.as_str()), ("description", HER_TEXT)]),
        record("card", "charging_token", "", &[("issuedTo", ANNA), ("token", "04A1")]),
    ]));
    let repair = message::TakeOutOfService { note, ..super::availability::taking_out("city/pump") };
    shard.ask(Request::TakeOutOfService(repair));
    shard
}

fn repair_note(shard: &Shard) -> &str {
    &shard.state.device_named("city/pump").unwrap().out_of_service().unwrap().note
}

#[test]
fn a_name_is_found_in_every_text_and_free_texts_are_erased_on_request() {
    let mut shard = with_notes();
    let found = erasing(&mut shard, message::EraseValues { dry_run: true, ..erasure_of(ANNA) });
    assert_eq!(named(&found.values), "card.issuedTo");
    assert_eq!(
        named(&found.mentions),
        "alarm-1.note answered.answer card.token pump.label:owner pump.repair:note pump.twin:title"
    );

    let erased = erasing(&mut shard, message::EraseValues { with_mentions: true, ..erasure_of(ANNA) });
    assert_eq!(
        named(&erased.values),
        "alarm-1.note answered.answer card.issuedTo pump.label:owner pump.repair:note pump.twin:title"
    );
    assert_eq!(named(&erased.mentions), "card.token");
    shard.restart();
    assert_eq!(repair_note(&shard), "…", "the pump is still out of service");
    assert!(has(&shard, HER_TEXT), "the citizen has not named her");
}

#[test]
fn the_erasure_of_a_repairs_note_is_repeated_after_a_restore_but_spares_a_later_note() {
    let mut restored = with_notes();
    let attributes = vec!["repair:note".to_owned()];
    let past = message::PastErasure { record: "city/pump".to_owned(), attributes, ..Default::default() };
    for (time_us, is_kept) in [(restored.now.0 - 1, true), (restored.now.0, false)] {
        let past = vec![message::PastErasure { time_us, ..past.clone() }];
        erasing(&mut restored, message::EraseValues { past, ..Default::default() });
        assert_eq!(repair_note(&restored).contains(ANNA), is_kept);
    }
}

/// A shard in which lists have given `a/anna` to Anna, and her former meter `a/bo` to Bo.
fn with_listed_customers() -> Shard {
    let meter = |name: &str, customer: &str| message::DeviceRegistration {
        title: Some(customer.to_owned()),
        ..labelled(name, "water_meter", "kunde", customer)
    };
    let mut shard = Shard::with_lamps(1).with_ids();
    shard.ask(register([meter("a/anna", "Carl"), meter("a/bo", ANNA)]));
    shard.ask(import_list("moves", [meter("a/anna", ANNA), meter("a/bo", "Bo")]));
    shard
}

fn customer<'a>(shard: &'a Shard, meter: &str) -> [Option<&'a str>; 2] {
    let twin = shard.state.device_named(meter).unwrap();
    [twin.title(), twin.labels().get("kunde").map(String::as_str)]
}

#[test]
fn an_erasure_of_mentions_removes_titles_and_labels_and_no_undo_brings_them_back() {
    let mut shard = with_listed_customers();
    assert_eq!(erasing(&mut shard, erasure_of(ANNA)).mentions.len(), 6);
    erasing(&mut shard, message::EraseValues { with_mentions: true, ..erasure_of(ANNA) });
    assert!(!format!("{:?}", shard.facts).contains(ANNA));
    shard.restart();
    assert!(!has(&shard, ANNA));
    assert_eq!([customer(&shard, "a/anna"), customer(&shard, "a/bo")], [[None; 2], [Some("Bo"); 2]]);
    assert!(undo_part(&mut shard, "moves").kept.is_empty());
    assert_eq!([customer(&shard, "a/anna"), customer(&shard, "a/bo")], [[Some("Carl"); 2], [None; 2]]);
}

/// Erases Anna's mentions in one shard from `build`, and repeats that in another one, which it returns.
fn restored_after_erasure(build: fn() -> Shard) -> Shard {
    let erased = erasing(&mut build(), message::EraseValues { with_mentions: true, ..erasure_of(ANNA) });
    let mut restored = build();
    let time_us = restored.now.0;
    let past = |value: message::ErasedValue| message::PastErasure {
        time_us,
        record: value.name,
        attributes: vec![value.attribute],
        ..Default::default()
    };
    let past = erased.values.into_iter().map(past).collect();
    erasing(&mut restored, message::EraseValues { past, ..Default::default() });
    restored
}

#[test]
fn the_erasure_of_titles_and_labels_is_repeated_after_a_restore_but_spares_the_next_customer() {
    let restored = restored_after_erasure(with_listed_customers);
    assert!(!has(&restored, ANNA) && has(&restored, "Carl"));

    let restored = restored_after_erasure(|| {
        let mut shard = with_annas_meters();
        shard.ask(register([labelled("a/old", "water_meter", "owner", "Bo")]));
        shard
    });
    assert_eq!(restored.state.device_named("a/old").unwrap().labels()["owner"], "Bo");
}

#[test]
fn an_erasure_only_reports_a_label_that_connectors_read() {
    let mut shard = Shard::new();
    shard.ask(register([labelled("city/pump", "pump", "tag", ANNA)]));
    let erased = erasing(&mut shard, message::EraseValues { with_mentions: true, ..erasure_of(ANNA) });
    assert_eq!((erased.values.len(), named(&erased.mentions).as_str()), (0, "pump.label:tag"));
}
