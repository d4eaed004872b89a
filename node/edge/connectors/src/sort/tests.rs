//! Tests what a connector's `[connect.NAME]` table in `edge.toml` implies: the roles and files that it needs, whether
//! it runs on one server or on all, and which key an error is attributed to.

use kvarter_kit::part::{Needs, Placement};
use kvarter_testing::FrozenTime;
use tokio::net::TcpListener;

use super::*;

/// Reads a connector's table from TOML lines that are separated by `; `.
fn read_table(keys: &str) -> Read {
    kvarter_testing::use_ring();
    let table = keys.replace("; ", "\n").parse().unwrap();
    read(Settings { name: "bins".to_owned(), table, state_dir: "state".into(), server: Some("kv1".to_owned()) })
}

fn needs(keys: &str) -> Needs {
    read_table(keys).unwrap().needs()
}

fn fault(keys: &str) -> Fault {
    read_table(keys).err().unwrap().remove(0)
}

/// Returns the access rights that a connector configured with the TOML `keys` needs, each as one line with its role,
/// districts and kinds.
fn grants(keys: &str) -> Vec<String> {
    let grants = needs(keys).grants.into_iter();
    let words = grants.map(|grant| [vec![grant.role.to_owned()], grant.scope.districts, grant.scope.kinds].concat());
    words.map(|words| words.join(" ").replace("districts/", "")).collect()
}

#[test]
fn the_role_of_a_mapping_is_limited_to_its_district_and_kind_unless_it_may_serve_others() {
    let of = |keys: &str| grants(&format!("source = 'mqtt'; broker = 'broker'; {keys}"));
    assert_eq!(of("district = 'Indre By'; kind = 'Waste-Container'"), ["gateway indre-by connector waste_container"]);
    assert_eq!(of("district = 'street'"), ["gateway street"]);
    assert_eq!(of("district = 'street'; kind = 'noise'; no_register = true"), ["gateway street"]);
    assert_eq!(of("district = 'street'; kind = 'noise'; topic = '{kind}/{device}'"), ["gateway street"]);
    assert_eq!(of("district = 'street'; kind = 'noise'; topic = '{district}/{device}'"), ["gateway connector noise"]);
    assert_eq!(of("id_label = 'deveui'"), ["gateway"]);
}

#[test]
fn the_other_sources_get_roles_for_what_they_read_and_write() {
    assert_eq!(
        grants("source = 'ocpp'; district = 'garage'"),
        ["gateway garage connector ev_charger", "ocpp garage", "ocpp city charging_token"]
    );
    assert_eq!(
        grants("source = 'prices'; area = 'DK1'; url = 'http://localhost'; district = 'quay'; also_in = ['centre']"),
        ["gateway centre quay connector electricity_price"]
    );
    assert_eq!(
        grants("source = 'gtfs-realtime'; url = 'http://localhost'; district = 'transit'"),
        ["gateway transit bus connector", "reader transit bus_stop timetable"]
    );
    let with_updates = "source = 'gtfs-realtime'; url = 'http://localhost'; trip_updates_url = 'http://localhost'";
    assert_eq!(
        grants(&format!("{with_updates}; district = 'transit'")),
        ["gateway transit bus bus_line connector", "reader transit bus_stop timetable"]
    );
}

#[test]
fn a_listening_source_runs_on_every_server_and_a_controlling_one_runs_once_with_hand_back() {
    let http = needs("source = 'http'; district = 'street'; listen = '127.0.0.1:81'");
    assert_eq!(http.placement, Placement::Everywhere);
    assert_eq!(http.listens, [("listen", std::net::SocketAddr::from(([127, 0, 0, 1], 81)))]);
    let mqtt = "source = 'mqtt'; broker = 'broker'; district = 'street'";
    assert_eq!(needs(mqtt).placement, Placement::OnceWithHandBack);
    assert_eq!(needs(&format!("{mqtt}; topic = '+/{{device}}/up'")).placement, Placement::Once);
}

#[test]
fn modbus_accepts_several_mappings_and_gets_a_role_for_all_their_kinds() {
    let dir = tempfile::tempdir().unwrap();
    let files = ["pump", "flood_level"].map(|kind| dir.path().join(kind));
    std::fs::write(&files[0], "{kind: pump, address_base: 0, attributes: {flow: {input: 1}}}").unwrap();
    std::fs::write(&files[1], "{kind: flood_level, address_base: 0, attributes: {currentLevel: {input: 2}}}").unwrap();
    let keys = format!("source = 'modbus'; mapping = ['{}', '{}']", files[0].display(), files[1].display());
    assert_eq!(fault(&keys).key, "network");
    let keys = format!("{keys}; network = ['10.20.0.0/24']");
    assert_eq!(needs(&keys).files, files);
    assert_eq!(grants(&keys), ["gateway connector flood_level pump"]);
    assert_eq!(grants(&format!("{keys}; district = 'storm'")), ["gateway storm connector flood_level pump"]);
}

#[test]
fn bacnet_needs_named_controllers_and_a_slot_that_protects_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("school.yaml");
    std::fs::write(&file, "{kind: building, attributes: {temperature: {object: 'AI:1'}}}").unwrap();
    let keys = format!("source = 'bacnet'; mapping = '{}'", file.display());
    for controllers in
        ["[]", "['10.20.3.5']", "['a/b=10.20.3.5']", "['a=255.255.255.255']", "['a=10.0.0.1', 'a=10.0.0.2']"]
    {
        assert_eq!(fault(&format!("{keys}; controller = {controllers}")).key, "controller", "{controllers}");
    }
    let keys = format!("{keys}; controller = ['north-school=10.20.3.5', 'gym=10.20.3.1/2001:12']");
    assert_eq!(grants(&format!("{keys}; priority = 11")), ["gateway building connector"]);
    for priority in [0, 1, 2, 5, 6, 17] {
        assert_eq!(fault(&format!("{keys}; priority = {priority}")).key, "priority");
    }
}

#[cfg(feature = "opcua")]
#[test]
fn opcua_needs_certificates_unless_its_security_is_switched_off() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().display();
    std::fs::write(dir.path().join("pump.yaml"), "{kind: pump, attributes: {flow: {node: 'nsu=urn:a;s={tag}.Flow'}}}")
        .unwrap();
    let keys = format!("source = 'opcua'; mapping = '{path}/pump.yaml'");
    assert_eq!(fault(&format!("{keys}; url = 'https://scada'")).key, "url");
    let keys = format!("{keys}; url = 'opc.tcp://scada'");
    assert_eq!(grants(&format!("{keys}; security = 'none'")), ["gateway connector pump"]);
    assert_eq!(fault(&keys).key, "server_certificate");
    let keys = format!("{keys}; server_certificate = '{path}/scada.pem'");
    assert_eq!(fault(&keys).key, "certificate");
    let identity =
        kvarter_opcua::IdentityFiles { certificate: dir.path().join("own.pem"), key: dir.path().join("own.key") };
    identity.create("urn:town:kvarter").unwrap();
    let keys = format!("{keys}; certificate = '{path}/own.pem'; key = '{path}/own.key'");
    assert_eq!(fault(&keys).key, "server_certificate", "its file is missing");
}

#[test]
fn files_need_a_role_for_their_records_and_one_server_unless_they_are_in_an_object_store() {
    let of = |keys: &str| grants(&format!("source = 'files'; folder = 'in'; {keys}"));
    assert_eq!(of("district = 'schools'"), ["gateway schools", "files schools"]);
    assert_eq!(of("per_interval = true; map = ['energy=Forbrug']"), ["gateway", "files city"]);
    assert_eq!(needs("source = 'files'; folder = 'in'").directories, ["folder"]);
    assert!(needs("source = 'files'; folder = 's3://town/heat'").directories.is_empty());
}

#[test]
fn a_fault_has_the_key_that_causes_it() {
    let cases = [
        ("source = 'mqt'", "source"),
        ("source = 'mqtt'; broker = 'ws://broker'", "broker"),
        ("source = 'mqtt'; broker = 'broker'; reset-session = true", "reset_session"),
        ("source = 'mqtt'; broker = 'broker'; user = 'town'; password_file = 'no/such/file'", "password_file"),
        ("source = 'mqtt'; broker = 'broker'; format = 'zigbee2mqtt'; topic = 'z/#'", "topic"),
        ("source = 'mqtt'; broker = 'broker'; try = 'recorded.txt'", "try"),
        ("source = 'prices'; area = 'SE4'; district = 'quay'", "area"),
        ("source = 'prices'; area = 'DK1'; district = 'quay'; url = 'ftp://localhost'", "url"),
        ("source = 'prices'; area = 'DK1'; district = 'quay'; token_file = 'token'", "token_file"),
        ("source = 'mqtt'; broker = 'broker'; ca = 'ca.pem'", "ca"),
        ("source = 'mqtt'; broker = 'mqtts://broker'; ca = 'no/such/file'", "ca"),
        ("source = 'http'; certificate = 'no/certificate'; key = 'no/key'", "certificate"),
        ("source = 'gtfs-realtime'; url = 'positions.pb'", "url"),
        ("source = 'files'", "folder"),
        ("source = 'files'; folder = 'sftp://utility.example/out'", "folder"),
        ("source = 'files'; folder = 'in'; every = '0s'", "every"),
        ("source = 'files'; folder = 'in'; id_label = 'serial'", "id_label"),
        ("source = 'files'; folder = 'in'; time_zone = 'Denmark'", "time_zone"),
        ("source = 'poll'", "url"),
        ("source = 'poll'; url = 'http://localhost/?from={from}'", "url"),
        ("source = 'poll'; url = 'http://localhost'; details_url = 'http://localhost:81'", "details_url"),
        ("source = 'poll'; url = 'http://localhost'; next_page = 'next'", "next_page"),
        ("source = 'poll'; url = 'http://localhost'; header_file = 'no/such/file'", "header_file"),
        ("source = 'poll'; url = 'http://localhost'; header_file = ['X-Key=no/such/file']", "header_file"),
        ("source = 'poll'; url = 'http://localhost'; window_format = '%s'", "window_format"),
        ("source = 'poll'; url = 'http://localhost/{since}'; window_format = 'YYYY'", "window_format"),
        ("source = 'http'", ""),
    ];
    for (keys, key) in cases {
        assert_eq!(fault(keys).key, key, "{keys}");
    }
}

#[test]
fn a_mapping_is_listed_as_a_required_file_and_its_errors_name_the_line() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("bins.yaml");
    let keys = format!("source = 'http'; district = 'street'; mapping = '{}'", file.display());
    std::fs::write(&file, "kind: noise\n").unwrap();
    assert_eq!(needs(&keys).files, std::slice::from_ref(&file));
    for mistake in ["colour: red", "time_zone: Denmark"] {
        std::fs::write(&file, format!("kind: noise\n{mistake}\n")).unwrap();
        let Fault { key, cause } = fault(&keys);
        assert_eq!(key, "mapping");
        assert!(cause.starts_with(&format!("{}:2: ", file.display())), "{cause}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_probe_logs_in_with_another_id_and_a_clean_session() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    const NOT_AUTHORIZED: [u8; 4] = [0x20, 2, 0, 5];
    const FLAGS_INDEX: usize = 7;
    const CLEAN_SESSION: u8 = 0b10;
    let _frozen = FrozenTime::begin();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let keys =
        format!("source = 'mqtt'; broker = '{address}'; district = 'street'; user = 'town'; client_id = 'own-id'");
    let broker = async {
        let (mut socket, _) = listener.accept().await.unwrap();
        let mut head = [0_u8; 2];
        socket.read_exact(&mut head).await.unwrap();
        let mut request = vec![0_u8; usize::from(head[1])];
        socket.read_exact(&mut request).await.unwrap();
        socket.write_all(&NOT_AUTHORIZED).await.unwrap();
        request
    };
    let (faults, request) = tokio::join!(read_table(&keys).unwrap().probe(None), broker);
    assert_eq!(request[FLAGS_INDEX] & CLEAN_SESSION, CLEAN_SESSION);
    let request = String::from_utf8_lossy(&request);
    assert!(request.contains("town") && !request.contains("own-id"), "{request}");
    assert_eq!(faults[0].key, "user");
}
