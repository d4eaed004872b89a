//! Sends followers their mails, and erases addresses that are no longer needed. Start at [`plan`], which is pure.
//!
//! What was sent is in the follower's record, so a restart loses nothing. A portal claims a mail there before it sends
//! it, so several portals send it once. A mail has only the town's own words, never a citizen's.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::Twin;
use kvarter_conventions::Backoff;
use kvarter_kit::calendar::Calendar;
use kvarter_kit::mail::{Mail, MailServer, MailSettings};
use kvarter_kit::{log, text_file};
use kvarter_records::kinds::report_follower::{ATTEMPTS, MAILED_UPDATE, RETRY_AT, Status};
use kvarter_records::{clear, set, set_time};
use tokio::time::sleep;

use super::catalog::Catalog;
use super::followers::{self, Follower};
use super::record::{self, Report};
use crate::monitoring::count_outcome;
use crate::{Listed as _, Portal, Problem, dotted, text, town};

const ROUND_PAUSE: Duration = Duration::from_secs(3);
/// Without a mail server, there are only addresses from earlier runs to erase.
const IDLE_PAUSE: Duration = Duration::from_hours(1);
/// Leaves most of the budget of writes to visitors.
const TASK_PAUSE: Duration = Duration::from_millis(200);
/// Unanswered requests to confirm that one mailbox can have. Further ones are not sent.
const UNCONFIRMED_MAX: usize = 3;
const CONFIRMATION_TIME_MAX: SignedDuration = SignedDuration::from_hours(72);
/// The first pause is also the time for which a portal has a mail to itself.
const RETRY: Backoff = Backoff { first: Duration::from_mins(2), max: Duration::from_hours(4) };

/// Other tables are ignored, so that the notifier's file serves.
#[derive(serde::Deserialize)]
struct MailFile {
    mail_server: MailSettings,
}

pub(crate) fn server(file: &Path) -> anyhow::Result<MailServer> {
    let parsed = text_file::secret_toml(&text_file::read(file)?);
    parsed
        .and_then(|MailFile { mail_server }| MailServer::new(mail_server))
        .with_context(|| format!("--mail {}", file.display()))
}

#[derive(Clone, Copy, Debug)]
enum Task<'a> {
    AskToConfirm(&'a Report),
    SendUpdates(&'a Report),
    End,
    /// The address may only be hidden while the time is unconfirmed.
    EndIfAddressIsGone,
    /// The report may only be newer than the copy.
    EndIfReportIsGone,
}

/// `followers` are in the order of their registration.
fn plan<'a>(followers: &'a [Follower], reports: &'a [Report], calendar: Calendar) -> Vec<(&'a Follower, Task<'a>)> {
    let reports: BTreeMap<_, _> = reports.iter().map(|report| (&report.id, report)).collect();
    let mut subscriptions = BTreeSet::new();
    let mut unconfirmed = BTreeMap::<String, usize>::new();
    let mut task_of = |follower: &'a Follower| {
        let is_confirmed = follower.consent == Status::Active;
        let is_expired = !is_confirmed && calendar.confirmed.duration_since(follower.since) > CONFIRMATION_TIME_MAX;
        if follower.email.is_empty() {
            return Some(Task::EndIfAddressIsGone);
        }
        if is_expired || !subscriptions.insert((&follower.report, follower.email.to_lowercase())) {
            return Some(Task::End);
        }
        let Some(report) = reports.get(&follower.report) else { return Some(Task::EndIfReportIsGone) };
        let may_send = !is_claimed(follower, calendar.now);
        if is_confirmed {
            let has_updates = report.updates.last().map(|update| update.number) > follower.mailed;
            return (may_send && has_updates).then_some(Task::SendUpdates(report));
        }
        let count = unconfirmed.entry(mailbox(&follower.email)).or_default();
        *count += 1;
        if *count > UNCONFIRMED_MAX {
            return Some(Task::End);
        }
        (may_send && follower.mailed.is_none()).then_some(Task::AskToConfirm(report))
    };
    let current = followers.iter().filter(|follower| follower.consent != Status::Ended);
    current.filter_map(|follower| Some((follower, task_of(follower)?))).collect()
}

/// A claim that ends much later than it could is from a clock that was ahead.
fn is_claimed(follower: &Follower, now: Timestamp) -> bool {
    let latest = now + retry_pause(follower.attempts) + RETRY.first;
    follower.retry_at.is_some_and(|end| now < end && end <= latest)
}

fn retry_pause(attempts: i64) -> Duration {
    RETRY.longest(attempts.try_into().unwrap_or(u32::MAX))
}

/// The same for the spellings that providers deliver to one mailbox.
fn mailbox(email: &str) -> String {
    let (user, domain) = email.rsplit_once('@').unwrap_or_default();
    let domain = url::Host::parse(domain).map(|host| host.to_string()).unwrap_or_default();
    format!("{}@{domain}", user.split('+').next().unwrap_or_default()).replace('.', "").to_lowercase()
}

pub(crate) async fn run(portal: &Portal) -> ! {
    loop {
        sleep(if portal.mail.is_some() { ROUND_PAUSE } else { IDLE_PAUSE }).await;
        // `City` has logged a failure, and the next round finds what is left.
        drop(round(portal).await);
    }
}

async fn round(portal: &Portal) -> Result<(), Problem> {
    let followers = portal.city.all::<Follower>().await?;
    if followers.is_empty() {
        return Ok(());
    }
    let reports = portal.city.all::<Report>().await?;
    let calendar = Calendar::of(&town::ask(portal).await?);
    let may_be_hidden = || portal.town.unconfirmed_time.latest().is_some();
    let mut tasks = plan(&followers, &reports, calendar);
    // After a jump of a year these are all followers, and would delay the mails to new ones.
    tasks.retain(|(_, task)| !(matches!(task, Task::EndIfAddressIsGone) && may_be_hidden()));
    for (follower, task) in tasks {
        sleep(TASK_PAUSE).await;
        let Some(twin) = portal.city.current_twin(&followers::name_of(&follower.id)?).await? else { continue };
        if Follower::of(&twin).as_ref() != Some(follower) {
            continue;
        }
        if town::ask(portal).await?.is_holding_back_orders() {
            return Ok(());
        }
        match task {
            Task::AskToConfirm(report) | Task::SendUpdates(report) => send(portal, &twin, follower, report).await?,
            Task::EndIfReportIsGone
                if portal.city.current_twin(&record::name_of(&follower.report)?).await?.is_some() => {}
            Task::EndIfAddressIsGone if may_be_hidden() => {}
            Task::End | Task::EndIfAddressIsGone | Task::EndIfReportIsGone => {
                followers::end(&portal.city, &twin).await?
            }
        }
    }
    Ok(())
}

async fn send(portal: &Portal, twin: &Twin, follower: &Follower, report: &Report) -> Result<(), Problem> {
    let Some(server) = &portal.mail else { return Ok(()) };
    let Ok(to) = follower.email.parse() else { return followers::end(&portal.city, twin).await };
    let language = portal.languages.find(&follower.language).unwrap_or(portal.languages.english());
    let catalog = Catalog::read(&portal.city, language).await?;
    let attempts = follower.attempts.saturating_add(1);
    let retry_at = portal.city.now() + retry_pause(attempts);
    if !portal.city.patch_unchanged(twin, [set(ATTEMPTS, attempts), set_time(RETRY_AT, retry_at)]).await? {
        return Ok(());
    }
    let (mail, number) = compose(&portal.url(""), &portal.zone, &catalog, follower, report);
    let sent = Box::pin(server.send(&to, mail)).await;
    count_outcome(&portal.metrics.mails, &sent);
    if let Err(error) = sent {
        let error = format!("{error:#}").replace(&follower.email, "…");
        log(format_args!("warning: a mail about report {} is tried again at {retry_at:.0}: {error}", report.id));
        return Ok(());
    }
    portal.city.patch(twin, [set(MAILED_UPDATE, number), clear(ATTEMPTS), clear(RETRY_AT)]).await
}

/// The mail, and the number of the last update in it. Links begin with `origin`.
fn compose(origin: &str, zone: &TimeZone, catalog: &Catalog, follower: &Follower, report: &Report) -> (Mail, i64) {
    let language = catalog.language;
    let about = dotted(&[catalog.title(&report.category), &report.street]);
    let settings = format!("{origin}/mails/{}/{}", follower.id, follower.secret);
    let mail = |number: i64, subject: String, text: String| {
        let id = format!("{}.{number}", follower.id);
        (Mail { id, subject, text: text + "\n", unsubscribe_url: Some(settings.clone()) }, number)
    };
    if follower.consent == Status::Unconfirmed {
        let hours = CONFIRMATION_TIME_MAX.as_hours();
        let subject = text!(language, "portal-mail-confirm-subject", about = &about);
        let text =
            text!(language, "portal-mail-confirm", id = &report.id, about = about, link = &settings, hours = hours);
        return mail(0, subject, text);
    }
    let unsent = report.updates.iter().filter(|update| Some(update.number) > follower.mailed);
    let updates = unsent.map(|update| catalog.update(report, update, zone)).collect::<Vec<_>>().join("\n");
    let page = format!("{origin}{}", report.path());
    let subject = text!(language, "portal-mail-update-subject", status = catalog.status(report), about = &about);
    let text = text!(
        language,
        "portal-mail-update",
        id = &report.id,
        about = about,
        updates = updates,
        page = page,
        link = &settings
    );
    mail(report.updates.last().map_or(0, |update| update.number), subject, text)
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::SECOND;
    use kvarter_languages::test_harness::{language, untranslated};
    use kvarter_records::report::Update;

    use super::*;

    const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

    fn follower(email: &str) -> Follower {
        Follower {
            id: String::new(),
            consent: Status::Unconfirmed,
            report: "7".into(),
            email: email.into(),
            secret: String::new(),
            language: String::new(),
            since: NOW,
            mailed: None,
            attempts: 0,
            retry_at: None,
        }
    }

    fn tasks(followers: &[Follower]) -> String {
        tasks_at(followers, NOW)
    }

    fn tasks_at(followers: &[Follower], now: Timestamp) -> String {
        let reports =
            [Report { id: "7".into(), updates: vec![Update { number: 2, ..Update::default() }], ..Report::default() }];
        let name = |(_, task): (_, Task<'_>)| format!("{task:?}").split('(').next().unwrap().to_owned();
        plan(followers, &reports, Calendar { now, confirmed: NOW }).into_iter().map(name).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn each_mail_is_wholly_in_its_language() {
        let update =
            Update { number: 1, event: "2".into(), expected_by: Some(NOW), is_open: true, ..Update::default() };
        let report = Report { id: "7".into(), category: "3".into(), updates: vec![update; 2], ..Report::default() };
        let mail = |tag, consent| {
            let follower = Follower { consent, ..follower("") };
            let (mail, _) = compose("", &TimeZone::UTC, &Catalog::without_titles(language(tag)), &follower, &report);
            format!("{}\n{}", mail.subject, mail.text)
        };
        assert_eq!(untranslated(&mail("en-XA", Status::Unconfirmed)), ["mails"]);
        assert_eq!(untranslated(&mail("en-XA", Status::Active)), ["reports", "mails"]);
        let updates = "2. Expected by 15 January 2027.\n".repeat(2);
        let links = "See the report:\n/reports/7\n\nUnsubscribe and erase your address:\n/mails//\n";
        assert_eq!(mail("en", Status::Active), format!(": 3\nReport 7: 3\n\n{updates}\n{links}"));
    }

    #[test]
    fn a_mailbox_gets_three_requests_however_it_is_spelled() {
        let spellings = [
            "ab@example.org",
            "AB@example.org",
            "a.b@example.org",
            "ab+1@EXAMPLE.org",
            "ab+2@example.org",
            "c@example.org",
        ];
        assert_eq!(tasks(&spellings.map(follower)), "AskToConfirm End AskToConfirm AskToConfirm End AskToConfirm");
    }

    #[test]
    fn updates_are_mailed_once_to_confirmed_followers_and_not_before_the_retry_time() {
        let asked = Follower { mailed: Some(0), ..follower("a@example.org") };
        let confirmed = Follower { consent: Status::Active, ..asked.clone() };
        assert_eq!(tasks(&[asked]), "");
        assert_eq!(tasks(&[Follower { mailed: Some(2), ..confirmed.clone() }]), "");
        assert_eq!(tasks(&[Follower { retry_at: Some(NOW + SECOND), ..confirmed.clone() }]), "");
        assert_eq!(tasks(&[Follower { retry_at: Some(NOW), ..confirmed }]), "SendUpdates");
    }

    #[test]
    fn a_follower_ends_when_unconfirmed_or_when_its_address_or_report_is_gone() {
        let expired = Follower { since: NOW - CONFIRMATION_TIME_MAX - SECOND, ..follower("a@example.org") };
        let orphan = Follower { report: "8".into(), ..follower("b@example.org") };
        assert_eq!(tasks(&[expired, follower(""), orphan]), "End EndIfAddressIsGone EndIfReportIsGone");
    }

    #[test]
    fn a_clock_jump_neither_ends_a_follower_nor_blocks_its_mail() {
        let ahead = NOW + CONFIRMATION_TIME_MAX * 2;
        assert_eq!(tasks_at(&[follower("a@example.org")], ahead), "AskToConfirm");
        assert_eq!(
            tasks(&[Follower { attempts: 1, retry_at: Some(ahead), ..follower("a@example.org") }]),
            "AskToConfirm"
        );
    }
}
