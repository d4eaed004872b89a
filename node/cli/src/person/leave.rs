//! `kvarter person leave`: shows what a colleague who leaves still has, and ends their access.
//!
//! `holdings` reads the cluster, and `colleague` says what belongs to this person. From those, `access` and `work` make
//! the lines of the `inventory` without any I/O. Only `end` changes something.

mod access;
mod colleague;
mod end;
mod holdings;
mod inventory;
mod makers;
#[cfg(test)]
mod tests;
mod work;

use kvarter_access::Subject;
use kvarter_api::Client;
use kvarter_kit::output::Output;
use kvarter_kit::time;

use self::colleague::Colleague;
use self::holdings::Holdings;
use self::inventory::Inventory;
use crate::call::succeed_if;
use crate::role::holds::HoldsArgument;

#[derive(Debug, clap::Args)]
#[command(mut_arg("holds", |holds| holds.requires("end")))]
#[command(after_help = "\
Examples:
  kvarter person leave ida@city.example                      only shows what she has
  kvarter person leave ida@city.example --end --holds take-over
  kvarter person leave ida@city.example --also client:ida --also 'Ida Berg' --to 'Bo Holm'

--end ends the person's own roles and sessions, the links that they made or were given, and the sessions of those \
links. It is safe to repeat. If the person has holds, it needs --holds. Programs' tokens, schedules and duties stay in \
force, and each is listed with the command that rotates or reassigns it. Only the identity provider can disable an account or take it out of a group.

An admin of the whole city sees everything. The exit code is 1 if something could not be checked or ended.")]
pub(crate) struct LeaveArguments {
    /// An e-mail address, a name, person:PSEUDONYM, or client:NAME for somebody with a certificate or a token
    #[arg(value_parser = parse_who)]
    who: Subject,
    /// Another name of the same person, such as client:NAME or their name in work orders and rotas; repeat it for more
    #[arg(long, value_name = "NAME", value_parser = parse_who)]
    also: Vec<Subject>,
    /// To whom the listed commands assign work orders. Default: you
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// End the person's roles, sessions and links
    #[arg(long)]
    end: bool,
    #[command(flatten)]
    holds: HoldsArgument,
}

/// A bare name is that of a person, so that no program is locked out by mistake.
fn parse_who(text: &str) -> Result<Subject, String> {
    let typed = if text.contains([':', '@']) { text.to_owned() } else { format!("person:{text}") };
    match Subject::parse(&typed).map_err(|error| error.to_string())? {
        subject @ (Subject::Person(_) | Subject::Client(_)) => Ok(subject),
        Subject::Group(_) | Subject::Certificates => {
            Err("name one person; `kvarter role revoke` takes a role from a group".to_owned())
        }
    }
}

impl LeaveArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let mut holdings = Box::pin(Holdings::read_access(client)).await?;
        let colleague = Box::pin(Colleague::identify(self.who, self.also, &holdings, client)).await?;
        if self.end {
            end::check_caller(&colleague, &holdings)?;
        }
        Box::pin(holdings.read_work(&colleague, client)).await;
        colleague.check_names(&holdings)?;

        let now = time::of(client.clock());
        let zone = time::shown_zone(client, output).await;
        let successor = self.to.unwrap_or_else(|| holdings.name_of_caller());
        let mut inventory = Inventory::new(&colleague, &holdings);
        access::list(&colleague, &holdings, now, &zone, &mut inventory);
        work::list(&colleague, &holdings, &successor, &now.to_zoned_datetime(zone.clone()), &mut inventory);
        if self.end {
            Box::pin(end::end_access(&colleague, &holdings, self.holds, &zone, client, &mut inventory)).await?;
        }
        output.print(&inventory.to_json(), &inventory)?;
        succeed_if(inventory.problems.is_empty())
    }
}
