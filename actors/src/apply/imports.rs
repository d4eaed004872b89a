//! Facts about imports of old readings.

use crate::state::commands::Moment;
use crate::state::imports::ImportPage;
use crate::{ShardState, message};

impl ShardState {
    pub(super) fn apply_import_extended(&mut self, moment: Moment, fact: &message::ImportExtended, caller: &str) {
        let page = self.imports.page_mut(fact.page, moment.index);
        if page.import.district != fact.district || page.import.id != fact.id {
            let import = message::Import {
                district: fact.district.clone(),
                id: fact.id.clone(),
                title: fact.title.clone(),
                caller: caller.to_owned(),
                began_us: moment.time_us,
                first_us: fact.first_us,
                last_us: fact.last_us,
                ..message::Import::default()
            };
            *page = ImportPage { import, ..ImportPage::default() };
        }
        page.devices.extend(&fact.devices);
        let import = &mut page.import;
        import.device_count = u32::try_from(page.devices.len()).unwrap_or(u32::MAX);
        import.attributes.extend_from_slice(&fact.attributes);
        import.attributes.sort_unstable();
        import.attributes.dedup();
        import.values += fact.values;
        import.first_us = import.first_us.min(fact.first_us);
        import.last_us = import.last_us.max(fact.last_us);
    }

    pub(super) fn apply_import_undone(&mut self, moment: Moment, fact: message::ImportUndone, caller: &str) {
        if self.imports.page(fact.page).is_some() {
            let import = &mut self.imports.page_mut(fact.page, moment.index).import;
            import.undone_us = moment.time_us;
            caller.clone_into(&mut import.undone_by);
        }
    }
}
