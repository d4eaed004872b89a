//! The lists that name servers: `endpoints` of the edge and of profiles, and `servers` of parts. Pure.

use anyhow::Context as _;

use super::document::Document;
use super::roster::Server;

pub(super) const OF_EDGE: &[&str] = &["cluster", "endpoints"];
pub(super) const OF_PROFILE: &[&str] = &["endpoints"];

pub(super) struct References<'a> {
    pub(super) present: &'a [Server],
    /// All that the town has had. Those that are also `present` count as present.
    pub(super) known: Vec<&'a Server>,
    /// A server, and the name of the one that gets its parts.
    pub(super) succession: Option<(&'a Server, &'a str)>,
    /// What the operator must know.
    pub(super) remarks: Vec<String>,
}

impl References<'_> {
    /// Keeps addresses that are no server's, such as a load balancer's. A list of only such addresses gets no server.
    pub(super) fn update_endpoints(&mut self, document: &mut Document, key: &[&str]) -> anyhow::Result<()> {
        let Some(mut endpoints) = document.list(key) else { return Ok(()) };
        let is_present = |endpoint: &str| self.present.iter().any(|server| server.is_at(endpoint));
        let is_foreign =
            |endpoint: &str| !is_present(endpoint) && !self.known.iter().any(|known| known.is_at(endpoint));
        let foreign: Vec<String> = endpoints.iter().filter(|endpoint| is_foreign(endpoint)).cloned().collect();
        if !foreign.is_empty() {
            self.remarks.push(format!(
                "warning: {} keeps {}, which no server has: check that this leads to the present servers",
                document.file.display(),
                foreign.join(", ")
            ));
            if foreign == endpoints {
                return Ok(());
            }
        }
        endpoints.retain(|endpoint| is_present(endpoint) || foreign.contains(endpoint));
        for server in self.present {
            if !endpoints.iter().any(|endpoint| server.is_at(endpoint)) {
                endpoints.push(server.api_address());
            }
        }
        document.set(key, endpoints)
    }

    /// Fails if a part names a former server that has no successor: only the operator knows where else it can run.
    pub(super) fn update_parts(&mut self, edge: &mut Document) -> anyhow::Result<()> {
        for sort in edge.names(&[]) {
            self.update_part(edge, &[&sort])?;
            for name in edge.names(&[&sort]) {
                self.update_part(edge, &[&sort, &name])?;
            }
        }
        Ok(())
    }

    fn update_part(&mut self, edge: &mut Document, table: &[&str]) -> anyhow::Result<()> {
        let key = [table, &["servers"]].concat();
        let Some(before) = edge.list(&key) else { return Ok(()) };
        let part = table.join(".");
        let mut after: Vec<String> = Vec::new();
        for entry in &before {
            let server = self.instead_of(entry).with_context(|| {
                format!(
                    "[{part}] runs on {entry}: change its `servers` in {} first, or use `kvarter server replace`",
                    edge.file.display()
                )
            })?;
            if !after.contains(&server) {
                after.push(server);
            }
        }
        if after == before {
            return Ok(());
        }
        let before = before.join(", ");
        self.remarks.push(format!(
            "warning: [{part}] will run on {} instead of {before}: move any directory, cable or address that it needs",
            after.join(", ")
        ));
        edge.set(&key, after)
    }

    /// What an entry of `servers` becomes. An unknown name stays, since a server needs no node to run parts.
    fn instead_of(&self, entry: &str) -> Option<String> {
        // The edge compares the first label too.
        let label = entry.split('.').next().unwrap_or(entry);
        let is_meant = |server: &Server| server.is_called(entry) || server.is_called(label);
        if self.present.iter().any(is_meant) || !self.known.iter().copied().any(is_meant) {
            return Some(entry.to_owned());
        }
        let (old, new) = self.succession?;
        is_meant(old).then(|| new.to_owned())
    }
}
