//! The releases of a device that its gateway has not confirmed yet.

use std::sync::Arc;

use crate::message::Release;

/// At most one for each attribute, the oldest first. Cheap to clone, and one pointer in each twin.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Releases(Option<Arc<Vec<Release>>>);

impl Releases {
    pub(crate) fn all(&self) -> &[Release] {
        self.0.as_ref().map_or(&[], |releases| releases)
    }

    pub(crate) fn put(&mut self, release: &Release) {
        *self = self.others(release.attribute).chain([release]).cloned().collect();
    }

    pub(crate) fn remove(&mut self, attribute: u32) {
        if self.0.is_some() {
            *self = self.others(attribute).cloned().collect();
        }
    }

    fn others(&self, attribute: u32) -> impl Iterator<Item = &Release> {
        self.all().iter().filter(move |release| release.attribute != attribute)
    }
}

impl FromIterator<Release> for Releases {
    fn from_iter<I: IntoIterator<Item = Release>>(releases: I) -> Self {
        let releases = Vec::from_iter(releases);
        Self((!releases.is_empty()).then(|| releases.into()))
    }
}
