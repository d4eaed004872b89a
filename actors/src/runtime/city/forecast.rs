//! Keeps a copy of the record `city/forecast` on this node, so that services of all districts can read it. Also copies
//! the data that the [`crate::Explainer`] needs from the district `city`.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::{CallContext, Inner};
use crate::CITY;
use crate::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::service::ListedTwins;
use kvarter_control::kinds::forecast::{
    CO2_INTENSITIES, CURRENCY, EXCHANGE_RATE, EXPORT_PRICE, EXPORT_SHARE, FIXED_CO2_INTENSITY, FIXED_PRICE,
    PRECIPITATION, PRICES, SOLAR_RADIATION, STATUS, Status, TARIFFS, TEMPERATURES,
};
use kvarter_control::{Class, Currency, Forecast, Mode, Series, Tariffs, TwinId, Twins as _};
use kvarter_conventions::DKK_PER_EUR;

const KIND: &str = "forecast";
const NAME: &str = "city/forecast";

/// Time between two reads of the forecast record. `CONSISTENCY` limits how stale the replica that answers may be.
const INTERVAL: Duration = Duration::from_secs(5);
const CONSISTENCY: Option<message::Consistency> = Some(message::Consistency { staleness_max_ms: 10_000 });

impl Inner {
    /// Keeps publishing the forecast until the city stops. While the record cannot be read, the last forecast stays in
    /// place.
    pub(super) async fn follow_forecast(self: Arc<Self>, published: watch::Sender<Arc<Forecast>>) {
        let follow = async {
            loop {
                if let Some(forecast) = self.read_forecast().await {
                    published.send_replace(Arc::new(forecast));
                }
                self.read_services().await;
                tokio::time::sleep(INTERVAL).await;
            }
        };
        self.stop.run_until_cancelled(follow).await;
    }

    /// Reads the twin `city/forecast`, and also updates this node's copy of the town's currency from it. Returns `None`
    /// if the read fails.
    async fn read_forecast(&self) -> Option<Forecast> {
        let read = message::ReadTwin { name: NAME.to_owned(), consistency: CONSISTENCY };
        let twin = match self.read_in_city(Request::ReadTwin(read)).await? {
            Ok(Reply::TwinRead(read)) => read.twin.filter(|twin| twin.kind == KIND),
            Ok(Reply::Failure(failure)) | Err(failure) if failure.reason() == FailureReason::NotFound => None,
            Ok(_) | Err(_) => return None,
        };
        let Some(twin) = twin else {
            self.set_currency(Currency::default());
            return Some(Forecast::NONE);
        };
        let catalog = self.catalog.borrow().clone();
        let twins = ListedTwins::new(std::slice::from_ref(&twin), &catalog, "");
        let content = |attribute| twins.content(TwinId(0), attribute);
        let number = |attribute| twins.desired(TwinId(0), attribute).in_force?.number();
        self.set_currency(currency(content(CURRENCY.key.name), number(EXCHANGE_RATE.key.name)).unwrap_or_default());
        if content(STATUS.key.name) == Status::Withdrawn.name() {
            return Some(Forecast::NONE);
        }
        Some(Forecast {
            prices: Series::decode(content(PRICES.key.name)),
            co2: Series::decode(content(CO2_INTENSITIES.key.name)),
            precipitation: Series::decode(content(PRECIPITATION.key.name)),
            temperatures: Series::decode(content(TEMPERATURES.key.name)),
            solar_radiation: Series::decode(content(SOLAR_RADIATION.key.name)),
            tariffs: Tariffs::decode(content(TARIFFS.key.name)),
            fixed_price: number(FIXED_PRICE.key.name),
            fixed_co2: number(FIXED_CO2_INTENSITY.key.name),
            export_share: number(EXPORT_SHARE.key.name).map_or(0.0, |percent| percent / 100.0),
            export_price: number(EXPORT_PRICE.key.name).unwrap_or(0.0),
        })
    }

    fn set_currency(&self, currency: Currency) {
        self.explainer.send_modify(|explainer| Arc::make_mut(explainer).currency = currency);
    }

    /// Updates this node's list of the city-wide services that are switched off or have stopped. The list is used to
    /// explain the state of twins to users.
    async fn read_services(&self) {
        let class = Class::Service as i32 + 1;
        let list = message::ListTwins { district: CITY.into(), class, consistency: CONSISTENCY, ..Default::default() };
        let Some(Ok(Reply::TwinsListed(listed))) = self.read_in_city(Request::ListTwins(list)).await else { return };
        let catalog = self.catalog.borrow().clone();
        self.explainer.send_modify(|explainer| {
            let is_inactive = &mut Arc::make_mut(explainer).is_inactive;
            for twin in &listed.twins {
                let own = ListedTwins::new(std::slice::from_ref(twin), &catalog, "");
                if let Some(is_inactive) = is_inactive.get_mut(twin.kind.as_str()) {
                    *is_inactive = !twin.running || own.content(TwinId(0), Mode::ATTRIBUTE) == Mode::Off.name();
                }
            }
        });
    }

    /// Sends `read` to the shard of the district `city`. Returns `None` if that district has no shard yet.
    async fn read_in_city(&self, read: Request) -> Option<Result<Reply, message::Failure>> {
        let shard = self.cluster.meta().districts.get(CITY).copied()?;
        let context = CallContext { deadline: INTERVAL, ..CallContext::default() };
        Some(self.call(Box::new(message::ShardRequest::new(shard, read)), context).await)
    }
}

/// Returns the currency if `code` has three letters and an exchange rate is known. The web page applies the same rule.
fn currency(code: &str, per_euro: Option<f64>) -> Option<Currency> {
    let code = code.to_ascii_uppercase();
    let per_euro = per_euro.filter(|rate| *rate > 0.0).or((code == "DKK").then_some(DKK_PER_EUR))?;
    (code.len() == 3 && code.bytes().all(|letter| letter.is_ascii_uppercase())).then_some(Currency { code, per_euro })
}
