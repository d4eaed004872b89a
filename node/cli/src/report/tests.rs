//! Reports from given changes of counters.

use kvarter_api::v1::{Attribute, Kind, ReportedAttribute, TwinHistory};

use super::gains::{Absence, Account};
use super::plot::Scale;
use super::words::Words;
use super::*;

const NOW: &str = "2027-01-01T00:30:00+01:00[Europe/Copenhagen]";

fn month(text: Option<&str>) -> anyhow::Result<Month> {
    Month::new(text.map(|text| month::parse(text).unwrap()), NOW.parse().unwrap())
}

fn service(name: &str, unit: &str) -> Service {
    let gain = Attribute { name: "gain".to_owned(), unit: unit.to_owned(), ..Attribute::default() };
    let baseline = [("en".to_owned(), "timers".to_owned())].into();
    let kind = Kind { name: name.to_owned(), attributes: vec![gain], baseline, ..Kind::default() };
    Service { is_running: true, ..Service::new(kind) }
}

/// For December, at 10 SEK for a euro.
fn report(services: Vec<Service>) -> Report {
    Report::new(month(None).unwrap(), Currency::new("SEK", Some(10.0)).unwrap(), services)
}

/// Each change has a counter, the index of a day, and a value.
fn counters(district: &str, changes: &[(&'static str, usize, f64)]) -> Counters {
    Counters {
        district: district.to_owned(),
        has_data: (0..31).map(|day| changes.iter().any(|(_, changed, _)| *changed == day)).collect(),
        changes: changes.iter().map(|(metric, day, change)| ((*metric, *day), *change)).collect(),
        ..Counters::default()
    }
}

fn csv_lines(report: &Report, language: Language, decimal_comma: bool) -> Vec<String> {
    let content = sheet::csv(report, language, Dialect { decimal_comma }).unwrap();
    String::from_utf8(content).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn a_month_has_the_local_days_that_have_begun() {
    let last = month(None).unwrap();
    assert_eq!((last.to_string(), last.day_count(), last.is_complete()), ("2026-12".to_owned(), 31, true));
    assert_eq!(last.borders()[0].to_string(), "2026-11-30T23:00:00Z");
    let october = month(Some("2026-10")).unwrap();
    assert_eq!(october.borders()[31].duration_since(october.borders()[0]).as_hours(), 745);
    let running = month(Some("2027-01")).unwrap();
    assert_eq!((running.day_count(), running.is_complete()), (1, false));
    assert!(month(Some("2027-02")).is_err());
    for wrong in ["2026-13", "12-2026", "2026-12-01", "december", ""] {
        assert!(month::parse(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn only_kroner_have_a_rate_of_their_own() {
    let report = Report::new(month(None).unwrap(), Currency::new("DKK", None).unwrap(), Vec::new());
    let conversion = Words { report: &report, language: Language::En }.conversion().unwrap();
    assert!(conversion.ends_with("central rate in ERM II: 1 EUR = 7.46038 DKK."), "{conversion}");
    assert!(Currency::new("SEK", None).is_err() && Currency::new("EUR", Some(2.0)).is_err());
    assert_eq!(currency::parse_positive("2,10"), Ok(2.1));
    for wrong in ["0", "-1", "inf", "NaN", "1.002,10"] {
        assert!(currency::parse_positive(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn losses_are_subtracted_and_advice_is_kept_apart() {
    let mut report = report(vec![service("lamps", "KWH"), service("batteries", "EUR")]);
    report.add(0, counters("quay", &[("gain", 0, 100.0), ("gainMoney", 0, 9.0), ("gainCo2", 0, 12.0)]));
    report.add(0, counters("hill", &[("possibleGain", 4, 70.0), ("possibleGainMoney", 4, 6.0)]));
    report.add(1, counters("quay", &[("gain", 0, 1.0), ("gain", 1, -3.0)]));
    let json = summary::json(&report, Path::new("a.html"), Path::new("a.csv"));
    assert_eq!(json["achieved"], serde_json::json!({ "money": 70.0, "co2_kg": 12.0 }));
    assert_eq!(json["possible"], serde_json::json!({ "money": 60.0, "co2_kg": null }));
    assert_eq!(json["services"][1]["achieved"]["amount"], -20.0);
    assert_eq!(json["days_with_data"], 3);
    let lines = csv_lines(&report, Language::En, false);
    assert_eq!(lines[2], "2026-12-05,lamps,hill,Gain,kWh,,,,70,60,,,timers");
}

#[test]
fn a_given_price_values_only_the_days_without_money() {
    let lamps = |price: Option<f64>| {
        let mut report = report(vec![service("lamps", "KWH"), service("batteries", "EUR")]);
        assert!(report.set_price("batteries", 1.0).is_err() && report.set_price("lmps", 1.0).is_err());
        price.into_iter().for_each(|price| report.set_price("lamps", price).unwrap());
        report.add(0, counters("quay", &[("gain", 0, 100.0), ("gainMoney", 0, 9.0), ("gain", 1, 50.0)]));
        let total = report.total(Account::Achieved);
        let pricing = Words { report: &report, language: Language::En }.pricing(&report.services[0], total);
        (total.money.unwrap(), pricing.unwrap())
    };
    assert_eq!(lamps(None), (90.0, "The money leaves out 50 kWh from days without a known price.".to_owned()));
    let (money, pricing) = lamps(Some(2.5));
    assert_eq!(money, 215.0);
    assert!(pricing.contains("assumes 2.50 SEK per kWh"), "{pricing}");
}

#[test]
fn each_service_without_a_gain_has_its_reason() {
    let mut report = report(["advises", "rests", "silent", "informs", "unused"].map(|name| service(name, "")).into());
    report.add(0, counters("quay", &[("possibleGain", 0, 1.0)]));
    report.add(1, counters("quay", &[("readingsHeard", 0, 1.0)]));
    report.add(2, counters("quay", &[]));
    report.services[3].kind.baseline.clear();
    report.services[4].is_running = false;
    let absences: Vec<_> = report.services.iter().filter_map(Service::absence).collect();
    let expected =
        [Absence::OnlyAdvised, Absence::Unchanged, Absence::NoData, Absence::NoBaseline, Absence::NotRunning];
    assert_eq!(absences, expected);
}

#[test]
fn a_month_that_has_expired_is_named_as_gone() {
    let mut report = report(vec![service("lamps", "KWH")]);
    report.month = month(Some("2026-08")).unwrap();
    report.add(0, counters("quay", &[]));
    report.extent.begin = Some("2026-10-02T23:00:00Z".parse().unwrap());
    report.extent.retention_days = 90;
    let text = summary::without_data(&report);
    assert!(text.starts_with("2026-08 is not in history, which begins on 2026-10-03") && text.contains("90 days"));
    report.month = month(Some("2026-10")).unwrap();
    let cautions = Words { report: &report, language: Language::En }.cautions();
    assert!(cautions[0].contains("History begins on 3 October 2026"), "{cautions:?}");
}

#[test]
fn history_is_searched_only_if_the_counter_has_changed_or_the_twin_is_new() {
    let at = |seconds| Some(prost_types::Timestamp { seconds, nanos: 0 });
    let is_searched = |registered, observed, attribute| {
        let gain = ReportedAttribute { attribute: "gain".to_owned(), observe_time: at(observed), ..Default::default() };
        let twin = Twin { register_time: at(registered), reported: vec![gain], ..Twin::default() };
        counters::may_have_changed(&twin, attribute, jiff::Timestamp::constant(100, 0))
    };
    assert!(is_searched(1, 100, "gain") && is_searched(150, 200, "gainMoney"));
    assert!(!is_searched(1, 99, "gain") && !is_searched(1, 200, "gainMoney"));
}

#[test]
fn a_first_value_is_a_gain_only_if_nothing_of_the_twin_has_expired() {
    let day = |day: i64| jiff::Timestamp::constant(day * 86_400, 0);
    let covers = |begin, registered| {
        let first_time = Some(time::to_message(day(begin)));
        let history = TwinHistory { first_time, retention_days: 90, ..TwinHistory::default() };
        let twin = Twin { register_time: Some(time::to_message(day(registered))), ..Twin::default() };
        counters::covers_life(&history, &twin, day(200))
    };
    assert!(covers(110, 150));
    assert!(covers(151, 150), "it was registered before the first reading of its shard");
    assert!(!covers(160, 150), "the disk was full");
    assert!(!covers(1, 100), "old readings were imported");
}

#[test]
fn text_of_users_stays_text_in_the_page_and_the_sheet() {
    let text = "=1+1 <script>\"";
    let title = || [("da".to_owned(), text.to_owned())].into();
    let mut lamps = service("lamps", "<b>");
    lamps.kind.title = title();
    lamps.kind.baseline = title();
    lamps.kind.attributes[0].title = title();
    lamps.kind.attributes[0].description = text.to_owned();
    let unused = Service::new(lamps.kind.clone());
    let mut report = report(vec![lamps, unused]);
    report.add(0, counters("quay", &[("gain", 0, -1234.5), ("possibleGain", 1, 1.0)]));
    report.add(0, counters("hill", &[]));
    let page = page::html(&report, Language::En, Some(text));
    assert!(page.contains("=1+1 &lt;script&gt;&quot;"));
    assert!(!page.contains("<script") && !page.contains("<b>"), "{page}");
    let cell = "\"'=1+1 <script>\"\"\"";
    assert_eq!(
        csv_lines(&report, Language::Da, true)[1],
        format!("2026-12-01;{cell};quay;{cell};<b>;-1234,5;;;;;;;{cell}")
    );
}

#[test]
fn many_districts_share_the_last_row_of_their_table() {
    let mut report = report(vec![service("lamps", "KWH")]);
    (1..=20).for_each(|number| report.add(0, counters(&format!("d{number}"), &[("gain", 0, f64::from(number))])));
    let page = page::html(&report, Language::En, None);
    assert!(page.contains("d10</th><td>1</td><td>10 kWh"), "{page}");
    assert!(page.contains("9 other districts</th><td>at least 1</td><td>45 kWh"), "{page}");
    assert_eq!(csv_lines(&report, Language::En, false).len(), 21);
}

#[test]
fn numbers_are_written_as_each_language_does() {
    let report = report(Vec::new());
    let both = |number| [Language::En, Language::Da].map(|language| Words { report: &report, language }.number(number));
    assert_eq!(both(1_234_567.8), ["1,234,568", "1.234.568"]);
    assert_eq!(both(-123.0), ["−123", "−123"]);
    assert_eq!(both(4.5), ["4.50", "4,50"]);
    assert_eq!(both(-0.001), ["0.00", "0,00"]);
}

#[test]
fn an_axis_has_round_ends_and_includes_zero() {
    let axis = |values: &[f64]| Scale::of(values.iter().copied()).rounded();
    assert_eq!(axis(&[120.0, 730.0]), (Scale { low: 0.0, high: 800.0 }, 200.0));
    assert_eq!(axis(&[-3.0, 12.0]), (Scale { low: -5.0, high: 15.0 }, 5.0));
    assert_eq!(axis(&[0.0]), (Scale { low: 0.0, high: 1.0 }, 0.5));
}

#[test]
fn indicators_have_their_own_csv_in_the_chosen_currency() {
    let attribute = Attribute { name: "saved".to_owned(), unit: "EUR".to_owned(), ..Attribute::default() };
    let mut report = report(Vec::new());
    let group = kvarter_api::v1::Title::default();
    report.indicators.push(indicators::Indicator { attribute, group, value: Some(1.25), completeness: 50.0 });
    let content = sheet::indicators_csv(&report, Language::Da, Dialect { decimal_comma: true }).unwrap();
    assert_eq!(String::from_utf8(content).unwrap().lines().last(), Some("saved;saved;;gennemsnit;SEK;12,5;50"));
}
