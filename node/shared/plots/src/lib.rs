//! Draws the plots and the frame of HTML reports, which are single files with inline SVG and without scripts. Pure.
//!
//! Start at [`Axis`], which places values in a [`picture`]. Deliberately not here: words, formats of numbers, and
//! colours. Each report's style sheet gives the classes their look.

mod axis;
mod trace;

pub use axis::{Axis, tenths};
use maud::{DOCTYPE, Html, html};
pub use trace::trace;

/// A whole page around a `body` element. `style` is CSS, and is not escaped.
pub fn page(language: &str, title: &str, style: &str, body: &Html) -> String {
    let page = html! {
        (DOCTYPE)
        html lang=(language) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (Html::from_already_escaped(style.to_owned())) }
            }
            (body)
        }
    };
    page.into_string()
}

/// An `svg` element, which screen readers announce by its `label`.
pub fn picture(width: f64, height: f64, label: &str, shapes: &Html) -> Html {
    html! { svg viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(label) { (shapes) } }
}
