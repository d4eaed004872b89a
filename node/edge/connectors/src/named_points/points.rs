//! The points that a mapping uses, as templates in which a device's tag is still missing. Pure.

use super::Part;
use crate::observation::{Refusal, quoted};

const TAG: &str = "{tag}";
/// The tag with which the spelling of a template is checked. It fits both names and numbers.
const SAMPLE_TAG: &str = "1";

#[derive(Debug)]
pub(super) struct Points {
    pub(super) all: Vec<PointUse>,
    check: fn(&str) -> Result<(), Refusal>,
}

#[derive(Debug)]
pub(super) struct PointUse {
    template: String,
    pub(super) part: Part,
    pub(super) is_polled: bool,
    /// Whether a device counts as failing if it lacks the point.
    pub(super) is_required: bool,
    pub(super) is_written: bool,
}

impl Points {
    pub(super) fn new(check: fn(&str) -> Result<(), Refusal>) -> Self {
        Self { all: Vec::new(), check }
    }

    /// Adds a point whose value is read, and returns its index.
    pub(super) fn add_read(&mut self, template: &str, is_optional: bool) -> Result<usize, String> {
        let index = self.index_of(template.trim(), Part::Value)?;
        self.all[index].is_polled = true;
        self.all[index].is_required |= !is_optional;
        Ok(index)
    }

    /// Adds a point that is written, and returns its index.
    pub(super) fn add_written(
        &mut self,
        template: Option<&str>,
        part: Part,
        is_read_back: bool,
    ) -> Result<usize, String> {
        let template = template.ok_or("it needs a `point`")?.trim();
        if self.is_written(template) {
            return Err(format!("{} is also written by another key", quoted(template)));
        }
        let index = self.index_of(template, part)?;
        let point = &mut self.all[index];
        point.is_written = true;
        point.is_polled |= is_read_back;
        point.is_required |= is_read_back;
        Ok(index)
    }

    pub(super) fn is_written(&self, template: &str) -> bool {
        self.all.iter().any(|point| point.is_written && point.template == template)
    }

    pub(super) fn use_tag(&self) -> bool {
        self.all.iter().any(|point| point.template.contains(TAG))
    }

    /// Returns the names of all points for the device with this tag.
    pub(super) fn named(&self, tag: &str) -> Result<Vec<String>, Refusal> {
        if tag.is_empty() && self.use_tag() {
            return Err(format!(
                "its mapping uses `{TAG}`, and its address has no tag: see `kvarter twin bind --address`"
            ));
        }
        Ok(self.all.iter().map(|point| point.template.replace(TAG, tag)).collect())
    }

    fn index_of(&mut self, template: &str, part: Part) -> Result<usize, String> {
        if let Some(index) = self.all.iter().position(|point| point.template == template && point.part == part) {
            return Ok(index);
        }
        self.check_template(template)?;
        let template = template.to_owned();
        self.all.push(PointUse { template, part, is_polled: false, is_required: false, is_written: false });
        Ok(self.all.len() - 1)
    }

    fn check_template(&self, template: &str) -> Result<(), String> {
        let sample = template.replace(TAG, SAMPLE_TAG);
        let mut placeholders = sample.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        if let Some(word) = placeholders.find(|word| word.chars().all(char::is_alphabetic)) {
            return Err(format!("`{{{word}}}` is unknown: only `{TAG}` is replaced"));
        }
        // A tag that supplies the type or the whole identifier can only be checked with the device.
        let is_open = template.starts_with(TAG) || template.ends_with("={tag}");
        if is_open { Ok(()) } else { (self.check)(&sample) }
    }
}
