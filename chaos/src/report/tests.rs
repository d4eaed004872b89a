//! Verdicts, escaping and long runs, in all three formats.
use super::*;

const MISS: &str = "After kv2 was killed, harbour took no writes for 1.4 s.";

fn failed() -> Report {
    let outage = ExpectationResult {
        key: "outage",
        title: "longest outage",
        limit_ms: Some(1_000.0),
        measured_ms: Some(1_400.0),
        miss: Some(MISS.to_owned()),
    };
    let unlimited = ExpectationResult { key: "recovery", title: "recovery", limit_ms: None, miss: None, ..outage };
    let fault = FaultResult {
        title: "kill kv2".to_owned(),
        effect: Some("the process ended".to_owned()),
        outage_ms: Some(1_400.0),
        recovery_ms: Some(3_000.0),
        ..FaultResult::default()
    };
    Report {
        outcome: Outcome::Failed,
        faults: vec![fault],
        expectations: vec![outage, unlimited],
        seconds: vec![Second { readings: 100, readings_p99_ms: Some(10.0), ..Second::default() }; 10],
        ..Report::default()
    }
}

#[test]
fn only_expectations_with_a_limit_are_counted_and_marked() {
    let text = failed().to_string();
    assert!(text.ends_with(&format!("{MISS}\nFailed: 1 of 1 expectation missed.")), "{text}");
    assert!(text.contains("✗ 1.4 s") && !text.contains("✗ 3 s") && !text.contains('✓'), "{text}");
    assert!(junit(&failed()).contains(r#"tests="3" failures="1" errors="0""#));
    assert!(page(&[failed()]).contains(MISS));
}

#[test]
fn only_a_broken_rule_shows_its_remedy_and_an_unchecked_one_does_not_count_as_kept() {
    let rule = |outcome| RuleResult {
        key: "resume",
        title: "Nothing is lost",
        outcome,
        situation: "It broke.",
        seen: Vec::new(),
        remedy: "Resend.",
    };
    let rules = [Outcome::Passed, Outcome::Failed, Outcome::Incomplete, Outcome::NotRun].map(rule).to_vec();
    let report = Report { outcome: Outcome::Failed, rules, ..Report::default() };
    let text = report.to_string();
    assert!(text.ends_with("Failed: 1 of 4 rules kept, 1 broken, 2 not checked."), "{text}");
    assert_eq!(["✓", "✗", "Remedy: Resend."].map(|words| text.matches(words).count()), [1, 1, 1], "{text}");
    assert!(junit(&report).contains(r#"tests="5" failures="1" errors="1" skipped="1""#));
}

#[test]
fn only_a_run_that_passed_is_green() {
    for outcome in [Outcome::Passed, Outcome::Failed, Outcome::NotRun, Outcome::Incomplete] {
        let report = Report { outcome, ..Report::default() };
        assert_eq!(junit(&report).contains(r#"failures="0" errors="0""#), outcome == Outcome::Passed);
        let page = page(&[report]);
        assert_eq!(page.contains("verdict passed"), outcome == Outcome::Passed);
        assert!(!page.contains("<figure") && !page.contains("<table"));
    }
}

#[test]
fn user_text_is_escaped_in_every_format() {
    let text = "<x a=\"&\">\u{1b}\0\u{ffff}";
    let mut report = Report { name: text.into(), reason: Some(text.into()), script: text.into(), ..failed() };
    report.faults[0].title = text.into();
    assert!(!report.to_string().contains('\u{1b}'));
    for markup in [junit(&report), page(&[report, failed()])] {
        assert!(markup.contains("&lt;x a=&quot;&amp;&quot;&gt;"));
        assert!(!markup.contains("<x") && !markup.contains(['\u{1b}', '\0', '\u{ffff}']));
    }
}

#[test]
fn each_pair_of_nodes_has_one_lane_and_links_show_their_direction() {
    let link = |to: &str, is_one_way| Link { from: "kv1".to_owned(), to: to.to_owned(), is_one_way };
    let period = |state, links| LinkPeriod { begin_s: 2.0, end_s: 7.0, state, links };
    let slow = period(LinkState::Slow, vec![link("kv2", false)]);
    let down = period(LinkState::Down, vec![link("kv2", false), link("kv3", true)]);
    let brief = LinkPeriod { end_s: 2.5, ..period(LinkState::Down, vec![link("kv2", true)]) };
    let report = Report { links: vec![slow, down, brief], ..failed() };
    let text = report.to_string();
    assert!(text.contains("0:02–0:07  down   kv1 ↔ kv2, kv1 → kv3"), "{text}");
    assert!(!text.contains("0:02–0:02"), "{text}");
    assert_eq!(page(&[report]).matches(r#"class="lane link""#).count(), 2);
}

#[test]
fn long_cells_are_wrapped_for_a_terminal() {
    let mut report = failed();
    report.faults[0].title = "blå ".repeat(60);
    let text = report.to_string();
    assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    assert_eq!(text.matches("blå").count(), 60);
}

#[test]
fn the_page_of_a_long_run_is_small_and_keeps_peaks_dips_and_gaps() {
    let mut report = failed();
    report.seconds.resize(4 * 3_600, report.seconds[0]);
    report.seconds[5_001].readings_p99_ms = Some(1_000.0);
    report.seconds[7_001].readings = 0;
    report.seconds[9_000..9_100].fill(Second::default());
    let page = page(&[report]);
    for point in ["V0L5016.5 ", "L6984.5 100V", "M9096.5 100V100"] {
        assert!(page.contains(point), "{point}");
    }
    assert!(page.len() < 60_000, "{}", page.len());
}
