//! The portal as a part: its options with the files that they name, from its command or from the table `[portal]`.

use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_kit::guard::Tokens;
use kvarter_kit::mail::MailServer;
use kvarter_kit::part::{Context, Fault, Grant, Needs, Part, Placement, Settings, Sort};
use kvarter_kit::part::{parse_options, parse_typed, place};
use kvarter_kit::text_file;
use kvarter_kit::time::now;
use kvarter_kit::tls::{self, KeyPair};
use kvarter_languages::{Language, Languages};
use kvarter_login::{Attempt, Provider};
use kvarter_voting::Escrow;
use tokio_rustls::TlsAcceptor;
use toml::Table;

use crate::arguments::PortalOptions;
use crate::map::Streets;
use crate::portal::{self, ROLE};
use crate::reports::mailer;
use crate::store::{Ownership, Store};

/// A flood can take no more processors than these, and one for photos, from nodes on the same machine.
const THREADS: usize = 2;
const MAIL_SERVER: &str = "mail_server";
const PHOTOS: &str = "photos";

/// All that a start needs from this machine, but for its store and its ports.
pub(crate) struct PortalPart {
    pub(crate) settings: PortalOptions,
    pub(crate) languages: Languages,
    pub(crate) default_language: Language,
    pub(crate) tls: Option<TlsAcceptor>,
    pub(crate) streets: Option<Streets>,
    pub(crate) mail: Option<MailServer>,
    pub(crate) api_keys: Option<Tokens>,
    pub(crate) escrow: Option<Escrow>,
    pub(crate) identity_provider: Option<Provider>,
}

/// The table `[portal]`.
pub fn sort(languages: Languages) -> Sort {
    let read = move |settings: Settings| -> Result<Box<dyn Part>, Vec<Fault>> {
        Ok(Box::new(PortalPart::of_table(settings.table, languages)?))
    };
    Sort { table: "portal", is_named: false, inherited: &[(MAIL_SERVER, MAIL_SERVER)], read: Box::new(read) }
}

impl PortalPart {
    /// An error has at least one fault, in the words of the command.
    pub(crate) fn read(settings: PortalOptions, languages: Languages) -> Result<Self, Vec<Fault>> {
        let mut faults = Vec::new();
        let language = languages.find(&settings.language).map_err(|error| anyhow::anyhow!("--language: {error}"));
        let language = noting(&mut faults, "language", language.map(Some));
        let pair = KeyPair::of(settings.certificate.as_deref(), settings.key.as_deref());
        let tls = noting(&mut faults, "certificate", pair.map(tls::acceptor).transpose());
        let streets = noting(&mut faults, "map", settings.map.as_deref().map(Streets::read).transpose());
        let mail = noting(&mut faults, "mail", settings.mail.as_deref().map(mailer::server).transpose());
        let api_keys = settings.api_keys.as_deref().map(|file| Tokens::parse(&text_file::read(file)?)).transpose();
        let api_keys = noting(&mut faults, "api_keys", api_keys.map_err(|error| error.context("--api-keys")));
        let escrow = noting(&mut faults, "vote_escrow", settings.escrow());
        let identity_provider = noting(&mut faults, "oidc_issuer", settings.login.provider());
        match language {
            Some(default_language) if faults.is_empty() => Ok(Self {
                settings,
                languages,
                default_language,
                tls,
                streets,
                mail,
                api_keys,
                escrow,
                identity_provider,
            }),
            _ => Err(faults),
        }
    }

    fn of_table(mut table: Table, languages: Languages) -> Result<Self, Vec<Fault>> {
        let mail_server = table.remove(MAIL_SERVER);
        let settings: PortalOptions = parse_options(&table)?;
        let mut faults = Vec::from_iter(place::check(PHOTOS, &settings.photos).err());
        if !table.contains_key(PHOTOS) {
            let cause = "`photos` is missing: it stores photos and votes. Write an object store such as \
                         \"s3://BUCKET/photos\", or a directory with `shared = true` or with one server in `servers`";
            faults.push(Fault::new(PHOTOS, cause));
        }
        if (mail_server.is_some() || settings.mail.is_some()) && settings.lacks_address() {
            faults.push(Fault::new("public_url", "`public_url` is missing: the links in mails need it"));
        }
        let mut mail = None;
        // The file of `mail` overrides the common server.
        if settings.mail.is_none()
            && let Some(mail_server) = mail_server
        {
            match parse_typed(MAIL_SERVER, mail_server) {
                Ok(server) => mail = noting(&mut faults, MAIL_SERVER, MailServer::new(server).map(Some)),
                Err(fault) => faults.push(fault),
            }
        }
        match Self::read(settings, languages) {
            Ok(part) if faults.is_empty() => return Ok(Self { mail: part.mail.or(mail), ..part }),
            Ok(_) => {}
            Err(further) => faults.extend(further),
        }
        Err(faults)
    }

    async fn probe_store(&self, client: Option<&Client>) -> anyhow::Result<()> {
        let place = &self.settings.photos;
        let Some((Ownership::Marked(owner), client)) = Store::probe(place).await?.zip(client) else { return Ok(()) };
        // The check of the credential reports a cluster that does not answer.
        let Ok(status) = client.cluster_status().await else { return Ok(()) };
        let town = status.town_id();
        anyhow::ensure!(owner == town, "{place} belongs to the town {owner}, but the cluster is of the town {town}");
        Ok(())
    }
}

/// Adds an error to `faults`.
fn noting<T>(faults: &mut Vec<Fault>, key: &str, read: anyhow::Result<Option<T>>) -> Option<T> {
    read.unwrap_or_else(|error| {
        faults.push(Fault::new(key, error));
        None
    })
}

impl Part for PortalPart {
    fn needs(&self) -> Needs {
        let settings = &self.settings;
        let mut files = settings.files();
        files.extend(self.mail.iter().flat_map(MailServer::files));
        let mut listens = vec![("listen", settings.listen)];
        listens.extend(settings.admin_listen.map(|address| ("admin_listen", address)));
        Needs {
            placement: Placement::Everywhere,
            grants: vec![Grant { role: ROLE, ..Grant::default() }],
            files,
            listens,
            directories: if place::directory(&settings.photos).is_some() { vec![PHOTOS] } else { Vec::new() },
            workers: THREADS,
        }
    }

    fn probe(self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async move {
            let stored = Box::pin(self.probe_store(client.as_ref())).await;
            let mut faults = Vec::from_iter(stored.err().map(|error| Fault::new(PHOTOS, error)));
            if let Some(server) = &self.mail {
                let key = if self.settings.mail.is_some() { "mail" } else { MAIL_SERVER };
                faults.extend(server.probe().await.err().map(|error| Fault::new(key, error)));
            }
            if let Some(provider) = &self.identity_provider {
                // This fetches only what the provider publishes.
                let address = provider.login_address(&Attempt::new("", String::new()), false, now().as_second()).await;
                faults.extend(address.err().map(|refusal| Fault::new("oidc_issuer", refusal)));
            }
            faults
        })
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(portal::run(*self, context))
    }
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::languages;

    use super::*;

    const MAIL: &str = "[mail_server]\nserver = 'mail.example'\nfrom = 'city@example.org'";

    fn read(table: &str) -> Result<Needs, Vec<Fault>> {
        PortalPart::of_table(table.parse().unwrap(), languages()).map(|part| part.needs())
    }

    fn wrong_keys(table: &str) -> Vec<String> {
        read(table).unwrap_err().into_iter().map(|fault| fault.key).collect()
    }

    #[test]
    fn a_portal_runs_everywhere_and_names_a_store_that_is_a_directory() {
        let in_bucket = read("listen = '0.0.0.0:80'\nadmin_listen = '127.0.0.1:81'\nphotos = 's3://city/p'").unwrap();
        assert_eq!(in_bucket.placement, Placement::Everywhere);
        assert_eq!(in_bucket.listens.len(), 2);
        assert!(in_bucket.directories.is_empty());
        assert_eq!(read("listen = '0.0.0.0:80'\nphotos = '/srv/photos'").unwrap().directories, [PHOTOS]);
    }

    #[test]
    fn a_table_has_no_default_store() {
        let faults = read("listen = '127.0.0.1:80'").unwrap_err();
        assert!(faults[0].key == PHOTOS && faults[0].cause.contains("`shared = true`"), "{faults:?}");
        assert_eq!(wrong_keys("listen = '127.0.0.1:80'\nphotos = 'file:///srv/photos'"), [PHOTOS]);
    }

    #[test]
    fn each_fault_is_named_with_its_key() {
        let table = format!("listen = '0.0.0.0:80'\nphotos = 'p'\nlanguage = 'de'\napi_keys = '/no/file'\n{MAIL}");
        assert_eq!(wrong_keys(&table), ["public_url", MAIL_SERVER, "language", "api_keys"]);
        assert_eq!(wrong_keys("listen = '127.0.0.1:80'\nphotos = 'p'\nstop_with_stdin = true"), ["stop_with_stdin"]);
    }

    #[tokio::test(start_paused = true)]
    async fn reading_and_probing_leave_the_store_as_it_is() {
        let dir = tempfile::tempdir().unwrap();
        for store in [dir.path().to_owned(), dir.path().join("later")] {
            let table = format!("listen = '127.0.0.1:0'\nphotos = '{}'", store.display());
            let part = Box::new(PortalPart::of_table(table.parse().unwrap(), languages()).unwrap());
            assert_eq!(part.probe(None).await, Vec::new());
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
