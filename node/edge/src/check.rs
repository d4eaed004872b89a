//! `kvarter edge check`: reads the file, and tries what each part would use, with that part's own credential.
//!
//! It changes nothing, and does not disturb parts that run.

mod text_files;

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use futures::future::join_all;
use kvarter_api::v1::{Caller, ErrorReason};
use kvarter_api::{ApiError, Client};
use kvarter_kit::part::{Fault, Inspection, Placement};
use tokio::time::timeout;

use crate::plan::{
    CLUSTER, Faults, Outline, PartTable, Plan, PlanSource, PlannedPart, Right, Selection, host_server, no_such_kind,
};

/// For all connections of one part, after that to the cluster.
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

pub struct CheckOutcome {
    pub faults: Faults,
    /// The parts without a fault.
    pub valid_parts: Vec<ValidPart>,
    /// Warnings, and what was not checked.
    pub notes: Vec<String>,
}

pub struct ValidPart {
    pub name: String,
    /// Such as `on one of kv1, kv2`.
    pub runs: String,
}

/// What the trial of one part has found.
#[derive(Default)]
struct Findings {
    /// Why the nodes in `[cluster]` cannot be called. It is the same for all parts.
    unreachable: Option<String>,
    of_access: Vec<Fault>,
    of_probe: Vec<Fault>,
    inspection: Inspection,
    /// What its client has beyond its needs.
    excess: Vec<Right>,
}

/// Without a server in the selection, a host that the file names checks its own parts, and any other host checks all.
pub fn check(source: &PlanSource, is_offline: bool) -> LocalBoxFuture<'_, CheckOutcome> {
    Box::pin(async move {
        let (outline, mut faults) = Outline::read(source);
        let own_server = || Some(host_server()).filter(|server| outline.has_server(server));
        let server = source.selection.server.clone().or_else(own_server);
        let selection = Selection { server, ..source.selection.clone() };
        let plan = Plan::of_valid_parts(&outline, &selection, &source.state_dir, &mut faults);
        let table_of = |part: &PlannedPart| outline.parts.iter().find(|table| table.name == part.settings.name);
        let parts: Vec<_> = plan.parts.iter().filter_map(|part| Some((table_of(part)?, part))).collect();
        let trials = parts.iter().map(|&(table, part)| async move {
            if is_offline { Findings::default() } else { Box::pin(try_part(table, part)).await }
        });
        let findings = join_all(trials).await;

        if let Some(cause) = findings.iter().find_map(|found| found.unreachable.as_ref()) {
            faults.add(CLUSTER, &Fault::new("endpoints", cause));
        }
        for ((table, _), found) in parts.iter().zip(&findings) {
            found.of_access.iter().for_each(|fault| faults.add(&table.path, fault));
            faults.add_of_part(&table.path, &found.of_probe);
            faults.add_of_part(&table.path, &found.inspection.faults);
        }
        for table in outline.parts.iter().filter(|table| selection.has(table)) {
            text_files::check(table, &mut faults);
        }
        let mut valid_parts = Vec::new();
        let mut notes = Vec::new();
        for ((table, part), found) in parts.into_iter().zip(findings) {
            let name = &table.name;
            notes.extend(found.inspection.untested.iter().map(|it| format!("warning: {name} has not tested {it}")));
            if found.unreachable.is_none() && faults.iter().all(|fault| fault.part != *name) {
                valid_parts
                    .push(ValidPart { name: name.clone(), runs: where_it_runs(part.needs.placement, &part.servers) });
            }
            notes.extend(found.excess.iter().map(|right| format!("warning: {name} has `{right}`, more than it needs")));
        }
        for table in outline.parts.iter().filter(|table| selection.names(table) && !selection.has(table)) {
            notes.push(format!("{} is not checked here: check it on {}", table.name, table.servers.join(", ")));
        }
        notes.extend(outline.doubts_of_servers(source));
        CheckOutcome { faults, valid_parts, notes }
    })
}

fn where_it_runs(placement: Placement, servers: &[String]) -> String {
    match (servers, placement) {
        ([only], _) => format!("on {only}"),
        ([], Placement::Everywhere) => "on every server".to_owned(),
        ([], _) => "on one server at a time".to_owned(),
        (_, Placement::Everywhere) => format!("on each of {}", servers.join(", ")),
        _ => format!("on one of {}", servers.join(", ")),
    }
}

async fn try_part(table: &PartTable, part: &PlannedPart) -> Findings {
    let mut found = Findings::default();
    let client = try_access(table, part, &mut found).await;
    found.of_probe = probe(part, client.clone()).await;
    if let Ok(read) = (part.sort.read)(part.settings.clone()) {
        found.inspection = read.inspect(client).await;
    }
    found
}

/// The part's client, if the cluster admits it with all roles that it needs.
async fn try_access(table: &PartTable, part: &PlannedPart, found: &mut Findings) -> Option<Client> {
    let has_profile = table.profile.is_some();
    let called: anyhow::Result<(Caller, Client)> = async {
        let client = part.connection.connect().await?;
        Ok((client.caller().await?, client))
    }
    .await;
    let is_refused = |error: &anyhow::Error| {
        let of_call = error.downcast_ref::<ApiError>();
        of_call.is_some_and(|error| error.reason() == Some(ErrorReason::Unauthenticated))
    };
    match called {
        Ok((caller, client)) => {
            compare_roles(&part.rights(), &caller, has_profile, found);
            // If the kinds cannot be read, the missing roles remain the fault.
            if !found.of_access.is_empty()
                && let Ok(kinds) = client.kinds().await
            {
                let kinds = Vec::from_iter(kinds.into_iter().map(|kind| kind.name));
                blame_unknown_kinds(&part.rights(), &kinds, found);
            }
            return found.of_access.is_empty().then_some(client);
        }
        Err(error) if has_profile => found.of_access.push(Fault::new("profile", error)),
        Err(error) if is_refused(&error) => {
            let sort = part.sort.table;
            let remedy = format!("run `kvarter edge enrol`, or copy the {sort}.key with which it ran");
            found.of_access.push(Fault::new("", format!("the cluster refuses its token ({error}): {remedy}")));
        }
        Err(error) => found.unreachable = Some(format!("{error:#}")),
    }
    None
}

fn compare_roles(needed: &[Right], caller: &Caller, has_profile: bool, found: &mut Findings) {
    let held: Vec<Right> = caller.bindings.iter().map(Right::of).collect();
    let remedy = if has_profile { "give it with `kvarter role grant`" } else { "run `kvarter edge enrol`" };
    for right in needed.iter().filter(|right| !held.iter().any(|own| own.includes(right))) {
        found.of_access.push(Fault::new("", format!("{} lacks the role `{right}`: {remedy}", caller.subject)));
    }
    found.excess = held.into_iter().filter(|own| !needed.iter().any(|right| right.includes(own))).collect();
}

/// Replaces the faults of missing roles if a `needed` role names an unknown kind, since no such role can be granted.
fn blame_unknown_kinds(needed: &[Right], kinds: &[String], found: &mut Findings) {
    let unknown: BTreeSet<_> =
        needed.iter().flat_map(|right| &right.scope.kinds).filter(|kind| !kinds.contains(kind)).collect();
    let fault = |kind: &String| Fault::new("kind", no_such_kind(kind, kinds.iter().map(String::as_str)));
    if !unknown.is_empty() {
        found.of_access = unknown.into_iter().map(fault).collect();
    }
}

pub(crate) async fn probe(part: &PlannedPart, client: Option<Client>) -> Vec<Fault> {
    let probing = match (part.sort.read)(part.settings.clone()) {
        Ok(read) => read.probe(client),
        Err(faults) => return faults,
    };
    timeout(PROBE_TIMEOUT, probing).await.unwrap_or_else(|_elapsed| {
        vec![Fault::new("", format!("one of its connections has not answered within {PROBE_TIMEOUT:?}"))]
    })
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::RoleBinding;

    use super::*;
    use crate::plan::test_harness::{Town, right};

    #[tokio::test]
    async fn valid_parts_are_named_beside_the_faults_of_others() {
        let mut town = Town::new();
        town.source.selection.server = Some("kv2".to_owned());
        town.write("[connect.bins]\n[connect.lamps]\nservers = 'kv1'\n[portal]\ndir = 'photos'");
        let CheckOutcome { faults, valid_parts, notes } = check(&town.source, true).await;
        assert_eq!(faults.iter().map(|fault| fault.part.as_str()).collect::<Vec<_>>(), ["portal"]);
        let valid_parts: Vec<String> = valid_parts.iter().map(|part| format!("{} {}", part.name, part.runs)).collect();
        assert_eq!(valid_parts, ["bins on one server at a time"]);
        assert_eq!(notes, ["lamps is not checked here: check it on kv1"]);
    }

    #[tokio::test]
    async fn each_text_file_in_another_encoding_is_named_but_not_the_backup_key() {
        let town = Town::new();
        let [key, password, header] = ["key", "password", "header"].map(|name| {
            let file = town.dir.path().join(name);
            std::fs::write(&file, b"one\nbl\xe5").unwrap();
            file.display().to_string()
        });
        town.write(&format!(
            "[connect.bins]\nkey_file = '{key}'\nheader_file = ['X-Key={header}']\nmail_server.password_file = '{password}'"
        ));
        let faults = check(&town.source, true).await.faults.to_string();
        let is_named = |file: &str| faults.contains(&format!("{file} cannot be read: line 2: the text is not UTF-8"));
        assert!(is_named(&password) && is_named(&header) && !is_named(&key), "{faults}");
    }

    #[tokio::test]
    async fn a_server_that_is_no_endpoint_gets_a_warning() {
        let mut town = Town::new();
        town.source.selection.server = Some("kv1".to_owned());
        town.write("[connect.bins]\nservers = ['kv1', 'kvl']");
        let notes = check(&town.source, true).await.notes;
        assert_eq!(notes.len(), 1);
        assert!(notes[0].starts_with("warning: bins names the server kvl, which is no endpoint: "), "{notes:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_probe_that_never_ends_is_a_fault() {
        let faults = probe(&Town::new().plan("[portal]").parts[0], None).await;
        assert!(faults[0].cause.contains("has not answered within 30s"), "{faults:?}");
    }

    #[test]
    fn an_unknown_kind_is_named_in_place_of_the_role_that_it_prevents() {
        let kinds = ["street_light", "waste_container", "water_meter"].map(str::to_owned);
        let lack = Fault::new("", "it lacks the role");
        let faults = |kind: &str| {
            let mut needed = right("reader", &[]);
            needed.scope.kinds = vec![kind.to_owned()];
            let mut found = Findings { of_access: vec![lack.clone()], ..Findings::default() };
            blame_unknown_kinds(&[needed], &kinds, &mut found);
            found.of_access
        };
        let unknown = |kind: &str, hint: &str| [Fault::new("kind", format!("there is no kind `{kind}`; {hint}"))];
        assert_eq!(faults("waste_bin"), unknown("waste_bin", "did you mean `waste_container`?"));
        assert_eq!(faults("watermeter"), unknown("watermeter", "did you mean `water_meter`?"));
        assert_eq!(faults("tram"), unknown("tram", "see `kvarter kind list`"));
        assert_eq!(faults("water_meter"), [lack]);
    }

    #[test]
    fn a_missing_role_is_a_fault_and_a_wider_one_is_only_named() {
        let bindings = vec![RoleBinding { role: "gateway".to_owned(), ..RoleBinding::default() }];
        let caller = Caller { subject: "client:edge-bins".to_owned(), bindings, ..Caller::default() };
        let mut found = Findings::default();
        compare_roles(&[right("gateway", &["street"]), right("ocpp", &[])], &caller, false, &mut found);
        let lack = "client:edge-bins lacks the role `ocpp`: run `kvarter edge enrol`";
        assert_eq!(found.of_access, [Fault::new("", lack)]);
        assert_eq!(found.excess, [right("gateway", &[])]);
    }
}
