//! Tests the access links of drivers and work crews: a link cannot be altered, a service cannot create one, and
//! revoking one is final.

use super::commands::{step, taken};
use super::rounds::record;
use super::*;

const LINK: &str = "city/link-1";

#[test]
fn a_link_stays_as_its_author_made_it_and_a_revocation_is_final() {
    let mut shard = Shard::new();
    shard.ask(register([record(LINK, "link", "crew=East,digest=a,expiresAt=5,authorIdentity=a")]));
    for text in ["crew=West", "digest=b", "expiresAt=6", "vehicle=a/truck", "authorIdentity="] {
        assert!(shard.error_of_patch(LINK, text).contains("cannot be changed"), "{text}");
    }
    assert_eq!(shard.error_of_patch(LINK, "status=active"), "");
    assert_eq!(shard.error_of_patch(LINK, "status=revoked"), "");
    assert!(shard.error_of_patch(LINK, "status=active").contains("is revoked"));
    assert!(shard.error(register([record(LINK, "link", "status=active")])).contains("is revoked"));
}

#[test]
fn a_service_makes_no_link() {
    let records = vec![record("a/link-1", "link", "digest=a")];
    let step = message::StepService { records, commands: Vec::new(), ..step(0, 1, 0) };
    let refused = taken(&mut Shard::new(), step).refused;
    assert!(refused[0].failure.as_ref().unwrap().message.contains("cannot make links"));
}
