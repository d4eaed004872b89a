//! The connector that a person names in a command, and a twin's binding in words.

use std::time::Duration;

use kvarter_api::v1::{ConnectorBinding, Twin, TwinFilter};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_conventions::short;
use kvarter_kit::or_empty;
use kvarter_records::{Kind as _, kinds};

/// Twins that are held in memory at once.
pub(super) const TWINS_PER_READ: usize = 1_000;

pub(super) struct NamedConnector {
    /// The connector's name in bindings. Its twin has another one after a move, or if it runs on several servers.
    pub(super) name: DeviceName,
    pub(super) is_known: bool,
}

impl NamedConnector {
    /// `typed` is the name of a connector, or of one of its twins.
    pub(super) async fn find(typed: Option<&DeviceName>, client: &Client) -> anyhow::Result<Option<Self>> {
        let Some(typed) = typed else { return Ok(None) };
        let mut twins = or_empty(client.twins_named(std::slice::from_ref(typed), Duration::ZERO).await)?;
        twins.retain(is_connector);
        if twins.is_empty() {
            let filter = TwinFilter { connector: typed.to_string(), ..TwinFilter::default() };
            let kind = Some(kinds::Connector::NAME.to_owned());
            twins = or_empty(client.twins(TwinSelection { kind, filter, ..TwinSelection::default() }).collect().await)?;
        }
        let bound = twins.iter().find_map(|twin| twin.binding.as_ref()?.connector.parse::<DeviceName>().ok());
        Ok(Some(Self { name: bound.unwrap_or_else(|| typed.clone()), is_known: !twins.is_empty() }))
    }

    /// Like [`Self::find`], but fails if the caller may not bind devices to it. Call it before they are registered.
    pub(super) async fn find_permitted(typed: Option<&DeviceName>, client: &Client) -> anyhow::Result<Option<Self>> {
        let connector = Self::find(typed, client).await?;
        if let Some(connector) = &connector {
            client.check_may_bind_to(&connector.name).await?;
        }
        Ok(connector)
    }

    pub(super) fn has(&self, twin: &Twin) -> bool {
        twin.binding.as_ref().is_some_and(|binding| binding.connector == self.name.as_str())
    }

    /// A connector that has not started yet can be given devices, so a mistyped name is no error.
    pub(super) fn warning(&self) -> Option<String> {
        (!self.is_known).then(|| {
            format!(
                "the connector {} is unknown, or has not started yet; `kvarter twin list --kind connector` lists the \
                 known ones",
                self.name.short()
            )
        })
    }
}

pub(super) fn is_connector(twin: &Twin) -> bool {
    twin.device.as_ref().is_some_and(|device| device.kind == kinds::Connector::NAME)
}

/// `quay/pumps (client:edge-pumps)`
pub(super) fn owner(binding: &ConnectorBinding) -> String {
    match (short(&binding.connector).as_str(), binding.client.as_str()) {
        ("", client) => format!("any gateway of {client}"),
        (connector, "") => connector.to_owned(),
        (connector, client) => format!("{connector} ({client})"),
    }
}

/// The line of `twin get`.
pub(super) fn remark(binding: &ConnectorBinding) -> String {
    let mut parts = vec![format!("connector {}", owner(binding))];
    if !binding.address.is_empty() {
        parts.push(format!("address {}", binding.address));
    }
    if let Some(next) = &binding.next {
        parts.push(format!("changes to {} when this one has stopped", owner(next)));
    }
    for previous in &binding.previous {
        parts.push(format!("taken from {}, which has not confirmed that yet", owner(previous)));
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn binding(connector: &str, client: &str) -> ConnectorBinding {
        let connector = if connector.is_empty() { String::new() } else { DeviceName::in_full(connector) };
        ConnectorBinding { connector, client: client.to_owned(), ..ConnectorBinding::default() }
    }

    #[test]
    fn a_binding_is_shown_with_its_client_its_address_and_its_successor() {
        let mut shown = binding("quay/pumps", "client:edge-pumps");
        shown.address = "p1".to_owned();
        assert_eq!(remark(&shown), "connector quay/pumps (client:edge-pumps), address p1");
        shown.next = Some(Box::new(binding("quay/scada", "")));
        assert!(remark(&shown).ends_with(", changes to quay/scada when this one has stopped"));
        assert_eq!(remark(&binding("", "client:lumen")), "connector any gateway of client:lumen");
    }
}
