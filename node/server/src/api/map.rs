//! MapService: streams the data that a map of the city shows.

use kvarter_api::v1::map_service_server::MapService;
use kvarter_api::v1::{MapUpdate, WatchMapRequest};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::response_stream::ResponseStream;

pub(crate) struct MapWatches;

#[tonic::async_trait]
impl MapService for MapWatches {
    type WatchMapStream = ResponseStream<MapUpdate>;

    async fn watch_map(&self, request: Request<WatchMapRequest>) -> Result<Response<Self::WatchMapStream>, Status> {
        let (caller, _) = Caller::of(request)?;
        caller.watch_map().map(Response::new)
    }
}
