//! What is listed for a colleague, from prepared answers of a cluster.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_access::Permission;
use kvarter_api::v1::{
    AccessScope, AuditEntry, Caller, Credential, CredentialState, CredentialType, DesiredValue, Device, RoleBinding,
    Rota, RotaSwap, ScopedPermission, Twin,
};
use kvarter_records::kinds::{receiver, work_order};
use kvarter_records::{Change, set};

use super::colleague::{Colleague, known_subject};
use super::holdings::Holdings;
use super::inventory::{Inventory, ItemSort};
use super::{access, end, makers, parse_who, work};

const IDA: &str = "person:1da";

fn credential(id: &str, subject: &str, sort: CredentialType, made_by: &str) -> Credential {
    Credential {
        id: id.to_owned(),
        subject: subject.to_owned(),
        r#type: sort.into(),
        state: CredentialState::Valid.into(),
        made_by: made_by.to_owned(),
        ..Credential::default()
    }
}

fn record(name: &str, (attribute, value): Change) -> Twin {
    let device = Device { name: format!("districts/city/devices/{name}"), ..Device::default() };
    let content = DesiredValue { attribute: attribute.to_owned(), value: Some(value), ..DesiredValue::default() };
    Twin { device: Some(device), desired: vec![content], ..Twin::default() }
}

/// What an admin reads in a town where Ida has logged in with the group `it`.
fn town() -> Holdings {
    let everywhere = |permission: Permission| ScopedPermission {
        permission: permission.name().to_owned(),
        scopes: vec![AccessScope::default()],
    };
    let permissions = Permission::ALL.map(everywhere).to_vec();
    let login = Credential {
        subject_name: "ida@city.example".to_owned(),
        groups: vec!["it".to_owned()],
        ..credential("login", IDA, CredentialType::Session, "")
    };
    let caller = Caller { subject: "client:root".to_owned(), permissions, ..Caller::default() };
    Holdings { caller, credentials: vec![login], ..Holdings::default() }
}

fn colleague(typed: &str, holdings: &Holdings) -> Colleague {
    let subject = parse_who(typed).unwrap();
    let mut colleague = Colleague { title: typed.to_lowercase(), ..Colleague::default() };
    colleague.add(&subject, known_subject(&subject, holdings));
    colleague
}

fn inventory_of_ida(holdings: &Holdings) -> Inventory {
    let ida = colleague("Ida@City.example", holdings);
    let now: Timestamp = "2027-01-10T12:00:00Z".parse().unwrap();
    let mut inventory = Inventory::new(&ida, holdings);
    access::list(&ida, holdings, now, &TimeZone::UTC, &mut inventory);
    work::list(&ida, holdings, "Bo O'Hara", &now.to_zoned_datetime(TimeZone::UTC), &mut inventory);
    inventory
}

fn commands(inventory: &Inventory, sort: ItemSort) -> Vec<&str> {
    inventory.of_sort(sort).into_iter().filter_map(|item| item.command.as_deref()).collect()
}

#[test]
fn a_role_through_a_group_is_left_to_the_identity_provider() {
    let mut holdings = town();
    for (subject, role) in [(IDA, "reader"), ("group:it", "admin"), ("group:crews", "crew")] {
        let granted = RoleBinding { subject: subject.to_owned(), role: role.to_owned(), ..RoleBinding::default() };
        holdings.bindings.push(granted);
    }
    let json = inventory_of_ida(&holdings).to_json();
    assert_eq!(json["roles"][0]["name"], "reader");
    assert_eq!(json["sessions"][0]["name"], "login");
    assert_eq!(json["other_roles"].as_array().unwrap().len(), 1);
    assert!(json["other_roles"][0]["description"].as_str().unwrap().contains("only the identity provider"));
}

#[test]
fn a_misspelt_name_is_refused_and_a_bare_name_never_means_a_program() {
    let mut holdings = town();
    holdings.credentials.push(credential("a", "client:lamps", CredentialType::Token, ""));
    let refusal = |typed| colleague(typed, &holdings).check_names(&holdings).unwrap_err().to_string();
    assert!(refusal("iad@city.example").contains("did you mean `ida@city.example`?"));
    assert!(refusal("lamps").contains("did you mean `client:lamps`?"));
    assert!(refusal("client:Lamps").contains("did you mean `client:lamps`?"));
    assert!(parse_who("group:it").is_err());
}

#[test]
fn nobody_ends_their_own_access_or_the_link_of_their_own_session() {
    let mut holdings = town();
    let ida = colleague("ida@city.example", &holdings);
    end::check_caller(&ida, &holdings).unwrap();
    holdings.credentials.push(credential("bo", "person:b0", CredentialType::Session, IDA));
    let of_bo = credential("carl", "person:ca", CredentialType::Session, "person:b0");
    holdings.credentials.insert(0, Credential { made_with: "bo".to_owned(), ..of_bo });
    holdings.caller.credential = "carl".to_owned();
    assert!(end::check_caller(&ida, &holdings).unwrap_err().to_string().contains("would end too"));
    holdings.caller.subject = IDA.to_owned();
    assert!(end::check_caller(&ida, &holdings).unwrap_err().to_string().contains("your own access"));
    holdings.caller.permissions.clear();
    assert!(end::check_caller(&ida, &holdings).unwrap_err().to_string().contains("needs the role admin"));
}

#[test]
fn the_maker_of_an_older_token_comes_from_the_audit_log_or_is_called_unknown() {
    let at = |seconds| Some(prost_types::Timestamp { seconds, nanos: 0 });
    let mut holdings = town();
    for subject in ["client:../lamps", "client:pumps"] {
        let token = credential(subject, subject, CredentialType::Token, "");
        holdings.credentials.push(Credential { create_time: at(1_000), ..token });
    }
    let entry = |subject: &str, seconds| AuditEntry {
        time: at(seconds),
        subject: subject.to_owned(),
        objects: vec!["client:../lamps".to_owned()],
        ..AuditEntry::default()
    };
    let entries = [entry("client:root", 900), entry(IDA, 1_001), entry("client:root", 1_030)];
    holdings.inferred.extend(makers::infer(&mut holdings.credentials, CredentialType::Token, &entries));
    let inventory = inventory_of_ida(&holdings);
    let rotation = "kvarter client rotate client:../lamps --out ./___lamps/client.toml";
    assert_eq!(commands(&inventory, ItemSort::Token), [rotation]);
    let text = inventory.to_string();
    assert!(text.contains("according to the audit log") && text.contains("the tokens of client:pumps,"), "{text}");
}

#[test]
fn a_rotated_token_is_listed_with_its_end_and_the_command_that_revokes_only_it() {
    let at = |seconds| Some(prost_types::Timestamp { seconds, nanos: 0 });
    let mut holdings = town();
    let old = credential("01d", "client:lamps", CredentialType::Token, IDA);
    holdings.credentials.push(Credential { create_time: at(1_000), end_time: at(1_800_000_000), ..old });
    let rotation = "kvarter client rotate client:lamps --out ./lamps/client.toml";
    assert_eq!(commands(&inventory_of_ida(&holdings), ItemSort::Token), [rotation]);

    let new = credential("2e3", "client:lamps", CredentialType::Token, "client:root");
    holdings.credentials.push(Credential { create_time: at(2_000), ..new });
    let inventory = inventory_of_ida(&holdings);
    assert_eq!(commands(&inventory, ItemSort::Token), ["kvarter client revoke client:lamps --id 01d"]);
    assert!(inventory.to_string().contains("ends 2027-01-15 08:00:00+00:00"), "{inventory}");
}

/// A town where Ida's receiver is called `ida`, and the rota `water` has these receivers.
fn town_with_rota(receivers: &[&str]) -> Holdings {
    let mut holdings = town();
    holdings.receivers.push(record("a", set(receiver::RECEIVER, "ida (ida@city.example)")));
    let receivers = receivers.iter().copied().map(str::to_owned).collect();
    holdings.rotas.push(Rota { name: "water".to_owned(), receivers, ..Rota::default() });
    holdings
}

#[test]
fn a_receiver_is_removed_before_it_leaves_its_rota_and_after_it_has_a_successor() {
    let inventory = inventory_of_ida(&town_with_rota(&["ida", "bo"]));
    let duties = inventory.of_sort(ItemSort::Duty);
    assert!(duties[0].description.contains("alarms: remove it from edge.toml, and reload that; do so before"));
    assert_eq!(duties[1].command.as_deref(), Some("kvarter rota put water bo"));

    let text = inventory_of_ida(&town_with_rota(&["ida"])).to_string();
    assert!(text.contains("first add a successor to the rota water, then remove it"), "{text}");
}

#[test]
fn the_name_of_a_listed_receiver_is_suggested_only_if_it_would_find_more() {
    let mut holdings = town_with_rota(&["ida", "bo"]);
    assert!(!inventory_of_ida(&holdings).to_string().contains("similar name"));
    holdings.work_orders.push(record("leak", set(work_order::ASSIGNED_TO, "ida")));
    assert!(inventory_of_ida(&holdings).to_string().contains("`ida` has a similar name"));
}

#[test]
fn duties_are_found_by_the_address_and_listed_with_quoted_commands() {
    let mut holdings = town();
    for (name, text) in
        [("a", "night (IDA@city.example)"), ("b", "team (ida@city.example)"), ("c", "team (bo@city.example)")]
    {
        holdings.receivers.push(record(name, set(receiver::RECEIVER, text)));
    }
    holdings.work_orders.push(record("leak", set(work_order::ASSIGNED_TO, " Ida@city.example")));
    let swap = |days: &str| RotaSwap { receiver: "night".to_owned(), days: days.to_owned(), hours: String::new() };
    holdings.rotas.push(Rota {
        name: "water".to_owned(),
        receivers: ["night", "Bo Holm", "team"].map(str::to_owned).to_vec(),
        swaps: vec![swap("2027-01-02..2027-01-03"), swap("12-24")],
        ..Rota::default()
    });
    let inventory = inventory_of_ida(&holdings);
    let expected = [
        "kvarter rota swap water 12-24 '--to=Bo Holm'",
        "kvarter rota put water 'Bo Holm' team",
        r"kvarter twin set city/leak 'assignedTo=Bo O'\''Hara'",
    ];
    assert_eq!(commands(&inventory, ItemSort::Duty), expected);
    assert!(inventory.to_string().contains("the receiver team, which still gets alarms: remove their address"));
}

#[test]
fn a_rota_is_found_by_the_personal_address_also_after_its_receiver_was_removed() {
    let mut holdings = town();
    let receivers = vec!["night".to_owned(), "bo".to_owned()];
    holdings.rotas.push(Rota { name: "water".to_owned(), receivers, ..Rota::default() });
    holdings.receivers.push(record("a", set(receiver::RECEIVER, "night")));
    let text = inventory_of_ida(&holdings).to_string();
    assert!(text.contains("no mail address is known for the receivers night:"), "{text}");

    let address = set(receiver::ADDRESS, "Ida@city.example");
    for (change, duty_count) in [(address, 2), (set(receiver::STATUS, receiver::Status::Removed), 1)] {
        holdings.receivers[0].desired.extend(record("a", change).desired);
        let inventory = inventory_of_ida(&holdings);
        assert_eq!(commands(&inventory, ItemSort::Duty), ["kvarter rota put water bo"]);
        assert_eq!(inventory.of_sort(ItemSort::Duty).len(), duty_count);
    }
}
