//! A report as one HTML page without scripts or other files, for the screen and for A4. Pure.
//!
//! Text from kinds and users passes [`escaped`] where it enters the markup.

use std::collections::BTreeSet;

use kvarter_model::CITY;

use super::gains::{Account, Gain, Report, Service};
use super::indicators::{Indicator, is_total};
use super::plot::{self, Scale};
use super::words::{MINUS, NOT_COUNTED, Words};
use crate::language::{Language, say};

const STYLE: &str = include_str!("page.css");

/// Rows of a service's table of districts. The last one sums up all that remain.
const DISTRICT_ROWS: usize = 12;

pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

pub(super) fn html(report: &Report, language: Language, town: Option<&str>) -> String {
    let words = Words { report, language };
    let month = words.language.month(report.month.first);
    let title = say!(words, "What the town gained in {month}", "Byens gevinster i {month}");
    let kicker = words.pick("Monthly report on the town's services", "Månedsrapport om byens tjenester");
    let kicker = escaped(&town.map_or_else(|| kicker.to_owned(), |town| format!("{town} · {kicker}")));
    let code = words.pick("en", "da");
    let body =
        [totals(words), achieved(words), possible(words), indicators(words), absences(words), notes(words)].join("\n");
    format!(
        r#"<!doctype html>
<html lang="{code}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{title}</title>
<style>
{STYLE}</style>
</head>
<body>
<header><p>{kicker}</p><h1>{title}</h1></header>
<main>
{body}
</main>
</body>
</html>
"#
    )
}

fn totals(words: Words<'_>) -> String {
    let report = words.report;
    let total = report.total(Account::Achieved);
    let tile = |label: &str, value: String, remark: &str| {
        format!("<div><dt>{label}</dt><dd>{} {remark}</dd></div>", strong(&value))
    };
    let remark = |figure: Option<f64>| match figure {
        None => words.pick("not counted", "ikke opgjort"),
        Some(..0.0) => words.pick("estimate; a loss", "skøn; et tab"),
        Some(_) => words.pick("estimate", "skøn"),
    };
    let mut money_remark = remark(total.money).to_owned();
    let has_assumed_price = |(service, gain): &(&Service, Gain)| service.price.is_some() && gain.has_unpriced_part();
    if report.gains(Account::Achieved).iter().any(has_assumed_price) {
        money_remark += words.pick(", with assumed prices", ", med antagne priser");
    }
    let span = if report.month.is_complete() { ("in the month", "i måneden") } else { ("so far", "indtil nu") };
    let days = words.share_of_days(report.days_with_data());
    let tiles = [
        tile(words.pick("Money saved", "Sparede penge"), words.money(total), &money_remark),
        tile(words.pick("CO₂ saved", "Sparet CO₂"), words.co2(total), remark(total.co2_kg)),
        tile(words.pick("Days with data", "Dage med data"), days, words.pick(span.0, span.1)),
    ];
    let cautions: String = words.cautions().iter().map(|text| format!(r#"<p class="caution">{text}</p>"#)).collect();
    let estimates = words.pick(
        "<strong>All gains are estimates.</strong> Each service is compared with a baseline: the rule that the town \
         would otherwise use. The baseline's result is computed, not measured.",
        "<strong>Alle gevinster er skøn.</strong> Hver tjeneste holdes op mod et sammenligningsgrundlag: den regel, \
         byen ellers ville bruge. Grundlagets resultat er beregnet, ikke målt.",
    );
    format!(r#"{cautions}<dl class="totals">{}</dl><p>{estimates} {}</p>"#, tiles.concat(), scope(words))
}

/// The caller's role may cover only a part of the town.
fn scope(words: Words<'_>) -> String {
    let districts = words.report.services.iter().flat_map(|service| &service.districts);
    let names: BTreeSet<&str> = districts.map(|district| district.name.as_str()).filter(|name| *name != CITY).collect();
    let count = names.len();
    match names.first().map(|name| escaped(name)) {
        None => String::new(),
        Some(name) if count == 1 => {
            say!(words, "The report covers the district {name}.", "Rapporten dækker distriktet {name}.")
        }
        Some(_) => say!(words, "The report covers {count} districts.", "Rapporten dækker {count} distrikter."),
    }
}

fn achieved(words: Words<'_>) -> String {
    let heading = words.pick("What the services gained", "Det har tjenesterne opnået");
    let none = words.pick("No service has counted a gain.", "Ingen tjeneste har opgjort en gevinst.");
    let content = account(words, Account::Achieved).unwrap_or_else(|| format!("<p>{none}</p>"));
    format!("<section><h2>{heading}</h2>{content}</section>")
}

fn possible(words: Words<'_>) -> String {
    let Some(content) = account(words, Account::Possible) else { return String::new() };
    let heading = words.pick("What more could have been gained", "Det kunne også være opnået");
    let lead = words.pick(
        "These services only advised, in some districts or on some days. Had they been in control, they would have \
         gained the following. <strong>None of it is in the totals above.</strong>",
        "Disse tjenester rådgav kun, i nogle distrikter eller på nogle dage. Havde de styret, ville de have opnået \
         følgende. <strong>Intet af det indgår i tallene ovenfor.</strong>",
    );
    format!(r#"<section class="possible"><h2>{heading}</h2><p class="lead">{lead}</p>{content}</section>"#)
}

/// A table of all services with a gain, and then each of them. `None`: there is none.
fn account(words: Words<'_>, account: Account) -> Option<String> {
    let gains = words.report.gains(account);
    if gains.is_empty() {
        return None;
    }
    let scale = Scale::of(gains.iter().filter_map(|(_, gain)| gain.money));
    let service_row = |(service, gain): &(&Service, Gain)| {
        let name = format!("{} <small>{}</small>", escaped(words.title(service)), escaped(words.gain_title(service)));
        let bar = gain.money.map(|money| plot::in_row(money, scale)).unwrap_or_default();
        row(&name, &bar, &[words.amount(service, gain.amount), words.co2(*gain), words.money(*gain)])
    };
    let rows: String = gains.iter().map(service_row).collect();
    let total = words.report.total(account);
    let total_name = match account {
        Account::Achieved => words.pick("Total, estimated", "I alt, skønnet"),
        Account::Possible => words.pick("Not achieved, estimated", "Ikke opnået, skønnet"),
    };
    let total_row = row(total_name, "", &[String::new(), words.co2(total), words.money(total)]);
    let head =
        head(words.pick("Service", "Tjeneste"), &words.pick(["Gain", "CO₂", "Money"], ["Gevinst", "CO₂", "Beløb"]));
    let services: String = gains.iter().map(|(one, gain)| service(words, one, *gain, account)).collect();
    Some(format!("<table>{head}<tbody>{rows}</tbody><tfoot>{total_row}</tfoot></table>\n{services}"))
}

fn service<'a>(words: Words<'a>, service: &'a Service, gain: Gain, account: Account) -> String {
    let title = escaped(words.title(service));
    let mark = match account {
        Account::Achieved => words.pick("estimate", "skøn"),
        Account::Possible => words.pick("estimate, advice only", "skøn, kun rådgivning"),
    };
    let amount = strong(&words.amount(service, gain.amount));
    let mut figures = format!("<span>{}: {amount}</span>", escaped(words.gain_title(service)));
    if gain.money.is_some() && !service.gains_money() {
        figures += &format!(" <span>{}: {}</span>", words.pick("Money", "Beløb"), strong(&words.money(gain)));
    }
    if gain.co2_kg.is_some() {
        figures += &format!(" <span>CO₂: {}</span>", strong(&words.co2(gain)));
    }
    let baseline = words.baseline(service);
    let mut sentences = vec![say!(words, "Compared with {baseline}.", "Sammenlignet med {baseline}.")];
    if gain.amount < 0.0 {
        sentences.push(say!(words, "The service did worse than that.", "Tjenesten klarede sig dårligere."));
    }
    sentences.extend(words.pricing(service, gain));
    let sentences = escaped(&sentences.join(" "));
    let plot = days(words, service, account);
    let districts = districts(words, service, gain, account);
    let method = method(words, service);
    format!(
        r#"<article><h3>{title} <small>{mark}</small></h3><p class="figures">{figures}</p><p>{sentences}</p>
{plot}
{districts}
{method}</article>
"#
    )
}

fn days<'a>(words: Words<'a>, service: &'a Service, account: Account) -> String {
    let month = &words.report.month;
    let amount = |day| service.on(day, account).map_or(0.0, |gain| gain.amount);
    let values: Vec<_> = (0..month.day_count()).map(|day| service.has_data_on(day).then(|| amount(day))).collect();
    let unit = words.unit(service);
    let in_unit = if unit.is_empty() { String::new() } else { format!(" ({unit})") };
    let gain = words.gain_title(service);
    let caption = say!(words, "{gain} by day{in_unit}", "{gain} pr. dag{in_unit}");
    let listed = month.days().zip(&values).map(|(day, value)| {
        let value = value.map_or_else(|| say!(words, "no data", "ingen data"), |value| words.number(value));
        format!("{}: {value}", day.day())
    });
    let label = format!("{caption}. {}", listed.collect::<Vec<_>>().join("; "));
    let days = words.share_of_days(service.days_with_data());
    let mut coverage = say!(words, "Data on {days} days", "Data for {days} dage");
    if values.contains(&None) {
        coverage += words.pick(". Grey: no data", ". Grå: ingen data");
    }
    let plot = plot::by_day(words, &values, unit, &label);
    format!("<figure><figcaption>{} <small>{coverage}</small></figcaption>{plot}</figure>", escaped(&caption))
}

/// The largest gain first. A service that runs only once has no table.
fn districts<'a>(words: Words<'a>, service: &'a Service, total: Gain, account: Account) -> String {
    if service.districts.len() < 2 {
        return String::new();
    }
    let mut rows: Vec<(String, Gain, usize)> = Vec::new();
    for district in &service.districts {
        let gain = district.total(account);
        // A district that had data only in the other mode is in the other table.
        if gain.is_some() || (account == Account::Achieved && district.days_with_data() == 0) {
            rows.push((escaped(&district.name), gain.unwrap_or_default(), district.days_with_data()));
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
    let scale = Scale::of(rows.iter().map(|(_, gain, _)| gain.amount));
    let mut body = String::new();
    for (name, gain, days) in &rows {
        body += &row(name, &plot::in_row(gain.amount, scale), &cells(*gain, days.to_string()));
    }
    if let Some(least) = others.iter().map(|(.., days)| days).min() {
        let count = others.len();
        let name = say!(words, "{count} other districts", "{count} andre distrikter");
        let days = say!(words, "at least {least}", "mindst {least}");
        body += &row(&name, "", &cells(others.iter().map(|(_, gain, _)| *gain).sum(), days));
    }
    let headings = words.pick(["Days with data", "CO₂", "Money", "Gain"], ["Dage med data", "CO₂", "Beløb", "Gevinst"]);
    let head = head(words.pick("District", "Distrikt"), &shown(headings.map(str::to_owned)));
    format!(r#"<table class="districts">{head}<tbody>{body}</tbody></table>"#)
}

fn method(words: Words<'_>, service: &Service) -> String {
    let description = service.counter().map_or("", |counter| &counter.description);
    if description.is_empty() {
        return String::new();
    }
    let danish = service.counter().and_then(|counter| counter.description_in.get("da"));
    if let Some(danish) = words.pick(None, danish) {
        return format!(r#"<p class="method">Sådan er det skønnet: {}</p>"#, escaped(&danish.replace('`', "")));
    }
    let label = words.pick("How it is estimated", "Sådan er det skønnet (på engelsk)");
    format!(r#"<p class="method">{label}: <span lang="en">{}</span></p>"#, escaped(&description.replace('`', "")))
}

fn indicators(words: Words<'_>) -> String {
    let mut tables = String::new();
    for group in words.report.indicators.chunk_by(|one, next| one.attribute.group == next.attribute.group) {
        let title = escaped(words.translated(&group[0].group.title).unwrap_or(&group[0].attribute.group));
        let head = head(&title, &words.pick(["Value", "Completeness"], ["Værdi", "Datadækning"]));
        let rows: String = group.iter().map(|one| indicator(words, one)).collect();
        tables += &format!(r#"<table class="indicators">{head}<tbody>{rows}</tbody></table>"#);
    }
    let heading = words.pick("The town's indicators", "Byens nøgletal");
    let lead = words.pick(
        "Completeness is the share of the month and of the sensors that had sound data. Totals cover only the time in \
         which the indicators were recorded, and use no assumed prices, so they can differ from the gains above.",
        "Datadækning er den del af måneden og af sensorerne, der havde gyldige data. Summer dækker kun den tid, hvor \
         nøgletallene blev opgjort, og bruger ingen antagne priser, så de kan afvige fra gevinsterne ovenfor.",
    );
    if tables.is_empty() { tables } else { format!("<section><h2>{heading}</h2><p>{lead}</p>{tables}</section>") }
}

fn indicator<'a>(words: Words<'a>, indicator: &'a Indicator) -> String {
    let attribute = &indicator.attribute;
    let title = escaped(words.translated(&attribute.title).unwrap_or(&attribute.name));
    let period = if is_total(attribute) { words.pick("total", "i alt") } else { words.pick("mean", "gennemsnit") };
    let formula = escaped(words.pick(None, attribute.description_in.get("da")).unwrap_or(&attribute.description));
    let standard = escaped(&attribute.standard);
    let name = format!(r#"{title}, {period} <small>{formula} <span lang="en">{standard}</span></small>"#);
    let value = match indicator.value_in(&words.report.currency) {
        Some(value) => words.quantity(Some(value), words.symbol(&attribute.unit)),
        None => say!(words, "no data", "ingen data"),
    };
    row(&name, "", &[value, words.quantity(Some(indicator.completeness), "%")])
}

fn absences(words: Words<'_>) -> String {
    let mut list = String::new();
    for (absence, services) in words.report.absences() {
        let titles: Vec<_> = services.iter().map(|service| words.title(service)).collect();
        list += &format!("<dt>{}</dt><dd>{}</dd>", words.absence(absence), escaped(&titles.join(", ")));
    }
    let heading = words.pick("Services without a gain", "Tjenester uden gevinst");
    if list.is_empty() { list } else { format!(r#"<section class="end"><h2>{heading}</h2><dl>{list}</dl></section>"#) }
}

fn notes(words: Words<'_>) -> String {
    let month = &words.report.month;
    let zone = escaped(month.zone_name());
    let today = words.language.date(month.now.date());
    let notes = [
        Some(say!(
            words,
            "Losses are negative, and are subtracted. Each service is estimated alone, without its \
             effects on the others.",
            "Tab er negative og trukket fra. Hver tjeneste er skønnet for sig, uden dens virkning på de andre."
        )),
        Some(say!(
            words,
            "Money and CO₂ are counted only while a price or an emission factor is known; \
             “{NOT_COUNTED}” means not counted.",
            "Beløb og CO₂ opgøres kun, når en pris eller en emissionsfaktor er kendt; “{NOT_COUNTED}” \
             betyder ikke opgjort."
        )),
        words.conversion(),
        Some(say!(
            words,
            "A day has data if a service got readings or counted a gain on it. Missing days are not filled in.",
            "En dag har data, hvis en tjeneste modtog målinger eller opgjorde en gevinst. Manglende dage \
             er ikke udfyldt."
        )),
        Some(say!(
            words,
            "Made with Kvarter on {today}, in the time zone {zone}. The CSV file has each district and day.",
            "Lavet med Kvarter den {today} i tidszonen {zone}. CSV-filen har alle distrikter og dage."
        )),
    ];
    let items: String = notes.into_iter().flatten().map(|note| format!("<li>{note}</li>")).collect();
    let heading = words.pick("About the figures", "Om tallene");
    format!(r#"<section class="end"><h2>{heading}</h2><ul>{items}</ul></section>"#)
}

/// A figure that stands out. A loss has another colour.
fn strong(figure: &str) -> String {
    let class = if figure.starts_with(MINUS) { r#" class="negative""# } else { "" };
    format!("<strong{class}>{}</strong>", escaped(figure))
}

/// The heading of a table whose rows come from [`row`].
fn head(first: &str, figures: &[impl AsRef<str>]) -> String {
    let figures: String = figures.iter().map(|text| format!(r#"<th scope="col">{}</th>"#, text.as_ref())).collect();
    format!(r#"<thead><tr><th scope="col">{first}</th>{figures}<td></td></tr></thead>"#)
}

/// `name` and `bar` are markup, and `figures` are text.
fn row(name: &str, bar: &str, figures: &[String]) -> String {
    let figures: String = figures.iter().map(|figure| format!("<td>{}</td>", escaped(figure))).collect();
    format!(r#"<tr><th scope="row">{name}</th>{figures}<td class="bar">{bar}</td></tr>"#)
}
