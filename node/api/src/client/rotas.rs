//! On-call rotas: which receivers of alarms are on duty.

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    ListRotasRequest, ListRotasResponse, PutRotaRequest, PutRotaResponse, RemoveRotaRequest, Rota, RouteAlarmRequest,
    RouteAlarmResponse,
};

/// Has their records.
const DISTRICT: Option<&str> = Some("city");

impl Client {
    /// All rotas with their shifts in the next `days`, and all receivers.
    pub async fn rotas(&self, days: u32) -> Result<ListRotasResponse, ApiError> {
        self.rotas_with_past(days, 0).await
    }

    /// Like [`Self::rotas`], and with the shifts of the last `past_days`.
    pub async fn rotas_with_past(&self, days: u32, past_days: u32) -> Result<ListRotasResponse, ApiError> {
        self.call(DISTRICT, ListRotasRequest { days, past_days }).await
    }

    /// Creates a rota, or replaces the one that has its name and version.
    pub async fn put_rota(&self, rota: Rota) -> Result<(), ApiError> {
        self.submit_rota(rota, false).await.map(drop)
    }

    /// Fails if the cluster would refuse the content of this rota. Changes nothing.
    pub async fn check_rota(&self, rota: Rota) -> Result<(), ApiError> {
        self.submit_rota(rota, true).await.map(drop)
    }

    /// Like [`Self::put_rota`], or with `dry_run` like [`Self::check_rota`]. The response warns of swaps in the past.
    pub async fn submit_rota(&self, rota: Rota, dry_run: bool) -> Result<PutRotaResponse, ApiError> {
        self.call(DISTRICT, PutRotaRequest { rota: Some(rota), dry_run }).await
    }

    /// Says who would be told about an alarm, an incident or a work order, and when. Sends nothing.
    pub async fn route_alarm(&self, request: RouteAlarmRequest) -> Result<RouteAlarmResponse, ApiError> {
        self.call(DISTRICT, request).await
    }

    /// Removes a rota, so that its shifts and its selection no longer limit its receivers.
    pub async fn remove_rota(&self, name: &str) -> Result<(), ApiError> {
        self.call(DISTRICT, RemoveRotaRequest { name: name.to_owned() }).await.map(drop)
    }
}
