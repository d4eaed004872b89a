//! A client whose certificate is renewed while it runs.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::v1::Attachment;
use kvarter_api::v1::twin_service_server::TwinServiceServer;
use kvarter_api::{Client, ConnectError, GatewayEvent, GatewayOptions, GatewayStream, TlsIdentity};
use kvarter_testing::StubNodes;
use tonic::service::Routes;

use crate::calls::{Script, lamp};
use crate::gateway_node::{Fate, Gateway};
use crate::node::{config, connect};

#[tokio::test(start_paused = true)]
async fn calls_use_the_renewed_certificate_and_an_invalid_one_changes_nothing() {
    let (script, mut nodes) = (Script::default(), StubNodes::default());
    nodes.start(Routes::new(TwinServiceServer::new(script.clone())));
    let client = connect(&nodes, config(&nodes)).await;
    let shown = async |client: &Client| {
        client.twin(&lamp(), Duration::ZERO).await.expect("the node answers");
        script.callers.lock().expect("no test panicked").pop().expect("a caller")
    };
    let first = shown(&client).await;
    let garbage = TlsIdentity { certificate_pem: b"garbage".to_vec(), ..config(&nodes).tls };
    let of_another = TlsIdentity { key_pem: client.config().tls.key_pem.clone(), ..config(&nodes).tls };
    for refused in [garbage, of_another] {
        assert!(matches!(client.renew(refused), Err(ConnectError::InvalidTls { .. })));
        assert_eq!(shown(&client).await, first);
    }
    client.clone().renew(config(&nodes).tls).expect("a good identity");
    let second = shown(&client).await;
    assert_ne!(first, second);
    let only = client.only(&nodes.addresses()[0]).expect("an address");
    assert_eq!(shown(&only).await, second, "clients that are made of it are the same client");
}

#[tokio::test(start_paused = true)]
async fn a_gateway_stream_is_resumed_with_the_renewed_certificate() {
    let (gateway, nodes) = Gateway::start(vec![Fate::LostAfter(1)], 400);
    let client = connect(&nodes, config(&nodes)).await;
    let (stream, mut events) = GatewayStream::open(&client, GatewayOptions::default()).await.expect("a node opens it");
    client.renew(config(&nodes).tls).expect("a good identity");
    let attachment = Attachment { alias: 0, device: "districts/d/devices/x".to_owned(), first: false };
    stream.attach(vec![attachment]).await.expect("the stream lives");
    while !matches!(events.next().await.expect("the stream lives"), GatewayEvent::Resumed { .. }) {}
    let openings = gateway.shards().openings.clone();
    let numbers: Vec<_> = openings.iter().map(|(number, _)| *number).collect();
    assert_eq!(numbers, [1, 2]);
    assert_eq!(gateway.shards().asked_first, BTreeSet::from([0]), "before the connection was lost");
    gateway.check();
    let certificates: BTreeSet<_> = openings.into_iter().map(|(_, certificate)| certificate).collect();
    assert_eq!(certificates.len(), 2);
}
