//! Parses an entry of the setting `access.grants`.

use kvarter_access::{Binding, Role, SCOPE_VALUES_MAX, Scope};
use kvarter_conventions::parse_duration;

/// The roles that the node's settings may grant with a scope, such as one district. Connectors and vendors need that,
/// since a Helm chart can grant roles only through the settings.
const ROLES_WITH_SCOPE: [&str; 2] = ["gateway", Role::VENDOR];

/// Parses `ROLE=SUBJECT`, optionally followed by options of `kvarter role grant`. They give a scope, include devices
/// about people, or limit how long a vendor's desired values may stay in force.
pub(super) fn parse(text: &str) -> Result<Binding, String> {
    let (grant, options) = text.split_at(text.find(" --").unwrap_or(text.len()));
    let mut binding = Binding::configured(grant).map_err(|error| error.to_string())?;
    let (flags, words): (Vec<_>, Vec<_>) = options.split_whitespace().partition(|word| *word == "--about-people");
    binding = binding.about_people(!flags.is_empty());
    if words.is_empty() {
        return Ok(binding);
    }
    if !ROLES_WITH_SCOPE.contains(&binding.role.as_str()) {
        return Err("only the roles `gateway` and `vendor` can have a scope here: use `kvarter role grant`".to_owned());
    }
    if words.len() > 2 * SCOPE_VALUES_MAX {
        return Err(format!("a binding has at most {SCOPE_VALUES_MAX} districts, kinds and labels together"));
    }
    let mut scope = Scope::default();
    for option in words.chunks(2) {
        match *option {
            ["--district", district] => scope.districts.push(district.to_owned()),
            ["--kind", kind] => scope.kinds.push(kind.to_owned()),
            ["--label", label] => {
                let (name, value) = label.split_once('=').ok_or("write --label NAME=VALUE")?;
                if scope.labels.insert(name.to_owned(), value.to_owned()).is_some() {
                    return Err(format!("the label `{name}` is there twice, and a twin has one value for it"));
                }
            }
            ["--hold-max", time] => {
                binding = binding.with_hold_max(parse_duration(time)?).map_err(|error| error.to_string())?;
            }
            _ => return Err("write --district NAME, --kind NAME, --label NAME=VALUE or --hold-max TIME".to_owned()),
        }
    }
    for names in [&mut scope.districts, &mut scope.kinds] {
        names.sort_unstable();
        names.dedup();
    }
    Ok(Binding { scope: (!scope.is_whole_city()).then_some(scope), ..binding })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_gets_its_scope_and_a_wrong_scope_never_becomes_the_whole_city() {
        let binding = parse("gateway=client:bins --label connector=bins --district quay --kind noise").unwrap();
        assert_eq!(binding.subject, "client:bins");
        assert_eq!(binding.scope.unwrap().to_string(), "--district quay --kind noise --label connector=bins");
        assert_eq!(parse("gateway=client:bins").unwrap().scope, None);
        for scope in ["--district", "--distrikt quay", "--label bins", "--label a=1 --label a=2", "--kind a b", "--"] {
            assert!(parse(&format!("gateway=client:bins {scope}")).is_err(), "{scope}");
        }
        assert!(parse("admin=client:bins --district quay").unwrap_err().contains("only the roles `gateway`"));
    }

    #[test]
    fn a_role_covers_devices_about_people_only_with_the_option() {
        assert!(parse("reader=group:staff").unwrap().omits_people);
        assert!(!parse("reader=group:staff --about-people").unwrap().omits_people);
        assert!(!parse("gateway=client:heat --about-people --district quay").unwrap().omits_people);
    }

    #[test]
    fn only_a_vendor_has_a_maximum_hold_time() {
        assert_eq!(parse("vendor=client:lumen --kind luminaire --hold-max 2h").unwrap().hold_max_s, 7_200);
        assert_eq!(parse("vendor=client:lumen").unwrap().hold_max_s, 86_400);
        for text in
            ["vendor=client:a --hold-max forever", "vendor=client:a --hold-max 0s", "gateway=client:a --hold-max 2h"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
