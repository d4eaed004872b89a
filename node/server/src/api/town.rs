//! TownService: the settings that all districts inherit from the town, and the town's calendar of holidays.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_access::{Permission, Role};
use kvarter_actors::town::{OWN_DAYS_MAX, ServiceValues, TownChange};
use kvarter_actors::{Catalog, Class, Kind};
use kvarter_api::v1::town_service_server::TownService;
use kvarter_api::v1::{
    self, DesiredValue, GetServiceSettingsRequest, GetTownSettingsRequest, GetTwinRequest, ServiceSetting,
    ServiceSettings, SettingOrigin, TownCalendar, TownServiceValues, TownSettings, UpdateCalendarRequest,
    UpdateTownSettingsRequest,
};
use kvarter_control::Value;
use kvarter_conventions::{Calendar, Country, HolderKind, OwnDays};
use kvarter_schedule::{own_days_text, parse_own_days};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::value;
use crate::api::{status, twins};

/// The calendar lists the holidays among this many days from today.
const UPCOMING_DAYS: usize = 365;

pub(crate) struct WholeTown;

#[tonic::async_trait]
impl TownService for WholeTown {
    async fn get_town_settings(
        &self,
        request: Request<GetTownSettingsRequest>,
    ) -> Result<Response<TownSettings>, Status> {
        let (caller, GetTownSettingsRequest {}) = Caller::of(request)?;
        Ok(Response::new(town_settings(&caller)))
    }

    async fn update_town_settings(
        &self,
        request: Request<UpdateTownSettingsRequest>,
    ) -> Result<Response<TownSettings>, Status> {
        let (caller, UpdateTownSettingsRequest { kind, set, clear }) = Caller::of(request)?;
        if !caller.rights().allows_for_kind(Permission::Configure, &kind) {
            return Err(status::forbidden(format!(
                "changing the town's settings needs the role {} for the service in all districts",
                Role::names_with(Permission::Configure)
            )));
        }
        let mut values = BTreeMap::new();
        for (name, public) in set {
            values.insert(name, value::from_public(Some(public), "set").map_err(status::of_invalid)?);
        }
        caller.change_town(&TownChange::Service { kind, set: values, clear }).await?;
        Ok(Response::new(town_settings(&caller)))
    }

    async fn update_calendar(&self, request: Request<UpdateCalendarRequest>) -> Result<Response<TownCalendar>, Status> {
        let (caller, request) = Caller::of(request)?;
        let change = calendar_change(&request, caller.catalog().calendar(), caller.time_zone().iana_name())?;
        caller.change_town(&change).await?;
        Ok(Response::new(town_calendar(&caller)))
    }

    async fn get_service_settings(
        &self,
        request: Request<GetServiceSettingsRequest>,
    ) -> Result<Response<ServiceSettings>, Status> {
        let (caller, GetServiceSettingsRequest { name }) = Caller::of(request)?;
        let read = twins::get(&caller, GetTwinRequest { name, ..GetTwinRequest::default() }).await?;
        let twin = read.twin.unwrap_or_default();
        let catalog = caller.catalog();
        let kind = twin.device.as_ref().and_then(|device| catalog.kind(&device.kind));
        let Some(kind) = kind.filter(|kind| kind.class == Class::Service) else {
            return Err(status::invalid("name", "this twin is not a service"));
        };
        Ok(Response::new(ServiceSettings { settings: service_settings(kind, &twin.desired, &catalog) }))
    }
}

fn to_public(stored: &Value) -> v1::Value {
    value::to_public(stored.to_message())
}

fn town_settings(caller: &Caller) -> TownSettings {
    let catalog = caller.catalog();
    let may_read = |kind: &String| {
        caller.rights().scopes(Permission::Read).any(|scope| scope.kinds.is_empty() || scope.kinds.contains(kind))
    };
    let of_service = |(kind, values): (&String, &ServiceValues)| TownServiceValues {
        kind: kind.clone(),
        values: values.iter().map(|(name, stored)| (name.clone(), to_public(stored))).collect(),
    };
    let services = catalog.town().services.iter().filter(|(kind, values)| !values.is_empty() && may_read(kind));
    let services = services.map(of_service).collect();
    TownSettings { calendar: Some(town_calendar(caller)), services, supported: true }
}

fn town_calendar(caller: &Caller) -> TownCalendar {
    let catalog = caller.catalog();
    let calendar = catalog.calendar();
    let today = caller.time_zone().to_datetime(Timestamp::from_second(caller.now_s()).unwrap_or_default()).date();
    let dates = std::iter::successors(Some(today), |date| date.tomorrow().ok()).take(UPCOMING_DAYS);
    let upcoming = dates.filter(|date| calendar.is_holiday(date.year(), date.month(), date.day()));
    let upcoming_dates = upcoming.map(|date| date.to_string()).collect();
    TownCalendar {
        country: calendar.country.map_or("", |country| country.code).to_owned(),
        days: calendar.own_days.iter().copied().map(own_days_text).collect(),
        upcoming_dates,
        entered: !calendar.is_empty(),
        countries: Country::all().iter().map(|country| country.code.to_owned()).collect(),
    }
}

/// Checks a request against the `present` calendar. `time_zone` is the IANA name of the town's zone.
fn calendar_change(
    request: &UpdateCalendarRequest,
    present: &Calendar,
    time_zone: Option<&str>,
) -> Result<TownChange, Status> {
    let add = own_days("add_days", &request.add_days)?;
    let remove = own_days("remove_days", &request.remove_days)?;
    if let Some(missing) = remove.iter().find(|days| !present.own_days.contains(days)) {
        let problem = format!("the calendar has no entry `{}`: see `kvarter calendar show`", own_days_text(*missing));
        return Err(status::invalid("remove_days", problem));
    }
    let country = match request.country.as_deref() {
        // Schedules and rotas have used these public holidays so far, and must not lose them to the first own day.
        None if present.is_empty() && !add.is_empty() => Some(time_zone.and_then(Country::with_time_zone)),
        None => None,
        Some("") => Some(None),
        Some(code) => Some(Some(Country::with_code(code).ok_or_else(|| unknown_country(code))?)),
    };
    Ok(TownChange::Calendar { country, add, remove })
}

fn own_days(field: &str, texts: &[String]) -> Result<Vec<OwnDays>, Status> {
    status::check_count(field, texts.len(), OWN_DAYS_MAX, "days and periods")?;
    let parse =
        |text: &String| parse_own_days(text).map_err(|form| status::invalid(field, format!("`{text}`: {form}")));
    texts.iter().map(parse).collect()
}

fn unknown_country(code: &str) -> Status {
    let known: Vec<_> = Country::all().iter().map(|country| country.code).collect();
    let problem = format!(
        "the public holidays of `{code}` are not known: add them as the town's own days, or name one of {}",
        known.join(", ")
    );
    status::invalid("country", problem)
}

/// `in_force` are the desired values of the service's twin.
fn service_settings(kind: &Kind, in_force: &[DesiredValue], catalog: &Catalog) -> Vec<ServiceSetting> {
    let setting = |name: &String| {
        let desired = in_force.iter().find(|desired| desired.attribute == *name);
        let origin = match desired.map(|desired| HolderKind::of(&desired.holder)) {
            None | Some(HolderKind::SafeState) => SettingOrigin::Default,
            Some(HolderKind::Town) => SettingOrigin::Town,
            Some(HolderKind::Service) => SettingOrigin::Service,
            Some(_) => SettingOrigin::District,
        };
        let holder = if origin == SettingOrigin::Default { None } else { desired.map(|it| it.holder.clone()) };
        ServiceSetting {
            attribute: name.clone(),
            value: desired.map_or_else(|| kind.safe_state.get(name).map(to_public), |desired| desired.value.clone()),
            origin: origin.into(),
            holder: holder.unwrap_or_default(),
            town_value: catalog.town().value(&kind.name, name).map(to_public),
        }
    };
    kind.attributes.iter().filter(|attribute| attribute.writable).map(|attribute| setting(&attribute.name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn country_after(request: &UpdateCalendarRequest, present: &Calendar) -> Result<Option<&'static str>, String> {
        match calendar_change(request, present, Some("Europe/Oslo")) {
            Ok(TownChange::Calendar { country, .. }) => Ok(country.unwrap_or(present.country).map(|it| it.code)),
            Ok(other) => panic!("{other:?}"),
            Err(refusal) => Err(refusal.message().to_owned()),
        }
    }

    #[test]
    fn the_first_own_day_keeps_the_public_holidays_of_the_time_zone() {
        let adding = |country: Option<&str>| UpdateCalendarRequest {
            country: country.map(str::to_owned),
            add_days: vec!["12-24".to_owned()],
            remove_days: Vec::new(),
        };
        assert_eq!(country_after(&adding(None), Calendar::NONE), Ok(Some("NO")));
        assert_eq!(country_after(&adding(None), &Calendar::of_country("SE")), Ok(Some("SE")));
        assert_eq!(country_after(&adding(Some("")), Calendar::NONE), Ok(None));
        assert!(country_after(&adding(Some("US")), Calendar::NONE).unwrap_err().contains("`US` are not known"));
    }

    #[test]
    fn a_day_that_the_calendar_lacks_cannot_be_removed() {
        let removing = UpdateCalendarRequest { remove_days: vec!["12-24".to_owned()], ..Default::default() };
        assert!(country_after(&removing, Calendar::NONE).unwrap_err().contains("has no entry `12-24`"));
    }
}
