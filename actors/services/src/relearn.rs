//! The label with which a person tells a service that the place of a sensor has changed for good.
//!
//! A service learns nothing from a sensor that shows a jam or seems defective, so time alone never ends such a finding.
//! Each new value of the label, such as `relearn=2026-05-04`, makes the service learn that sensor anew once.

use kvarter_control::{Kind, Twin};

pub(crate) const LABEL: &str = "relearn";

/// A hash of the sensor's label, unless that is the `handled` one. Removing the label is no request, since an import of
/// the device list may do that.
pub(crate) fn new_request<K: Kind>(sensor: Twin<'_, K>, handled: Option<u32>) -> Option<u32> {
    sensor.label(LABEL).map(|label| crc32fast::hash(label.as_bytes())).filter(|request| Some(*request) != handled)
}
