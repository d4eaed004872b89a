//! Finds the roles that parts and other programs have, and do not need. Pure.

use kvarter_access::Role;
use kvarter_api::v1::RoleBinding;
use kvarter_edge::credential::part_of;
use kvarter_edge::plan::Right;
use kvarter_records::kinds::part;
use kvarter_records::parts;

use super::Finding;
use super::Level::{Critical, Warning};
use super::checks::Checked;
use super::facts::Facts;

/// A client with one of these is a program that runs for long.
const PROGRAM_ROLES: [&str; 7] = ["backup", "gateway", "notifier", "ocpp", Role::PART, Role::PORTAL, "service"];
/// Each is needed by some sort of part.
const PART_ROLES: [&str; 6] = ["backup", "gateway", "notifier", "ocpp", Role::PORTAL, "reader"];

pub(super) fn check(facts: &Facts) -> Checked<'_> {
    let bindings = facts.bindings.as_ref()?;
    let mut findings = Vec::new();
    findings.extend(facts.plan.as_ref().err().cloned());
    for binding in bindings.iter().filter(|binding| binding.subject.starts_with("client:")) {
        let parts = parts_of(&binding.subject, facts);
        let is_needless = if parts.is_empty() {
            let mut own = bindings.iter().filter(|other| other.subject == binding.subject);
            binding.role == Role::ADMIN && own.any(|other| PROGRAM_ROLES.contains(&other.role.as_str()))
        } else {
            !is_needed(&Right::of(binding), &parts, facts)
        };
        if is_needless {
            findings.push(finding(binding, &parts));
        }
    }
    Ok(findings)
}

/// The parts that call as `subject`. That of a part with a `profile` is known from its renewals: only its processes write
/// `instances`, whereas enrolment also sets `renewedAt`.
fn parts_of<'a>(subject: &'a str, facts: &'a Facts) -> Vec<&'a str> {
    if let Some(part) = part_of(subject) {
        return vec![part];
    }
    let records = facts.parts.as_deref().unwrap_or_default();
    records.iter().filter(|record| record.holder(part::INSTANCES) == subject).map(|record| record.part_name()).collect()
}

/// Without a file that says how these parts run, whether a part of any sort could need it.
fn is_needed(right: &Right, names: &[&str], facts: &Facts) -> bool {
    if let Some(in_file) = facts.parts_in_file()
        && names.iter().all(|name| facts.difference(name).is_none())
    {
        let meant = in_file.iter().filter(|part| names.contains(&part.name.as_str()));
        return meant.flat_map(|part| &part.rights).any(|needed| needed.includes(right));
    }
    if right.role == Role::PART {
        return right.scope.labels.get(parts::LABEL).is_some_and(|label| names.contains(&label.as_str()));
    }
    PART_ROLES.contains(&right.role.as_str())
}

fn finding(binding: &RoleBinding, parts: &[&str]) -> Finding {
    let RoleBinding { subject, role, .. } = binding;
    let is_derived = part_of(subject).is_some();
    let remedy = if binding.configured {
        format!("remove `{role}={subject}` from the nodes' setting `access.grants`")
    } else if is_derived {
        "kvarter edge enrol --prune".to_owned()
    } else {
        format!(
            "if people use this client too, give the program its own; otherwise: kvarter role revoke {role} {subject}"
        )
    };
    let user = if parts.is_empty() { "a program".to_owned() } else { format!("the part `{}`", parts.join("`, `")) };
    let level = if *role == Role::ADMIN && !parts.is_empty() { Critical } else { Warning };
    level.of(format!("{user} calls as {subject}, and does not need the role {}\n  {remedy}", Right::of(binding)))
}
