//! What carries a single call: a connection to a node, or the API of the node in which the client runs.

use std::task::{Context, Poll};

use http::{Request, Response};
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::service::Routes;
use tonic::transport::{Channel, Error};

#[derive(Clone)]
pub(crate) enum Transport {
    Connection(Channel),
    Within(Routes),
}

impl Service<Request<Body>> for Transport {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<Response<Body>, Error>;

    fn poll_ready(&mut self, ctx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        match self {
            Self::Connection(channel) => channel.poll_ready(ctx),
            Self::Within(_) => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match self {
            Self::Connection(channel) => Box::pin(channel.call(request)),
            Self::Within(routes) => {
                let response = routes.call(request);
                Box::pin(async move {
                    let Ok(response) = response.await;
                    Ok(response)
                })
            }
        }
    }
}
