//! A report as one self-contained HTML page: text, tables, and plots as inline SVG.
mod plot;
mod street_plan;

use maud::{Html, html};
pub(crate) use plot::{Axis, Plot};
pub(crate) use street_plan::StreetPlan;

const STYLE: &str = "\
body{font:15px/1.5 system-ui,sans-serif;max-width:900px;margin:2em auto;padding:0 1em;color:#222;background:#fff}\
h1{font-size:1.5em}h2{font-size:1.15em;margin-top:2em}\
table{border-collapse:collapse;font-variant-numeric:tabular-nums}\
td,th{padding:2px 12px 2px 0;text-align:right}td:first-child,th:first-child{text-align:left}\
tr{border-bottom:1px solid #ddd}svg{width:100%;height:auto;margin:.6em 0}\
svg text{font:11px system-ui,sans-serif;fill:#444;text-anchor:middle}svg .first{text-anchor:start}\
svg .tick{text-anchor:end;dominant-baseline:middle}svg .title{font-size:13px;font-weight:600;fill:#222}\
.grid{stroke:#e4e4e4}.mark{stroke:#999;stroke-dasharray:4 3}.line{fill:none;stroke-width:1.8;stroke-linecap:round}.dot{stroke-width:6}";

/// A page under construction. All content is escaped.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    title: String,
    parts: Vec<Html>,
}

impl Page {
    pub(crate) fn new(title: &str) -> Self {
        Self { title: title.to_owned(), parts: Vec::new() }
    }

    pub(crate) fn heading(&mut self, words: &str) {
        self.parts.push(html! { h2 { (words) } });
    }

    pub(crate) fn paragraph(&mut self, words: &str) {
        self.parts.push(html! { p { (words) } });
    }

    /// The first row is the header.
    pub(crate) fn table(&mut self, rows: &[Vec<String>]) {
        let cell = |index: usize, words: &str| html! { @if index == 0 { th { (words) } } @else { td { (words) } } };
        self.parts.push(html! {
            table { @for (index, row) in rows.iter().enumerate() { tr { @for words in row { (cell(index, words)) } } } }
        });
    }

    pub(crate) fn plot(&mut self, plot: &Plot) {
        self.parts.push(plot.svg());
    }

    pub(crate) fn street_plan(&mut self, plan: &StreetPlan) {
        self.parts.push(Html::from_already_escaped(plan.svg()));
    }

    pub(crate) fn finish(self) -> String {
        let body = html! { body { h1 { (self.title) } @for part in &self.parts { (part) } } };
        kvarter_plots::page("en", &self.title, STYLE, &body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_self_contained_and_escapes_its_text() {
        let mut page = Page::new("load <1>");
        page.heading("a & b");
        page.paragraph("<script>");
        page.table(&[vec!["rate".to_owned()], vec!["\"5\"".to_owned()]]);
        page.plot(&Plot::over("p", "x", "y").line("l", [(0.0, 1.0)]));
        let html = page.finish();
        assert!(
            html.contains("load &lt;1&gt;")
                && html.contains("&lt;script&gt;")
                && html.contains("<td>&quot;5&quot;</td>")
        );
        assert!(html.contains("<svg") && !html.contains("http") && !html.contains("<script"), "{html}");
    }
}
