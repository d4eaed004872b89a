//! Reports from given changes of counters.

use kvarter_api::v1::{Attribute, GainBaseline};
use kvarter_import::sheet::Dialect;
use kvarter_languages::test_harness::{language, untranslated};

use super::test_harness::{add, loss_and_advice, month, report, service, year};
use super::*;

fn english(report: &Report) -> Words<'_> {
    Words { report, language: language("en") }
}

/// What a reader sees of a page.
pub(crate) fn visible_text(html: &str) -> String {
    let (_head, body) = html.split_once("</style>").unwrap();
    body.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<Vec<_>>().join(" ")
}

/// The sentence, or else the rows.
fn comparisons(report: &Report) -> Vec<String> {
    let Comparison { sentence, rows } = english(report).comparison(&report.services[0], Account::Achieved);
    let row = |row: &ComparisonRow| format!("{} | {} | {}", row.districts, row.days, row.baseline);
    if rows.is_empty() { vec![sentence] } else { rows.iter().map(row).collect() }
}

fn csv_lines(report: &Report, tag: &str, decimal_comma: bool) -> Vec<String> {
    let content = sheet::csv(report, language(tag), Dialect { decimal_comma }).unwrap();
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
}

#[test]
fn a_year_has_the_sums_of_its_days_and_a_bar_for_each_month() {
    let mut report = report(vec![service("lamps", "KWH")]);
    report.period = year(2024).unwrap();
    add(&mut report, 0, "quay", &[("gain", 0, 10.0), ("gain", 30, 20.0), ("gain", 365, 70.0)]);
    let page = page::html(&report, language("en"), None);
    for part in ["gained in 2024<", "Yearly report", "100 kWh", "3 of 366", "January 2024: 30 kWh", "by month (kWh)"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    assert_eq!(page.matches(r#"class="gap""#).count(), 10);
    assert!(page.contains(">Jan</text>") && page.contains("Dec: 70") && !page.contains(">12</text>"), "{page}");
    let danish = page::html(&report, language("da"), None);
    assert!(danish.contains("Årsrapport") && danish.contains(">okt.</text>"), "{danish}");
    assert!(csv_lines(&report, "en", false)[3].starts_with("2024-12-31,"));

    report.extent.begin = Some("2022-10-02T23:00:00Z".parse().unwrap());
    assert!(without_data(&report, Some(jiff::civil::date(2023, 5, 1))).ends_with("try --year 2023"));
    let running = year(2027).unwrap();
    assert_eq!((running.day_count(), running.is_complete()), (1, false));
    assert!(year(2028).is_err());
}

#[test]
fn only_danish_kroner_have_a_default_exchange_rate() {
    let report = Report::new(month(None).unwrap(), Currency::new("DKK", None).unwrap(), Vec::new());
    let conversion = english(&report).conversion().unwrap();
    assert!(conversion.ends_with("central rate in ERM II: 1 EUR = 7.46038 DKK."), "{conversion}");
    assert!(Currency::new("SEK", None).is_err() && Currency::new("EUR", Some(2.0)).is_err());
}

#[test]
fn advice_has_its_own_columns_in_the_sheet() {
    assert_eq!(csv_lines(&loss_and_advice(), "en", false)[2], "2026-12-05,lamps,hill,Gain,kWh,,,,70,60,,,timers,,,,");
}

#[test]
fn a_retired_service_is_searched_for_in_each_district_that_has_none_now() {
    let report = report(vec![service("street_lamps", "KWH")]);
    let districts = ["districts/quay", "districts/hill"].map(|name| DistrictStatus { name: name.to_owned(), shard: 1 });
    let twin = |district: &str| vec![(0, format!("districts/{district}/devices/street-lamps"))];
    assert_eq!(absent(&report, &districts, &twin("quay")), twin("hill"));
}

#[test]
fn a_rough_gain_is_shown_as_rough_and_is_in_no_total() {
    let mut report = loss_and_advice();
    report.services[0].kind.rough = true;
    assert_eq!(report.total(Account::Achieved).money, Some(-20.0));
    assert_eq!(report.total(Account::Possible).money, None);
    let lines = csv_lines(&report, "en", false);
    assert_eq!(lines[1], "2026-12-01,lamps,quay,Gain,kWh,,,,,,,,timers,100,90,12,");
    assert_eq!(lines[2], "2026-12-05,lamps,hill,Gain,kWh,,,,,,,,timers,,,,70");
    let text = visible_text(&page::html(&report, language("en"), None));
    assert!(text.contains("Rough estimates, in no total") && text.contains("100 kWh"), "{text}");
}

#[test]
fn each_baseline_is_named_with_its_districts_and_days() {
    let mut report = report(vec![service("lamps", "KWH")]);
    add(&mut report, 0, "quay", &[("gain", 0, 1.0), ("gain", 1, 1.0), ("gain", 2, 1.0)]);
    let baseline = |sentence: &str, periods: Vec<u32>| {
        let sentences = [("en".to_owned(), sentence.to_owned())].into();
        GainBaseline { sentences, periods, ..GainBaseline::default() }
    };
    report.services[0].districts[0].baselines = vec![baseline("full light", vec![0, 1, 2])];
    assert_eq!(comparisons(&report), ["Compared with full light."]);

    report.services[0].districts[0].baselines =
        vec![baseline("full light", vec![0, 1]), baseline("a clock", vec![1, 2])];
    add(&mut report, 0, "hill", &[("gain", 4, 1.0)]);
    let expected = [
        "Quay | 1 December 2026 to 2 December 2026 | full light",
        "Quay | 2 December 2026 to 3 December 2026 | a clock",
        "Hill | 5 December 2026 | timers",
    ];
    assert_eq!(comparisons(&report), expected);
    assert!(csv_lines(&report, "en", false)[2].contains(",full light / a clock,"));
    let page = page::html(&report, language("da"), None);
    assert!(page.contains("<tr><td>Hill</td><td>5. december 2026</td><td>timers</td></tr>"), "{page}");
}

#[test]
fn districts_share_a_baseline_only_if_they_had_it_on_the_same_days() {
    let mut report = report(vec![service("lamps", "KWH")]);
    for district in ["hill", "park", "quay"] {
        add(&mut report, 0, district, &[("gain", 0, 1.0), ("gain", 1, 1.0), ("gain", 2, 1.0)]);
    }
    let sentences = [("en".to_owned(), "a clock".to_owned())].into();
    report.services[0].districts[2].baselines =
        vec![GainBaseline { sentences, periods: vec![1], ..GainBaseline::default() }];
    let expected = [
        "Quay | 1 December 2026 | timers",
        "Hill, Park | 1 December 2026 to 3 December 2026 | timers",
        "Quay | 2 December 2026 | a clock",
        "Quay | 3 December 2026 | timers",
    ];
    assert_eq!(comparisons(&report), expected);
}

#[test]
fn a_measured_gain_has_its_own_section_and_is_in_no_total() {
    let mut report = loss_and_advice();
    let estimated = report.total(Account::Achieved);
    report.trials.push(crate::trial::test_harness::finished());
    assert_eq!(report.total(Account::Achieved), estimated);
    let page = page::html(&report, language("en"), None);
    let (_, rest) = page.split_once(r#"<section class="measured">"#).unwrap();
    let (section, _) = rest.split_once("</section>").unwrap();
    let section = section.replace('\u{a0}', " ");
    assert!(section.contains("40 to 60 SEK") && section.contains(r#"class="range""#), "{section}");
}

#[test]
fn a_given_price_values_only_the_days_without_money() {
    let lamps = |price: Option<f64>| {
        let mut report = report(vec![service("lamps", "KWH"), service("batteries", "EUR")]);
        assert!(report.set_price("batteries", 1.0).is_err() && report.set_price("lmps", 1.0).is_err());
        price.into_iter().for_each(|price| report.set_price("lamps", price).unwrap());
        add(&mut report, 0, "quay", &[("gain", 0, 100.0), ("gainMoney", 0, 9.0), ("gain", 1, 50.0)]);
        let total = report.total(Account::Achieved);
        let pricing = english(&report).pricing(&report.services[0], total);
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
    add(&mut report, 0, "quay", &[("possibleGain", 0, 1.0)]);
    add(&mut report, 1, "quay", &[("readingsHeard", 0, 1.0)]);
    add(&mut report, 2, "quay", &[]);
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
    report.period = month(Some("2026-08")).unwrap();
    add(&mut report, 0, "quay", &[]);
    report.extent.begin = Some("2026-10-02T23:00:00Z".parse().unwrap());
    let text = without_data(&report, None);
    assert!(text.starts_with("2026-08 is not in history, which begins on 2026-10-03") && text.contains("ten years"));
    report.period = month(Some("2026-10")).unwrap();
    let cautions = english(&report).cautions();
    assert!(cautions[0].contains("The figures begin on 3 October 2026"), "{cautions:?}");
    report.period = month(Some("2026-11")).unwrap();
    let months = report.period.months_since(report.extent.begin.unwrap());
    assert_eq!(months.iter().map(|month| month.month()).collect::<Vec<_>>(), [10, 11, 12, 1]);
    assert!(without_data(&report, Some(months[2])).ends_with("try --month 2026-12"));
    assert!(!without_data(&report, None).contains("--month"));
}

#[test]
fn user_text_is_escaped_in_the_page_and_the_sheet() {
    let text = "=1+1 <script>\"";
    let title = || [("da".to_owned(), text.to_owned())].into();
    let mut lamps = service("lamps", "<b>");
    lamps.kind.title = title();
    lamps.kind.baseline = title();
    lamps.kind.attributes[0].title = title();
    lamps.kind.attributes[0].description = text.to_owned();
    let unused = Service::new(lamps.kind.clone());
    let mut report = report(vec![lamps, unused]);
    add(&mut report, 0, "quay", &[("gain", 0, -1234.5), ("possibleGain", 1, 1.0)]);
    add(&mut report, 0, "hill", &[]);
    let page = page::html(&report, language("en"), Some(text));
    assert!(page.contains("=1+1 &lt;script&gt;&quot;"));
    assert!(!page.contains("<script") && !page.contains("<b>"), "{page}");
    let cell = "\"'=1+1 <script>\"\"\"";
    assert_eq!(
        csv_lines(&report, "da", true)[1],
        format!("2026-12-01;{cell};quay;{cell};<b>;-1234,5;;;;;;;{cell};;;;")
    );
}

#[test]
fn many_districts_share_the_last_row_of_their_table() {
    let mut report = report(vec![service("lamps", "KWH")]);
    (1..=20).for_each(|number| add(&mut report, 0, &format!("d{number}"), &[("gain", 0, f64::from(number))]));
    let page = page::html(&report, language("en"), None);
    assert!(page.contains("D10</th><td>1</td><td>10 kWh"), "{page}");
    assert!(page.contains("9 other districts</th><td>at least 1</td><td>45 kWh"), "{page}");
    assert_eq!(csv_lines(&report, "en", false).len(), 21);
}

#[test]
fn numbers_are_written_as_each_language_does() {
    let both = |number| ["en", "da"].map(|tag| format_amount(number, "KWH", language(tag)));
    assert_eq!(both(1_234_567.8), ["1,234,568", "1.234.568"]);
    assert_eq!(both(-123.0), ["−123", "−123"]);
    assert_eq!(both(4.5), ["4.50", "4,50"]);
    assert_eq!(both(-0.0001), ["0.000", "0,000"]);
}

#[test]
fn a_gain_is_the_same_number_as_in_the_headline_of_its_service() {
    let mut lamps = service("lamps", "KWH");
    lamps.kind.headline = "{gain}".to_owned();
    let report = report(vec![lamps]);
    let lamps = &report.services[0];
    for amount in [0.183, 3.325, 46.62, 121.4] {
        assert_eq!(english(&report).amount(lamps, amount), kvarter_api::headline_text(&lamps.kind, amount));
    }
}

#[test]
fn indicators_have_their_own_csv_in_the_chosen_currency() {
    let attribute = Attribute { name: "saved".to_owned(), unit: "EUR".to_owned(), ..Attribute::default() };
    let mut report = report(Vec::new());
    let group = kvarter_api::v1::Title::default();
    report.indicators.push(indicators::Indicator {
        attribute,
        group,
        value: Some(1.25),
        completeness: 50.0,
        marked_days: 2,
    });
    assert!(page::html(&report, language("en"), None).contains("Its counter was reset or jumped on"));
    let content = sheet::indicators_csv(&report, language("da"), Dialect { decimal_comma: true }).unwrap();
    assert_eq!(String::from_utf8(content).unwrap().lines().last(), Some("saved;saved;;gennemsnit;SEK;12,5;50"));
}

#[test]
fn the_page_and_the_sheets_have_no_untranslated_word() {
    let mut services: Vec<_> = ["HUR", "EUR", "", "", ""].map(|unit| service("ø", unit)).into();
    for service in &mut services {
        service.kind.baseline = [("en".to_owned(), "Ø".to_owned())].into();
        service.kind.attributes[0].description = "Ø".to_owned();
    }
    services[0].price = Some(2.0);
    let mut report = report(services);
    (1..=20).for_each(|number| add(&mut report, 0, &format!("d{number}"), &[("gain", 0, -1.0), ("gainCo2", 0, 1.0)]));
    add(&mut report, 1, "q", &[("possibleGain", 1, 1.0)]);
    add(&mut report, 2, "q", &[("gain", 1, 1.0)]);
    report.extent.begin = Some("2026-12-02T23:00:00Z".parse().unwrap());
    report.warnings.insert("a gap".to_owned());
    let group = kvarter_api::v1::Title::default();
    report.indicators.push(indicators::Indicator {
        attribute: Attribute::default(),
        group,
        value: None,
        completeness: 0.0,
        marked_days: 0,
    });

    let pseudo = language("en-XA");
    let indicators = String::from_utf8(sheet::indicators_csv(&report, pseudo, Dialect::default()).unwrap()).unwrap();
    let texts =
        [visible_text(&page::html(&report, pseudo, None)), csv_lines(&report, "en-XA", false).join(" "), indicators];
    let text = texts.join(" ");
    let mut words = untranslated(&text);
    words.retain(|word| !["SEK", "kg", "Europe", "Copenhagen"].contains(word));
    assert!(words.is_empty(), "{words:?}");
}

#[test]
fn gains_add_up_as_on_the_page() {
    let examples: serde_json::Value =
        serde_json::from_str(include_str!("../../../../tests/shared-rules.json")).unwrap();
    let gain = |numbers: &serde_json::Value| {
        let (amount, unpriced, money, co2_kg) = serde_json::from_value(numbers.clone()).unwrap();
        Gain { amount, unpriced, money, co2_kg }
    };
    for example in examples["gains"].as_array().unwrap() {
        let sum: Gain = example["parts"].as_array().unwrap().iter().map(gain).sum();
        assert_eq!(sum, gain(&example["sum"]));
        assert_eq!(example["has_unpriced_part"], sum.has_unpriced_part());
    }
}
