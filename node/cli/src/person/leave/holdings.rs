//! Reads everything in which a colleague may appear, as far as the caller's roles allow.
//!
//! This module makes no call that would be denied, since denials raise an alarm. A list that cannot be read becomes a
//! problem in the inventory instead of an error, so that a person's access can be ended while a shard is down.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use kvarter_access::Permission;
use kvarter_api::v1::{
    AuditEntry, AuditOutcome, Caller, Credential, CredentialType, DesiredValue, HoldFilter, KindClass,
    ListAuditEntriesRequest, ListOrdersRequest, Order, RoleBinding, Rota, Twin, TwinFilter,
};
use kvarter_api::{ApiError, Client, TwinSelection};
use kvarter_conventions::short;
use kvarter_kit::holds_everywhere;
use kvarter_records::catalog::Kinds;
use kvarter_records::holds::holds_of;
use kvarter_records::link::Link;
use kvarter_records::{Kind, kinds};

use super::colleague::Colleague;
use super::makers;
use crate::tour::twins_of;

/// As the holder in a filter, it matches the values of all commands.
const ANY_COMMAND: &str = "command";

#[derive(Default)]
pub(super) struct Holdings {
    pub(super) caller: Caller,
    pub(super) bindings: Vec<RoleBinding>,
    pub(super) credentials: Vec<Credential>,
    /// The ids of the credentials whose maker is known only from the audit log.
    pub(super) inferred: BTreeSet<String>,
    /// The links of drivers and crews.
    pub(super) links: Vec<Link>,
    /// Only the colleague's holds, by the device and the subject that has them.
    pub(super) holds: BTreeMap<(String, String), Vec<DesiredValue>>,
    /// For each schedule, the subject that stored it last, if the audit log has that.
    pub(super) schedules: BTreeMap<String, Option<String>>,
    pub(super) rotas: Vec<Rota>,
    pub(super) receivers: Vec<Twin>,
    pub(super) work_orders: Vec<Twin>,
    pub(super) orders: Vec<Order>,
    /// What could not be read, and why.
    pub(super) problems: Vec<String>,
    /// Why entries of the audit log may be missing.
    pub(super) audit_warnings: BTreeSet<String>,
}

impl Holdings {
    /// Reads the roles and credentials.
    pub(super) async fn read_access(client: &Client) -> Result<Self, ApiError> {
        let mut holdings = Self { caller: client.caller().await?, ..Self::default() };
        holdings.bindings = client.bindings("").await?;
        if !holdings.may_everywhere(Permission::Audit) {
            holdings.lacks("roles, sessions, personal links, tokens and schedules", "admin or auditor");
            return Ok(holdings);
        }
        holdings.credentials = client.credentials("").await?.credentials;
        for (sort, method) in
            [(CredentialType::Token, "AddCredential"), (CredentialType::Session, "CreatePersonalLink")]
        {
            if holdings.credentials.iter().any(|credential| makers::is_unrecorded(credential, sort)) {
                let entries = holdings.audit_entries(method, client).await;
                let entries = holdings.or_problem("the makers of older tokens and links", entries);
                holdings.inferred.extend(makers::infer(&mut holdings.credentials, sort, &entries));
            }
        }
        Ok(holdings)
    }

    /// Reads the links, holds, schedules, rotas and orders.
    pub(super) async fn read_work(&mut self, colleague: &Colleague, client: &Client) {
        if !self.may_everywhere(Permission::Read) {
            self.lacks("holds, schedules, rotas, orders and the links of drivers", "admin or operator");
        }
        if !self.may_everywhere(Permission::ReadPersonal) {
            self.lacks("work orders, the links of crews and the addresses of receivers", "admin or operator");
        }
        if !self.may_somewhere(Permission::Read) {
            return;
        }
        let links = self.or_problem("links", twins_of(client, kinds::Link::NAME).await);
        self.links = links.iter().filter_map(Link::of).collect();
        self.receivers = self.or_problem("receivers", twins_of(client, kinds::Receiver::NAME).await);
        self.work_orders = self.or_problem("work orders", twins_of(client, kinds::WorkOrder::NAME).await);
        let rotas = self.or_problem("rotas", client.rotas(1).await).rotas;
        self.rotas = rotas.into_iter().filter_map(|stored| stored.rota).collect();
        self.holds = self.or_problem("holds", Box::pin(holds(colleague, client)).await);
        self.orders = self.or_problem("orders", orders(client).await);
        if self.may_everywhere(Permission::Audit) {
            let schedules = Box::pin(self.authors_of_schedules(client)).await;
            self.schedules = self.or_problem("schedules", schedules);
        }
    }

    pub(super) fn may_everywhere(&self, permission: Permission) -> bool {
        holds_everywhere(&self.caller, permission.name())
    }

    pub(super) fn may_somewhere(&self, permission: Permission) -> bool {
        self.caller.permissions.iter().any(|held| held.permission == permission.name())
    }

    /// The caller's name as a work order would have it.
    pub(super) fn name_of_caller(&self) -> String {
        let Caller { subject, name, .. } = &self.caller;
        if name.is_empty() { subject.strip_prefix("client:").unwrap_or(subject).to_owned() } else { name.clone() }
    }

    fn lacks(&mut self, what: &str, roles: &str) {
        self.problems
            .push(format!("{what} may be missing: to see them all, you need the role {roles} for the whole city"));
    }

    fn or_problem<T: Default>(&mut self, what: &str, read: Result<T, impl Display>) -> T {
        read.unwrap_or_else(|error| {
            self.problems.push(format!("{what} could not be read, so repeat this command: {error}"));
            T::default()
        })
    }

    async fn authors_of_schedules(&mut self, client: &Client) -> Result<BTreeMap<String, Option<String>>, ApiError> {
        let schedules = client.schedules(None).await?;
        if schedules.is_empty() {
            return Ok(BTreeMap::new());
        }
        let entries = self.audit_entries("PutSchedule", client).await?;
        let mut authors = BTreeMap::new();
        for stored in schedules {
            let last = entries.iter().rfind(|entry| entry.objects.contains(&stored.record));
            authors.insert(stored.schedule.unwrap_or_default().name, last.map(|entry| entry.subject.clone()));
        }
        Ok(authors)
    }

    /// All successful calls of `method` that the audit log still has, the oldest first.
    async fn audit_entries(&mut self, method: &str, client: &Client) -> Result<Vec<AuditEntry>, ApiError> {
        let mut request = ListAuditEntriesRequest {
            method: method.to_owned(),
            outcome: AuditOutcome::Done.into(),
            ..ListAuditEntriesRequest::default()
        };
        let mut entries = Vec::new();
        loop {
            let page = client.audit_entries(request.clone()).await?;
            entries.extend(page.entries);
            self.audit_warnings.extend(page.warnings);
            if page.next_page_token.is_empty() {
                return Ok(entries);
            }
            request.page_token = page.next_page_token;
        }
    }
}

async fn holds(
    colleague: &Colleague,
    client: &Client,
) -> Result<BTreeMap<(String, String), Vec<DesiredValue>>, ApiError> {
    let mut found = BTreeMap::new();
    if colleague.subjects.is_empty() {
        return Ok(found);
    }
    let kinds = Kinds::new(client.kinds().await?);
    for holder in colleague.subjects.iter().cloned().chain([ANY_COMMAND.to_owned()]) {
        let filter = TwinFilter { held: Some(HoldFilter { holder, ..HoldFilter::default() }), ..TwinFilter::default() };
        let mut pages = client.twins(TwinSelection { class: KindClass::Device, filter, ..TwinSelection::default() });
        while let Some(twins) = pages.next().await? {
            for twin in &twins {
                let device = twin.device.as_ref().map(|device| short(&device.name)).unwrap_or_default();
                for subject in &colleague.subjects {
                    let held: Vec<_> = holds_of(twin, subject, &kinds).into_iter().cloned().collect();
                    if !held.is_empty() {
                        found.insert((device.clone(), subject.clone()), held);
                    }
                }
            }
        }
    }
    Ok(found)
}

async fn orders(client: &Client) -> Result<Vec<Order>, ApiError> {
    let mut request = ListOrdersRequest::default();
    let mut orders = Vec::new();
    loop {
        let page = client.order_page(request.clone()).await?;
        orders.extend(page.orders);
        if page.next_page_token.is_empty() {
            return Ok(orders);
        }
        request.page_token = page.next_page_token;
    }
}
