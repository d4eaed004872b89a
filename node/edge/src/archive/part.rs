//! The archive as a part: the table `[archive]` of `edge.toml`.

use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::log;
use kvarter_kit::part::{Context, Fault, Grant, Needs, Part, Settings, Sort, parse_options, place};

use super::ArchiveArguments;
use crate::history::SealedFile;

/// The table `[archive]`.
pub fn sort() -> Sort {
    let read = |settings: Settings| -> Result<Box<dyn Part>, Vec<Fault>> {
        let arguments: ArchiveArguments = parse_options(&settings.table)?;
        if place::directory(&arguments.dir.to_string_lossy()).is_none() {
            return Err(vec![Fault::new("dir", "`dir` must be a directory: the archive cannot use an object store")]);
        }
        match arguments.devices.filter() {
            Ok(_) => Ok(Box::new(arguments)),
            Err(error) => Err(vec![Fault::new("label", error)]),
        }
    };
    Sort { table: "archive", is_named: false, inherited: &[], read: Box::new(read) }
}

impl Part for ArchiveArguments {
    fn needs(&self) -> Needs {
        let grants = vec![Grant { role: "reader", ..Grant::default() }];
        Needs { grants, directories: vec!["dir"], ..Needs::default() }
    }

    fn probe(self: Box<Self>, _client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(
            async move { Vec::from_iter(place::try_writing(&self.dir).err().map(|error| Fault::new("dir", error))) },
        )
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(async move {
            let Context { connection, stop, .. } = context;
            let connected = stop.run_until_cancelled(Box::pin(connection.connect())).await;
            let Some(client) = connected.transpose()? else { return Ok(()) };
            let on_sealed = |sealed: &SealedFile| {
                log(super::sealed_text(sealed));
                Ok(())
            };
            let archiving = Box::pin(super::run(&client, &self, on_sealed, stop.cancelled()));
            tokio::select! {
                ended = archiving => ended.map_err(explained_if_of_a_call),
                never = connection.follow_certificate(&client) => match never {},
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use kvarter_kit::part::Placement;

    use super::*;

    fn needs(table: &str) -> Result<Needs, Vec<String>> {
        let settings = Settings {
            name: "archive".to_owned(),
            table: table.parse().unwrap(),
            state_dir: "state".into(),
            server: None,
        };
        let part = (sort().read)(settings);
        part.map(|part| part.needs()).map_err(|faults| faults.into_iter().map(|fault| fault.key).collect())
    }

    #[test]
    fn an_archive_is_a_single_instance_part_with_a_directory() {
        let needs = needs("dir = 'archive'\ndistrict = ['harbour']\nsegment_age = '24h'").unwrap();
        assert_eq!(needs.placement, Placement::Once);
        assert_eq!(needs.directories, ["dir"]);
    }

    #[test]
    fn a_fault_names_its_key() {
        assert_eq!(needs("").unwrap_err(), ["dir"]);
        assert_eq!(needs("dir = 's3://city/archive'").unwrap_err(), ["dir"]);
        assert_eq!(needs("dir = 'a'\nsegment_age = 'long'").unwrap_err(), ["segment_age"]);
        assert_eq!(needs("dir = 'a'\nlabel = ['street=a', 'street=b']").unwrap_err(), ["label"]);
    }
}
