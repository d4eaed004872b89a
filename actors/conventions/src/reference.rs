//! Reads a reference from one device to another, as a person or a list writes it, and gives the form that is stored.

use crate::{DeviceName, MalformedName, last_part, name_part};

impl DeviceName {
    /// The target of a reference that a device in `district` has: a short or full name, or an id in that district.
    ///
    /// An id is converted as those of imported devices are, so that `Tårn 1` finds `taarn-1`. A text such as `K1/7`
    /// is refused, since its first part may be another district or belong to an id.
    pub fn from_reference(text: &str, district: &str) -> Result<Self, MalformedName> {
        let (exact, id) = match text.split_once('/') {
            Some((first, id)) => (Self::from_typed(text), (name_part(first) == district).then_some(id)),
            None => (Self::new(district, text), Some(text)),
        };
        exact.or_else(|malformed| id.and_then(|id| Self::new(district, &name_part(id)).ok()).ok_or(malformed))
    }

    /// The reference to this device that a device in `district` stores. It has a district only if that is another one.
    pub fn to_reference(&self, district: &str) -> String {
        if self.district() == district { last_part(self.as_str()).to_owned() } else { self.short() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_is_a_name_or_an_id_in_the_own_district() {
        for (typed, stored) in [
            ("tower-1", "tower-1"),
            ("Tower_1", "tower-1"),
            ("Tårn 1", "taarn-1"),
            ("indre-by/tower-1", "tower-1"),
            ("Indre By/Tårn 1", "taarn-1"),
            ("districts/indre-by/devices/tower-1", "tower-1"),
            ("works/tower-1", "works/tower-1"),
            ("districts/works/devices/tower-1", "works/tower-1"),
            ("tower--1", "tower--1"),
        ] {
            let target = DeviceName::from_reference(typed, "indre-by").unwrap();
            assert_eq!(target.to_reference("indre-by"), stored);
            assert_eq!(DeviceName::from_reference(stored, "indre-by").unwrap(), target);
        }
    }

    #[test]
    fn an_ambiguous_or_empty_reference_is_refused_as_it_was_typed() {
        for typed in ["K1/7", "works/Tower", "indre-by/", "?", ""] {
            let error = DeviceName::from_reference(typed, "indre-by").unwrap_err().to_string();
            assert!(error.contains(last_part(typed)), "{error}");
        }
    }
}
