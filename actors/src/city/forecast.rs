//! Keeps a copy of the record `city/forecast` on this node, so that services of all districts can read it.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::{CallContext, Inner};
use crate::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::service::{CITY, ListedTwins};
use kvarter_control::kinds::forecast::{
    CO2_INTENSITIES, EXPORT_PRICE, EXPORT_SHARE, FIXED_CO2_INTENSITY, FIXED_PRICE, PRECIPITATION, PRICES,
    SOLAR_RADIATION, STATUS, Status, TARIFFS,
};
use kvarter_control::{Forecast, Series, Tariffs, TwinId, Twins as _};

const KIND: &str = "forecast";
const NAME: &str = "city/forecast";

/// Time between two reads of the record, and the age that its copy may have.
const INTERVAL: Duration = Duration::from_secs(5);
const STALENESS_MAX_MS: u32 = 10_000;

impl Inner {
    /// Publishes the record's content until the city stops. While it cannot be read, the last content stays.
    pub(super) async fn follow_forecast(self: Arc<Self>, published: watch::Sender<Arc<Forecast>>) {
        let follow = async {
            loop {
                if let Some(forecast) = self.read_forecast().await {
                    published.send_replace(Arc::new(forecast));
                }
                tokio::time::sleep(INTERVAL).await;
            }
        };
        self.stop.run_until_cancelled(follow).await;
    }

    async fn read_forecast(&self) -> Option<Forecast> {
        let shard = self.cluster.meta().districts.get(CITY).copied()?;
        let consistency = Some(message::Consistency { staleness_max_ms: STALENESS_MAX_MS });
        let read = Request::ReadTwin(message::ReadTwin { name: NAME.to_owned(), consistency });
        let context = CallContext { deadline: INTERVAL, ..CallContext::default() };
        let twin = match self.call(Box::new(message::ShardRequest::new(shard, read)), context).await {
            Ok(Reply::TwinRead(read)) => read.twin?,
            Ok(Reply::Failure(failure)) | Err(failure) if failure.reason() == FailureReason::NotFound => {
                return Some(Forecast::NONE);
            }
            Ok(_) | Err(_) => return None,
        };
        let catalog = self.catalog.borrow().clone();
        let twins = ListedTwins::new(std::slice::from_ref(&twin), &catalog, "");
        let content = |attribute| twins.content(TwinId(0), attribute);
        if twin.kind != KIND || content(STATUS.key.name) == Status::Withdrawn.name() {
            return Some(Forecast::NONE);
        }
        let number = |attribute| twins.desired(TwinId(0), attribute).in_force?.number();
        Some(Forecast {
            prices: Series::decode(content(PRICES.key.name)),
            co2: Series::decode(content(CO2_INTENSITIES.key.name)),
            precipitation: Series::decode(content(PRECIPITATION.key.name)),
            solar_radiation: Series::decode(content(SOLAR_RADIATION.key.name)),
            tariffs: Tariffs::decode(content(TARIFFS.key.name)),
            fixed_price: number(FIXED_PRICE.key.name),
            fixed_co2: number(FIXED_CO2_INTENSITY.key.name),
            export_share: number(EXPORT_SHARE.key.name).map_or(0.0, |percent| percent / 100.0),
            export_price: number(EXPORT_PRICE.key.name).unwrap_or(0.0),
        })
    }
}
