//! ImportService: old readings, and lists of devices.

use kvarter_actors::message::{self, Failure};
use kvarter_api::v1::import_service_server::ImportService;
use kvarter_api::v1::{
    ImportReadingsRequest, ImportReadingsResponse, ImportedReading, PreviewListRequest, PreviewListResponse,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{self, value};
use crate::api::list_preview::ListPreviews;
use crate::api::{name, status};

/// Readings in one request.
const READINGS_MAX: usize = 10_000;

pub(super) struct Imports(pub(super) ListPreviews);

#[tonic::async_trait]
impl ImportService for Imports {
    async fn import_readings(
        &self,
        request: Request<ImportReadingsRequest>,
    ) -> Result<Response<ImportReadingsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let ImportReadingsRequest { parent, readings } = request;
        let district = name::parse_district(&parent, "parent")?.short();
        if !(1..=READINGS_MAX).contains(&readings.len()) {
            return Err(status::invalid("readings", format!("{} readings, not 1 to {READINGS_MAX}", readings.len())));
        }
        if let Some(until) = caller.spend_readings(0) {
            let text = "you send more readings a second than this node's `access.readings_per_second`";
            return Err(status::of_failure(&Failure::overloaded(text, until.duration_since(Instant::now()))));
        }
        caller.spend_readings(readings.len());
        let readings = readings.into_iter().enumerate().map(|(index, reading)| from_public(reading, &district, index));
        let import = message::ImportReadings { readings: readings.collect::<Result<_, _>>()? };
        let shard = caller.shard_of(&district).await?;
        let message::Done { position } = caller.ask(shard, import).await?;
        Ok(Response::new(ImportReadingsResponse { position: position.map(|at| conversion::position(shard, at)) }))
    }

    async fn preview_list(
        &self,
        request: Request<PreviewListRequest>,
    ) -> Result<Response<PreviewListResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        self.0.preview(&caller, request).await.map(Response::new)
    }
}

fn from_public(reading: ImportedReading, district: &str, index: usize) -> Result<message::ImportedReading, Status> {
    let ImportedReading { device, attribute, observe_time, value } = reading;
    let observed = observe_time.ok_or_else(|| status::invalid(format!("readings[{index}].observe_time"), "absent"))?;
    Ok(message::ImportedReading {
        device: format!("{district}/{device}"),
        attribute,
        observed_us: conversion::microseconds(observed),
        value: Some(value::from_public(value, &format!("readings[{index}].value"))?),
    })
}
