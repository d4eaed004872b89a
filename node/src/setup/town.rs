//! The options of `kvarter setup`, checked and in their standard spelling. Pure.

use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use kvarter_actors::{TITLE_BYTES_MAX, TimeZone};
use kvarter_kit::part::did_you_mean;
use kvarter_languages::{Language, Languages};
use kvarter_server::Config;
use kvarter_server::config::{CitySettings, settings_of_server};
use toml::Value;

use super::{LANGUAGES_DIR, OPERATOR, SetupArguments};
use crate::certs;
use crate::servers::{NamedHosts, check_servers};

const OBJECT_STORES: [&str; 3] = ["s3", "az", "gs"];
/// The unit `kvarter-edge` can write below these.
const WRITABLE: [&str; 2] = ["/srv", "/mnt"];

/// The currencies of countries in ISO 4217.
const CURRENCIES: &str = "\
    AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD CAD CDF CHF CLP \
    CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF \
    IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD \
    MMK MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB \
    RWF SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH UGX USD \
    UYU UZS VED VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG";

pub(super) struct Town {
    /// The name and the first host of each.
    pub(super) servers: Vec<(String, String)>,
    pub(super) title: String,
    pub(super) time_zone: String,
    pub(super) language: String,
    pub(super) currency: String,
    /// 0: the currency needs none.
    exchange_rate: f64,
    pub(super) backups: String,
}

impl Town {
    pub(super) fn new(options: &SetupArguments, languages: Languages) -> anyhow::Result<Self> {
        let currency = currency(&options.currency).context("--currency")?;
        let town = Self {
            servers: servers(&options.servers).context("--server")?,
            title: title(&options.town).context("--town")?,
            time_zone: time_zone(&options.time_zone).context("--time-zone")?,
            language: language(&options.language, languages, &options.dir).context("--language")?,
            exchange_rate: exchange_rate(&currency, options.rate)?,
            currency,
            backups: place(&options.backups).context("--backups")?,
        };
        let hosts: Vec<&str> = town.servers.iter().map(|(_name, host)| host.as_str()).collect();
        for (name, host) in &town.servers {
            let settings = settings_of_server(name, host, &hosts, &town.node_settings());
            Config::from_text(&settings, "node.toml", std::iter::empty())
                .with_context(|| format!("the server {name} would refuse its settings"))?;
        }
        Ok(town)
    }

    /// By their dotted keys.
    pub(super) fn node_settings(&self) -> Vec<(&'static str, Value)> {
        vec![
            (certs::GRANTS, certs::admin_grants(OPERATOR)),
            ("city.time_zone", Value::String(self.time_zone.clone())),
            ("city.title", Value::String(self.title.clone())),
            ("city.language", Value::String(self.language.clone())),
            ("city.currency", Value::String(self.currency.clone())),
            ("city.exchange_rate", Value::Float(self.exchange_rate)),
        ]
    }

    pub(super) fn is_set_in(&self, city: &CitySettings) -> bool {
        city.time_zone == self.time_zone
            && city.title == self.title
            && city.language == self.language
            && city.currency == self.currency
            && city.exchange_rate == self.exchange_rate
    }

    /// Otherwise they go to an object store.
    pub(super) fn has_backups_in_directory(&self) -> bool {
        self.backups.starts_with('/')
    }
}

fn servers(given: &[NamedHosts]) -> anyhow::Result<Vec<(String, String)>> {
    let servers: Vec<_> = given.iter().map(|(name, hosts)| (name.clone(), hosts[0].clone())).collect();
    check_servers(&servers)?;
    Ok(servers)
}

fn title(typed: &str) -> anyhow::Result<String> {
    let title = typed.trim();
    ensure!(!title.is_empty() && !title.contains(char::is_control), "write the town's name, on one line");
    ensure!(title.len() <= TITLE_BYTES_MAX, "the name is above {TITLE_BYTES_MAX} bytes");
    Ok(title.to_owned())
}

fn time_zone(typed: &str) -> anyhow::Result<String> {
    let zone = TimeZone::get(typed.trim()).ok();
    if let Some(name) = zone.as_ref().and_then(TimeZone::iana_name) {
        return Ok(name.to_owned());
    }
    // People leave out the continent, or choose another one, more often than they mistype the city.
    let start_of_city = |zone: &str| -> String {
        let city = zone.rsplit('/').next().unwrap_or(zone).trim();
        city.to_lowercase().replace(' ', "_").chars().take(4).collect()
    };
    let all = jiff::tz::db().available().map(|name| name.as_str().to_owned());
    let similar: Vec<String> = all.filter(|name| start_of_city(name) == start_of_city(typed)).collect();
    ensure!(similar.is_empty(), "there is no time zone `{typed}`; did you mean {}?", similar.join(" or "));
    bail!("there is no time zone `{typed}`; write one such as Europe/Copenhagen, from `timedatectl list-timezones`")
}

fn language(typed: &str, languages: Languages, dir: &Path) -> anyhow::Result<String> {
    let texts = dir.join(LANGUAGES_DIR);
    let texts = texts.display();
    let named = languages.iter().find(|language| language.name().eq_ignore_ascii_case(typed));
    let Some(language) = languages.find(typed).ok().or(named) else {
        let hint = did_you_mean(typed, languages.iter().map(Language::code));
        bail!(
            "there is no language `{typed}`; {hint}\n  \
             to add one, run `kvarter languages export en {texts}/TAG`, and translate the files"
        );
    };
    let code = language.code();
    ensure!(
        code.split('-').next() == Some("en") || language.is_local(),
        "staff would write their texts in {}, not in {code}: set `language-is-local = true` in {texts}/{code}/formats.ftl",
        languages.local_tag()
    );
    Ok(code.to_owned())
}

fn currency(typed: &str) -> anyhow::Result<String> {
    let code = typed.trim().to_uppercase();
    if CURRENCIES.split(' ').any(|known| known == code) {
        return Ok(code);
    }
    // The first two letters are those of the country.
    let similar: Vec<&str> = CURRENCIES.split(' ').filter(|known| code.starts_with(&known[..2])).collect();
    ensure!(similar.is_empty(), "there is no currency `{typed}`; did you mean {}?", similar.join(" or "));
    bail!("there is no currency `{typed}`; write its code from ISO 4217, such as EUR or DKK")
}

fn exchange_rate(currency: &str, given: Option<f64>) -> anyhow::Result<f64> {
    match (currency, given) {
        ("EUR" | "DKK", None) => Ok(0.0),
        ("EUR", Some(_)) => bail!("--rate converts euros: leave it out for EUR"),
        (_, None) => bail!("services count in euros: give the value of one euro in {currency} with --rate"),
        (_, Some(rate)) if rate.is_finite() && rate > 0.0 => Ok(rate),
        (_, Some(_)) => bail!("--rate must be a number above 0"),
    }
}

fn place(typed: &str) -> anyhow::Result<String> {
    let place = typed.trim_end_matches('/');
    // The package's script reads a directory from `edge.toml` as it stands there.
    let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "/:._-".contains(sign);
    ensure!(
        place.chars().all(is_plain),
        "write it with letters, digits, `/`, `.`, `_` and `-`, and without a password"
    );
    let is_valid = match place.split_once("://") {
        Some((store, path)) => OBJECT_STORES.contains(&store) && !path.starts_with('/') && !path.contains(':'),
        None => WRITABLE.iter().any(|top| place.starts_with(&format!("{top}/"))) && !place.contains("/.."),
    };
    ensure!(
        is_valid,
        "write a directory below /srv or /mnt that all servers mount, such as /srv/backups/kvarter, or \
         s3://BUCKET/PATH, az://CONTAINER/PATH or gs://BUCKET/PATH, without a password"
    );
    Ok(place.to_owned())
}
