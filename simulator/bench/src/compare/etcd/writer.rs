//! A client of etcd. It sends one put, or one transaction of many puts, at a time.
use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;
use tonic::Status;
use tonic::transport::Channel;

use super::GROUP;
use super::api::kv_client::KvClient;
use super::api::request_op::Request;
use super::api::{PutRequest, RequestOp, TxnRequest};
use crate::compare::system::Clients;
use crate::load::course::{Course, Writer};
use crate::load::{Ledger, Payload};

pub(crate) struct EtcdWriter {
    /// One client for each member.
    members: Vec<KvClient<Channel>>,
    member: usize,
    payload: Payload,
    request_timeout: Duration,
    /// In the order of the devices' turns.
    keys: Vec<Bytes>,
    ledger: Ledger,
}

impl EtcdWriter {
    /// Client `number` of `clients`. It calls the member `first`, and the next one after an error.
    pub(crate) fn new(channels: &[Channel], first: usize, clients: &Clients, number: usize) -> Self {
        let ledger = clients.ledger(number);
        Self {
            members: channels.iter().cloned().map(KvClient::new).collect(),
            member: first,
            payload: clients.payload,
            request_timeout: clients.request_timeout,
            keys: ledger.devices().iter().map(|device| clients.payload.etcd_key(device)).collect(),
            ledger,
        }
    }

    fn next_put(&mut self) -> PutRequest {
        let serial = self.ledger.send();
        let turns = self.ledger.turns();
        PutRequest { key: self.keys[turns.turn(serial)].clone(), value: self.payload.etcd_value(turns, serial) }
    }

    async fn ask(&mut self, records: u32) -> Result<(), Status> {
        if records == 1 {
            let put = self.next_put();
            return self.members[self.member].put(put).await.map(drop);
        }
        let op = |put| RequestOp { request: Some(Request::RequestPut(put)) };
        let success = (0..records).map(|_| op(self.next_put())).collect();
        let written = self.members[self.member].txn(TxnRequest { success }).await?;
        if written.get_ref().succeeded { Ok(()) } else { Err(Status::aborted("the transaction did not succeed")) }
    }

    /// Writes the next `records` in one request. Returns once they are durable.
    pub(crate) async fn put(&mut self, records: u32) -> Result<(), String> {
        let request_timeout = self.request_timeout;
        let problem = match timeout(request_timeout, self.ask(records)).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(status)) => format!("etcd: {status}"),
            Err(_elapsed) => format!("etcd: no answer within {} ms", request_timeout.as_millis()),
        };
        self.member = (self.member + 1) % self.members.len();
        Err(problem)
    }
}

impl Writer for EtcdWriter {
    async fn write(mut self, course: Course) {
        while let Some(request) = course.next().await {
            match self.put(request.records).await {
                Ok(()) => course.accepted(&request, GROUP),
                Err(problem) => course.failed(problem).await,
            }
        }
    }
}
