//! Checks a write to the record of an open data set: its content, and the caller's rights.

use kvarter_access::{Permission, Rights};
use kvarter_control::kinds::data_set::{
    CONTACT, CONTENT, COUNTS, Content, FRESH, INTERVAL, LICENCE, PUBLISHED_ATTRIBUTES, PUBLISHED_DISTRICT,
    PUBLISHED_KIND, PUBLISHER, STATUS, Status, THEME, UPDATED_AT, WITH_TITLES,
};
use kvarter_control::{Attribute, Text, Type, Value, kinds};

use super::{RecordContext, RecordWrite, require};
use crate::Catalog;

pub(super) fn check_rights(rights: &Rights) -> Result<(), String> {
    let text = "to publish or withdraw open data, you need the role engineer or admin for the whole city";
    require(rights.allows_everywhere(Permission::Configure), text)
}

pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    require(write.name.starts_with("city/data-"), "the name of a data set is `city/data-ID`")?;
    write.check_is_lasting("a data set")?;
    let sets_derived = [FRESH.key, UPDATED_AT.key, COUNTS.key].iter().any(|key| write.value(key.name).is_some());
    require(!sets_derived, "only the service `open_data` sets `fresh`, `updatedAt` and `counts`")?;
    let old_kind = write.stored(PUBLISHED_KIND.key.name).and_then(Value::text);
    let keeps_kind = old_kind.is_none_or(|old| old == text(write, PUBLISHED_KIND));
    require(keeps_kind, "this data set has another kind: choose a new id")?;
    // Only a data set of an earlier release may lack the choice, since that publishes the titles.
    let must_choose = write.known.is_none() || write.stored(WITH_TITLES.key.name).is_some();
    let has_chosen = resulting(write, WITH_TITLES).is_some() || !write.kind.has(WITH_TITLES.key);
    require(has_chosen || !must_choose, "set `withTitles` to say whether the titles of its twins are public")?;
    if resulting(write, STATUS) != Some(Status::Published) {
        return Ok(());
    }
    check_selection(write, ctx.catalog)?;
    require(!text(write, PUBLISHER).trim().is_empty(), "a data set needs a `publisher`")?;
    require(resulting(write, THEME).is_some(), "a data set needs a `theme`")?;
    let licence = text(write, LICENCE);
    let is_url =
        licence.split_once("://").is_some_and(|(scheme, rest)| ["http", "https"].contains(&scheme) && is_word(rest));
    require(is_url, "`licence` is the URL of a licence")?;
    let is_mail = text(write, CONTACT).split_once('@').is_some_and(|(name, host)| is_word(name) && is_word(host));
    require(is_mail, "`contact` is a mail address, such as data@example.org")
}

fn check_selection(write: &RecordWrite<'_>, catalog: &Catalog) -> Result<(), String> {
    let name = text(write, PUBLISHED_KIND);
    let kind = catalog.kind(name).ok_or_else(|| format!("there is no kind `{name}`: see `kvarter kind list`"))?;
    let kind = kind.as_published(write.labels());
    let content = kind.open_content()?;
    let attributes = text(write, PUBLISHED_ATTRIBUTES);
    if content == Content::Values || attributes != kind.counted {
        attributes.split_terminator(',').try_for_each(|attribute| kind.check_open(attribute))?;
    }
    let fits = resulting(write, CONTENT) == Some(content);
    require(fits, "`content` does not fit the kind: things have values, and people only counts")?;
    let interval_s = resulting(write, INTERVAL).ok_or("a data set needs an `interval` in whole seconds")?;
    match content {
        Content::Values => return Ok(()),
        Content::HourlyCounts => {
            require(interval_s >= 3_600, "devices are counted hourly: the interval is at least 1h")?
        }
        Content::DailyCounts => {
            require(interval_s >= 86_400, "records are counted daily: the interval is at least 1d")?
        }
    }
    let is_whole = attributes == kind.counted && text(write, PUBLISHED_DISTRICT).is_empty();
    require(is_whole, "counts cover all districts, and the attribute that the kind names in `counted`")
}

/// Returns the value that `attribute` will have after the write.
fn resulting<'a, T: Type>(write: &RecordWrite<'a>, attribute: Attribute<kinds::DataSet, T>) -> Option<T::Value<'a>> {
    T::read(write.resulting(attribute.key.name)?)
}

fn text<'a>(write: &RecordWrite<'a>, attribute: Attribute<kinds::DataSet, Text>) -> &'a str {
    resulting(write, attribute).unwrap_or_default()
}

/// Whether `text` is not empty and can be part of a URL or a mail address.
fn is_word(text: &str) -> bool {
    !text.is_empty() && !text.contains(|it: char| it.is_whitespace() || it.is_control() || "<>\"{}|^`\\@".contains(it))
}
