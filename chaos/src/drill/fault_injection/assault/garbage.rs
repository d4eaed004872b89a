//! Input that must be refused: bytes that are not TLS, unknown certificates, messages that are not protobuf, and
//! protobuf that violates a rule of the API. Every node gets each input, and must answer each with its own clear error.
mod calls;
mod readings;

use std::path::Path;

use anyhow::{Context as _, bail};
use async_trait::async_trait;
use futures::future::join_all;
use kvarter_api::TlsIdentity;
use kvarter_simulator::register;
use rcgen::{CertificateParams, DnType, KeyPair};
use tokio::net::TcpStream;
use tonic::{Code, Status};

use super::{Context, FaultOutcome, unharmed};
use crate::check::Violations;
use crate::drill::fault_injection::wire::{self, Greeting, HandshakeError};
use crate::drill::fault_injection::{Fault, FaultInjection};

/// The expired client certificate of `kvarter dev`.
const EXPIRED: &str = "tls/expired";
/// A handshake message that claims 512 bytes and stops after five.
const HALF_HELLO: [u8; 5] = [0x16, 0x03, 0x01, 0x02, 0x00];

pub(super) struct Answer {
    what: &'static str,
    /// `None` if it was refused correctly.
    wrong: Option<String>,
}

impl Answer {
    /// The connection must have been ended by the other side.
    fn of_greeting(what: &'static str, outcome: Result<Greeting, HandshakeError>) -> Self {
        let wrong = match outcome {
            Ok(Greeting::HungUp) | Err(HandshakeError::Refused(_)) => None,
            Ok(Greeting::Answered) => Some("let in, and answered".to_owned()),
            Ok(Greeting::Silent) => Some("the connection stays open".to_owned()),
            Err(error @ HandshakeError::Unmade(_)) => Some(error.to_string()),
        };
        Self { what, wrong }
    }

    /// The status must have one of `codes` and a message.
    fn of_status(what: &'static str, outcome: Result<(), Status>, codes: &[Code]) -> Self {
        let wrong = match outcome {
            Ok(()) => Some("accepted".to_owned()),
            // This code needs no message.
            Err(status) if status.code() == Code::Unimplemented && codes.contains(&Code::Unimplemented) => None,
            Err(status) if codes.contains(&status.code()) && !status.message().is_empty() => None,
            Err(status) => Some(format!("{:?}: {}", status.code(), status.message())),
        };
        Self { what, wrong }
    }
}

/// Invalid TLS, gRPC and protobuf, input that breaks a rule of the API, and certificates of strangers.
#[derive(Debug)]
pub(crate) struct Garbage;

#[async_trait(?Send)]
impl Fault for Garbage {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        unharmed(injection.ctx, throw(injection.ctx)).await
    }
}

/// Sends every input to every node.
async fn throw(ctx: Context<'_>) -> anyhow::Result<FaultOutcome> {
    let own = &ctx.client.config().tls;
    let data = ctx.cluster().data_dir();
    let (expired, stranger) = (papers(own, data, EXPIRED)?, stranger(own)?);
    let strangers = [("an expired certificate", &expired), ("a certificate of another authority", &stranger)];
    let status = ctx.client.cluster_status().await?;
    register(ctx.client, vec![calls::hostile_device()]).await?;
    let mut outcome = FaultOutcome::default();
    for node in status.nodes {
        let of_node = papers(own, data, &format!("tls/node{}", node.id))?;
        for address in [&node.api_address, &node.peer_address] {
            welcome(address, own).await?;
        }
        let mut answers = bytes(&node.api_address, &node.peer_address).await;
        for (what, tls) in strangers {
            for address in [&node.api_address, &node.peer_address] {
                answers.push(Answer::of_greeting(what, hello(address, tls).await));
            }
        }
        answers.push(Answer::of_greeting("no certificate", hello(&node.peer_address, &anonymous(own)).await));
        answers.push(calls::anonymous(&wire::channel(&node.api_address, &anonymous(own))?).await);
        let (as_node, as_client) =
            (wire::channel(&node.api_address, &of_node)?, wire::channel(&node.peer_address, own)?);
        answers.extend(calls::unauthorized(&as_node, &as_client).await);
        let api = wire::channel(&node.api_address, own)?;
        answers.extend(calls::broken(&api).await);
        answers.extend(calls::rule_breaking(&api).await);
        answers.extend(readings::send(ctx.client, &node.api_address).await?);

        outcome.acts += answers.len() as u64;
        check_answers(node.id, answers, &mut outcome.violations);
    }
    Ok(outcome)
}

fn check_answers(node: u64, answers: Vec<Answer>, violations: &mut Violations) {
    for Answer { what, wrong } in answers {
        if let Some(answer) = wrong {
            violations.broken(format!("node {node} did not refuse {what}: {answer}"));
        }
    }
}

/// Sends bytes that are not TLS, and incomplete TLS, to both ports at once.
async fn bytes(api_address: &str, peer_address: &str) -> Vec<Answer> {
    let inputs: [(&'static str, Vec<u8>); 4] = [
        ("bytes that are no TLS", vec![0xff; 65_536]),
        ("a web browser's request", b"GET / HTTP/1.1\r\nHost: kvarter\r\n\r\n".to_vec()),
        ("a handshake that stops", HALF_HELLO.to_vec()),
        ("a connection that says nothing", Vec::new()),
    ];
    let sending = inputs.iter().flat_map(|(what, bytes)| {
        [api_address, peer_address].map(|address| async move {
            let greeting = match TcpStream::connect(address).await {
                Ok(socket) => Ok(wire::exchange(socket, bytes).await),
                Err(error) => Err(HandshakeError::Unmade(error)),
            };
            Answer::of_greeting(what, greeting)
        })
    });
    join_all(sending).await
}

/// A handshake with these credentials, followed by the beginning of HTTP/2. Only an accepted client gets an answer.
async fn hello(address: &str, tls: &TlsIdentity) -> Result<Greeting, HandshakeError> {
    let connection = wire::handshake(address, tls).await?;
    Ok(wire::greet(connection, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await)
}

/// Checks that valid credentials are accepted. Otherwise the refusal of others would prove nothing.
async fn welcome(address: &str, own: &TlsIdentity) -> anyhow::Result<()> {
    match hello(address, own).await {
        Ok(Greeting::Answered) => Ok(()),
        Ok(Greeting::HungUp | Greeting::Silent) => bail!("{address} does not answer a valid certificate"),
        Err(error) => bail!("{address} does not accept a valid certificate: {error}"),
    }
}

fn anonymous(own: &TlsIdentity) -> TlsIdentity {
    TlsIdentity { certificate_pem: Vec::new(), key_pem: Vec::new(), ..own.clone() }
}

fn papers(own: &TlsIdentity, data: &Path, name: &str) -> anyhow::Result<TlsIdentity> {
    let read = |end: &str| {
        let file = data.join(format!("{name}.{end}"));
        std::fs::read(&file).with_context(|| format!("{}; begin anew with `kvarter dev --clean`", file.display()))
    };
    Ok(TlsIdentity { certificate_pem: read("pem")?, key_pem: read("key")?, ..own.clone() })
}

/// Credentials like a client's, issued by an unknown authority.
fn stranger(own: &TlsIdentity) -> anyhow::Result<TlsIdentity> {
    let mut params = CertificateParams::new(vec!["localhost".to_owned()])?;
    params.distinguished_name.push(DnType::CommonName, "client:dev");
    let key = KeyPair::generate()?;
    let certificate_pem = params.self_signed(&key)?.pem().into_bytes();
    Ok(TlsIdentity { certificate_pem, key_pem: key.serialize_pem().into_bytes(), ..own.clone() })
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::pin::pin;
    use std::sync::Arc;

    use futures::{StreamExt as _, stream};
    use kvarter_cluster::PortTls;
    use kvarter_testing::FrozenTime;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::{TcpListener, TcpSocket};
    use tokio::task::JoinSet;

    use super::*;

    #[test]
    fn only_a_refusal_with_the_expected_code_and_a_message_passes() {
        let codes = &[Code::InvalidArgument];
        let of = |outcome| Answer::of_status("x", outcome, codes).wrong;
        assert_eq!(of(Err(Status::invalid_argument("name: too long"))), None);
        assert!(of(Ok(())).is_some() && of(Err(Status::invalid_argument(""))).is_some());
        assert!(of(Err(Status::internal("panicked"))).is_some());
        assert!(Answer::of_greeting("x", Ok(Greeting::Silent)).wrong.is_some());
    }

    /// A port that trusts only `own`, and answers every accepted client.
    async fn port(own: &TlsIdentity) -> (String, JoinSet<()>) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let TlsIdentity { ca_pem, certificate_pem, key_pem, .. } = own.clone();
        let port = PortTls::new(&kvarter_cluster::TlsIdentity { ca_pem, certificate_pem, key_pem }).unwrap();
        let incoming = stream::unfold(listener, async |listener| Some((listener.accept().await.unwrap().0, listener)));
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut let_in = pin!(Arc::new(port).accept_all(incoming));
            let mut kept = Vec::new();
            while let Some(Ok(mut connection)) = let_in.next().await {
                connection.write_all(b"welcome").await.unwrap();
                kept.push(connection);
            }
        });
        (address, serving)
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_handshake_rejected_by_the_peer_counts_as_a_refusal() {
        let _frozen = FrozenTime::begin();
        let domain = "localhost".to_owned();
        let blank = TlsIdentity { ca_pem: Vec::new(), certificate_pem: Vec::new(), key_pem: Vec::new(), domain };
        let mut own = stranger(&blank).unwrap();
        own.ca_pem = own.certificate_pem.clone();
        let stranger = stranger(&own).unwrap();
        let (address, serving) = port(&own).await;
        welcome(&address, &own).await.unwrap();
        let wrong_answer = async |tls: &TlsIdentity| Answer::of_greeting("x", hello(&address, tls).await).wrong;
        assert_eq!([wrong_answer(&stranger).await, wrong_answer(&anonymous(&own)).await], [None, None]);
        assert_eq!(wrong_answer(&own).await.as_deref(), Some("let in, and answered"));

        let misfit = TlsIdentity { key_pem: b"no key".to_vec(), ..own.clone() };
        let distrustful = TlsIdentity { ca_pem: stranger.certificate_pem.clone(), ..stranger };
        let unmade = [wrong_answer(&misfit).await, wrong_answer(&distrustful).await];
        drop(serving);
        // It keeps its port, and does not listen.
        let closed = TcpSocket::new_v4().unwrap();
        closed.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let nobody = closed.local_addr().unwrap().to_string();
        let absent = Answer::of_greeting("x", hello(&nobody, &anonymous(&own)).await).wrong;
        for wrong in unmade.into_iter().chain([absent]) {
            assert!(wrong.as_ref().is_some_and(|wrong| wrong.starts_with("no handshake took place")), "{wrong:?}");
        }
        welcome(&nobody, &own).await.unwrap_err();
    }

    #[test]
    fn an_accepted_bad_request_is_reported() {
        let mut violations = Violations::default();
        let answers = vec![Answer::of_status("no certificate", Ok(()), &[]), Answer { what: "y", wrong: None }];
        check_answers(2, answers, &mut violations);
        let messages: Vec<_> = violations.first.iter().map(ToString::to_string).collect();
        assert_eq!(messages, ["node 2 did not refuse no certificate: accepted"]);
    }
}
