//! Small networks whose flows follow from their demands, or from the formulas of EPANET's manual.

use kvarter_api::DistrictName;

use super::*;

/// A pump fills a tank, which supplies `J-2` and, behind a reducing valve, `Low.3`.
const TOWN: &str = "\
[JUNCTIONS]
J-1   0  0
J-2   10 6 day ; a comment
Low.3 0  4
[RESERVOIRS]
Well 0
[TANKS]
Tower 40 2 0 4 4 0
[PIPES]
P1 J-1   Tower 100 150 120 0 Open
P2 Tower J-2   500 100 120
P3 J-1   Low.3 300 100 120 Closed
[PUMPS]
Spare Well J-1 HEAD lift
Main  Well J-1 HEAD lift
[VALVES]
V1 J-2 Low.3 100 PRV 20 0
[STATUS]
Spare Closed
[PATTERNS]
day 0.5 1.5
[CURVES]
lift 30 45
[CONTROLS]
LINK Spare OPEN IF NODE Tower BELOW 0.5
LINK Main OPEN IF NODE Tower BELOW 1.9
LINK Main CLOSED IF NODE Tower ABOVE 2.1
[OPTIONS]
Units CMH
";

fn with_gauges(text: &str, gauges: &Gauges) -> anyhow::Result<Assets> {
    let mut assets = Assets::new("epanet", DistrictName::new("water")?, None);
    describe(&Inp::new(text)?, gauges, &mut assets)?;
    Ok(assets)
}

fn imported(text: &str) -> Assets {
    with_gauges(text, &Gauges::default()).unwrap()
}

#[track_caller]
fn assert_near(assets: &Assets, name: &str, property: &str, expected: f64) {
    let device = assets.devices.iter().find(|device| device.name.ends_with(name)).unwrap();
    let actual = device.properties[property].number().unwrap();
    assert!((actual - expected).abs() <= 0.01 * expected.abs(), "{name}: {property} is {actual}, not {expected}");
}

/// Two reservoirs whose heads differ by 10, with a junction between two links.
fn between_reservoirs(links: &str) -> Assets {
    imported(&format!("[JUNCTIONS]\nj 0\n[RESERVOIRS]\nhigh 30\nlow 20\n[OPTIONS]\nUNITS CMH\n{links}"))
}

#[test]
fn a_pump_that_cycles_has_the_mean_flow_of_the_demand() {
    let assets = imported(TOWN);
    assert_near(&assets, "pipe-main", "usualFlow", 10.0);
    assert_eq!(
        assets.shown("pipe-p2"),
        "closed=false diameter=100 endNode=2 endNodeId=J-2 length=500 roughness=120 startNode=0 startNodeId=Tower \
         usualFlow=10"
    );
    assert!(assets.shown("valve-v1").ends_with("usualFlow=4 valve=pressureReducing"));
    assert_eq!(assets.notes["links that are closed all the time, and that `leaks` treats as closed"], ["P3", "Spare"]);
}

#[test]
fn pumps_get_their_tank_and_start_in_the_order_of_their_controls() {
    let assets = imported(TOWN);
    assert_eq!(assets.shown("tank-tower"), "capacity=50.265 volumeCurve=[0.0,0.0,4.0,50.265]");
    let main = "headCurve=[30.0,45.0] startLevel=47.5 startOrder=1 stopLevel=52.5 tank=tank-tower";
    assert_eq!(assets.shown("pump-main"), main);
    assert!(assets.shown("pump-spare").ends_with("startOrder=2 tank=tank-tower"));
    let uncontrolled = imported(&TOWN.replace("[CONTROLS]", "[TAGS]"));
    assert!(uncontrolled.shown("pump-main").ends_with("tank=tank-tower"));
}

#[test]
fn a_pump_that_starts_above_its_stop_gets_no_levels() {
    let town = TOWN.replace("[OPTIONS]", "LINK Spare CLOSED IF NODE Tower ABOVE 0.4\n[OPTIONS]");
    assert_eq!(imported(&town).shown("pump-spare"), imported(TOWN).shown("pump-spare"));
}

#[test]
fn a_pump_that_draws_from_a_filled_tank_has_it_as_its_source() {
    let town =
        TOWN.replace("[PIPES]", "Hill 70 2 0 4 4 0\n[PIPES]").replace("[VALVES]", "Up J-2 Hill HEAD lift\n[VALVES]");
    assert!(imported(&town).shown("pump-up").ends_with("sourceTank=tank-tower startOrder=1 tank=tank-hill"));
}

#[test]
fn a_pump_at_a_reservoir_has_no_source_although_a_pipe_leads_on_to_a_filled_tank() {
    let town = TOWN
        .replace("[RESERVOIRS]", "Inlet 0 0\n[RESERVOIRS]\nLake 41")
        .replace("[PIPES]", "Hill 70 2 0 4 4 0\n[PIPES]\nNear Lake Inlet 10 150 120\nFar J-2 Inlet 900 50 120")
        .replace("[VALVES]", "Up Inlet Hill HEAD lift\n[VALVES]");
    assert_eq!(imported(&town).shown("pump-up"), "headCurve=[30.0,45.0] startOrder=1 tank=tank-hill");
}

#[test]
fn a_rule_with_else_starts_and_stops_its_pump_at_one_level() {
    for (relation, then, otherwise) in [("BELOW", "OPEN", "CLOSED"), ("ABOVE", "CLOSED", "OPEN")] {
        let rule = format!(
            "[RULES]\nRULE fill\nIF TANK Tower LEVEL {relation} 2\nTHEN PUMP Main STATUS IS {then}\n\
             ELSE PUMP Main STATUS IS {otherwise}\n[TAGS]"
        );
        let main = imported(&TOWN.replace("[CONTROLS]", &rule)).shown("pump-main");
        assert!(main.ends_with("startLevel=50 startOrder=1 stopLevel=50 tank=tank-tower"), "{main}");
    }
}

#[test]
fn a_tank_with_a_curve_holds_the_volume_at_its_highest_level() {
    let assets =
        imported(&TOWN.replace("4 4 0", "4 4 0 cone").replace("lift 30", "cone 0 0\ncone 2 20\ncone 6 100\nlift 30"));
    assert_eq!(assets.shown("tank-tower"), "capacity=60 volumeCurve=[0.0,0.0,2.0,20.0,6.0,100.0]");
}

#[test]
fn every_unit_of_flow_is_converted_with_its_lengths() {
    let us = [("CFS", 101.94), ("GPM", 0.2271), ("MGD", 157.73), ("IMGD", 189.42), ("AFD", 51.395)];
    let si = [("LPS", 3.6), ("LPM", 0.06), ("MLD", 41.667), ("CMS", 3_600.0), ("CMH", 1.0), ("CMD", 0.041_67)];
    for (units, length_m, diameter_mm) in [(&us[..], 304.8, 2_540.0), (&si, 1_000.0, 100.0)] {
        for (unit, flow_m3_h) in units {
            let text =
                format!("[junctions]\nj 0 2\n[reservoirs]\nr 50\n[pipes]\np r j 1000 100 100\n[options]\nunits {unit}");
            let assets = imported(&text);
            assert_near(&assets, "pipe-p", "usualFlow", 2.0 * flow_m3_h);
            assert_near(&assets, "pipe-p", "length", length_m);
            assert_near(&assets, "pipe-p", "diameter", diameter_mm);
        }
    }
}

#[test]
fn each_formula_gives_its_flow_and_the_equivalent_coefficient() {
    // 10 m are lost in 1,000 m of 200 mm.
    for (formula, roughness, flow_m3_h, coefficient) in
        [("H-W", 100.0, 121.0, 100.0), ("C-M", 0.012, 128.2, 106.0), ("D-W", 0.5, 140.2, 115.9)]
    {
        let pipes = format!("[PIPES]\na high j 500 200 {roughness}\nb j low 500 200 {roughness}");
        let assets = between_reservoirs(&format!("HEADLOSS {formula}\n{pipes}"));
        assert_near(&assets, "pipe-a", "usualFlow", flow_m3_h);
        assert_near(&assets, "pipe-a", "roughness", coefficient);
    }
}

#[test]
fn valves_rules_and_emitters_limit_the_flow() {
    // Alone, the pipe passes 121 m³/h with 10 m, and 83.2 m³/h with 5 m.
    let valve = |valve: &str| format!("[PIPES]\na high j 1000 200 100\n[VALVES]\nv j low 200 {valve}");
    let rule =
        "[RULES]\nRULE night\nIF SYSTEM CLOCKTIME >= 6 PM\nTHEN VALVE v STATUS IS CLOSED\nELSE VALVE v SETTING IS 40";
    for (links, flow_m3_h) in [
        (valve("FCV 40"), 40.0),
        (valve("FCV 400"), 121.0),
        (valve("PSV 25"), 83.2),
        (valve("PBV 5"), 83.2),
        (valve("TCV 181.3"), 83.2),
        (valve("GPV loss\n[CURVES]\nloss 0 0\nloss 83.2 5"), 83.2),
        (valve(&format!("FCV 40\n{rule}")), 30.0),
        (valve("FCV 40\n[CONTROLS]\nLINK v CLOSED AT TIME 6:00"), 10.0),
        ("[PIPES]\na high j 1000 200 100\nb low j 1 200 100 CV\n[EMITTERS]\nj 16.64".to_owned(), 83.2),
    ] {
        assert_near(&between_reservoirs(&links), "pipe-a", "usualFlow", flow_m3_h);
    }
}

#[test]
fn a_part_without_a_source_is_named_and_has_no_flow() {
    let assets = imported(&TOWN.replace("[RESERVOIRS]", "x 0 5\ny 0 5\n[PIPES]\nisland x y 10 100 100\n[RESERVOIRS]"));
    assert!(assets.shown("pipe-island").ends_with("usualFlow=0"));
    assert_eq!(assets.notes["junctions without flow, since nothing connects them to a tank or reservoir"], ["x", "y"]);
}

#[test]
fn gauges_are_placed_by_the_ids_of_the_model() {
    let placed = |entry: &str| {
        let gauges = Gauges { gauges: vec![entry.to_owned()], meters: vec!["works=J-1".to_owned()] };
        with_gauges(TOWN, &gauges).map_err(|error| format!("{error:#}"))
    };
    let assets = placed("Low.3").unwrap();
    assert_eq!([assets.shown("gauge-low-3"), assets.shown("works")], ["nodeId=Low.3", "nodeId=J-1"]);
    assert_eq!(placed("j-2").err().unwrap(), "--gauges j-2: the model has no node `j-2`: write `J-2`");
    assert!(placed("Tower").err().unwrap().contains("is a tank or reservoir"));
}

#[test]
fn an_error_names_its_line_and_cause() {
    for (right, wrong, expected) in [
        ("P2 Tower J-2", "P2 Tower J-9", "line 11: the file has no node `J-9`"),
        ("500 100 120", "500,5 100 120", "line 11: the length `500,5` is not a number"),
        ("500 100 120", "500 100", "line 11: `P2` has no roughness"),
        ("500 100 120", "500 0 120", "line 11: the diameter of `P2` is 0"),
        ("P3 J-1", "P1 J-1", "line 12: there is already a link `P1`"),
        ("6 day", "6 night", "line 3: the file has no pattern `night`"),
        ("Units CMH", "Units m3/h", "line 29: `m3/h` is not a valid unit of flow"),
        ("[PIPES]", "[CONDUITS]", "it is a model of SWMM"),
    ] {
        let error = with_gauges(&TOWN.replace(right, wrong), &Gauges::default()).err().unwrap().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn a_tank_without_a_diameter_keeps_its_level() {
    let pipes = "[PIPES]\na high j 500 100 120\nb j low 500 100 120";
    let network = "[JUNCTIONS]\nj 0\n[RESERVOIRS]\nlow 20\n[TANKS]\nhigh 25 5 0 10 0 0\n[OPTIONS]\nUNITS CMH";
    assert_eq!(imported(&format!("{network}\n{pipes}")).shown("pipe-b"), between_reservoirs(pipes).shown("pipe-b"));
}

#[test]
fn a_pump_with_numbers_in_place_of_keywords_has_the_same_curve() {
    let flow = |pump: &str| {
        let curves = "[CURVES]\none 20 50\nthree 0 60\nthree 20 50\nthree 40 25";
        between_reservoirs(&format!("[PUMPS]\np low j {pump}\n[PIPES]\na j high 500 100 120\n{curves}")).shown("pipe-a")
    };
    assert_eq!(flow("5"), flow("POWER 5"));
    assert_eq!(flow("50 20"), flow("HEAD one"));
    assert_eq!(flow("60 50 20 25 40"), flow("HEAD three"));
    assert_eq!(flow("60 50 20 25 40 55"), flow("HEAD three"));
    assert_ne!(flow("50 20"), flow("20 50"));
}
