//! What a build without the feature `opcua` answers to all that needs the client.

use anyhow::bail;
use kvarter_kit::ConnectionArguments;

use super::arguments::{OpcUaAction, OpcUaArguments};
use crate::arguments::CommonArguments;
use crate::connector::{Connector, Description, Kinds, Kit};
use crate::key_error::at_key;
use crate::observation::Message;

const ABSENT: &str = "this program was built without OPC UA: install a package or an image, which have it, or build \
    it with `cargo build --features opcua`";

/// None can be created.
pub(crate) enum OpcUaConnector {}

impl OpcUaArguments {
    pub(crate) fn connector(self, _: &CommonArguments) -> anyhow::Result<OpcUaConnector> {
        Err(at_key("source")(ABSENT))
    }
}

impl OpcUaAction {
    pub(crate) async fn run(self, _: &ConnectionArguments) -> anyhow::Result<()> {
        bail!(ABSENT)
    }
}

impl Connector for OpcUaConnector {
    fn describe(&self) -> Description {
        match *self {}
    }

    fn check(&mut self, _: &Kinds) -> anyhow::Result<()> {
        match *self {}
    }

    fn recorded(&self, _: &[u8]) -> anyhow::Result<Vec<Message>> {
        match *self {}
    }

    async fn run(self, _: Kit<'_>) -> anyhow::Result<()> {
        match self {}
    }
}
