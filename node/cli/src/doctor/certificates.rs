//! The checks of certificates, authorities and tokens. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_api::v1::{Credential, CredentialState, CredentialType};
use kvarter_conventions::health::{AUTHORITY_LEFT_MIN_S, CERTIFICATE_LEFT_MIN_S};
use kvarter_kit::time;
use kvarter_records::kinds::part;

use super::Finding;
use super::Level::{Critical, Warning};
use super::checks::{Checked, complaints, waiting_since};
use super::facts::Facts;
use crate::cluster::complaint::Topic;

const RENEW: &str = "run `kvarter certs DIR`, and copy the new files";

/// Nothing should be renewed because of a time that is not confirmed.
fn left_s(end: Timestamp, facts: &Facts) -> i64 {
    end.duration_since(waiting_since(facts).unwrap_or(facts.now)).as_secs()
}

/// `None` while `what` has enough time left.
fn ending(what: &str, end: Timestamp, remedy: &str, facts: &Facts) -> Option<Finding> {
    let (level, verb) = match left_s(end, facts) {
        ..0 => (Critical, "expired"),
        0..CERTIFICATE_LEFT_MIN_S => (Warning, "expires"),
        _ => return None,
    };
    Some(level.of(format!("{what} {verb} at {}\n  {remedy}", facts.show(end))))
}

/// Those of nodes, pages and parts.
pub(super) fn served(facts: &Facts) -> Checked<'_> {
    let mut findings = Vec::new();
    for (complaint, text) in complaints(facts)? {
        let level = if complaint.has_expired { Critical } else { Warning };
        match complaint.topic {
            Topic::NodeCertificate => findings.push(level.of(format!("{text}\n  {RENEW}"))),
            Topic::OtherCertificate => findings.push(level.of(text)),
            _ => {}
        }
    }
    for record in facts.parts.as_ref()? {
        let what = format!("the certificate of the part `{}`", record.part_name());
        let remedy = "renew the file in its `certificate`, and reload `kvarter edge`";
        let end = record.time(part::CERTIFICATE_ENDS_AT).filter(|end| end.as_second() > 0);
        findings.extend(end.and_then(|end| ending(&what, end, remedy, facts)));
    }
    Ok(findings)
}

/// While an authority is replaced, a profile trusts the old one and the new one. The latest end counts.
pub(super) fn authority(facts: &Facts) -> Checked<'_> {
    let mut findings = Vec::from_iter(facts.newest_authority.clone().err());
    let newest = facts.newest_authority.as_deref().unwrap_or_default();
    for profile in facts.profiles.as_ref()? {
        let Some(end) = profile.authorities.iter().map(|(_, end)| *end).max() else { continue };
        let left_s = left_s(end, facts);
        let level = if left_s < CERTIFICATE_LEFT_MIN_S { Critical } else { Warning };
        let ends = format!("{} at {}", if left_s < 0 { "expired" } else { "expires" }, facts.show(end));
        let file = &profile.file;
        if !newest.is_empty() && profile.authorities.iter().all(|(der, _)| der != newest) {
            findings.push(level.of(format!(
                "the `ca` of {file} lacks the nodes' newest authority, and {ends}\n  give the latest ca.pem to this \
                 client and to all nodes now"
            )));
        } else if left_s < AUTHORITY_LEFT_MIN_S {
            findings.push(level.of(format!("the `ca` of {file} {ends}\n  {RENEW}")));
        }
    }
    Ok(findings)
}

/// Only the credentials without a successor count. A token that has expired was meant to.
pub(super) fn credentials(facts: &Facts) -> Checked<'_> {
    let mut by_client = BTreeMap::<&str, Vec<&Credential>>::new();
    for credential in facts.credentials.as_ref()? {
        let has_expired = credential.state() == CredentialState::Expired && is_certificate(credential);
        if let Some(client) = credential.subject.strip_prefix("client:")
            && (has_expired || credential.state() == CredentialState::Valid)
        {
            by_client.entry(client).or_default().push(credential);
        }
    }
    let findings = by_client.into_iter().filter_map(|(client, all)| {
        let without_successor = all.iter().filter(|old| !all.iter().any(|new| succeeds(new, old)));
        let first = without_successor.min_by_key(|credential| end_of(credential))?;
        let (what, remedy) = if is_certificate(first) {
            ("certificate", format!("{RENEW}; if the client is gone: kvarter client revoke {client}"))
        } else {
            ("token", format!("kvarter client rotate {client} --out FILE"))
        };
        ending(&format!("the {what} of client:{client}"), end_of(first), &remedy, facts)
    });
    Ok(findings.collect())
}

/// As for the alarm, a token replaces a certificate only once the client has changed to it.
fn succeeds(new: &Credential, old: &Credential) -> bool {
    let last_use = |credential: &Credential| credential.last_use_time.map(time::from_message);
    let awaits_change = is_certificate(old) && !is_certificate(new) && last_use(new) < last_use(old);
    end_of(new) > end_of(old) && !awaits_change
}

fn is_certificate(credential: &Credential) -> bool {
    credential.r#type() == CredentialType::Certificate
}

fn end_of(credential: &Credential) -> Timestamp {
    credential.end_time.map_or(Timestamp::MAX, time::from_message)
}
