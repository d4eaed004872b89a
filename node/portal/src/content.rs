//! Names, places and readings of twins. To read attributes, prefer `kvarter_records::Record`, which checks their names.

use jiff::Timestamp;
use kvarter_api::v1::{Quality, Twin, Value};
use kvarter_conventions::{Point, last_part, short};

/// A text that the twin lacks is empty.
pub(crate) trait Content {
    /// `{district}/{device}`
    fn name(&self) -> String;
    fn title(&self) -> &str;
    /// Its title, or else its name in words.
    fn heading(&self) -> String;
    /// A reported value, unless it is stale, uncertain or out of range.
    fn current(&self, attribute: &str) -> Option<&Value>;
    fn observed_at(&self, attribute: &str) -> Option<Timestamp>;
    fn place(&self) -> Option<Point>;
    fn text(&self, attribute: &str) -> &str;
    fn number(&self, attribute: &str) -> Option<f64>;
    fn time(&self, attribute: &str) -> Option<Timestamp>;
    fn flag(&self, attribute: &str) -> bool;
    fn registered_at(&self) -> Timestamp;
}

impl Content for Twin {
    fn name(&self) -> String {
        self.device.as_ref().map(|device| short(&device.name)).unwrap_or_default()
    }

    fn title(&self) -> &str {
        self.device.as_ref().map_or("", |device| device.title())
    }

    fn heading(&self) -> String {
        if self.title().is_empty() { in_words(&self.name()) } else { self.title().to_owned() }
    }

    fn current(&self, attribute: &str) -> Option<&Value> {
        self.reported.iter().find(|it| it.attribute == attribute && it.quality() == Quality::Good)?.value.as_ref()
    }

    fn observed_at(&self, attribute: &str) -> Option<Timestamp> {
        Timestamp::from_second(self.reported.iter().find(|it| it.attribute == attribute)?.observe_time?.seconds).ok()
    }

    fn place(&self) -> Option<Point> {
        let location = self.device.as_ref()?.location?;
        Point::from_degrees(location.latitude, location.longitude)
    }

    fn text(&self, attribute: &str) -> &str {
        self.value(attribute).and_then(Value::text).unwrap_or_default()
    }

    fn number(&self, attribute: &str) -> Option<f64> {
        self.value(attribute)?.number()
    }

    fn time(&self, attribute: &str) -> Option<Timestamp> {
        self.value(attribute)?.time()?.try_into().ok()
    }

    fn flag(&self, attribute: &str) -> bool {
        self.value(attribute) == Some(&true.into())
    }

    fn registered_at(&self) -> Timestamp {
        self.register_time.and_then(|time| Timestamp::from_second(time.seconds).ok()).unwrap_or_default()
    }
}

/// `depot/truck-1` becomes `Truck 1`.
pub(crate) fn in_words(name: &str) -> String {
    let mut words = last_part(name).replace('-', " ");
    if let Some(first) = words.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    words
}
