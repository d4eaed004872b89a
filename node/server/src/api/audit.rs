//! AuditService: reads the audit log. The entries are written by [`call`].

mod call;
mod summary;

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kvarter_access::{Policy, Subject};
use kvarter_api::v1::audit_service_server::AuditService;
use kvarter_api::v1::{AuditEntry, AuditOutcome, ListAuditEntriesRequest, ListAuditEntriesResponse};
use kvarter_conventions::DistrictName;
use tonic::{Request, Response, Status};

pub(crate) use self::call::{AuditedCall, Auditor, Items};
use crate::api::caller::Caller;
use crate::api::conversion::{microseconds, timestamp};
use crate::api::{name, status};
use crate::audit::{Audit, AuditCursor, AuditFilter, AuditPage, Entry, Outcome};

/// Maximum number of entries on one page.
const PAGE_SIZE_MAX: u32 = 1_000;

/// Implements AuditService. It does not filter entries by the caller's rights, because only callers that may read the
/// whole audit log reach these handlers.
pub(crate) struct AuditEntries(pub(crate) Audit);

#[tonic::async_trait]
impl AuditService for AuditEntries {
    async fn list_audit_entries(
        &self,
        request: Request<ListAuditEntriesRequest>,
    ) -> Result<Response<ListAuditEntriesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let policy = caller.access().policy();
        let entries_max = status::checked_size("page_size", request.page_size, PAGE_SIZE_MAX, PAGE_SIZE_MAX)?;
        let page = self.0.search(filter(&request, &policy)?, cursor(&request.page_token)?, entries_max as usize).await;
        let AuditPage { entries, next, warnings } =
            page.map_err(|error| status::limit(format!("this node cannot read its audit log: {error}")))?;
        let subjects = entries.iter().flat_map(|entry| entry.objects.iter().chain([&entry.subject]));
        let names = subjects.filter_map(|subject| Some((subject.clone(), policy.name_of(subject)?.to_owned())));
        let token = |next| URL_SAFE_NO_PAD.encode(serde_json::to_vec(&next).expect("texts and numbers"));
        Ok(Response::new(ListAuditEntriesResponse {
            names: names.collect(),
            entries: entries.into_iter().map(to_public).collect(),
            next_page_token: next.map(token).unwrap_or_default(),
            warnings,
        }))
    }
}

fn cursor(token: &str) -> Result<Option<AuditCursor>, Status> {
    if token.is_empty() {
        return Ok(None);
    }
    let cursor = URL_SAFE_NO_PAD.decode(token).ok().and_then(|json| serde_json::from_slice(&json).ok());
    cursor.map(Some).ok_or_else(|| status::invalid("page_token", "it is not from a response of this method"))
}

fn filter(request: &ListAuditEntriesRequest, policy: &Policy) -> Result<AuditFilter, Status> {
    let mut twins = BTreeSet::new();
    for twin in &request.twins {
        twins.insert(name::parse_device(twin, "twins")?.into());
    }
    let district = given(&request.district).map(str::parse::<DistrictName>).transpose();
    let district = district.map_err(|error| status::invalid("district", error.to_string()))?;
    let outcome = match AuditOutcome::try_from(request.outcome) {
        Ok(AuditOutcome::Unspecified) => None,
        Ok(AuditOutcome::Done) => Some(Outcome::Done),
        Ok(AuditOutcome::Refused) => Some(Outcome::Refused),
        Ok(AuditOutcome::Unknown) => Some(Outcome::Unknown),
        Ok(AuditOutcome::Denied) => Some(Outcome::Denied),
        Err(error) => return Err(status::invalid("outcome", error.to_string())),
    };
    if given(&request.method).is_some_and(|method| !call::is_method(method)) {
        let problem = format!("there is no method `{}`: write a name such as PatchDesired", request.method);
        return Err(status::invalid("method", problem));
    }
    Ok(AuditFilter {
        begin_us: request.begin_time.map(microseconds),
        end_us: request.end_time.map(microseconds),
        subject: given(&request.subject).map(|typed| subject(typed, policy)).transpose()?,
        twins,
        district: district.map(|district| district.short()),
        method: request.method.clone(),
        outcome,
    })
}

fn given(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

/// Converts the name of a client or person, as a user typed it, to the form stored in audit entries. If a person's
/// identity was erased, their pseudonym is accepted too, and still finds their entries.
fn subject(typed: &str, policy: &Policy) -> Result<String, Status> {
    let subject = Subject::parse(typed).map_err(|error| status::invalid("subject", error.to_string()))?;
    match (policy.resolve(&subject), &subject) {
        (_, Subject::Group(_) | Subject::Certificates) => {
            Err(status::invalid("subject", "only clients and people make calls"))
        }
        (Some(known), _) => Ok(known),
        (None, Subject::Person(name)) if name.bytes().all(|byte| byte.is_ascii_hexdigit()) => Ok(subject.to_string()),
        (None, _) => Err(status::not_found(format!("{subject} is not known to this cluster, or was erased"))),
    }
}

fn to_public(entry: Entry) -> AuditEntry {
    let Entry { time_us, node, subject, credential, address, method, objects, summary, outcome, reason, count, .. } =
        entry;
    let outcome = match outcome {
        Outcome::Done => AuditOutcome::Done,
        Outcome::Refused => AuditOutcome::Refused,
        Outcome::Denied => AuditOutcome::Denied,
        Outcome::Unknown | Outcome::Lost => AuditOutcome::Unknown,
    };
    AuditEntry {
        time: Some(timestamp(time_us)),
        subject,
        credential,
        address,
        node,
        method,
        objects,
        summary,
        outcome: outcome.into(),
        reason,
        count: count.unwrap_or(1),
    }
}
