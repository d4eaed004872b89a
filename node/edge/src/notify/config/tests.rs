//! Wrong settings in the notifier's own file and in `edge.toml`, and secrets in files.

use kvarter_languages::test_harness::languages;

use super::super::glossary::Glossary;
use super::*;

#[test]
fn a_wrong_configuration_is_explained_without_its_secrets() {
    kvarter_testing::use_ring();
    let hook = "webhook = 'https://hooks.example/s3cret'";
    let mail = "mail = ['duty@example.org']\n[mail_server]\nfrom = 'city@example.org'";
    let oauth = "oauth.client_id = 'c'\noauth.client_secret_file = '/no/file'";
    let cases = [
        (String::new(), "receiver `a`: it needs `webhook`, or `mail`"),
        ("webhook = 'https://hooks.example/s3cret".to_owned(), "line 3: "),
        ("webhook = 'hooks.example/s3cret'".to_owned(), "must begin with https:// or http://"),
        ("webhook = 'http://me:s3cret@hooks.example'".to_owned(), "password would travel unencrypted"),
        ("webhok = 'https://hooks.example/s3cret'".to_owned(), "line 3: unknown field `webhok`"),
        (format!("{hook}\nheaders = 'Bearer s3cret'"), "line 4: invalid type: string \"…\", expected a map"),
        (format!("{hook}\nheaders = {{ Key = \"s3cret\\n\" }}"), "header `Key` has a character"),
        (format!("{hook}\nlanguage = 'de'"), "receiver `a`: there is no language \"de\"; there are en, da"),
        (format!("{hook}\n[page]\naddress = 'https://k.example/open?link=s3cret'"), "[page]: `address` must"),
        (format!("{hook}\nsystems = ['watter']"), "receiver `a`: there is no city system `watter`; there are lighting"),
        (format!("{hook}\nrest = true\nkinds = ['pump']"), "`rest` cannot be combined"),
        (format!("{hook}\ncrew = 'Roads'"), "only with `work_orders = true`"),
        (format!("{hook}\nwork_orders = true\nseverity = 'high'"), "work orders have no `severity`"),
        (format!("{hook}\nformat = 'discord'"), "`format` must be kvarter, slack, teams"),
        (format!("{hook}\nformat = 'pagerduty'"), "needs a `routing_key`"),
        (format!("{hook}\nrouting_key = 's3cret'"), "`routing_key` applies only to"),
        (format!("{hook}\nmail = ['duty@example.org']"), "both `webhook` and `mail`"),
        (format!("{hook}\n[[receiver]]\nname = 'a'\n{hook}"), "receiver `a` is defined twice"),
        ("mail = ['duty@example.org']".to_owned(), "it needs a [mail_server]"),
        (format!("{mail}\nserver = 'smtp://me:s3cret@mail.example?tls=none'"), "password would travel unencrypted"),
        (format!("{mail}\nserver = 'smtp://mail.example:587?tls=none'\npassword_file = 'x'"), "unencrypted"),
        (format!("{mail}\nserver = 'smtp://mail.example?tls=none'\n{oauth}\noauth.tenant = 't'"), "unencrypted"),
        (format!("{mail}\nserver = 'smtps://mail.example'\n{oauth}"), "needs either `tenant`"),
        (
            format!("{mail}\nserver = 'smtps://mail.example'\n{oauth}\noauth.token_url = 'http://id.example'"),
            "https://",
        ),
        (format!("{mail}\nserver = 'smtps://mail.example'\n{oauth}\noauth.tenant = 't'"), "/no/file"),
        (
            format!("{mail}\nserver = 'smtps://me:s3cret@mail.example'\n{oauth}\noauth.tenant = 't'"),
            "both a password and",
        ),
        (format!("{mail}\nserver = 'smtp://mail.example?tls=yes'"), "`tls` must be required"),
        (format!("{mail}\nserver = 'smtps://mail.example'\npassword_file = '/no/file'"), "/no/file"),
    ];
    for (settings, expected) in cases {
        let error =
            Config::parse(&format!("[[receiver]]\nname = 'a'\n{settings}"), languages()).err().expect(&settings);
        let error = format!("{error:#}");
        assert!(error.contains(expected) && !error.contains("s3cret"), "{settings}: {error}");
    }
}

fn of_table(text: &str) -> Result<Config, Vec<Fault>> {
    kvarter_testing::use_ring();
    Config::of_table(text.parse().unwrap(), languages())
}

#[test]
fn only_a_table_may_have_no_receiver() {
    assert!(of_table("").unwrap().receivers.is_empty());
    assert!(Config::parse("", languages()).err().unwrap().to_string().contains("no [[receiver]]"));
}

#[test]
fn a_receiver_without_a_language_gets_that_of_the_notifier() {
    let receiver = |name| format!("[[receiver]]\nname = '{name}'\nwebhook = 'https://hooks.example'\n");
    let config = of_table(&format!("language = 'da'\n{}{}language = 'en'", receiver("a"), receiver("b"))).unwrap();
    let glossary = Glossary::default();
    let tags: Vec<_> = config.receivers.iter().map(|it| it.wording(&glossary).language.code()).collect();
    assert_eq!(tags, ["da", "en"]);
}

#[test]
fn a_fault_of_a_table_names_its_key_and_no_secret() {
    let hook = "webhook = 'https://hooks.example/s3cret'";
    let cases = [
        ("webhook = 'hooks.example/s3cret'".to_owned(), "receiver.1.webhook"),
        ("webhok = 'https://hooks.example/s3cret'".to_owned(), "receiver.1.webhok"),
        ("webhook_file = '/no/file'".to_owned(), "receiver.1.webhook_file"),
        (format!("{hook}\nwebhook_file = '/no/file'"), "receiver.1.webhook"),
        (format!("{hook}\nheaders = 'Bearer s3cret'"), "receiver.1.headers"),
        (format!("{hook}\nca_file = '/dev/null'"), "receiver.1.ca_file"),
        (format!("{hook}\n[heartbeat]\nurl = 'https://monitor.example'\nca_file = '/no/file'"), "heartbeat.ca_file"),
        (format!("{hook}\nlanguage = 'de'"), "receiver.1.language"),
        ("mail = ['duty@example.org']".to_owned(), "receiver.1.mail"),
        (format!("{hook}\n[heartbeat]\nurl = 's3cret'"), "heartbeat.url"),
        (format!("{hook}\n[mail_server]\npassword = 's3cret'"), "mail_server.password"),
    ];
    for (settings, key) in cases {
        let text = format!("[[receiver]]\nname = 'a'\n{hook}\n[[receiver]]\nname = 'b'\n{settings}");
        let faults = of_table(&text).err().expect(&settings);
        assert!(faults.len() == 1 && faults[0].key == key && !faults[0].cause.contains("s3cret"), "{faults:?}");
    }
}

#[test]
fn a_secret_that_moves_to_a_file_keeps_the_lease_of_its_receiver() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, key) = (dir.path().join("hook"), dir.path().join("key"));
    std::fs::write(&hook, "https://hooks.example/s3cret\n").unwrap();
    std::fs::write(&key, "k3y\n").unwrap();
    let pager =
        |secrets: &str| of_table(&format!("[[receiver]]\nname = 'a'\nformat = 'pagerduty'\n{secrets}")).unwrap();
    let inline = pager("webhook = 'https://hooks.example/s3cret'\nrouting_key = 'k3y'");
    let in_files = pager(&format!("webhook_file = '{}'\nrouting_key_file = '{}'", hook.display(), key.display()));
    assert_eq!(in_files.receivers[0].record, inline.receivers[0].record);
    assert_eq!(in_files.files, [hook, key]);
}
