//! City services: each is a twin of a kind with the class `service`.

use std::time::Duration;

use kvarter_conventions::{DistrictName, unit_symbol, without_drills};

use super::{Client, TwinSelection};
use crate::DeviceName;
use crate::error::ApiError;
use crate::v1::{
    Attribute, GetServiceStateRequest, Kind, KindClass, ServiceState, StepServiceRequest, StepServiceResponse, Twin,
};
use crate::v1::{CheckInputsRequest, InputCheck, ListGainsRequest, ServiceGains};

/// Attributes with lower numbers are common to all services.
const OWN_ATTRIBUTES_FROM: u32 = 10;

/// The main metric of a service: the one in its headline, or the first one that is specific to its kind.
pub fn headline(service: &Kind) -> Option<&Attribute> {
    let named = service.headline.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
    let named = named.and_then(|(name, _)| service.attributes.iter().find(|attribute| attribute.name == name));
    let is_own = |attribute: &&Attribute| attribute.number >= OWN_ATTRIBUTES_FROM && !attribute.writable;
    named.or_else(|| service.attributes.iter().find(is_own))
}

/// A service's headline with a value of its [`headline`] attribute: `suspects 1 leak`. Empty if it has no such attribute.
pub fn headline_text(service: &Kind, value: f64) -> String {
    let Some(attribute) = headline(service) else { return String::new() };
    let decimals = shown_decimals(value, &attribute.unit);
    let amount = format!("{value:.decimals$} {}", unit_symbol(&attribute.unit));
    let amount = amount.trim_end();
    if service.headline.is_empty() {
        return format!("{} {amount}", attribute.name);
    }
    let text = service.headline.replace(&format!("{{{}}}", attribute.name), amount);
    text.replace("(s)", if value == 1.0 { "" } else { "s" })
}

/// The decimals with which commands and documents write a gain, or another metric of a service. They give three digits,
/// but are at most three, and none for a whole number. `unit` is a code; `EUR` stands for any money, which has cents
/// below 100.
pub fn shown_decimals(amount: f64, unit: &str) -> usize {
    if amount.fract() == 0.0 {
        return 0;
    }
    let decimals = [100.0, 10.0, 1.0].into_iter().filter(|bound| amount.abs() < *bound).count();
    if unit == "EUR" && decimals > 0 { 2 } else { decimals }
}

impl Client {
    /// Lists the services of a district, or of all, ordered by kind. Their settings are desired attributes, their
    /// metrics reported ones. `staleness_max` is as in [`TwinSelection`].
    pub async fn services(
        &self,
        district: Option<&DistrictName>,
        staleness_max: Duration,
    ) -> Result<Vec<Twin>, ApiError> {
        let (district, class) = (district.cloned(), KindClass::Service);
        let selection = TwinSelection { district, class, staleness_max, ..TwinSelection::default() };
        let mut services = self.twins(selection).collect().await?;
        services.sort_by(|one, other| kind_of(one).cmp(kind_of(other)));
        Ok(services)
    }

    /// As [`Client::services`] of all districts but those of drills. The read is linearizable.
    pub async fn town_services(&self) -> Result<Vec<Twin>, ApiError> {
        Ok(without_drills(self.services(None, Duration::ZERO).await?).collect())
    }

    /// Where an external service continues, and which of its copies holds it.
    pub async fn service_state(&self, service: &DeviceName) -> Result<ServiceState, ApiError> {
        self.call(Some(service.district()), GetServiceStateRequest { name: service.to_string() }).await
    }

    /// Commits a step of an external service. After any error, continue from [`Client::service_state`].
    pub async fn step_service(&self, step: StepServiceRequest) -> Result<StepServiceResponse, ApiError> {
        let service = step.name.parse::<DeviceName>().ok();
        self.call(service.as_ref().map(DeviceName::district), step).await
    }

    /// Checks the inputs of the request's first services; call again for the others. It may take six deadlines.
    pub async fn check_inputs(&self, request: CheckInputsRequest) -> Result<Vec<InputCheck>, ApiError> {
        at_least_one(request.services.len(), self.call(None, request).await?.checks)
    }

    /// The gains of the request's first services; call again for the others. It may take six deadlines.
    pub async fn gains(&self, request: ListGainsRequest) -> Result<Vec<ServiceGains>, ApiError> {
        at_least_one(request.names.len(), self.call(None, request).await?.services)
    }
}

/// A caller that repeats its call for the remaining services would never end after an empty answer.
fn at_least_one<T>(asked: usize, answers: Vec<T>) -> Result<Vec<T>, ApiError> {
    if asked > 0 && answers.is_empty() {
        return Err(ApiError::broken_contract("a node", "its answer has none of the requested services").for_read());
    }
    Ok(answers)
}

fn kind_of(twin: &Twin) -> &str {
    twin.device.as_ref().map(|device| device.kind.as_str()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::ErrorReason;

    #[test]
    fn an_answer_without_any_of_the_requested_services_is_an_error() {
        let reason = |asked, answered| at_least_one(asked, vec![(); answered]).err()?.reason();
        assert_eq!([reason(2, 0), reason(2, 1), reason(0, 0)], [Some(ErrorReason::BrokenContract), None, None]);
    }

    #[test]
    fn an_amount_has_three_digits_and_money_has_cents() {
        let amounts = [123.4, -46.62, 3.325, 0.4931, 0.000_04, 12.0];
        assert_eq!(amounts.map(|amount| shown_decimals(amount, "KWH")), [0, 1, 2, 3, 3, 0]);
        assert_eq!(amounts.map(|amount| shown_decimals(amount, "EUR")), [0, 2, 2, 2, 2, 0]);
    }

    #[test]
    fn a_headline_has_the_unit_and_the_plural_of_its_value() {
        let text = |headline: &str, unit: &str, value| {
            let attribute = Attribute { number: 10, name: "it".into(), unit: unit.into(), ..Attribute::default() };
            headline_text(&Kind { headline: headline.into(), attributes: vec![attribute], ..Kind::default() }, value)
        };
        assert_eq!(
            [text("", "KWH", 15.444), text("saved {it}", "KWH", 1_234.500_1)],
            ["it 15.4 kWh", "saved 1235 kWh"]
        );
        assert_eq!([0.0, 1.0, 2.0].map(|count| text("{it} leak(s)", "C62", count)), ["0 leaks", "1 leak", "2 leaks"]);
    }
}
