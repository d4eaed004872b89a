//! PageService: creates login links to the web page, and logs sessions out.

use std::sync::Arc;
use std::time::Duration;

use kvarter_access::{DIGEST_BYTES, NewSession, Proof, Subject};
use kvarter_api::v1::page_service_server::PageService;
use kvarter_api::v1::{
    CreatePersonalLinkRequest, LogOutRequest, LogOutResponse, OpenPageRequest, OpenPageResponse, PersonalLink,
};
use kvarter_conventions::time::SECOND_US;
use kvarter_page::{Links, Session};
use ring::rand::{SystemRandom, generate};
use tonic::{Request, Response, Status};

use crate::api::access::change;
use crate::api::authentication::{personal_session, session_of};
use crate::api::caller::Caller;
use crate::api::conversion::timestamp;
use crate::api::status;

const VALID_FOR: Duration = Duration::from_secs(600);
const VALID_MAX: Duration = Duration::from_hours(7 * 24);
/// A web page session that was opened by a person's login link ends after this time, so that a forgotten browser does
/// not keep access forever.
const PERSONAL_SESSION_MAX: Duration = Duration::from_hours(180 * 24);

pub(crate) struct Pages {
    /// Issues the login links of the web page. `None` if this node does not serve the page.
    pub(crate) links: Option<Arc<Links>>,
}

impl Pages {
    fn links(&self) -> Result<&Links, Status> {
        self.links.as_deref().ok_or_else(|| status::limit("this node serves no page: see `page.listen`"))
    }
}

#[tonic::async_trait]
impl PageService for Pages {
    async fn open_page(&self, request: Request<OpenPageRequest>) -> Result<Response<OpenPageResponse>, Status> {
        let (caller, OpenPageRequest { control, valid_time }) = Caller::of(request)?;
        let valid_for = valid_for(valid_time)?;
        let address = self.links()?.make(&session_of(caller.identity(), control), valid_for);
        Ok(Response::new(OpenPageResponse { address }))
    }

    async fn create_personal_link(
        &self,
        request: Request<CreatePersonalLinkRequest>,
    ) -> Result<Response<PersonalLink>, Status> {
        let (caller, CreatePersonalLinkRequest { person, valid_time }) = Caller::of(request)?;
        let valid_for = valid_for(valid_time)?;
        let links = self.links()?;
        let person = Subject::parse(&person).map_err(|error| status::invalid("person", error.to_string()))?;
        // A stored session needs the digest of a token, but a login link is authenticated by its signature and has no
        // token. So store a random digest that matches none.
        let digest: [u8; DIGEST_BYTES] =
            generate(&SystemRandom::new()).expect("the system has random numbers").expose();
        let random = caller.ports().random.next_u64();
        let link = change(&caller, |policy, _, now_us| {
            let until_us = now_us + PERSONAL_SESSION_MAX.as_secs().cast_signed() * SECOND_US;
            let session = NewSession { digest: &digest, until_us };
            let identity = policy.begin_linked_session(caller.identity(), &person, session, random, now_us)?;
            Ok(PersonalLink {
                address: links.make(&personal_session(&identity, now_us), valid_for),
                end_time: policy.credentials.get(&identity.credential).and_then(|it| it.until_us).map(timestamp),
                has_role: policy.check_has_role(&identity, now_us).is_ok(),
                subject: identity.subject,
                credential: identity.credential,
            })
        });
        link.await.map(Response::new)
    }

    async fn log_out(&self, request: Request<LogOutRequest>) -> Result<Response<LogOutResponse>, Status> {
        let is_borrowed = request.extensions().get::<Session>().is_some_and(|session| !session.is_personal);
        let (caller, _) = Caller::of(request)?;
        let identity = caller.identity();
        if identity.proof() != Proof::Session {
            let problem = format!("{} has no session: `kvarter client revoke` ends its credentials", identity.subject);
            return Err(status::limit(problem));
        }
        if is_borrowed {
            return Err(status::limit("this page uses the session of its link's author: only the author can end it"));
        }
        // Skip the usual check that an admin remains, since even the last admin may log out.
        let ended = caller.access().change(|policy, now_us| {
            policy.revoke_one(identity, now_us);
            Ok(LogOutResponse {})
        });
        ended.await.map(Response::new).map_err(status::of_access_error)
    }
}

fn valid_for(time: Option<prost_types::Duration>) -> Result<Duration, Status> {
    let Some(time) = time else { return Ok(VALID_FOR) };
    let time = Duration::try_from(time).ok().filter(|time| (Duration::from_secs(1)..=VALID_MAX).contains(time));
    time.ok_or_else(|| status::invalid("valid_time", "not between 1 s and 7 days"))
}
