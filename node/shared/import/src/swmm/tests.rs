//! Small networks whose volumes and paths can be worked out by hand.

use kvarter_api::DistrictName;

use super::*;

/// `upper` drains to `lower` through a conduit that is drawn backwards, and overflows to the river.
const NETWORK: &str = "\
[OPTIONS]
FLOW_UNITS LPS
[SUBCATCHMENTS]
roofs  rain yard 1 100 10 1 0
yard   rain j1   2 50  10 1 0
street rain J3   4 25  10 1 0
[JUNCTIONS]
j1 10
j2 9
j3 8
[OUTFALLS]
river 0 FREE
[STORAGE]
Upper 9 2 0 TABULAR pond
\"Lower 1\" 5 3 0 FUNCTIONAL 0 0 50
[WEIRS]
spill Upper river TRANSVERSE 0 3.3
[CONDUITS]
c1 j1 upper 100 0.01 0 0
c2 j3 j2 100 0.01 0 0
c3 j3 \"Lower 1\" 100 0.01 * *
[ORIFICES]
gate Upper j2 SIDE 0.1 0.65
[PUMPS]
P1 \"Lower 1\" river lift ON 1 0.5
[CURVES]
pond STORAGE 0 100 1 200
lift PUMP3
lift 0 50
lift 5 10
[COORDINATES]
Upper 575000 6223000
";

fn imported(text: &str) -> anyhow::Result<Assets> {
    let mut assets = Assets::new("swmm", DistrictName::new("storm")?, Some("EPSG:25832".parse()?));
    describe(&Inp::new(text)?, &mut assets)?;
    Ok(assets)
}

#[test]
fn basins_get_their_volumes_catchments_and_the_basin_of_their_main_outlet() {
    let assets = imported(NETWORK).unwrap();
    let upper = assets.shown("basin-upper");
    assert!(
        upper.starts_with("capacity=400 catchmentArea=20000 downstream=basin-lower-1 volumeCurve=[0.0,0.0,"),
        "{upper}"
    );
    assert!(upper.contains(",1.0,150.0,") && upper.ends_with(",2.0,400.0]"), "{upper}");
    assert!(assets.shown("basin-lower-1").starts_with("capacity=150 catchmentArea=10000 volumeCurve="));
    assert_eq!(assets.shown("pump-p1"), "flowMax=180 station=level-lower-1");
    assert_eq!(assets.shown("level-lower-1"), "dangerLevel=3");
    assert_eq!(assets.notes["basins that drain to several places; `downstream` follows the main outlet"], ["Upper"]);
    let place = assets.devices[0].location.unwrap();
    assert_eq!(format!("{:.2},{:.2}", place.latitude, place.longitude), "56.15,10.21");
}

#[test]
fn us_units_are_feet_and_acres() {
    let assets = imported(&NETWORK.replace("LPS", "GPM")).unwrap();
    assert!(assets.shown("basin-upper").starts_with("capacity=11.327 catchmentArea=8093.713 "));
    assert!(assets.shown("pump-p1").starts_with("flowMax=11.356 "));
}

#[test]
fn each_shape_has_the_volume_of_its_solid() {
    for (shape, volume) in [
        ("FUNCTIONAL 10 2 5", "105"),
        ("CYLINDRICAL 4 2 0", "18.85"),
        ("CONICAL 2 2 1", "65.973"),
        ("PARABOLIC 4 2 3", "9.425"),
        ("PYRAMIDAL 4 2 1", "114"),
    ] {
        let shown = imported(&NETWORK.replace("FUNCTIONAL 0 0 50", shape)).unwrap().shown("basin-lower-1");
        assert!(shown.starts_with(&format!("capacity={volume} ")), "{shape}: {shown}");
    }
}

#[test]
fn an_error_names_its_line_and_cause() {
    for (right, wrong, expected) in [
        ("TABULAR pond", "TABULAR lake", "line 14: the file has no curve `lake`"),
        ("c1 j1", "c1 j9", "line 19: the file has no node `j9`"),
        ("rain yard", "rain park", "line 4: the file has no node or subcatchment `park`"),
        ("j2 9", "J1 9", "line 9: there is already a node `J1`"),
        ("Upper 9 2 ", "Upper 9 2,5 ", "line 14: the maximum depth `2,5` is not a number"),
        ("[CONDUITS]", "[PIPES]", "it is a model of EPANET"),
    ] {
        let error = imported(&NETWORK.replace(right, wrong)).err().unwrap().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn a_wet_well_is_as_deep_as_the_top_of_its_highest_link() {
    let shown = |well: &str, links: &str| {
        let network = format!("[JUNCTIONS]\nin 10 2\nwell 8 {well}\n[OUTFALLS]\nout 12 FREE\n[PUMPS]\np well out *\n");
        imported(&format!("[OPTIONS]\nFLOW_UNITS CMS\n{links}\n{network}")).unwrap().shown("level-well")
    };
    let conduit = "[CONDUITS]\nc in well 100 0.01 0 0.4\n[XSECTIONS]\nC CIRCULAR 0.8 0 0 0";
    assert_eq!(shown("0", conduit), "dangerLevel=1.2");
    assert_eq!(shown("3", conduit), "dangerLevel=3");
    assert_eq!(
        shown("", &format!("LINK_OFFSETS ELEVATION\n{}", conduit.replace("0 0.4", "10 8.4"))),
        "dangerLevel=1.2"
    );
    let weir = "[WEIRS]\nw well out TRANSVERSE 2 3.3\n[XSECTIONS]\nw RECT_OPEN 0.5 1 0 0";
    assert_eq!(shown("0", &format!("{conduit}\n{weir}")), "dangerLevel=2.5");
    let ditch = conduit.replace("CIRCULAR 0.8 0 0 0", "IRREGULAR ditch\n[TRANSECTS]\nX1 ditch 3\nGR 6 0 5 1\nGR 7 2");
    assert_eq!(shown("0", &ditch), "dangerLevel=2.4");
}
