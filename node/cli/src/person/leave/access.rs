//! Lists a colleague's roles, sessions and links, and the tokens that they made for programs.

use std::collections::BTreeSet;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Credential, CredentialState, CredentialType};
use kvarter_kit::time;
use kvarter_records::link::{Assignment, Link};

use super::colleague::Colleague;
use super::holdings::Holdings;
use super::inventory::{Inventory, ItemSort};
use super::makers;
use crate::client::type_name;
use crate::role::binding;

const AT_THE_PROVIDER: &str = "if this person logs in at an identity provider, disable the account there: Kvarter \
    cannot do that, and a new login would get the roles of the person's groups";
/// `kvarter edge enrol` manages all clients whose subjects begin with this.
const EDGE_PREFIX: &str = "client:edge-";

pub(super) fn list(
    colleague: &Colleague,
    holdings: &Holdings,
    now: Timestamp,
    zone: &TimeZone,
    inventory: &mut Inventory,
) {
    roles(colleague, holdings, zone, inventory);
    for own in valid(holdings).filter(|credential| colleague.subjects.contains(&credential.subject)) {
        let description = format!("the {} {}, {}", type_name(own), own.id, last_use(own, zone));
        inventory.add(ItemSort::Session, &own.id, description);
    }
    for session in linked_sessions(colleague, holdings) {
        let person = if session.subject_name.is_empty() { &session.subject } else { &session.subject_name };
        let description = format!(
            "the personal link of {person} and its session{}; to make a new link:",
            evidence(session, holdings)
        );
        let arguments = ["page", "open", "--for", &session.subject, "--valid", "3d"];
        inventory.add_with_command(ItemSort::Link, &session.id, description, &arguments);
    }
    for link in portal_links(colleague, holdings, now) {
        portal_link(link, colleague, now, inventory);
    }
    tokens(colleague, holdings, zone, inventory);
    let without_author = holdings.links.iter().filter(|link| link.is_active(now) && link.author.is_empty());
    let without_author: Vec<_> = without_author.map(|link| link.name.short()).collect();
    if !without_author.is_empty() {
        inventory.notes.push(format!(
            "an earlier release did not record who made the links {}: see `kvarter link list`",
            without_author.join(", ")
        ));
    }
    if colleague.subjects.iter().any(|subject| subject.starts_with("person:")) {
        inventory.notes.push(AT_THE_PROVIDER.to_owned());
    }
}

/// The valid sessions of other people that end with the colleague: those of the colleague's personal links, and those
/// of the links that were made in such a session in turn.
pub(super) fn linked_sessions<'h>(colleague: &Colleague, holdings: &'h Holdings) -> Vec<&'h Credential> {
    let sessions = || holdings.credentials.iter().filter(|it| it.r#type() == CredentialType::Session);
    let made = sessions().filter(|it| colleague.subjects.contains(&it.made_by)).map(|it| it.id.clone());
    let links: Vec<(&str, &str)> = sessions().map(|it| (it.id.as_str(), it.made_with.as_str())).collect();
    let ids = kvarter_access::with_linked_sessions(made.collect(), &links);
    valid(holdings).filter(|it| ids.contains(&it.id) && !colleague.subjects.contains(&it.subject)).collect()
}

/// The active links to the portal that the colleague has made, or that show the colleague's work orders.
pub(super) fn portal_links<'h>(colleague: &Colleague, holdings: &'h Holdings, now: Timestamp) -> Vec<&'h Link> {
    let is_theirs = |link: &&Link| colleague.subjects.contains(&link.author) || is_for(link, colleague);
    holdings.links.iter().filter(|link| link.is_active(now)).filter(is_theirs).collect()
}

fn is_for(link: &Link, colleague: &Colleague) -> bool {
    matches!(&link.assignment, Assignment::Crew(crew) if colleague.is_named(crew))
}

fn valid(holdings: &Holdings) -> impl Iterator<Item = &Credential> {
    holdings.credentials.iter().filter(|credential| credential.state() == CredentialState::Valid)
}

fn roles(colleague: &Colleague, holdings: &Holdings, zone: &TimeZone, inventory: &mut Inventory) {
    // Sessions that have ended count too: the person is still in those groups at the provider.
    let own = || holdings.credentials.iter().filter(|credential| colleague.subjects.contains(&credential.subject));
    let groups: BTreeSet<_> = own().flat_map(|session| &session.groups).map(|group| format!("group:{group}")).collect();
    let has_certificate =
        own().any(|it| it.r#type() == CredentialType::Certificate && it.state() == CredentialState::Valid);
    for granted in &holdings.bindings {
        let role = format!("the role {}", binding::text(granted, zone));
        let is_own = colleague.subjects.contains(&granted.subject);
        let (sort, description) = if is_own && granted.configured {
            (ItemSort::OtherRole, format!("{role}: remove it from the nodes' setting `access.grants`"))
        } else if is_own {
            (ItemSort::Role, role)
        } else if groups.contains(&granted.subject) {
            let group = &granted.subject;
            (ItemSort::OtherRole, format!("{role}, through {group}: only the identity provider can end that"))
        } else if has_certificate && granted.subject == kvarter_access::CERTIFICATES {
            (ItemSort::Role, format!("{role}, which other clients with a certificate keep"))
        } else {
            continue;
        };
        inventory.add(sort, &granted.role, description);
    }
}

fn portal_link(link: &Link, colleague: &Colleague, now: Timestamp, inventory: &mut Inventory) {
    let name = link.name.short();
    let (sort, whose) = match &link.assignment {
        Assignment::Vehicle(vehicle) => ("vehicle", vehicle.short()),
        Assignment::Crew(crew) => ("crew", crew.clone()),
    };
    let description = format!("the link {name} for the {sort} {whose}");
    // The crew's name is empty if the caller may not read it.
    if is_for(link, colleague) || whose.is_empty() {
        return inventory.add(ItemSort::Link, &name, description);
    }
    let assignment = format!("--{sort}={whose}");
    let validity = format!("{}h", link.expires.duration_since(now).as_hours().max(1));
    let mut arguments = vec!["link", "create", &assignment, "--for", &validity];
    if !link.portal.is_empty() {
        arguments.extend(["--portal", link.portal.as_str()]);
    }
    inventory.add_with_command(ItemSort::Link, &name, format!("{description}; to make a new link:"), &arguments);
}

fn tokens(colleague: &Colleague, holdings: &Holdings, zone: &TimeZone, inventory: &mut Inventory) {
    let mut without_maker = BTreeSet::new();
    for token in valid(holdings).filter(|it| it.r#type() == CredentialType::Token) {
        if colleague.subjects.contains(&token.subject) {
            continue;
        }
        if makers::is_unrecorded(token, CredentialType::Token) {
            without_maker.insert(token.subject.as_str());
        } else if colleague.subjects.contains(&token.made_by) {
            let end = token.end_time.map(|end| format!(", ends {}", time::show_message(end, zone))).unwrap_or_default();
            let description = format!(
                "the token {} that they made for {}{}, {}{end}",
                token.id,
                token.subject,
                evidence(token, holdings),
                last_use(token, zone)
            );
            add_token(token, description, holdings, inventory);
        }
    }
    if !without_maker.is_empty() {
        inventory.notes.push(format!(
            "an earlier release did not record who made the tokens of {}, and the audit log does not say: rotate those \
             that this person may have seen",
            Vec::from_iter(without_maker).join(", ")
        ));
    }
}

/// Adds a client's token with the command that rotates it, or with the one that ends it if it has been rotated already.
fn add_token(token: &Credential, description: String, holdings: &Holdings, inventory: &mut Inventory) {
    let subject = token.subject.as_str();
    if is_replaced(token, holdings) {
        let description = format!("{description}; once the program uses its newer credential, this ends it at once:");
        let arguments = ["client", "revoke", subject, "--id", token.id.as_str()];
        inventory.add_with_command(ItemSort::Token, subject, description, &arguments);
    } else if subject.starts_with(EDGE_PREFIX) {
        // A part of the edge derives its token from a key file, and could not use a new profile.
        let description = format!("{description}; replace the key file of this part of the edge, and then run:");
        inventory.add_with_command(ItemSort::Token, subject, description, &["edge", "enrol", "--config", "edge.toml"]);
    } else {
        let profile = profile_of(subject);
        let arguments = ["client", "rotate", subject, "--out", profile.as_str()];
        inventory.add_with_command(ItemSort::Token, subject, description, &arguments);
    }
}

/// Whether `token` is in the period of grace after a rotation: it has an end, and its client has a newer credential.
fn is_replaced(token: &Credential, holdings: &Holdings) -> bool {
    let created = |credential: &Credential| credential.create_time.map(time::from_message);
    let is_newer = |other: &Credential| other.subject == token.subject && created(other) > created(token);
    token.end_time.is_some() && valid(holdings).any(is_newer)
}

/// A path for the new profile of a client. It stays within the current directory, whatever the client's name is.
fn profile_of(subject: &str) -> String {
    let name = subject.strip_prefix("client:").unwrap_or(subject);
    let directory = name.replace(|sign: char| !sign.is_alphanumeric() && sign != '-', "_");
    format!("./{directory}/client.toml")
}

fn evidence(credential: &Credential, holdings: &Holdings) -> &'static str {
    if holdings.inferred.contains(&credential.id) { " (according to the audit log)" } else { "" }
}

fn last_use(credential: &Credential, zone: &TimeZone) -> String {
    match credential.last_use_time {
        Some(used) => format!("last used {}", time::show_message(used, zone)),
        None => "no use is known".to_owned(),
    }
}
