//! The council's page of given trials.

use kvarter_api::v1::{Attribute, Device, Kind, Trial, TrialMark, TrialMarkCount, TrialState, TrialVerdict, Twin};
use kvarter_languages::test_harness::{language, untranslated};

use super::test_harness::finished;
use crate::district_titles::DistrictTitles;
use crate::report::Currency;
use crate::report::tests::visible_text;

fn html(trial: &Trial, district_titles: &DistrictTitles, tag: &str) -> String {
    let title = [("en".to_owned(), "Ø".to_owned())].into();
    let level = Attribute { name: "level".to_owned(), unit: "P1".to_owned(), title, ..Attribute::default() };
    let kind = Kind { attributes: vec![level], ..Kind::default() };
    let currency = Currency::new("DKK", Some(7.5)).unwrap();
    let title = [("en".to_owned(), "Lighting cabinet".to_owned()), ("da".to_owned(), "Tændskab".to_owned())].into();
    let meter = Kind { name: "cabinet".to_owned(), title, ..Kind::default() };
    super::html(trial, &kind, &[meter], district_titles, language(tag), &currency, None)
}

fn page(trial: &Trial, tag: &str) -> String {
    visible_text(&html(trial, &DistrictTitles::default(), tag)).replace('\u{a0}', " ")
}

fn assert_has(page: &str, parts: &[&str]) {
    for part in parts {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn the_page_shows_the_saving_its_baseline_its_interval_and_side_effects() {
    let english = [
        "Compared with a timer, the service saved 25 kWh a day.",
        "25.0 %",
        "At that rate, 8 days with the service would save 200 kWh (95 % interval: 160 to 240 kWh) and 300 DKK",
        "300 DKK (95 % interval: 240 to 360 DKK).",
        "failed sensors or other equipment stay in the result",
        "20 to 30 kWh",
        "37.50 DKK",
        "30 to 45 DKK",
        "1 December 2026 to 9 December 2026",
        "the length of the night",
        "The meters: cabinet.",
        "the season of the trial",
        "80 %",
        "61 %",
        "In 1 block, an operator",
        "own estimate for its blocks was 26 kWh",
    ];
    assert_has(&page(&finished(), "en"), &english);
    assert_has(&page(&finished(), "da"), &["Sammenlignet med et ur sparede tjenesten 25 kWh", "30 til 45 kr."]);
}

#[test]
fn an_interval_that_includes_zero_claims_no_saving() {
    let mut trial = finished();
    let result = trial.result.as_mut().unwrap();
    result.verdict = TrialVerdict::NoDifference.into();
    result.gains[0].low_per_day = -10.0;
    let text = page(&trial, "en");
    assert_has(&text, &["No difference was shown.", "−10 to 30 kWh", "includes zero", "No difference shown"]);
    assert!(!text.contains("the service saved") && !text.contains("25 kWh"), "{text}");
}

#[test]
fn the_page_explains_why_money_is_missing_and_that_the_measurement_goes_before_the_estimate() {
    let mut trial = finished();
    let result = trial.result.as_mut().unwrap();
    result.gains.truncate(1);
    result.estimate_per_day = Some(2.0);
    let text = page(&trial, "en");
    assert_has(&text, &["too few pairs had prices", "the measurement is what counts"]);
    assert!(!text.contains("DKK"), "{text}");
}

#[test]
fn a_trial_that_has_not_finished_shows_its_progress_and_no_gain() {
    for state in [TrialState::Running, TrialState::Stopped] {
        let mut trial = Trial { state: state.into(), block_count: 3, ..finished() };
        trial.blocks.truncate(3);
        let text = page(&trial, "en");
        assert_has(&text, &["An unfinished trial", "no result", "3 of 8 blocks", "Single blocks prove nothing"]);
        assert!(!text.contains("25 kWh") && !text.contains("95 %"), "{text}");
    }
}

#[test]
fn money_without_a_difference_beside_a_saving_of_energy_is_explained() {
    let mut trial = finished();
    assert!(!page(&trial, "en").contains("For money"));
    trial.result.as_mut().unwrap().gains[1].low_per_day = -1.0;
    assert_has(&page(&trial, "en"), &["showed a saving", "For money, no difference was shown", "prices"]);
    assert_has(&page(&trial, "da"), &["For penge blev der ikke påvist nogen forskel"]);
}

#[test]
fn blocks_without_usable_data_are_counted_in_pairs_and_the_legend_has_only_the_signs_in_use() {
    let mut trial = finished();
    for block in &mut trial.blocks[2..6] {
        block.left_out = true;
    }
    for block in &mut trial.blocks[2..5] {
        block.energy_kwh = None;
        block.marks = vec![TrialMark::NoData.into()];
    }
    let marked = &mut trial.result.as_mut().unwrap().marks[0];
    marked.mark = TrialMark::NoData.into();
    marked.count = 3;
    let text = page(&trial, "en");
    assert_has(
        &text,
        &["In 3 blocks, the readings had long gaps", "That leaves out 2 pairs.", "× No usable data", "Pale"],
    );
    assert_eq!(text.matches('×').count(), 4, "{text}");
    assert!(!text.contains("Disturbed"), "{text}");
    assert_has(&page(&finished(), "en"), &["* Disturbed"]);
}

#[test]
fn a_pair_with_two_marks_is_left_out_once() {
    let mut trial = finished();
    let marks = [TrialMark::Interrupted, TrialMark::NoData];
    trial.blocks[4].marks = marks.map(i32::from).to_vec();
    trial.result.as_mut().unwrap().marks.extend(marks.map(|mark| TrialMarkCount { mark: mark.into(), count: 1 }));
    let text = page(&trial, "en");
    assert_has(&text, &["did not run for hours", "so 2 blocks were disturbed in all. That leaves out 1 pair."]);
    assert_eq!(text.matches("That leaves out").count(), 1, "{text}");
}

#[test]
fn marks_of_the_same_blocks_are_labelled_as_such() {
    let mut trial = finished();
    assert!(!page(&trial, "en").contains("the same block"));
    let marks = [TrialMark::Interrupted, TrialMark::NoData];
    for block in &mut trial.blocks[2..4] {
        block.marks = marks.map(i32::from).to_vec();
    }
    trial.result.as_mut().unwrap().marks = marks.map(|mark| TrialMarkCount { mark: mark.into(), count: 2 }).to_vec();
    assert_has(&page(&trial, "en"), &["faulty. These disturbances were in the same 2 blocks. That leaves out 1 pair."]);
    assert_has(&page(&trial, "da"), &["i de samme 2 blokke"]);
}

#[test]
fn a_percent_sign_stays_on_the_line_of_its_number() {
    for tag in ["en", "da"] {
        let page = html(&finished(), &DistrictTitles::default(), tag);
        assert!(page.contains("95\u{a0}%") && !page.contains(" %"), "{page}");
    }
}

#[test]
fn a_district_has_the_title_of_its_record_or_else_its_name_in_words() {
    let name = "districts/quay/devices/district".to_owned();
    let device = Device { name, title: Some("Nordhavn".to_owned()), ..Device::default() };
    let titles = DistrictTitles::new(vec![Twin { device: Some(device), ..Twin::default() }]);
    assert_has(&html(&finished(), &titles, "en"), &["<h1>lamps in Nordhavn</h1>"]);
    assert_has(&page(&finished(), "da"), &["lamps i Quay"]);
}

#[test]
fn a_kind_of_meters_has_its_title_in_the_language_of_the_page() {
    let mut trial = finished();
    trial.plan.as_mut().unwrap().meters = vec!["cabinet".to_owned()];
    assert_has(&page(&trial, "en"), &["The meters: Lighting cabinet (all in the district)."]);
    assert_has(&page(&trial, "da"), &["Målerne: Tændskab (alle i distriktet)."]);
}

#[test]
fn a_loss_is_not_called_a_saving_for_the_whole_trial() {
    let mut trial = finished();
    let result = trial.result.as_mut().unwrap();
    result.verdict = TrialVerdict::Loss.into();
    result.gains[0].per_day = -25.0;
    result.gains[0].low_per_day = -30.0;
    result.gains[0].high_per_day = -20.0;
    assert_has(&page(&trial, "en"), &["8 days with the service would lose 200 kWh (95 % interval: 160 to 240 kWh)."]);
}

#[test]
fn released_devices_disturb_no_block() {
    let mut trial = finished();
    trial.blocks[2].marks = vec![TrialMark::Released.into()];
    trial.result.as_mut().unwrap().marks[0].mark = TrialMark::Released.into();
    let text = page(&trial, "en");
    assert_has(&text, &["No block is marked for an operator", "part of normal running"]);
    assert!(!text.contains("Disturbed"), "{text}");
}

#[test]
fn a_gain_and_the_ends_of_its_range_have_three_digits() {
    let mut trial = finished();
    let gain = &mut trial.result.as_mut().unwrap().gains[0];
    gain.per_day = 0.961;
    gain.low_per_day = 0.51;
    gain.high_per_day = 1.42;
    assert_has(&page(&trial, "en"), &["saved 0.961 kWh", "0.510 to 1.42 kWh"]);
}

#[test]
fn too_few_pairs_are_not_called_a_result() {
    let mut trial = finished();
    let result = trial.result.as_mut().unwrap();
    result.verdict = TrialVerdict::TooFewPairs.into();
    result.pairs_used = 3;
    result.gains.clear();
    assert_has(&page(&trial, "en"), &["3 of 4 pairs of blocks could be used, which is too few"]);
}

#[test]
fn the_page_has_no_untranslated_word() {
    let mut trial = Trial { name: "ø".to_owned(), ..finished() };
    let plan = trial.plan.as_mut().unwrap();
    plan.service = "ø/ø".to_owned();
    plan.kind = "ø".to_owned();
    plan.meters = vec!["ø/ø".to_owned(), "ø".to_owned()];
    plan.baseline_sentences.clear();
    let text = page(&trial, "en-XA");
    let mut words = untranslated(&text);
    words.retain(|word| !["DKK", "kWh"].contains(word));
    assert!(words.is_empty(), "{words:?}");
}

#[test]
fn the_page_names_faulty_meters_and_earlier_trials_that_were_stopped() {
    let mut trial = Trial { stopped_before: vec!["quay/trial-lamps-7".to_owned()], ..finished() };
    let result = trial.result.as_mut().unwrap();
    result.faulty_meters = vec!["quay/cabinet-3".to_owned()];
    result.faulty_meter_count = 1;
    for tag in ["en", "da"] {
        assert_has(&page(&trial, tag), &["trial-lamps-7", "cabinet-3"]);
    }
}
