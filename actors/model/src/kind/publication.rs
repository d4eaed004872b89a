//! What of a kind may be open data. Shards check this when a data set is written, and nodes again whenever one is read.

use std::borrow::Cow;
use std::collections::BTreeMap;

use kvarter_control::kinds::data_set::Content;
use kvarter_conventions::is_about_people;

use crate::kind::{Class, Kind, ValueType};
use crate::{Catalog, fieldbus};

const THINGS: &str = "things";
const PEOPLE: &str = "people";

impl Kind {
    pub fn is_about_things(&self) -> bool {
        self.about == THINGS
    }

    pub fn is_about_people(&self) -> bool {
        self.about == PEOPLE
    }

    /// Whether the device of this kind that has `labels` is about people.
    pub fn is_personal_device(&self, labels: &BTreeMap<String, String>) -> bool {
        is_about_people(self.class == Class::Device && self.is_about_people(), labels)
    }

    /// The kind as a data set with these `labels` publishes it. A data set of devices that an admin has declared not
    /// personal follows the rules for things.
    pub fn as_published(&self, labels: &BTreeMap<String, String>) -> Cow<'_, Self> {
        if self.class == Class::Device && self.is_about_people() && !self.is_personal_device(labels) {
            return Cow::Owned(Self { about: THINGS.to_owned(), ..self.clone() });
        }
        Cow::Borrowed(self)
    }

    /// The only form in which it can be published.
    pub fn open_content(&self) -> Result<Content, String> {
        match self.about.as_str() {
            THINGS => Ok(Content::Values),
            PEOPLE if self.class == Class::Record => Ok(Content::DailyCounts),
            PEOPLE if !self.counted.is_empty() => Ok(Content::HourlyCounts),
            PEOPLE => Err(format!("the kind `{}` is about people, and has no `counted` attribute", self.name)),
            _ => Err(format!(
                "the kind `{}` cannot be published: it says neither `about: things` nor `about: people`",
                self.name
            )),
        }
    }

    /// Whether the values of an attribute can be published as they are.
    pub fn check_open(&self, name: &str) -> Result<(), String> {
        let attribute = self.attribute_named(name);
        let attribute = attribute.ok_or_else(|| format!("the kind `{}` has no attribute `{name}`", self.name))?;
        let is_text = matches!(attribute.value_type, ValueType::Text | ValueType::List);
        let cause = if attribute.is_personal() {
            "it is personal data"
        } else if fieldbus::is_attribute(name) {
            "it tells of the network of the town's plants"
        } else if self.about != THINGS {
            "data about people go out only as counts"
        } else if attribute.about_people && attribute.is_computed() {
            "its inputs can tell of one household or person; an admin can release it with `kvarter formula release`"
        } else if attribute.about_people {
            "it can tell of one household or person; an admin can remove its mark `about_people` from the kind"
        } else if is_text && (self.class != Class::Device || attribute.derived) {
            "texts of services may tell of closed data"
        } else {
            return Ok(());
        };
        Err(format!("`{name}` of `{}` cannot be published: {cause}", self.name))
    }

    /// Whether this new form lifts the protection of a kind or an attribute about people, or opens a closed built-in kind.
    pub fn opens(&self, old: &Self) -> bool {
        let is_built_in = Catalog::built_in().kind(&self.name).is_some();
        let stored = if is_built_in { &self.inheriting(old) } else { self };
        let mut marked = old.attributes.iter().filter(|was| was.about_people);
        if marked.any(|was| stored.attribute(was.number).is_some_and(|now| !now.about_people)) {
            return true;
        }
        if self.about == old.about || old.about == THINGS {
            return false;
        }
        if is_built_in { !self.about.is_empty() } else { old.about == PEOPLE }
    }

    pub(super) fn publication_fault(&self) -> Option<(String, String)> {
        if !["", THINGS, PEOPLE].contains(&self.about.as_str()) {
            return Some(("about".to_owned(), "is `things` or `people`".to_owned()));
        }
        if self.about == THINGS && self.class == Class::Record {
            return Some((
                "about".to_owned(),
                "of a record can only be `people`, since people write records".to_owned(),
            ));
        }
        let counted = self.attribute_named(&self.counted).map(|attribute| attribute.value_type);
        let is_countable = matches!(counted, Some(ValueType::Number | ValueType::Integer | ValueType::Boolean));
        let is_valid = self.counted.is_empty() || is_countable && self.class == Class::Device;
        (!is_valid).then(|| ("counted".to_owned(), "names a number or a boolean of a device".to_owned()))
    }
}
