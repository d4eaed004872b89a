//! The check `rights` finds roles that a part does not need, and its remedies leave the part those that it does.

use kvarter_api::v1::{Device, FormerName};

use super::*;

#[test]
fn excess_roles_and_scopes_wider_than_the_edge_file_are_found() {
    let with = |added: RoleBinding| faults(|facts| facts.bindings.as_mut().unwrap().push(added));
    assert_eq!(with(binding("admin", "edge-bins", "")), ["critical rights"]);
    assert_eq!(with(binding("operator", "edge-bins", "")), ["warning rights"]);
    assert_eq!(with(binding("part", "edge-bins", "")), ["warning rights"]);
    assert_eq!(with(binding("backup", "anna", "")), ["warning rights"]);
    assert_eq!(with(binding("operator", "anna", "")), [""; 0]);
    assert_eq!(faults(|facts| facts.plan = Ok(Some(file_with_bins(false)))), ["warning rights"]);
}

fn gateway_in(district: &str, client: &str) -> RoleBinding {
    let scope = AccessScope { districts: vec![format!("districts/{district}")], ..AccessScope::default() };
    RoleBinding { scope: Some(scope), ..binding("gateway", client, "") }
}

/// Gives the connector `bins` the district `north` in the file, and these role `bindings` in the cluster.
fn bins_in_north(facts: &mut Facts, bindings: Vec<RoleBinding>) {
    let mut file = file_with_bins(false);
    file[0].rights = vec![Right::of(&gateway_in("north", ""))];
    facts.plan = Ok(Some(file));
    facts.bindings = Ok(bindings);
}

fn bin_that_moved_to_quay() -> ServedDevices {
    let name = "districts/quay/devices/bin".to_owned();
    let device = Some(Device { name, kind: "waste_container".to_owned(), ..Device::default() });
    let former = FormerName { name: "districts/north/devices/bin".to_owned(), ..FormerName::default() };
    served([Twin { device, former_names: vec![former], ..Twin::default() }])
}

#[test]
fn a_role_in_another_district_is_needless_only_if_no_unbound_device_has_moved_there() {
    let with = |devices| {
        faults(|facts| {
            bins_in_north(facts, vec![gateway_in("north", "edge-bins"), gateway_in("quay", "edge-bins")]);
            facts.served = devices;
        })
    };
    assert_eq!(with(Ok(ServedDevices::default())), ["warning rights"]);
    assert_eq!(with(Ok(bin_that_moved_to_quay())), [""; 0]);
    assert_eq!(with(Err(Level::Unknown.of("forbidden"))), ["unknown rights", "unknown bindings"]);
}

#[test]
fn the_remedy_for_an_admin_first_grants_the_role_that_its_moved_devices_need() {
    let found = diagnosis(|facts| {
        bins_in_north(facts, vec![binding("admin", "edge-bins", "")]);
        facts.served = Ok(bin_that_moved_to_quay());
    });
    let remedy = "kvarter role grant gateway client:edge-bins --district quay --kind waste_container
  kvarter edge enrol --prune";
    assert!(found.0[0].1.text.ends_with(remedy), "{}", found.text());
}

#[test]
fn the_remedy_for_a_part_with_a_profile_leaves_it_the_roles_of_the_file() {
    let remedy = |bindings: Vec<RoleBinding>| {
        let mut twin = Twin::clone(&sample("bins", NOW, vec![set(part::INSTANCES, "[]")]));
        twin.desired.iter_mut().for_each(|value| "client:anna".clone_into(&mut value.holder));
        let found = diagnosis(|facts| {
            bins_in_north(facts, bindings);
            facts.parts = Ok(vec![kvarter_records::Record::owning(twin)]);
        });
        found.0.into_iter().find(|(check, _)| *check == "rights").unwrap().1.text
    };
    let of_district = remedy(vec![gateway_in("north", "anna"), gateway_in("quay", "anna")]);
    assert!(of_district.ends_with("kvarter role revoke gateway client:anna --district quay"), "{of_district}");
    let of_city = remedy(vec![gateway_in("north", "anna"), binding("gateway", "anna", "")]);
    assert!(of_city.ends_with("kvarter role revoke gateway client:anna --whole-city"), "{of_city}");
    let with_two_wide_roles = remedy(vec![binding("admin", "anna", ""), binding("gateway", "anna", "")]);
    assert!(with_two_wide_roles.contains("grant gateway client:anna --district north\n"), "{with_two_wide_roles}");
}

#[test]
fn a_part_with_the_profile_of_an_admin_is_found_by_its_renewals_and_not_by_its_enrolment() {
    let written_by_admin = |values: Vec<kvarter_records::Change>| {
        let mut twin = Twin::clone(&sample("bins", NOW, values));
        twin.desired.iter_mut().for_each(|value| "client:anna".clone_into(&mut value.holder));
        faults(|facts| facts.parts = Ok(vec![kvarter_records::Record::owning(twin)]))
    };
    assert_eq!(written_by_admin(vec![set(part::INSTANCES, "[]")]), ["critical rights"]);
    assert_eq!(written_by_admin(vec![set(part::STATUS, part::Status::Waiting)]), ["critical parts"]);
}
