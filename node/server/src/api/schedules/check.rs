//! Fills in a schedule's device kind and location, and finds the errors that would keep it from working.

use kvarter_actors::{CITY, Catalog, TimeZone, check_may_schedule, message};
use kvarter_api::v1::{self, ScheduleFinding, ScheduleFindingCode as Code};
use kvarter_control::Time;
use kvarter_conventions::{DistrictName, Point, district_of_short};
use kvarter_records::conversion::schedule;
use kvarter_schedule::{Document, Place, Schedule, ScheduleError, Times, record_of};
use tonic::Status;

use super::conditions::{self, Conditions};
use super::devices;
use super::finding::{finding, of_error};
use super::record::{self, ScheduleRecord};
use crate::api::caller::Caller;

#[derive(Default)]
pub(super) struct Check {
    /// The schedule's name, `{district}/{name}`.
    pub(super) name: String,
    pub(super) document: Document,
    pub(super) is_paused: bool,
    /// Whether a schedule with this name is already stored.
    pub(super) exists: bool,
    pub(super) errors: Vec<ScheduleFinding>,
    /// The devices that the schedule selects, up to the limit of devices that are checked.
    pub(super) devices: Vec<message::Twin>,
    pub(super) has_more_devices: bool,
    pub(super) conditions: Conditions,
    /// The location for sunrise and sunset. It is looked up even if the schedule does not use them.
    pub(super) place: Option<Place>,
    /// The schedule's parsed days and hours, or `None` if they have an error.
    pub(super) times: Option<Times>,
    /// The parsed schedule, or `None` if its document has an error.
    pub(super) schedule: Option<Schedule>,
}

impl Check {
    /// Completes and validates a schedule. Continues after an error where possible, so that a form can show several
    /// errors at once, and still preview the times.
    pub(super) async fn of(caller: &Caller, public: v1::Schedule) -> Result<Self, Status> {
        let name = public.name.trim().to_lowercase();
        let district = district_of_short(&name).to_owned();
        let paused = public.paused;
        let mut check = Self { name, document: schedule::from_public(public), ..Self::default() };
        check.document.normalize(&district);
        let has_district = check.find_district(caller, &district).await;
        match record_of(&check.name) {
            Ok(record) if has_district => {
                let stored = ScheduleRecord::find(caller, &record).await?;
                check.exists = stored.is_some();
                check.is_paused = stored.is_some_and(|stored| stored.is_paused);
            }
            Ok(_) => {}
            Err(error) => check.refuse(&error),
        }
        check.is_paused = paused.unwrap_or(check.is_paused);
        if has_district {
            check.devices = devices::select(caller, &district, &mut check.document, &mut check.errors).await?;
            check.has_more_devices = check.devices.len() > devices::CHECKED_MAX;
            check.devices.truncate(devices::CHECKED_MAX);
            check.conditions = conditions::check(caller, &district, &check.document, &mut check.errors).await?;
        }
        check.place = check.find_place(caller, if has_district { &district } else { CITY }).await?;
        check.read_times(super::now(caller), caller.time_zone(), &caller.catalog());
        match Schedule::new(check.name.clone(), check.document.clone(), &caller.catalog()) {
            Ok(schedule) => {
                check.document.clone_from(&schedule.document);
                check.schedule = Some(schedule);
            }
            Err(error) => check.refuse(&error),
        }
        Ok(check)
    }

    /// Adds an error if the caller may not write this schedule. The final check is made by the shard, which also knows
    /// the stored schedule.
    pub(super) fn require_rights(&mut self, caller: &Caller) {
        let (Ok(record), Some(schedule)) = (record_of(&self.name), &self.schedule) else { return };
        let registration = record::registration(&record, record::status_of(self.is_paused), Some(&schedule.document));
        let lack = check_may_schedule(caller.rights(), record.district(), &schedule.document).err();
        let lack =
            lack.or_else(|| record::check_may_write(caller, &registration).err().map(|it| it.message().to_owned()));
        self.errors.extend(lack.map(|message| finding(Code::NotAllowed, "name", &self.name, &message)));
    }

    pub(super) fn to_public(&self) -> v1::Schedule {
        schedule::to_public(self.name.clone(), self.is_paused, self.document.clone())
    }

    /// Adds `error` to the list, unless it is a duplicate. The error "no device kind" is also skipped after an unknown
    /// device or district, since it merely follows from that.
    fn refuse(&mut self, error: &ScheduleError) {
        let error = of_error(error);
        let hides_kind = |known: &ScheduleFinding| matches!(known.code(), Code::UnknownDevice | Code::UnknownDistrict);
        let is_consequence = error.code() == Code::NoKind && self.errors.iter().any(hides_kind);
        if !is_consequence && !self.errors.contains(&error) {
            self.errors.push(error);
        }
    }

    async fn find_district(&mut self, caller: &Caller, district: &str) -> bool {
        if DistrictName::new(district).is_err() {
            return false;
        }
        let exists = district == CITY || caller.shard_of(district).await.is_ok();
        if !exists {
            let message = format!("there is no district `{district}`: register a device in it first");
            self.errors.push(finding(Code::UnknownDistrict, "name", district, &message));
        }
        exists
    }

    /// Finds the schedule's location from its document, its devices or its district. A location that was looked up is
    /// rounded to about a kilometre, which shifts sunrise only by seconds.
    async fn find_place(&self, caller: &Caller, district: &str) -> Result<Option<Place>, Status> {
        if self.document.at.is_some() {
            return Ok(self.document.at);
        }
        let mut location = self.devices.iter().find_map(|device| device.location);
        if location.is_none() {
            let names = [district, CITY].map(|district| format!("{district}/district"));
            let records = devices::read(caller, &names).await?;
            location = names.iter().find_map(|name| records.get(name)?.location);
        }
        let rounded = |degrees: f64| (degrees * 100.0).round() / 100.0;
        let place = |point: Point| Place { latitude: rounded(point.latitude()), longitude: rounded(point.longitude()) };
        Ok(location.map(Point::from).map(place))
    }

    fn read_times(&mut self, now: Time, zone: &TimeZone, catalog: &Catalog) {
        if self.document.uses_sun() {
            self.document.at = self.place;
        }
        let holidays = catalog.calendar().or_of_time_zone(zone.iana_name());
        let checked = if holidays.is_empty() { Times::require_country(&self.document) } else { Ok(()) };
        let times = match checked.and_then(|()| Times::read(&self.document, catalog.calendar())) {
            Ok(times) => times,
            Err(error) => return self.refuse(&error),
        };
        if times.is_country_replaced(zone) {
            self.document.country.clear();
        }
        if !times.at(now, zone).0 && times.next_switching(now, zone).is_none() {
            let is_of_days = !self.document.days.is_empty() || !self.document.uses_sun();
            let message =
                "it would never be on: its days are past or exclude each other, or its hours end before they begin";
            self.errors.push(finding(Code::NeverOn, if is_of_days { "days" } else { "hours" }, "", message));
        }
        self.times = Some(times);
    }
}
