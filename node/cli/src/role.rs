//! `kvarter role`: grants, revokes, lists and explains bindings.

pub(crate) mod binding;
mod doubts;
pub(crate) mod holds;

use std::time::Duration;

use anyhow::bail;
use kvarter_access::{Permission, Role, Subject, SubjectError, VENDOR_HOLD_DEFAULT};
use kvarter_api::v1::{AccessScope, ExplainAccessRequest, RevokeRoleRequest, RevokeRoleResponse, RoleBinding};
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_import::value::parse_kind_name;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;

use self::holds::HoldsArgument;
use crate::call::{Call, succeed_if};
use crate::subjects::{self, Subjects};
use crate::table::Table;
use crate::{duration, query};

/// For `cluster status`, and wherever a role would otherwise seem to limit a client.
pub(crate) const OPEN_TO_CERTIFICATES: &str = "every client with a certificate may do everything
  grant `admin` to your own client, and to each program its role, such as `gateway` to a connector
  then run: kvarter role revoke admin certificates";

#[derive(Debug, clap::Subcommand)]
pub(super) enum RoleCommand {
    /// Give a client, a person or a group a role, in the whole city or in a part of it
    #[command(after_help = "\
Examples:
  kvarter role grant gateway client:lamps --district harbour --kind luminaire --label vendor=lumen
  kvarter role grant vendor client:lamps --kind luminaire --label vendor=lumen --hold-max 4h
  kvarter role grant reader name@town.example
  kvarter role grant engineer group:utility --kind heat_meter --about-people
  kvarter role grant operator group:control-room
  kvarter role grant crew group:contractor --district harbour --until 2027-03-01

`kvarter role list --roles` shows what each role allows. Bindings only allow, and add up. A twin is in the scope if it is in one \
of the districts, has one of the kinds, and has all the labels.

A `vendor` steers like an `operator`, but never with the priority `emergency` and never without an end. It cannot end or replace \
what others have set.")]
    Grant {
        #[command(flatten)]
        binding: BindingArguments,
        /// When the role ends: a time such as `2027-03-01 18:00` in the city's time zone, or a duration such as 8h
        #[arg(long, value_name = "TIME")]
        until: Option<String>,
        /// For the role `vendor`: the longest time for which it may hold a value, such as 4h. Default: 24h
        #[arg(long, value_name = "TIME", value_parser = duration::parse)]
        hold_max: Option<Duration>,
        /// Also cover devices about people, such as the meters of households. The roles `operator` and `admin` always do
        #[arg(long)]
        about_people: bool,
    },
    /// Take a role away: the binding with exactly this scope, or without options all with this role
    #[command(after_help = "\
Examples:
  kvarter role revoke gateway client:lamps
  kvarter role revoke vendor client:lumen --holds end
  kvarter role revoke admin certificates         certificates no longer have all rights

It holds on all nodes within a second, also for open streams and pages. Taking the role `admin` from somebody \
also ends the sessions of the personal links that they made; `kvarter person leave` lists those.")]
    Revoke {
        #[command(flatten)]
        binding: BindingArguments,
        /// Only the binding for the whole city; those with a scope stay
        #[arg(long, conflicts_with_all = ["districts", "kinds", "labels"])]
        whole_city: bool,
        #[command(flatten)]
        holds: HoldsArgument,
    },
    /// List who has which role
    #[command(after_help = "\
Examples:
  kvarter role list
  kvarter role list client:lamps
  kvarter role list --roles")]
    List {
        /// Only the bindings of this subject
        #[arg(value_parser = subject)]
        subject: Option<String>,
        /// List the roles and what they allow instead
        #[arg(long, conflicts_with = "subject")]
        roles: bool,
    },
    /// Name the binding that allows an action, or say what is missing
    #[command(after_help = "\
Examples:
  kvarter role explain client:lamps steer school/battery
  kvarter role explain name@town.example audit

The exit code is 1 if the action is not allowed.")]
    Explain {
        /// client:NAME, group:NAME, person:NAME, or an e-mail address
        #[arg(value_parser = subject)]
        subject: String,
        /// The action
        #[arg(ignore_case = true, value_parser = Permission::ALL.map(|it| possible(it.name(), it.meaning())))]
        permission: String,
        /// DISTRICT/DEVICE. Default: the whole city
        #[arg(value_parser = crate::device_name::parse)]
        device: Option<DeviceName>,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct BindingArguments {
    /// The role
    #[arg(ignore_case = true, value_parser = Role::ALL.map(|role| possible(role.name, role.purpose)))]
    role: String,
    /// client:NAME, group:NAME, person:NAME, an e-mail address, or `certificates` for all clients that have one
    #[arg(value_parser = subject)]
    subject: String,
    /// Only in this district; repeat it for more
    #[arg(long = "district", value_name = "DISTRICT", value_parser = DistrictName::from_typed, value_delimiter = ',')]
    districts: Vec<DistrictName>,
    /// Only for twins of this kind; repeat it for more
    #[arg(long = "kind", value_name = "KIND", value_parser = parse_kind_name, value_delimiter = ',')]
    kinds: Vec<String>,
    /// Only for twins with this label; repeat it for more labels, which must all match
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = query::label)]
    labels: Vec<(String, String)>,
}

impl BindingArguments {
    fn into_binding(self) -> anyhow::Result<RoleBinding> {
        let districts = self.districts.iter().map(ToString::to_string).collect();
        let scope = AccessScope { districts, kinds: self.kinds, labels: query::labels(&self.labels)? };
        let scope = (scope != AccessScope::default()).then_some(scope);
        Ok(RoleBinding { subject: self.subject, role: self.role.to_lowercase(), scope, ..RoleBinding::default() })
    }
}

fn possible(name: &'static str, help: &'static str) -> clap::builder::PossibleValue {
    clap::builder::PossibleValue::new(name).help(help)
}

fn subject(text: &str) -> Result<String, SubjectError> {
    Subject::parse(text).map(|subject| subject.to_string())
}

impl Call for RoleCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Grant { binding, until, hold_max, about_people } => {
                let binding = RoleBinding { about_people, ..binding.into_binding()? };
                let hold_max = hold_max.or((binding.role == Role::VENDOR).then_some(VENDOR_HOLD_DEFAULT));
                let binding = binding::with_hold_max(binding, hold_max)?;
                grant(binding, until.as_deref(), client, output).await
            }
            Self::Revoke { binding, whole_city, holds } => {
                let mut binding = binding.into_binding()?;
                if whole_city {
                    binding.scope = Some(AccessScope::default());
                }
                revoke(binding, holds, client, output).await
            }
            Self::List { roles: true, .. } => list_roles(output),
            Self::List { subject, .. } => list(&subject.unwrap_or_default(), client, output).await,
            Self::Explain { subject, permission, device } => {
                let twin = device.map(|device| device.to_string()).unwrap_or_default();
                explain(ExplainAccessRequest { subject, permission, twin }, client, output).await
            }
        }
    }
}

async fn grant(mut binding: RoleBinding, until: Option<&str>, client: &Client, output: Output) -> anyhow::Result<()> {
    let status = client.cluster_status().await?;
    let zone = time::city_zone(client).await?;
    if let Some(until) = until {
        let end = match kvarter_kit::parse_relative_time(until) {
            Some(duration) => time::of(client.clock()).checked_add(duration)?,
            None => time::parse(until, &zone)
                .map_err(|error| anyhow::anyhow!("--until: {error}, or a duration such as 8h"))?,
        };
        binding.until_time = Some(time::to_message(end));
    }
    let subjects = Subjects::read(client).await?;
    let is_changed = client.grant_role(binding.clone()).await?;
    let verb = if is_changed { "now has" } else { "already has" };
    let text = format!("{} {verb} the role {}", binding.subject, binding::text(&binding, &zone));
    output.print(&json!({ "binding": binding::json(&binding), "changed": is_changed }), text)?;
    let mut notes = doubts::of_subject(&binding.subject, &subjects, &status);
    notes.extend(doubts::of_limits(&binding, &subjects, &zone));
    notes.extend(doubts::of_people(&binding, &status, client).await);
    if let Some(scope) = &binding.scope {
        notes.extend(doubts::of_scope(scope, &status, client).await);
    }
    Ok(notes.into_iter().try_for_each(|note| output.note(note))?)
}

async fn revoke(binding: RoleBinding, holds: HoldsArgument, client: &Client, output: Output) -> anyhow::Result<()> {
    let RoleBinding { subject, role, scope, .. } = binding;
    // The caller may be about to lose its own last role.
    let zone = time::city_zone(client).await?;
    let request =
        RevokeRoleRequest { subject: subject.clone(), role: role.clone(), scope, holds: holds.choice().into() };
    let RevokeRoleResponse { revoked, holds: settled } = client.revoke_role_and_holds(request).await?;
    let line = |binding| format!("{subject} no longer has the role {}", binding::text(binding, &zone));
    let mut lines: Vec<_> = revoked.iter().map(line).collect();
    if revoked.is_empty() {
        let mut kept = client.bindings(&subject).await?;
        kept.retain(|binding| binding.role == role);
        if !kept.is_empty() {
            bail!(
                "{subject} has the role `{role}` only with another scope, so nothing was revoked:\n{}",
                binding::table(&kept, &zone)
            );
        }
        let similar = Subjects::read(client).await?.similar_with_role(&subject, |binding| binding.role == role);
        let hint = similar.map_or("`kvarter role list` shows who does".to_owned(), |it| format!("did you mean {it}?"));
        lines.push(format!("{subject} does not have the role `{role}`; {hint}"));
    }
    lines.extend(holds.lines(settled.as_ref(), &zone)?);
    let revoked: Vec<_> = revoked.iter().map(binding::json).collect();
    Ok(output.print(&json!({ "revoked": revoked, "holds": holds::to_json(settled.as_ref()) }), lines.join("\n"))?)
}

async fn list(subject: &str, client: &Client, output: Output) -> anyhow::Result<()> {
    let mut bindings = client.bindings(subject).await?;
    if output.is_json() {
        return Ok(bindings.iter().try_for_each(|binding| output.json(&binding::json(binding)))?);
    }
    if bindings.is_empty() {
        return Ok(output.line("no bindings that you may see")?);
    }
    subjects::name_people(bindings.iter_mut().map(|binding| &mut binding.granted_by), client).await;
    Ok(output.line(binding::table(&bindings, &time::city_zone(client).await?))?)
}

fn list_roles(output: Output) -> anyhow::Result<()> {
    let mut table = Table::new(&["ROLE", "FOR", "PERMISSIONS"]);
    for role in &Role::ALL {
        let parts = role.parts.iter().map(|(permissions, kinds)| {
            let names = permissions.iter().map(|permission| permission.name()).collect::<Vec<_>>().join(", ");
            if kinds.is_empty() { names } else { format!("{names} (only {})", kinds.join(", ")) }
        });
        let parts = parts.collect::<Vec<_>>().join("; ");
        if output.is_json() {
            let permissions: Vec<_> = role.permissions().map(Permission::name).collect();
            output.json(&json!({ "role": role.name, "purpose": role.purpose, "permissions": permissions }))?;
        }
        table.row([&role.name, &role.purpose, &if role.name == Role::ADMIN { "all" } else { &parts }]);
    }
    let mut meanings = Table::new(&["PERMISSION", "ALLOWS TO"]);
    Permission::ALL.iter().for_each(|permission| meanings.row([&permission.name(), &permission.meaning()]));
    if !output.is_json() {
        output.line(format!("{table}\n\n{meanings}"))?;
    }
    Ok(())
}

async fn explain(request: ExplainAccessRequest, client: &Client, output: Output) -> anyhow::Result<()> {
    let explanation = client.explain_access(request).await?;
    let bindings: Vec<_> = explanation.bindings.iter().map(binding::json).collect();
    let mut text = explanation.text.clone();
    if !bindings.is_empty() {
        let heading =
            if explanation.allowed { "These bindings allow it:" } else { "These bindings have another scope:" };
        text = format!("{text}\n{heading}\n{}", binding::table(&explanation.bindings, &time::city_zone(client).await?));
    }
    output.print(&json!({ "allowed": explanation.allowed, "text": explanation.text, "bindings": bindings }), text)?;
    succeed_if(explanation.allowed)
}
