//! The price of electricity in a service's district.

use super::Scope;
use crate::kinds::ElectricityPrice;
use crate::{DistrictPrice, Kind as _, Service, Twin, includes_tariffs};

impl<'a, S: Service> Scope<'a, S> {
    /// The twin whose prices apply to the district, unless it is released. See [`DistrictPrice`].
    pub fn district_price(&self) -> Option<Twin<'a, ElectricityPrice>> {
        let id = DistrictPrice::of(self.view.twins, self.ctx.service).twin()?;
        (!self.released.contains(&id)).then(|| Twin::new(self.view, id))
    }

    /// See [`includes_tariffs`].
    pub fn includes_tariffs(&self, price: Twin<'_, ElectricityPrice>) -> bool {
        includes_tariffs(self.view.twins, price.id)
    }

    /// Reports in `fallback` if a service that reads prices needs a person to choose the district's. The shard
    /// raises the alarm about that, once for the district.
    pub(crate) fn check_district_price(&mut self) {
        if self.view.inputs.iter().all(|input| input.kind != ElectricityPrice::NAME) {
            return;
        }
        let price = DistrictPrice::of(self.view.twins, self.ctx.service);
        if let Some(request) = price.request_for_choice(self.ctx.service) {
            self.report_fallback(&request);
        }
    }
}
