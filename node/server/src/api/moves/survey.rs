//! Reads all that a move or a retirement may affect, as far as the caller may see it, without a query for each device.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kvarter_access::{Binding, Permission, Scope};
use kvarter_actors::{Attribute, CITY, Catalog, Class, Kind, ValueRef, message};
use kvarter_api::v1::{BatchGetTwinsRequest, KindClass, TwinFilter};
use kvarter_control::playbook::Playbook;
use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::{DeviceName, DistrictName, district_of_short, short};
use tonic::{Code, Status};

use super::{references, schedules};
use crate::api::caller::Caller;
use crate::api::schedules::record::value;
use crate::api::twins::batch;
use crate::api::twins::list::{self, Selection};

const ALL_DISTRICTS: &str = "-";
/// Kinds of records whose stored definition (their `document`) selects devices, and which a move can therefore affect.
const DOCUMENTS: [&str; 3] = [kinds::Schedule::NAME, kinds::Playbook::NAME, kinds::Trial::NAME];

pub(super) struct Survey {
    pub(super) catalog: Arc<Catalog>,
    /// The twins that the move may affect, by name. Records whose `status` is one that their kind defines as closed
    /// (finished) are left out.
    pub(super) twins: BTreeMap<String, message::Twin>,
    /// Maps former names to present ones. It has all those of the moving twins, and those that a moving twin or a
    /// schedule still refers to.
    pub(super) links: BTreeMap<String, String>,
    pub(super) bindings: Vec<Binding>,
}

impl Survey {
    /// Reads everything that may be affected when the twins `names` move. For a retirement, `new_names` is empty.
    pub(super) async fn read(caller: &Caller, names: &[String], new_names: &[String]) -> Result<Self, Status> {
        let mut survey = Self {
            catalog: caller.catalog(),
            twins: BTreeMap::new(),
            links: BTreeMap::new(),
            bindings: visible_bindings(caller),
        };
        let all_names = [names, new_names].concat();
        let districts = districts_of(&all_names);
        let is_single = names.len() == 1 && districts.len() == 1;
        if is_single {
            survey.read_twins(caller, &all_names).await?;
            for name in BTreeSet::from_iter(all_names.iter().chain(survey.links.keys()).cloned()) {
                let filter = TwinFilter { refers_to: DeviceName::in_full(&name), ..TwinFilter::default() };
                survey.list(caller, ALL_DISTRICTS, "", KindClass::Unspecified, Some(filter)).await?;
            }
            // A pump can also belong to the nearest level sensor without referring to it, so list all pumps and level
            // sensors of the district.
            for kind in [kinds::Pump::NAME, kinds::FloodLevel::NAME] {
                survey.list(caller, district_of_short(&names[0]), kind, KindClass::Device, None).await?;
            }
        } else {
            for district in &districts {
                // A text search finds the district's devices by their names, and the references to them from other
                // districts, which contain the district's name too.
                let filter = TwinFilter { search: format!("{district}/"), ..TwinFilter::default() };
                survey.list(caller, ALL_DISTRICTS, "", KindClass::Device, Some(filter)).await?;
            }
            survey.read_twins(caller, &all_names).await?;
        }
        for district in districts.into_iter().chain([CITY]) {
            survey.list(caller, district, "", KindClass::Service, None).await?;
        }
        for kind in survey.referring_kinds(&all_names, is_single) {
            survey.list(caller, ALL_DISTRICTS, &kind, KindClass::Unspecified, None).await?;
        }
        if !new_names.is_empty() {
            // Published data sets are public, so every caller is warned of them. Withdrawn ones count as closed.
            let public =
                caller.as_reader_of(Scope { kinds: vec![kinds::DataSet::NAME.to_owned()], ..Scope::default() });
            survey.list(&public, CITY, kinds::DataSet::NAME, KindClass::Record, None).await?;
            for kind in [kinds::Rota::NAME, kinds::Receiver::NAME] {
                survey.list(caller, CITY, kind, KindClass::Record, None).await?;
            }
            survey.read_links(caller, names, new_names).await?;
        }
        Ok(survey)
    }

    pub(super) fn present_name<'n>(&'n self, name: &'n str) -> &'n str {
        self.links.get(name).map_or(name, String::as_str)
    }

    pub(super) fn playbooks(&self) -> impl Iterator<Item = Playbook> {
        let records = self.of_kind(kinds::Playbook::NAME);
        records.filter_map(|record| Playbook::parse(self.setting(record, kinds::playbook::DOCUMENT.key.name)?).ok())
    }

    pub(super) fn kind_of(&self, twin: &message::Twin) -> Option<&Kind> {
        self.catalog.kind(&twin.kind).map(AsRef::as_ref)
    }

    pub(super) fn of_kind(&self, kind: &str) -> impl Iterator<Item = &message::Twin> {
        self.twins.values().filter(move |twin| twin.kind == kind)
    }

    /// Returns the text that is set for `attribute` in `twin`, or else the default from the twin's kind.
    pub(super) fn setting<'a>(&'a self, twin: &'a message::Twin, attribute: &str) -> Option<&'a str> {
        let kind = self.kind_of(twin)?;
        let own = text(twin, kind.attribute_named(attribute)?.number.to_message());
        own.or_else(|| kind.safe_state.get(attribute)?.text())
    }

    /// Reads those of the twins `names` that are still missing, and notes the former names of all.
    async fn read_twins(&mut self, caller: &Caller, names: &[String]) -> Result<(), Status> {
        for chunk in self.missing(names).chunks(batch::NAMES_MAX) {
            self.twins.extend(batch::read(caller, chunk, None).await?.0);
        }
        for twin in names.iter().filter_map(|name| self.twins.get(name)) {
            let former_names = twin.former_names.iter().filter(|former| former.name != twin.name);
            self.links.extend(former_names.map(|former| (former.name.clone(), twin.name.clone())));
        }
        Ok(())
    }

    fn missing(&self, names: &[String]) -> Vec<DeviceName> {
        let missing = names.iter().filter(|name| !self.twins.contains_key(*name));
        missing.filter_map(|name| DeviceName::from_short(name).ok()).collect()
    }

    /// Returns the kinds that must be listed because they may mention the twins `names` where no search finds them, such
    /// as in a list or a document. If only one twin moves (`is_single`), a search has found all attributes that simply
    /// hold its name. Otherwise, it has found only the properties of devices.
    fn referring_kinds(&self, names: &[String], is_single: bool) -> Vec<String> {
        let moved: BTreeSet<_> = names.iter().filter_map(|name| Some(&self.twins.get(name)?.kind)).collect();
        let may_refer = |kind: &Kind| {
            let is_searched =
                |it: &Attribute| it.is_reference() && (is_single || kind.class == Class::Device && it.property);
            let attributes = references::attributes(kind).filter(|it| !is_searched(it));
            let mut cells = attributes.flat_map(|attribute| attribute.columns.iter().chain([attribute]));
            cells.any(|cell| moved.iter().any(|moved| cell.may_refer_to(moved)))
        };
        let is_document = |kind: &Kind| kind.class == Class::Record && DOCUMENTS.contains(&kind.name.as_str());
        let wanted = self.catalog.kinds().filter(|kind| is_document(kind) || may_refer(kind));
        wanted.map(|kind| kind.name.clone()).collect()
    }

    async fn list(
        &mut self,
        caller: &Caller,
        district: &str,
        kind: &str,
        class: KindClass,
        filter: Option<TwinFilter>,
    ) -> Result<(), Status> {
        let parent = DistrictName::in_full(district);
        let selection = Selection::from_public(&parent, kind.to_owned(), filter, None, &self.catalog)?.of_class(class);
        let mut page_token = String::new();
        loop {
            let page = match list::page(caller, &selection, &page_token, list::PAGE_SIZE_MAX).await {
                // The district is new, or is hidden from the caller.
                Err(status) if status.code() == Code::NotFound => return Ok(()),
                page => page?,
            };
            for twin in page.twins {
                if !self.is_closed(&twin) {
                    self.twins.insert(twin.name.clone(), twin);
                }
            }
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok(());
            }
        }
    }

    fn is_closed(&self, twin: &message::Twin) -> bool {
        let mut closed = self.kind_of(twin).into_iter().flat_map(|kind| &kind.closed);
        closed.any(|status| self.setting(twin, "status") == Some(status.as_str()))
    }

    /// Finds the new names of devices that have already moved, but that schedules or moving twins still refer to by
    /// their old names. When a move is repeated after a failure, those devices are no longer part of the request, but
    /// the references must still be updated.
    async fn read_links(&mut self, caller: &Caller, names: &[String], new_names: &[String]) -> Result<(), Status> {
        let mut mentioned = schedules::named_devices(self);
        mentioned.extend(references::targets(self, names));
        for name in new_names {
            mentioned.remove(name);
        }
        for chunk in self.missing(&Vec::from_iter(mentioned)).chunks(batch::NAMES_MAX) {
            let names = chunk.iter().map(ToString::to_string).collect();
            let found = batch::get_with_moved(caller, BatchGetTwinsRequest { names, ..Default::default() }).await?;
            self.links.extend(
                found.moved.into_iter().filter_map(|(from, twin)| Some((short(&from), short(&twin.device?.name)))),
            );
        }
        Ok(())
    }
}

pub(super) fn text(twin: &message::Twin, attribute: u32) -> Option<&str> {
    match value(twin, attribute)? {
        ValueRef::Text(text) => Some(text),
        _ => None,
    }
}

fn districts_of(names: &[String]) -> BTreeSet<&str> {
    names.iter().map(|name| district_of_short(name)).collect()
}

fn visible_bindings(caller: &Caller) -> Vec<Binding> {
    let policy = caller.access().policy();
    let now_us = caller.access().now_us();
    let sees_all = caller.rights().allows_everywhere(Permission::Audit);
    let current = policy.bindings.iter().filter(|binding| !binding.has_ended(now_us));
    current.filter(|binding| sees_all || policy.may_see(caller.identity(), binding, now_us)).cloned().collect()
}
