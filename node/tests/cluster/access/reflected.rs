//! Calls any method of a node with JSON, and asks the node which methods it has.
#[path = "../../../../chaos/src/drill/fault_injection/wire/unchecked.rs"]
mod unchecked;

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::stream;
use kvarter_api::ClientConfig;
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage};
use prost_types::FileDescriptorProto;
use tonic::client::Grpc;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Request, Status};
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;
use tonic_reflection::pb::v1alpha;

use super::Program;
use crate::test_harness::ProcessCluster;

/// A connection of a client with a token.
pub(super) struct Reflected {
    channel: Channel,
    token: String,
    pool: DescriptorPool,
}

impl Reflected {
    pub(super) async fn connect(config: &ClientConfig, pool: DescriptorPool) -> Self {
        let address = &config.endpoints[0];
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&config.tls.ca_pem));
        let endpoint = Endpoint::from_shared(format!("https://{address}")).unwrap();
        let channel = endpoint.tls_config(tls.domain_name(config.tls.name_at(address))).unwrap().connect().await;
        Self { channel: channel.unwrap(), token: String::from_utf8(config.tls.key_pem.clone()).unwrap(), pool }
    }

    fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("authorization", format!("Bearer {}", self.token).parse().unwrap());
        request
    }

    /// All methods of `kvarter.v1`, as `{service}/{method}`.
    pub(super) async fn methods(&self) -> BTreeSet<String> {
        let MessageResponse::ListServicesResponse(listed) =
            self.reflect(MessageRequest::ListServices(String::new())).await
        else {
            panic!("no list of services");
        };
        let mut methods = BTreeSet::new();
        for service in listed.service.into_iter().filter(|service| service.name.starts_with("kvarter.v1.")) {
            let MessageResponse::FileDescriptorResponse(files) =
                self.reflect(MessageRequest::FileContainingSymbol(service.name)).await
            else {
                panic!("no file");
            };
            for service in FileDescriptorProto::decode(&*files.file_descriptor_proto[0]).unwrap().service {
                methods.extend(service.method.iter().map(|method| format!("{}/{}", service.name(), method.name())));
            }
        }
        methods
    }

    async fn reflect(&self, question: MessageRequest) -> MessageResponse {
        let question = ServerReflectionRequest { host: String::new(), message_request: Some(question) };
        let mut client = ServerReflectionClient::new(self.channel.clone());
        let mut answers =
            client.server_reflection_info(self.request(stream::iter([question]))).await.unwrap().into_inner();
        answers.message().await.unwrap().unwrap().message_response.unwrap()
    }

    /// Sends one request for each line of `json`. Returns the answer to the last one, or the error.
    pub(super) async fn call(&self, method: &str, json: &str) -> (Code, String) {
        match self.try_call(method, json).await {
            Ok(answer) => (Code::Ok, answer),
            Err(status) => (status.code(), status.message().to_owned()),
        }
    }

    async fn try_call(&self, method: &str, json: &str) -> Result<String, Status> {
        let (service, name) = method.split_once('/').unwrap();
        let service = self.pool.get_service_by_name(&format!("kvarter.v1.{service}")).unwrap();
        let descriptor = service.methods().find(|known| known.name() == name).unwrap();
        let encode = |line| {
            let message =
                DynamicMessage::deserialize(descriptor.input(), &mut serde_json::Deserializer::from_str(line));
            message.unwrap_or_else(|error| panic!("{method}: {error}")).encode_to_vec()
        };
        let requests: Vec<_> = json.lines().map(encode).map(Bytes::from).collect();
        let count = requests.len();
        let mut grpc = Grpc::new(self.channel.clone());
        grpc.ready().await.unwrap();
        let path = http::uri::PathAndQuery::try_from(format!("/kvarter.v1.{method}")).unwrap();
        let mut answers =
            grpc.streaming(self.request(stream::iter(requests)), path, unchecked::Unchecked).await?.into_inner();
        let mut last = Bytes::new();
        for _ in 0..count {
            last = answers.message().await?.unwrap_or_default();
        }
        Ok(serde_json::to_string(&DynamicMessage::decode(descriptor.output(), last).unwrap()).unwrap())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn both_versions_of_reflection_describe_the_details_of_errors() {
    let cluster = ProcessCluster::single().await;
    let program = Program::add(&cluster, "tool", &[]).await;
    let node = Reflected::connect(program.client.config(), DescriptorPool::new()).await;
    let symbol = "google.rpc.ErrorInfo";

    let MessageResponse::FileDescriptorResponse(files) =
        node.reflect(MessageRequest::FileContainingSymbol(symbol.to_owned())).await
    else {
        panic!("no file");
    };
    assert_eq!(FileDescriptorProto::decode(&*files.file_descriptor_proto[0]).unwrap().package(), "google.rpc");

    let question = v1alpha::server_reflection_request::MessageRequest::FileContainingSymbol(symbol.to_owned());
    let question = v1alpha::ServerReflectionRequest { host: String::new(), message_request: Some(question) };
    let mut client = v1alpha::server_reflection_client::ServerReflectionClient::new(node.channel.clone());
    let mut answers = client.server_reflection_info(node.request(stream::iter([question]))).await.unwrap().into_inner();
    let answer = answers.message().await.unwrap().unwrap().message_response;
    let Some(v1alpha::server_reflection_response::MessageResponse::FileDescriptorResponse(same)) = answer else {
        panic!("no file from v1alpha");
    };
    assert_eq!(same.file_descriptor_proto, files.file_descriptor_proto);
}
