//! Formulas: attributes and alarms that the cluster computes.

use crate::v1::{
    Formula, FormulaInputs, FormulaPreview, ListFormulaInputsRequest, ListFormulasRequest, PreviewFormulaRequest,
    PutFormulaRequest, ReleaseFormulaRequest, RemoveFormulaRequest,
};
use crate::{ApiError, Client, DeviceName};

impl Client {
    /// Adds `formula`, or replaces the one with its name.
    pub async fn put_formula(&self, formula: Formula) -> Result<Formula, ApiError> {
        self.call(None, PutFormulaRequest { formula: Some(formula) }).await
    }

    /// Checks `formula`, and computes a week of its results without storing it.
    pub async fn preview_formula(&self, formula: Formula) -> Result<FormulaPreview, ApiError> {
        self.call(None, PreviewFormulaRequest { formula: Some(formula) }).await
    }

    /// The formulas whose results the caller may read.
    pub async fn formulas(&self) -> Result<Vec<Formula>, ApiError> {
        Ok(self.call(None, ListFormulasRequest {}).await?.formulas)
    }

    /// Removes a formula with its results.
    pub async fn remove_formula(&self, name: &str) -> Result<(), ApiError> {
        self.call(None, RemoveFormulaRequest { name: name.to_owned() }).await.map(drop)
    }

    /// Lets everybody who may read a device read its results of the formula `name`, or ends that.
    pub async fn release_formula(&self, name: &str, released: bool) -> Result<Formula, ApiError> {
        self.call(None, ReleaseFormulaRequest { name: name.to_owned(), released }).await
    }

    /// The formulas that give `device` results, with the present values of their inputs.
    pub async fn formula_inputs(&self, device: &DeviceName) -> Result<Vec<FormulaInputs>, ApiError> {
        let request = ListFormulaInputsRequest { name: device.to_string() };
        Ok(self.call(Some(device.district()), request).await?.formulas)
    }
}
