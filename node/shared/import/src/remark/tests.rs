//! The codes of remarks agree with the API's comments and with the page's texts.

use std::path::Path;

use super::*;

fn file(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)).unwrap()
}

#[test]
fn each_code_has_its_arguments_in_the_proto_and_a_text_in_english_and_danish() {
    let codes: Vec<Code> = (1..).map_while(|number| Code::try_from(number).ok()).collect();
    assert_eq!(ARGUMENTS.iter().map(|(code, _)| *code).collect::<Vec<_>>(), codes);
    let proto = file("api/proto/kvarter/v1/import.proto");
    let catalogues = ["en", "da"].map(|tag| file(&format!("locales/{tag}/page/import.ftl")));
    for (code, arguments) in ARGUMENTS {
        let name = code.as_str_name();
        let (before, _) = proto.split_once(&format!("\n    {name} = ")).unwrap();
        let comment = before.lines().last().unwrap();
        assert!(arguments.iter().all(|argument| comment.contains(&format!("`{argument}`"))), "{name}: {comment}");
        let id = format!("\npage-import-remark-{} = ", name.to_lowercase().replace('_', "-"));
        for catalogue in &catalogues {
            let (_, after) = catalogue.split_once(&id).expect(&id);
            let text = after.split("\npage-").next().unwrap();
            let mut variables = text.split('$').skip(1).map(|rest| rest.split(' ').next().unwrap());
            assert!(variables.all(|variable| arguments.contains(&variable)), "{name}: {text}");
        }
    }
}

#[test]
fn rewording_and_context_change_no_code_and_no_argument() {
    let remark = not_whole("1.5").of_property("spots").of_row("P1");
    assert_eq!(remark.to_string(), "`P1`: spots: `1.5` is not a whole number");
    let error = anyhow::Error::from(remark.clone().reworded(|_| "other words".to_owned())).context("list.csv");
    assert_eq!(Remark::of_error(&error), Remark { english: "list.csv: other words".to_owned(), ..remark });
    assert_eq!(Remark::of_error(&anyhow::anyhow!("it has no device name")).coded.code(), Code::Unspecified);
}
