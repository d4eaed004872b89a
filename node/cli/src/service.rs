//! `kvarter service`: the control loops of the city. They are twins too.

pub(crate) mod check;
mod decision;
mod evaluation;
mod explanation;
pub(crate) mod instance;
mod list;
mod origins;
mod settings;
#[cfg(test)]
mod tests;

use std::io;
use std::time::Duration;

use kvarter_access::{Permission, Role, Target};
use kvarter_api::v1::{FeedFilter, Kind, SubscribeRequest};
use kvarter_api::{Client, DeviceName, DistrictName, without_drills};
use kvarter_control::Mode;
use kvarter_conventions::last_part;
use kvarter_import::value::{self, kind_name, parse_kind_name};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::catalog::Kinds;
use tokio::time::{Instant, sleep};

use super::call::Call;
use super::permissions::Permissions;
use super::{feed, json, subjects, twin};

/// For callers with a scope, who cannot tell a hidden twin from a missing one.
const NONE_VISIBLE: &str = "there is no service that you may read: `kvarter whoami` shows your scope";
const ONLY_VISIBLE: &str = "note: this covers only the services and devices that you may read";

/// A service gets its twin within seconds of its first device.
const START_TIMEOUT: Duration = Duration::from_secs(15);
const START_POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Subcommand)]
pub(super) enum ServiceCommand {
    /// List services with their mode, health and result, summed over all districts
    #[command(after_help = "\
Examples:
  kvarter service list
  kvarter service list --districts
  kvarter service list harbour --json | jq .reported.energySaved.value

Health is the worst state in any district. stopped: it has taken no step for a minute. problem: it has an alarm, or a \
request was refused. fallback: an input has failed. learning: it needs more readings. With --json, there is one twin \
for each service and district.")]
    List {
        /// Only services of this district
        #[arg(value_name = "DISTRICT", value_parser = DistrictName::from_typed)]
        district: Option<DistrictName>,
        /// Print a line for each service and district
        #[arg(long)]
        districts: bool,
    },
    /// Show which inputs a service has and lacks, and the commands that supply them
    #[command(after_help = "\
Examples:
  kvarter service check                                   all services, in short
  kvarter service check water-supply                      in every district, or how to start it
  kvarter service check works/water-supply --json | jq .released

The text names the first devices of each fault; --json has all, in one object for each service and district. The exit \
code is 1 if a required input is lacking, or if the named service does not run yet.")]
    Check {
        /// DISTRICT/SERVICE, or SERVICE for all districts
        #[arg(value_parser = parse_service)]
        service: Option<String>,
    },
    /// Show why a device does what it does: the decision of its service, the reason, and the plan
    #[command(after_help = "\
Examples:
  kvarter service explain harbour/battery-1
  kvarter service explain harbour/lamp-9 --json | jq .reason.sentences.da
  kvarter twin history harbour/battery-1 reason           the earlier reasons

A service gives reasons and plans also while it only advises. For a device without a reason, the command shows the \
state of each service that uses devices of its kind.")]
    Explain {
        /// DISTRICT/DEVICE
        #[arg(value_parser = DeviceName::from_typed)]
        device: DeviceName,
    },
    /// Show the reports and settings of a service, and where each value comes from
    #[command(after_help = "\
Examples:
  kvarter service get harbour/lighting
  kvarter service get harbour/lighting --json | jq .settings.minimumLevel.origin
  kvarter service get lighting                            the town's values, and the districts with their own

A value comes from the district, from the town, from another service, or it is the default.")]
    Get {
        /// DISTRICT/SERVICE, or SERVICE for the town
        #[arg(value_parser = parse_service)]
        service: String,
    },
    /// Set the mode or other settings of a service
    #[command(after_help = "\
Examples:
  kvarter service set harbour/lighting automatic
  kvarter service set harbour/lighting minimumLevel=40
  kvarter service set lighting off                        for the town and every district
  kvarter service set lighting minimumLevel=30 --town     districts keep their own values

Without a district, the command sets the town's values and replaces those of all districts. A district that is added later \
inherits them, except that no service becomes automatic there by itself. With a role for only some districts, it changes \
these districts and not the town.

off: the service decides nothing. advise: it only reports what it would do (`kvarter service get`). automatic: it \
controls devices. `kvarter kind get SERVICE` shows its other settings. When a service leaves automatic, its \
devices return to their local control at once, or within 10 minutes for a city-wide service; those with a safe state \
keep their values for their kind's `safe_after_s`, and then get it. If a required input is lacking or a device cannot \
be handed back, automatic is still set, and the command says what `kvarter service check` would.")]
    Set {
        /// DISTRICT/SERVICE, or SERVICE for all districts
        #[arg(value_parser = parse_service)]
        service: String,
        /// off, advise or automatic, or other settings
        #[arg(value_name = "MODE|SETTING=VALUE", value_parser = setting, required = true)]
        settings: Vec<(String, String)>,
        /// Change only the town's values, so that districts keep their own
        #[arg(long)]
        town: bool,
    },
    /// Return settings of a district to the town's values, or those of the town to the defaults
    #[command(after_help = "\
Examples:
  kvarter service reset harbour/lighting minimumLevel     harbour follows the town again
  kvarter service reset lighting minimumLevel             all districts do
  kvarter service reset lighting minimumLevel --town      the town returns to the default

A setting for which the town has no value returns to its default. The mode automatic is never inherited.")]
    Reset {
        /// DISTRICT/SERVICE, or SERVICE for all districts
        #[arg(value_parser = parse_service)]
        service: String,
        /// Names of settings, such as mode or minimumLevel
        #[arg(value_name = "SETTING", required = true)]
        settings: Vec<String>,
        /// Remove the town's values instead of those of districts
        #[arg(long)]
        town: bool,
    },
    /// Print the reports of services as they are committed, until interrupted
    #[command(after_help = "\
Examples:
  kvarter service watch lighting
  kvarter service watch lighting --district harbour --json")]
    Watch {
        /// Name of the service, e.g. lighting
        #[arg(value_parser = parse_kind_name)]
        kind: String,
        /// Only services of these districts
        #[arg(long = "district", value_name = "DISTRICT", value_parser = DistrictName::from_typed)]
        districts: Vec<DistrictName>,
    },
}

/// People also write a service as its kind is written, as in `harbour/water_supply`.
fn parse_service(text: &str) -> Result<String, !> {
    Ok(instance::service_name(text))
}

fn setting(text: &str) -> Result<(String, String), String> {
    if Mode::ALL.map(Mode::name).contains(&text) {
        return Ok((Mode::ATTRIBUTE.to_owned(), text.to_owned()));
    }
    value::parse_assignment(text).map_err(|wrong| format!("neither off, advise nor automatic; for a setting, {wrong}"))
}

impl Call for ServiceCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::List { district, districts } => {
                let mut services = client.services(district.as_ref(), Duration::ZERO).await?;
                if output.is_json() {
                    services.iter().try_for_each(|service| output.json(&json::twin(service)))?;
                } else {
                    if district.is_none() {
                        services = without_drills(services).collect();
                    }
                    let text = list::text(&services, &Kinds::new(client.kinds().await?), districts);
                    output.line(match subjects::has_scope(client).await? {
                        true if services.is_empty() => NONE_VISIBLE.to_owned(),
                        true => format!("{text}\n{ONLY_VISIBLE}"),
                        false => text,
                    })?;
                }
            }
            Self::Check { service } => return check::run(service.as_deref(), client, output).await,
            Self::Explain { device } => decision::explain(&device, client, output).await?,
            Self::Get { service } => Box::pin(origins::get(&service, client, output)).await?,
            Self::Set { service, settings, town: true } => {
                Box::pin(settings::set_for_town(&service, &settings, client, output)).await?;
            }
            Self::Set { service, settings, town: false } => {
                Box::pin(settings::set(&service, &settings, client, output)).await?;
                if settings.iter().any(settings::is_automatic) {
                    warn_of_lacks(&service, client, output).await?;
                }
            }
            Self::Reset { service, settings, town: true } => {
                Box::pin(settings::reset_town(&service, &settings, client, output)).await?;
            }
            Self::Reset { service, settings, town: false } => {
                Box::pin(settings::reset(&service, &settings, client, output)).await?;
            }
            Self::Watch { kind, districts } => {
                let districts = districts.into_iter().map(String::from).collect();
                let filter = Some(FeedFilter { districts, kinds: vec![kind], ..FeedFilter::default() });
                let mut facts = client.subscribe(SubscribeRequest { filter, ..SubscribeRequest::default() }).await?;
                let zone = time::shown_zone(client, output).await;
                loop {
                    feed::print(&facts.next().await?, u64::MAX, &zone, output)?;
                }
            }
        }
        Ok(())
    }
}

/// The mode is set by now, so a check that fails is no failure of the command.
async fn warn_of_lacks(service: &str, client: &Client, output: Output) -> io::Result<()> {
    let warning = match check::warning(service, client, output).await {
        Ok(None) => return Ok(()),
        Ok(Some(lacks)) => format!("warning: {lacks}"),
        Err(error) => {
            format!("warning: its inputs were not checked ({error:#}): run `kvarter service check {service}`")
        }
    };
    output.note(warning)
}

/// The twins that `service` names, and their kind. `None`: it has no twin.
async fn find(service: &str, client: &Client) -> anyhow::Result<Option<(Vec<String>, Kind)>> {
    if service.contains('/') {
        let name = DeviceName::from_typed(service)?;
        return match twin::kind_of(&name, client).await {
            Err(error) if error.is_not_found() => Ok(None),
            kind => Ok(Some((vec![name.to_string()], kind?))),
        };
    }
    let kind = kind_name(service);
    let of_kind = client.town_services().await?.into_iter().filter_map(|twin| twin.device);
    let names: Vec<_> = of_kind.filter(|device| device.kind == kind).map(|device| device.name).collect();
    Ok(if names.is_empty() { None } else { Some((names, client.kind(&kind).await?)) })
}

/// Like [`find`], but waits for a service whose first device was just registered.
async fn find_started(service: &str, client: &Client) -> anyhow::Result<(Vec<String>, Kind)> {
    let deadline = Instant::now() + START_TIMEOUT;
    let mut found = find(service, client).await?;
    let is_starting =
        found.is_none() && !is_hidden(service, client).await? && check::has_devices(service, client).await?;
    while found.is_none() && is_starting && Instant::now() < deadline {
        sleep(START_POLL_INTERVAL).await;
        found = find(service, client).await?;
    }
    if let Some(found) = found {
        return Ok(found);
    }
    if subjects::has_scope(client).await? {
        anyhow::bail!(
            "there is no service `{service}` that you may read: setting one needs the role {}, with a scope that \
             contains it; `kvarter whoami` shows your roles",
            Role::names_with(Permission::Configure)
        );
    }
    if matches!(service, "alarms" | "city/alarms") {
        anyhow::bail!("there is no service `{service}` yet: it starts a few seconds after the first rota or alarm");
    }
    let built_in: Vec<String> = kvarter_services::all().iter().map(|it| instance::service_name(it.kind)).collect();
    let typed = last_part(service);
    if !built_in.contains(&instance::service_name(typed))
        && let Some(meant) = kvarter_kit::similar::closest(typed, built_in.iter().map(String::as_str))
    {
        let district = service.strip_suffix(typed).unwrap_or_default();
        anyhow::bail!("there is no service `{service}`: did you mean `{district}{meant}`?");
    }
    anyhow::bail!("there is no service `{service}`: see `kvarter service check {service}`")
}

/// Whether the caller could not read the service if it had started. Each further attempt would then be denied.
async fn is_hidden(service: &str, client: &Client) -> anyhow::Result<bool> {
    if !service.contains('/') {
        return Ok(subjects::has_scope(client).await?);
    }
    let name = DeviceName::from_typed(service)?.short();
    let kind = kind_name(last_part(service));
    Ok(!Permissions::read(client).await?.allows(Permission::Read, Target::without_labels(&name, &kind)))
}
