//! What the titles above a header say that its values are, as those of Enedis do. Pure.
//!
//! The rows of such files look alike whether they have consumption, production or peaks. Options that contradict the
//! titles would therefore store plausible but wrong use.

use kvarter_api::v1::Kind;

use super::ReadingsOptions;
use super::columns::{Columns, Field};
use super::units::TitleUnit;
use super::values::Values;
use super::vocabulary::{self, EXPORT, IMPORT};
use crate::devices::plain;

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Subject {
    /// The values are a meter's counts.
    has_counts: bool,
    /// Each value is the highest power of its period.
    has_peaks: bool,
    /// The counter of the direction in which the energy flows.
    direction: Option<&'static str>,
}

impl Subject {
    /// Each of the `titles` is a label with its value.
    pub(super) fn of(titles: &[Vec<String>]) -> Self {
        let mut subject = Self::default();
        for row in titles {
            let mut cells = row.iter().filter(|cell| !cell.is_empty()).map(|cell| plain(cell));
            let Some((label, value)) = cells.next().zip(cells.next()) else { continue };
            match label.as_str() {
                "typededonnees" | "grandeurphysique" => {
                    subject.has_counts |= value == "index";
                    subject.has_peaks |= value.starts_with("puissancemax");
                }
                vocabulary::DIRECTION_LABEL => subject.direction = vocabulary::direction(&value),
                _ => {}
            }
        }
        subject
    }

    /// Fails if the options would sum counts.
    pub(super) fn check_options(self, options: &ReadingsOptions) -> Result<(), String> {
        if self.has_counts && options.per_interval {
            let attribute = self.direction.unwrap_or(IMPORT);
            return Err(format!(
                "`Index` says that the values are counts, which must not be summed: leave out --per-interval and \
                 --attribute, and set --map '{attribute}=EAS T'"
            ));
        }
        Ok(())
    }

    /// What a heading means for a kind. The error says why its values are left out.
    pub(super) fn values(
        self,
        heading: &str,
        kind: &Kind,
        columns: &Columns,
        options: &ReadingsOptions,
        titles: &[TitleUnit],
    ) -> Result<Values, String> {
        let values = match &columns.descriptions {
            Some(descriptions) => Values::described(heading, descriptions.given.as_deref(), kind, options, titles),
            None if Field::named(heading) == Some(Field::Value) => {
                Values::described(heading, self.direction, kind, options, titles)
            }
            None => Values::new(heading, kind, options, titles),
        }?;
        if self.has_peaks && values.is_counter {
            return Err("`Puissance maximale` is the highest power, from which no use follows".to_owned());
        }
        Ok(values)
    }

    /// Fails if `values` are read as energy that flows in the other direction.
    pub(super) fn check_direction(self, values: &Values) -> Result<(), String> {
        let name = values.attribute.name.as_str();
        match self.direction {
            Some(stated) if stated != name && [IMPORT, EXPORT].contains(&name) => Err(format!(
                "`Grandeur metier` says that the values are {stated}, but the options say {name}: name {stated} \
                 instead, or leave out --attribute, so that each block's title decides"
            )),
            _ => Ok(()),
        }
    }
}
