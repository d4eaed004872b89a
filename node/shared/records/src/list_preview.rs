//! The messages between a node and its child process, which reads a list of devices for `PreviewList`.

use kvarter_api::v1::{Kind, PreviewListRequest, PreviewListResponse};
use prost::Message;

/// The first message to the child.
#[derive(Clone, PartialEq, Message)]
pub struct ListJob {
    #[prost(message, optional, tag = "1")]
    pub request: Option<PreviewListRequest>,
    #[prost(message, repeated, tag = "2")]
    pub kinds: Vec<Kind>,
    #[prost(string, tag = "3")]
    pub time_zone: String,
}

/// A message from the child. Unless it has the preview, the node answers with a `BatchGetTwinsResponse` for `names`,
/// or for `device_ids`.
#[derive(Clone, PartialEq, Message)]
pub struct ListProgress {
    #[prost(string, repeated, tag = "1")]
    pub names: Vec<String>,
    #[prost(message, optional, tag = "2")]
    pub preview: Option<PreviewListResponse>,
    #[prost(string, repeated, tag = "3")]
    pub device_ids: Vec<String>,
}
