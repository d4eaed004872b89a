//! The rules of incidents that several commands share.

use kvarter_api::v1::Kind;

use crate::Record;
use crate::kinds::{Incident, incident};
use crate::rows::incident::Districts;

impl Record<'_, Incident> {
    /// The service ends its steps some seconds later, and then sets `closedAt`.
    pub fn is_closed(&self) -> bool {
        self.is(incident::STATUS, incident::Status::Closed)
    }

    pub fn districts(&self, kinds: &[Kind]) -> Vec<String> {
        self.rows::<Districts>(kinds).into_iter().map(|row| row.district).collect()
    }
}
