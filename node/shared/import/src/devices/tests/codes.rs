//! The codes and arguments that the mistakes of a list get.

use kvarter_api::v1::ListRemark;

use crate::devices::test_harness::import;
use crate::remark::Remark;

/// Such as `NO_KIND kind=lamp`.
fn shown(remark: &ListRemark) -> String {
    let mut words = vec![remark.code().as_str_name().to_owned()];
    words.extend(remark.arguments.iter().map(|(name, value)| format!("{name}={value}")));
    words.extend(remark.cause.as_deref().map(shown));
    words.join(" ")
}

#[test]
fn refused_rows_and_warnings_have_codes() {
    let header = "id;kind;lat;lon;binCapacity\na/sound;;56;10;240\na/good;;56;10;240\n";
    for (row, expected) in [
        ("a/sound;;56;10;240", "TWICE id=a/sound"),
        (";;56;10;240", "NO_ID"),
        ("b;;56;10;240", "NEEDS_DISTRICT row_id=b"),
        ("a/b;lamp;56;10;240", "NO_KIND kind=lamp row_id=a/b"),
        ("a/b;;56;;240", "ONE_COORDINATE row_id=a/b"),
        ("a/b;;156;10;240", "NO_LATITUDE row_id=a/b value=156"),
        ("a/b;;6223000;575000;240", "NEEDS_CRS row_id=a/b"),
        (
            "a/b;;56;10;big",
            "NOT_NUMBER property=binCapacity row_id=a/b unit=l value=big; WRONG_COLUMN column=binCapacity",
        ),
        ("a/b;;0;0;240", "AT_ORIGIN count=1 row=4"),
        ("a/b;;10;56;240", "FAR count=1 row=4"),
    ] {
        let imported = import(format!("{header}{row}").as_bytes(), "--kind waste_container").unwrap();
        let remarks: Vec<_> = imported.remarks.iter().map(|remark| shown(&remark.coded)).collect();
        assert_eq!(remarks.join("; "), expected);
    }
}

#[test]
fn a_list_that_is_wrong_as_a_whole_has_a_code() {
    for (list, expected) in [
        ("", "EMPTY"),
        ("PK\x03\x04", "DAMAGED"),
        ("id\na/b", "NEEDS_KIND"),
        ("colour\nred", "NEEDS_MAPPING"),
        ("id,kind,side,side\na/b,garage,1,2", "COLUMN_TWICE column=side"),
        ("id,kind\na/b,garage\n\"a/c,garage", "OPEN_QUOTE line=3"),
        (
            "id,kind,totalSpotNumber\na/b,garage,1.5\na/c,garage,2.5",
            "REFUSED_COLUMN column=totalSpotNumber row=2 NOT_WHOLE property=totalSpotNumber row_id=a/b value=1.5",
        ),
    ] {
        let error = import(list.as_bytes(), "").unwrap_err();
        assert_eq!(shown(&Remark::of_error(&error).coded), expected, "{error:#}");
    }
}
