//! Nodes are upgraded before connectors, so a held cluster has to look addresses up too.

use kvarter_api::DeviceName;
use kvarter_api::v1::connector_service_client::ConnectorServiceClient;
use kvarter_api::v1::{AddressSource, FindDevicesRequest, SourceAddress};

use super::exports::add_meter;
use super::file_formats::start_held;

#[tokio::test(start_paused = true)]
async fn a_held_cluster_finds_the_device_of_a_sender_and_of_a_row() {
    let town = start_held().await;
    let api = town.nodes[0].api_as("client:admin");
    add_meter(api.clone(), "hill").await;
    let address = |id: &str| SourceAddress { id: id.into(), district: "hill".into(), ..SourceAddress::default() };
    for is_file in [false, true] {
        let source = Some(AddressSource { is_file, ..AddressSource::default() });
        let request = FindDevicesRequest { source, addresses: vec![address("Meter"), address("stranger")] };
        let found = ConnectorServiceClient::new(api.clone()).find_devices(request).await.unwrap().into_inner();
        let holders = Vec::from_iter(found.addresses.into_iter().map(|history| history.holders));
        assert_eq!(holders, [vec![DeviceName::in_full("hill/meter")], Vec::new()]);
    }
}
