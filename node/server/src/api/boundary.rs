//! The access boundary of the API. Every call passes through it, whether it arrives over gRPC or over the web page's
//! HTTP.
//!
//! The boundary authenticates the caller, checks its rate limits and the permissions that the method needs, and gives
//! the handler a [`Caller`]. Changes and denials go to the audit log. A call that is meant for another town (another
//! installation of Kvarter) is refused. Until the start-up barrier opens, so is every call but the cluster's
//! administration.

use std::sync::Arc;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use http::HeaderValue;
use kvarter_access::{Identity, Role};
use kvarter_actors::{CallContext, City};
use kvarter_api::{CLUSTER_KEY, TIME_KEY, TOWN_KEY};
use kvarter_cluster::{Cluster, Opaque};
use tonic::Status;

use super::allowance::Allowances;
use super::audit::{AuditedCall, Auditor};
use super::authentication::{address, authenticate, refused};
use super::caller::{Caller, Node};
use super::methods::Method;
use super::{Lifetime, Parts, call_context, status};
use crate::access::Access;
use crate::backup::town;

const NO_ADMIN: &str = ". This cluster has no admin yet: set `access.grants = [\"admin=client:NAME\"]` on every node, and \
    restart the nodes";

#[derive(Clone)]
pub(super) struct Boundary {
    access: Access,
    allowances: Arc<Allowances>,
    auditor: Arc<Auditor>,
    city: Opaque<City>,
    cluster: Arc<Cluster>,
    cluster_id: HeaderValue,
    node: Opaque<Node>,
}

impl Boundary {
    pub(super) fn new(parts: &Parts, lifetime: Lifetime) -> Self {
        let Parts { city, access, audit, reporter, .. } = parts;
        let cluster = Arc::clone(city.cluster());
        let cluster_id = format!("{:032x}", cluster.meta().cluster.map_or(0, |id| id.0));
        Self {
            city: Opaque::new(city.clone()),
            cluster,
            cluster_id: cluster_id.try_into().expect("hexadecimal digits"),
            auditor: Arc::new(Auditor { audit: audit.clone(), access: access.clone(), catalog: city.catalog() }),
            node: Opaque::new(Node::new(parts, lifetime)),
            allowances: Arc::new(Allowances::new(reporter.settings.access.clone())),
            access: access.clone(),
        }
    }

    pub(super) async fn admit(self, request: Request, next: Next) -> Response {
        // Check that the call is meant for this installation (town) before checking its token. A token from another
        // installation is unknown here, and an authentication error would make the client give up for good.
        if request.headers().get(TOWN_KEY).is_some_and(|meant| *meant != town::id(&self.cluster.meta())) {
            return status::other_town().into_http();
        }
        let call = AuditedCall::begin(&self.auditor, &request);
        // Split off the body, which cannot be borrowed across an `await`.
        let (head, body) = request.into_parts();
        let head = Request::from_parts(head, ());
        match self.caller(&head, &call).await {
            Ok(caller) => {
                let mut request = head.map(|()| body);
                request.extensions_mut().insert(caller);
                let mut response = call.run(request, next).await;
                response.headers_mut().insert(CLUSTER_KEY, self.cluster_id);
                response.headers_mut().insert(TIME_KEY, self.cluster.ports().clock.now().0.into());
                response
            }
            Err(status) => call.refuse(body, status).await,
        }
    }

    /// Recreates the caller of an earlier call to the method at `path`, for work that outlasts the call. The result has
    /// the caller's current rights. This does not check whether the caller's credential is still valid.
    pub(super) fn resume(&self, identity: &Identity, path: &str, request: &[u8]) -> Caller {
        let policy = self.access.policy();
        let groups = policy.credentials.get(&identity.credential).map(|it| it.groups.clone()).unwrap_or_default();
        let identity = Identity { groups, ..identity.clone() };
        let rights = policy.rights(&identity, self.access.now_us());
        let call = AuditedCall::resume(&self.auditor, path, request);
        call.identify(&identity);
        let context = CallContext { deadline: call_context::DEADLINE_BATCH, ..CallContext::default() };
        Caller::new(self.node.clone(), identity, &rights, None, context, call)
    }

    fn check_clock(&self, request: &Request<()>, identity: &Identity) {
        let stated_us = request.headers().get(TIME_KEY).and_then(|time| time.to_str().ok()?.parse().ok());
        if let Some((stated_us, machine)) = stated_us.zip(address(request)) {
            self.access.uses().clocks.note(&identity.subject, machine, stated_us, self.cluster.ports().clock.now().0);
        }
    }

    async fn caller(&self, request: &Request<()>, call: &Arc<AuditedCall>) -> Result<Caller, Status> {
        let (policy, now_us) = (self.access.policy(), self.access.now_us());
        let (identity, certificate_end_us) = authenticate(request, &policy, self.access.certificate_time_us())?;
        call.identify(&identity);
        policy.admit(&identity, now_us).map_err(|refusal| refused(&identity, refusal))?;
        self.access.uses().note(&identity, address(request), certificate_end_us, now_us);
        let method =
            Method::at(request.uri().path()).ok_or_else(|| Status::unimplemented("there is no such method"))?;
        let rights = policy.rights(&identity, now_us);
        let share = if rights.is_unrestricted {
            None
        } else {
            Some(self.allowances.take(&identity.subject, method.calls, method.is_stream).await?)
        };
        if let Some(lack) = method.lack(&rights) {
            let has_admin = policy.bindings.iter().any(|binding| binding.role == Role::ADMIN);
            let remedy = if has_admin { "" } else { NO_ADMIN };
            return Err(status::forbidden(format!("{} {lack}{remedy}", identity.subject)));
        }
        if !method.is_administration {
            self.city.pass_barrier().await.map_err(|failure| status::of_failure(&failure))?;
        }
        self.check_clock(request, &identity);
        let context = call_context::context(request, method.deadline);
        Ok(Caller::new(self.node.clone(), identity, &rights, share, context, Arc::clone(call)))
    }
}
