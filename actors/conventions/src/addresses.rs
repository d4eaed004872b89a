//! Finds mail addresses in the texts that notifiers write, and leaves them out. Pure.
//!
//! Notifiers of all releases name a mail receiver as `NAME (ADDRESS)`, and mail servers quote addresses in their errors.
//! Nodes keep these addresses out of the attributes that everybody may read.

use std::cmp::Reverse;

/// What stands for an address in a text. No address is shorter, so the text still fits its attribute.
const OMISSION: &str = "…";

/// Splits what a notifier calls a receiver, such as `anna (anna@example.org)`, into the name and the address. A webhook
/// has no address.
pub fn split_receiver(receiver: &str) -> (&str, Option<&str>) {
    match receiver.rsplit_once(" (") {
        Some((name, address)) if address.contains('@') => (name, Some(address.trim_end_matches(')'))),
        _ => (receiver, None),
    }
}

/// Returns the words of `text` that look like mail addresses.
pub fn addresses_in(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|sign: char| sign.is_whitespace() || "<>()[],;:=\"".contains(sign));
    let words = parts.map(|part| part.trim_matches(['.', '\'', '`']));
    words.filter(|word| word.split_once('@').is_some_and(|(user, domain)| !user.is_empty() && !domain.is_empty()))
}

/// Returns `text` with an omission mark in the place of each address. An address in brackets is left out with them.
pub fn without_addresses(text: &str) -> String {
    let mut addresses: Vec<&str> = addresses_in(text).collect();
    // One address may be the end of another.
    addresses.sort_by_key(|address| Reverse(address.len()));
    let mut rest = text.to_owned();
    for address in addresses {
        rest = rest.replace(&format!(" ({address})"), "").replace(address, OMISSION);
    }
    rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mail_receiver_has_an_address() {
        assert_eq!(split_receiver("night (north) (a@example.org)"), ("night (north)", Some("a@example.org")));
        assert_eq!(split_receiver("night (north)"), ("night (north)", None));
    }

    #[test]
    fn an_error_keeps_its_cause_and_loses_its_addresses() {
        let error = "anna (a@example.org): error (550): <ida@example.org> is unknown, as is o'neil@example.org. @ 5";
        assert_eq!(without_addresses(error), "anna: error (550): <…> is unknown, as is …. @ 5");
    }
}
