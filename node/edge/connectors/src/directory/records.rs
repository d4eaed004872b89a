//! Stores the records that a connector keeps in the bindings of its devices.

use kvarter_api::v1::{BindingState, DevicePlant, PlantRecord, Twin};
use kvarter_api::{ApiError, DeviceName};

use super::Directory;

impl Directory<'_> {
    /// Reads the twins of `names`, and stores the records that `changed` returns for them. Returns whether that has
    /// succeeded. If not, the connector's twin lists the cause.
    pub(crate) async fn update_records(
        &self,
        names: &[DeviceName],
        mut changed: impl FnMut(&DeviceName, &Twin) -> Option<PlantRecord>,
    ) -> bool {
        let storing = async {
            let mut plants = Vec::new();
            for (name, twin) in self.client.twins_following(names).await? {
                if let (Some(record), Some(device)) = (changed(&name, &twin), twin.device) {
                    plants.push(DevicePlant { device: device.name, plant: Some(record) });
                }
            }
            let outcomes = self.client.record_plants(&self.owner.connector, &plants).await?;
            Ok(outcomes.into_iter().find(|it| it.state() == BindingState::Refused).map(|it| it.error))
        };
        let Some(refusal) = storing.await.unwrap_or_else(|error: ApiError| Some(error.to_string())) else {
            return true;
        };
        self.health.keep_notice("records", &format!("overrides and writes are not stored yet: {refusal}"));
        false
    }
}
