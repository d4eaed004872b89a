//! Authorises access to imports. A caller has a permission for an import if it has that permission for every device in
//! it.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use kvarter_access::{Permission, Role, Scope, Target};
use kvarter_conventions::district_of_short;

use super::{Authorization, forbidden};
use crate::message::{self, Failure};
use crate::twins::state::imports::ImportPage;
use crate::{DeviceNumber, TwinRef};

/// The records of the devices that have moved away, by former device number. The map is built on first use, since
/// building it scans all names.
type Departures<'a> = OnceCell<BTreeMap<u32, &'a message::Departure>>;

impl<'a> Authorization<'a> {
    /// Returns the imports (of readings or device lists) that the caller may read, each with its page number in the
    /// shard's state. An empty `district` or `id` selects all.
    pub(crate) fn visible_imports(self, district: &str, id: &str) -> Vec<(u32, &'a ImportPage)> {
        let mut imports = self.state.imports_of(district, id);
        let departures = OnceCell::new();
        imports.retain(|(_, page)| self.allows_for_import(Permission::Read, page, &departures));
        imports
    }

    /// Checks that the caller may add readings to an import. This also needs rights for the devices already in it,
    /// since adding a device to somebody else's import could keep its author from undoing it.
    pub(super) fn check_extension(self, extend: &message::ExtendImport) -> Result<(), Failure> {
        if !extend.connector.is_empty() {
            return self.check_delivery(extend);
        }
        self.check_imported_readings(&extend.readings)?;
        self.check_imported_readings(&extend.shared_readings)?;
        let known = self.state.imports_of(&extend.district, &extend.id);
        known.into_iter().try_for_each(|(_, page)| self.require_for_import(page))
    }

    /// Checks that the caller may act as the connector of a delivery, and report for its devices.
    fn check_delivery(self, extend: &message::ExtendImport) -> Result<(), Failure> {
        if !self.rights.allows_in(Permission::Report, district_of_short(&extend.connector)) {
            return Err(forbidden(format!(
                "delivering as `{}` needs the role `gateway` in its district",
                extend.connector
            )));
        }
        let lists = [&extend.readings, &extend.shared_readings];
        for of_device in lists.into_iter().flat_map(|list| list.chunk_by(|one, next| one.device == next.device)) {
            let name = &of_device[0].device;
            let binding = self.twin(name, Permission::Report)?.binding();
            if binding.is_some_and(|binding| !binding.client.is_empty() && !binding.gives_rights_to(self.rights)) {
                return Err(forbidden(format!("`{name}` is bound to another client")));
            }
        }
        Ok(())
    }

    /// Checks that the caller may import `readings`. A reading for an earlier bearer of its name needs a role that does
    /// not depend on labels, since the shard may no longer have those.
    pub(super) fn check_imported_readings(self, readings: &[message::ImportedReading]) -> Result<(), Failure> {
        for message::ImportedReading { device: name, earlier, .. } in readings {
            match earlier {
                None => drop(self.twin(name, Permission::Configure)?),
                Some(earlier)
                    if self.rights.allows(Permission::Configure, Target::without_labels(name, &earlier.kind)) => {}
                Some(_) => {
                    return Err(forbidden(format!("your role does not cover the earlier device called `{name}`")));
                }
            }
        }
        Ok(())
    }

    pub(super) fn check_import_undo(self, undo: &message::UndoImport) -> Result<(), Failure> {
        let visible = self.visible_imports(&undo.district, &undo.id);
        visible.into_iter().try_for_each(|(_, page)| self.require_for_import(page))
    }

    /// Checks that the caller may undo a change to a device that has moved. The error omits the new name, which the
    /// caller may not be allowed to read.
    pub(crate) fn check_moved_undo(self, twin: TwinRef<'_>, old_name: &str) -> Result<(), Failure> {
        if self.rights.allows(Permission::Configure, twin.access_target()) {
            return Ok(());
        }
        let roles = Role::names_with(Permission::Configure);
        Err(forbidden(format!("device `{old_name}` has moved: the undo needs the role {roles} for its new name")))
    }

    fn require_for_import(self, page: &ImportPage) -> Result<(), Failure> {
        if self.allows_for_import(Permission::Configure, page, &OnceCell::new()) {
            return Ok(());
        }
        let text = format!(
            "changing the import `{}` needs the role {}, with a scope that contains all of its devices",
            page.import.id,
            Role::names_with(Permission::Configure)
        );
        Err(forbidden(text))
    }

    /// Whether the caller has `permission` for every device of the import.
    ///
    /// A device that was retired long ago no longer has a kind or labels, so its readings require the permission for
    /// the whole district. In an imported list or a delivery, a moved device is checked as it was when it left, and a
    /// retired device is ignored.
    fn allows_for_import(self, permission: Permission, page: &ImportPage, departures: &Departures<'a>) -> bool {
        let district = Scope { districts: vec![page.import.district.clone()], ..Scope::default() };
        if self.rights.allows_throughout(permission, &district) {
            return true;
        }
        let mut verdicts = page.devices.iter().filter_map(|number| {
            let device = DeviceNumber(number);
            if let Some(twin) = self.state.device(device) {
                return Some(twin.allows(self.rights, permission));
            }
            if let Some(((name, kind), labels)) = self.state.identity(device).zip(self.state.labels(device)) {
                return Some(self.rights.allows(permission, Target { name, kind, labels }));
            }
            if !page.import.is_list() && !page.import.is_delivery() {
                return Some(false);
            }
            let by_number = departures.get_or_init(|| {
                // A twin that was renamed has left several names, and the last one counts.
                let mut all: Vec<_> = self.state.departures().collect();
                all.sort_by_key(|departure| departure.sequence());
                all.into_iter().map(|departure| (departure.device, departure)).collect()
            });
            by_number.get(&number).map(|departure| self.rights.allows(permission, departure.access_target()))
        });
        verdicts.next() == Some(true) && verdicts.all(|is_allowed| is_allowed)
    }
}
