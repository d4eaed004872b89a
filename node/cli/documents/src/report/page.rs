//! A report as one HTML page without scripts or other files, for the screen and for A4. Pure.

use kvarter_languages::{Language, text};
use kvarter_model::CITY;
use kvarter_plots::Axis;
use maud::{Html, html};

use super::baselines::Comparison;
use super::gains::{Account, Gain, Report, Service};
use super::indicators::Indicator;
use super::measured;
use super::plot::{self, Bar};
use super::words::{MINUS, NOT_COUNTED, Words, format_amount};

/// Rows of a service's table of districts. The last one sums up all that remain.
const DISTRICT_ROWS: usize = 12;

pub fn html(report: &Report, language: Language, town: Option<&str>) -> String {
    let words = Words { report, language };
    let title = text!(language, "report-title", month = report.period.title(language));
    let kicker = if report.period.is_year() { "report-kicker-year" } else { "report-kicker" };
    let body = html! {
        body {
            header {
                p { @if let Some(town) = town { (town) " · " } (text!(language, kicker)) }
                h1 { (title) }
            }
            main {
                (totals(words)) (measured::section(words)) (accounts(words))
                (indicators(words)) (absences(words)) (notes(words))
            }
        }
    };
    render(language, &title, "", &body)
}

/// A page in the style of the report, with the rules of `more_style`. Each percent sign gets a no-break space here,
/// since many are inside the texts of catalogues and kinds.
pub fn render(language: Language, title: &str, more_style: &str, body: &Html) -> String {
    kvarter_plots::page(language.code(), title, &[include_str!("page.css"), more_style].concat(), body)
        .replace(" %", "\u{a0}%")
}

fn totals(words: Words<'_>) -> Html {
    let Words { report, language } = words;
    let total = report.total(Account::Achieved);
    let tile = |label: String, value: String, remark: String| {
        html! {
            div { dt { (label) } dd { (strong(&value)) " " (remark) } }
        }
    };
    let remark = |amount: Option<f64>| match amount {
        None => text!(language, "report-not-counted"),
        Some(..0.0) => text!(language, "report-estimated-loss"),
        Some(_) => text!(language, "report-estimate"),
    };
    let mut money_remark = remark(total.money);
    let has_assumed_price =
        |(service, gain): &(&Service, Gain)| !service.is_rough() && service.price.is_some() && gain.has_unpriced_part();
    if report.gains(Account::Achieved).iter().any(has_assumed_price) {
        money_remark = text!(language, "report-with-assumed-prices", remark = money_remark);
    }
    let span = match (report.period.is_complete(), report.period.is_year()) {
        (false, _) => text!(language, "report-so-far"),
        (true, false) => text!(language, "report-in-month"),
        (true, true) => text!(language, "report-in-year"),
    };
    html! {
        @for caution in words.cautions() { p.caution { (caution) } }
        dl.totals {
            (tile(text!(language, "report-money-saved"), words.money(total), money_remark))
            (tile(text!(language, "report-co2-saved"), words.co2(total), remark(total.co2_kg)))
            (tile(text!(language, "report-days-with-data"), words.share_of_days(report.days_with_data()), span))
        }
        p {
            strong { (text!(language, "report-all-estimates")) } " " (text!(language, "report-baselines"))
            @if let Some(scope) = scope(words) { " " (scope) }
        }
    }
}

/// The caller's role may cover only a part of the town.
fn scope(words: Words<'_>) -> Option<String> {
    let mut names = words.report.district_names();
    names.remove(CITY);
    Some(text!(words.language, "report-scope", count = names.len(), name = words.district(names.first()?)))
}

fn accounts(words: Words<'_>) -> Html {
    let language = words.language;
    html! {
        section {
            h2 { (text!(language, "report-achieved")) }
            (account(words, Account::Achieved).unwrap_or_else(|| html! { p { (text!(language, "report-no-gain")) } }))
        }
        @if let Some(content) = account(words, Account::Possible) {
            section.possible {
                h2 { (text!(language, "report-possible")) }
                p.lead {
                    (text!(language, "report-possible-lead")) " " strong { (text!(language, "report-not-in-totals")) }
                }
                (content)
            }
        }
    }
}

/// A table of all services with a gain, and then each of them. `None`: there is none.
fn account(words: Words<'_>, account: Account) -> Option<Html> {
    let language = words.language;
    let gains = words.report.gains(account);
    if gains.is_empty() {
        return None;
    }
    let (rough, summed): (Vec<_>, Vec<_>) = gains.into_iter().partition(|(service, _)| service.is_rough());
    let scale = Axis::tight(summed.iter().filter_map(|(_, gain)| gain.money));
    let total = words.report.total(account);
    let total_name = match account {
        Account::Achieved => text!(language, "report-total-achieved"),
        Account::Possible => text!(language, "report-total-possible"),
    };
    let headings = [text!(language, "report-gain"), text!(language, "report-co2"), text!(language, "report-money")];
    let service_row = |one: &Service, gain: Gain, bar: Option<Html>| {
        let name = html! { (words.title(one)) " " small { (words.gain_title(one)) } };
        row(&name, &[words.amount(one, gain.amount), words.co2(gain), words.money(gain)], bar)
    };
    Some(html! {
        @if !summed.is_empty() {
            table {
                (head(&text!(language, "report-service"), &headings))
                tbody {
                    @for (one, gain) in &summed {
                        (service_row(one, *gain, gain.money.map(|money| plot::in_row(money, scale))))
                    }
                }
                tfoot { (row(&total_name, &[String::new(), words.co2(total), words.money(total)], None)) }
            }
        }
        @if !rough.is_empty() {
            table {
                (head(&text!(language, "report-rough-services"), &headings))
                tbody { @for (one, gain) in &rough { (service_row(one, *gain, None)) } }
            }
        }
        @for (one, gain) in summed.iter().chain(&rough) { (service(words, one, *gain, account)) }
    })
}

fn service(words: Words<'_>, service: &Service, gain: Gain, account: Account) -> Html {
    let language = words.language;
    let mark = match account {
        Account::Achieved if service.is_rough() => text!(language, "report-rough-estimate"),
        Account::Achieved => text!(language, "report-estimate"),
        Account::Possible => text!(language, "report-estimate-of-advice"),
    };
    let comparison = words.comparison(service, account);
    let labelled = |label: String, value: String| html! { span { (label) ": " (strong(&value)) } " " };
    html! {
        article {
            h3 { (words.title(service)) " " small { (mark) } }
            p.figures {
                (labelled(words.gain_title(service), words.amount(service, gain.amount)))
                @if gain.money.is_some() && !service.gains_money() {
                    (labelled(text!(language, "report-money"), words.money(gain)))
                }
                @if gain.co2_kg.is_some() { (labelled(text!(language, "report-co2"), words.co2(gain))) }
            }
            p {
                (comparison.sentence)
                @if gain.amount < 0.0 { " " (text!(language, "report-did-worse")) }
                @if service.is_rough() { " " (text!(language, "report-rough")) }
                @if let Some(pricing) = words.pricing(service, gain) { " " (pricing) }
            }
            (baselines(words, &comparison))
            (over_time(words, service, account))
            @if service.districts.len() > 1 { (districts(words, service, gain, account)) }
            (method(words, service))
        }
    }
}

fn baselines(words: Words<'_>, comparison: &Comparison) -> Html {
    let headings = ["report-districts", "report-days", "report-baseline"].map(|id| text!(words.language, id));
    html! {
        @if !comparison.rows.is_empty() {
            table.baselines {
                thead { tr { @for heading in &headings { th scope="col" { (heading) } } } }
                tbody {
                    @for one in &comparison.rows { tr { td { (one.districts) } td { (one.days) } td { (one.baseline) } } }
                }
            }
        }
    }
}

/// By day, or for a year by month.
fn over_time(words: Words<'_>, service: &Service, account: Account) -> Html {
    let language = words.language;
    let period = &words.report.period;
    let days: Vec<_> = period.days().enumerate().collect();
    let mut bars = Vec::new();
    for days in days.chunk_by(|(_, day), (_, next)| period.bar_of(*day) == period.bar_of(*next)) {
        let with_data = days.iter().filter(|(index, _)| service.has_data_on(*index));
        let amounts = with_data.map(|(index, _)| service.on(*index, account).map_or(0.0, |gain| gain.amount));
        bars.push(Bar { first: days[0].1, value: amounts.reduce(|sum, amount| sum + amount) });
    }
    let unit = words.unit(service);
    let id = match (period.is_year(), unit.is_empty()) {
        (false, true) => "report-plot",
        (false, false) => "report-plot-with-unit",
        (true, true) => "report-plot-months",
        (true, false) => "report-plot-months-with-unit",
    };
    let caption = text!(language, id, gain = words.gain_title(service), unit = &unit);
    let listed = bars.iter().map(|bar| {
        let value = bar.value.map(|value| format_amount(value, service.unit(), language));
        let value = value.unwrap_or_else(|| text!(language, "report-no-data"));
        format!("{}: {value}", words.bar_label(period.bar_of(bar.first)))
    });
    let label = format!("{caption}. {}", listed.collect::<Vec<_>>().join("; "));
    html! {
        figure {
            figcaption {
                (caption) " "
                small {
                    (text!(language, "report-plot-days", days = service.days_with_data(), total = period.day_count()))
                    @if bars.iter().any(|bar| bar.value.is_none()) { ". " (text!(language, "report-plot-gaps")) }
                }
            }
            (plot::over_time(words, &bars, service.unit(), &label))
        }
    }
}

/// The largest gain first.
fn districts(words: Words<'_>, service: &Service, total: Gain, account: Account) -> Html {
    let language = words.language;
    let mut rows: Vec<(&String, Gain, usize)> = Vec::new();
    for district in &service.districts {
        let gain = district.total(account);
        // A district that had data only in the other mode is in the other table.
        if gain.is_some() || (account == Account::Achieved && district.days_with_data() == 0) {
            rows.push((&district.name, gain.unwrap_or_default(), district.days_with_data()));
        }
    }
    rows.sort_by(|(_, one, _), (_, other, _)| other.amount.total_cmp(&one.amount));
    let others = if rows.len() > DISTRICT_ROWS { rows.split_off(DISTRICT_ROWS - 1) } else { Vec::new() };
    // The gain is last, beside its bar.
    let columns = [true, total.co2_kg.is_some(), total.money.is_some() && !service.gains_money(), true];
    let shown = |cells: [String; 4]| -> Vec<String> {
        cells.into_iter().zip(columns).filter(|(_, is_shown)| *is_shown).map(|(cell, _)| cell).collect()
    };
    let cells =
        |gain: Gain, days| shown([days, words.co2(gain), words.money(gain), words.amount(service, gain.amount)]);
    let scale = Axis::tight(rows.iter().map(|(_, gain, _)| gain.amount));
    let headings = ["report-days-with-data", "report-co2", "report-money", "report-gain"].map(|id| text!(language, id));
    html! {
        table.districts {
            (head(&text!(language, "report-district"), &shown(headings)))
            tbody {
                @for (name, gain, days) in &rows {
                    (row(&words.district(name), &cells(*gain, days.to_string()), Some(plot::in_row(gain.amount, scale))))
                }
                @if let Some(least) = others.iter().map(|(.., days)| *days).min() {
                    @let name = text!(language, "report-other-districts", count = others.len());
                    @let days = text!(language, "report-days-at-least", days = least);
                    (row(&name, &cells(others.iter().map(|(_, gain, _)| *gain).sum(), days), None))
                }
            }
        }
    }
}

fn method(words: Words<'_>, service: &Service) -> Html {
    let language = words.language;
    let Some(counter) = service.counter().filter(|counter| !counter.description.is_empty()) else { return html! {} };
    html! {
        p.method {
            @if let Some(description) = language.own_text(&counter.description_in) {
                (text!(language, "report-method", description = description.replace('`', "")))
            } @else {
                (text!(language, "report-method-in-english")) " "
                span lang="en" { (counter.description.replace('`', "")) }
            }
        }
    }
}

fn indicators(words: Words<'_>) -> Html {
    let Words { report, language } = words;
    let headings = [text!(language, "report-value"), text!(language, "report-completeness")];
    let with_data: Vec<&Indicator> = report.indicators.iter().filter(|one| one.value.is_some()).collect();
    let lacking = report.indicators.len() - with_data.len();
    html! {
        @if !report.indicators.is_empty() {
            section {
                h2 { (text!(language, "report-indicators")) }
                @if !with_data.is_empty() { p { (text!(language, "report-indicators-lead")) } }
                @if lacking > 0 { p { (text!(language, "report-indicators-without-data", count = lacking)) } }
                @for group in with_data.chunk_by(|one, next| one.attribute.group == next.attribute.group) {
                    @let title = language.translated(&group[0].group.title).unwrap_or(&group[0].attribute.group);
                    table.indicators {
                        (head(title, &headings))
                        tbody { @for one in group { (indicator(words, one)) } }
                    }
                }
            }
        }
    }
}

fn indicator(words: Words<'_>, indicator: &Indicator) -> Html {
    let language = words.language;
    let attribute = &indicator.attribute;
    let formula = language.own_text(&attribute.description_in).unwrap_or(&attribute.description);
    let name = html! {
        (language.translated(&attribute.title).unwrap_or(&attribute.name)) ", " (words.summary(attribute)) " "
        small { (formula) " " span lang="en" { (attribute.standard) } }
        @if indicator.marked_days > 0 {
            " " strong { (text!(language, "report-indicator-marked", count = indicator.marked_days)) }
        }
    };
    let value = words.quantity(indicator.value_in(&words.report.currency), &attribute.unit);
    row(&name, &[value, words.quantity(Some(indicator.completeness), "P1")], None)
}

fn absences(words: Words<'_>) -> Html {
    let absences = words.report.absences();
    html! {
        @if !absences.is_empty() {
            section.end {
                h2 { (text!(words.language, "report-absences")) }
                dl {
                    @for (absence, services) in absences {
                        dt { (words.absence(absence)) }
                        dd { (services.iter().map(|service| words.title(service)).collect::<Vec<_>>().join(", ")) }
                    }
                }
            }
        }
    }
}

fn notes(words: Words<'_>) -> Html {
    let language = words.language;
    let period = &words.report.period;
    let today = language.date(period.now.date());
    html! {
        section.end {
            h2 { (text!(language, "report-notes")) }
            ul {
                li { (text!(language, "report-note-losses")) }
                li { (text!(language, "report-note-not-counted", sign = NOT_COUNTED)) }
                @if let Some(conversion) = words.conversion() { li { (conversion) } }
                li { (text!(language, "report-note-days")) }
                li { (text!(language, "report-note-made", date = today, zone = period.zone_name())) }
            }
        }
    }
}

/// A value that stands out. A loss has another colour.
fn strong(value: &str) -> Html {
    html! { strong class=[value.starts_with(MINUS).then_some("negative")] { (value) } }
}

/// The heading of a table whose rows come from [`row`].
fn head(first: &str, cells: &[String]) -> Html {
    html! { thead { tr { th scope="col" { (first) } @for cell in cells { th scope="col" { (cell) } } td {} } } }
}

fn row(name: &impl maud::ToHtml, cells: &[String], bar: Option<Html>) -> Html {
    html! {
        tr { th scope="row" { (name) } @for cell in cells { td { (cell) } } td.bar { (bar.unwrap_or_default()) } }
    }
}
