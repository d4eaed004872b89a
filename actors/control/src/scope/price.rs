//! The price of electricity in a service's district.

use super::Scope;
use crate::kinds::ElectricityPrice;
use crate::kinds::alarm::text;
use crate::{DistrictPrice, Kind as _, Mode, Service, Twin, includes_tariffs};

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

    /// Reports in `fallback` if a service that reads prices needs a person to choose the district's. For an automatic
    /// service, that is also a problem.
    pub(crate) fn check_district_price(&mut self) {
        if self.view.inputs.iter().all(|input| input.kind != ElectricityPrice::NAME) {
            return;
        }
        let twins = self.view.twins;
        let record = DistrictPrice::record_name(self.ctx.service);
        let doubt = match DistrictPrice::of(twins, self.ctx.service) {
            DistrictPrice::Absent | DistrictPrice::Settled(_) => return,
            DistrictPrice::Unconfirmed(id) => text::price_unconfirmed(twins.identity(id).name, record),
            DistrictPrice::Ambiguous => text::price_ambiguous(record),
            DistrictPrice::Broken => text::price_broken(record),
        };
        self.report_fallback(&doubt);
        if self.mode() == Mode::Automatic {
            self.report_problem(doubt);
        }
    }
}
