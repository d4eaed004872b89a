//! Reads a public twin with the attributes of its kind. The rules of each kind are methods in that kind's module.

use std::borrow::Cow;
use std::marker::PhantomData;
use std::ops::Deref;

use jiff::Timestamp;
use kvarter_api::v1::{self, Priority, Quality, Twin, Value};
use kvarter_control::{Attribute, Kind, Numeric, Text, Type};
use kvarter_conventions::{Point, last_part, short};

use crate::conversion::value::{borrowed, point_from_public};
use crate::rows::{self, Row};
use crate::titles::in_words;

/// A twin that was selected as one of the kind `K`. Attributes of other kinds do not compile.
#[derive(Clone, Debug)]
pub struct Record<'a, K>(Cow<'a, Twin>, PhantomData<K>);

impl<K> Deref for Record<'_, K> {
    type Target = Twin;

    fn deref(&self) -> &Twin {
        &self.0
    }
}

impl<'a, K: Kind> Record<'a, K> {
    pub fn of(twin: &'a Twin) -> Self {
        Self(Cow::Borrowed(twin), PhantomData)
    }

    pub fn owning(twin: Twin) -> Self {
        Self(Cow::Owned(twin), PhantomData)
    }

    /// A twin that was found by its name may have another kind.
    pub fn has_its_kind(&self) -> bool {
        self.device.as_ref().is_some_and(|device| device.kind == K::NAME)
    }

    /// `{district}/{device}`
    pub fn name(&self) -> String {
        self.device.as_ref().map(|device| short(&device.name)).unwrap_or_default()
    }

    /// Empty if it is not set.
    pub fn title(&self) -> &str {
        self.device.as_ref().map_or("", |device| device.title())
    }

    /// Its title, or else its name in words.
    pub fn heading(&self) -> String {
        if self.title().is_empty() { in_words(self.local_name()) } else { self.title().to_owned() }
    }

    /// Where it is registered.
    pub fn place(&self) -> Option<Point> {
        point_from_public(self.device.as_ref()?.location.as_ref()?)
    }

    /// Without the district.
    pub fn local_name(&self) -> &str {
        self.device.as_ref().map_or("", |device| last_part(&device.name))
    }

    /// Empty if it is not set.
    pub fn label(&self, key: &str) -> &str {
        self.device.as_ref().and_then(|device| device.labels.get(key)).map_or("", String::as_str)
    }

    pub fn registered_s(&self) -> i64 {
        self.register_time.unwrap_or_default().seconds
    }

    pub fn registered_at(&self) -> Timestamp {
        Timestamp::from_second(self.registered_s()).unwrap_or_default()
    }

    /// The reported value, unless it is stale, uncertain or out of range.
    pub fn current<T: Type>(&self, attribute: Attribute<K, T>) -> Option<&Value> {
        let reported = self.reported.iter().find(|it| it.attribute == attribute.key.name)?;
        if reported.quality() == Quality::Good { reported.value.as_ref() } else { None }
    }

    /// Whether the reported value is uncertain or out of range.
    pub fn is_doubted<T: Type>(&self, attribute: Attribute<K, T>) -> bool {
        let reported = self.reported.iter().find(|it| it.attribute == attribute.key.name);
        reported.is_some_and(|it| matches!(it.quality(), Quality::Uncertain | Quality::OutOfRange))
    }

    pub fn observed_at<T: Type>(&self, attribute: Attribute<K, T>) -> Option<Timestamp> {
        let reported = self.reported.iter().find(|it| it.attribute == attribute.key.name)?;
        Timestamp::from_second(reported.observe_time?.seconds).ok()
    }

    /// Whether the value in force is that of a service, and not of a person.
    pub fn is_by_service<T: Type>(&self, attribute: Attribute<K, T>) -> bool {
        self.desired.iter().any(|it| it.attribute == attribute.key.name && it.priority() == Priority::Service)
    }

    pub fn value<T: Type>(&self, attribute: Attribute<K, T>) -> Option<&Value> {
        self.0.value(attribute.key.name)
    }

    pub fn has<T: Type>(&self, attribute: Attribute<K, T>) -> bool {
        self.value(attribute).is_some()
    }

    /// Also `None` for a value that operators have added to an enum.
    pub fn get<T: Type>(&self, attribute: Attribute<K, T>) -> Option<T::Value<'_>> {
        T::read(borrowed(self.value(attribute)?)?)
    }

    pub fn is<T: Type>(&self, attribute: Attribute<K, T>, value: T::Value<'_>) -> bool {
        self.get(attribute).is_some_and(|own| T::write(own) == T::write(value))
    }

    /// Empty if it is not set.
    pub fn text(&self, attribute: Attribute<K, Text>) -> &str {
        self.get(attribute).unwrap_or_default()
    }

    /// The name of an enum's value, also of one that operators have added; empty if it is not set.
    pub fn variant<T: Type>(&self, attribute: Attribute<K, T>) -> &str {
        self.value(attribute).and_then(Value::text).unwrap_or_default()
    }

    #[expect(clippy::cast_possible_truncation, reason = "seconds and counts")]
    pub fn whole<T: Numeric>(&self, attribute: Attribute<K, T>) -> Option<i64> {
        Some(self.value(attribute)?.number()? as i64)
    }

    /// Also `None` for 0.
    pub fn time<T: Numeric>(&self, attribute: Attribute<K, T>) -> Option<Timestamp> {
        self.value(attribute)?.time()?.try_into().ok()
    }

    /// Who has set the attribute; empty if it is not set.
    pub fn holder<T: Type>(&self, attribute: Attribute<K, T>) -> &str {
        self.desired.iter().find(|it| it.attribute == attribute.key.name).map_or("", |desired| &desired.holder)
    }

    /// The valid rows of a list, by the columns in the cluster's `kinds`, or else by the built-in ones.
    pub fn rows<'k, R: Row<Kind = K>>(&self, kinds: impl IntoIterator<Item = &'k v1::Kind>) -> Vec<R> {
        let rows = self.0.value(R::LIST).map(|list| rows::decode::<R>(list, kinds)).unwrap_or_default();
        rows.into_iter().flatten().collect()
    }
}
