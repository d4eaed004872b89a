//! Writes an answer as XML, or as JSON if the path ends in `.json`.

use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use serde_json::{Value as Json, json};

use crate::{Problem, Visit, download, xml_text};

pub(super) fn without_format(last_part: &str) -> &str {
    last_part.strip_suffix(".json").or(last_part.strip_suffix(".xml")).unwrap_or(last_part)
}

/// JSON has no `root`.
pub(super) fn respond(visit: &Visit, root: &str, content: &Json) -> Response {
    let response = if visit.uri.path().ends_with(".json") {
        download("application/json", content.to_string())
    } else {
        let mut xml = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n".to_owned();
        write_element(&mut xml, root, content);
        download("text/xml; charset=utf-8", xml)
    };
    ([("access-control-allow-origin", "*"), ("access-control-expose-headers", "*")], response).into_response()
}

pub(crate) fn error(visit: &Visit, problem: &Problem) -> Response {
    let status = if matches!(problem, Problem::TooLarge(_)) { StatusCode::BAD_REQUEST } else { problem.status() };
    let description = match problem {
        Problem::NotFound => {
            "The service_code, service_request_id or path is unknown; see /open311/v2/services.xml.".to_owned()
        }
        _ => problem.text(visit.language),
    };
    (status, respond(visit, "errors", &json!([{ "code": status.as_u16(), "description": description }])))
        .into_response()
}

fn write_element(xml: &mut String, name: &str, content: &Json) {
    xml.extend(["<", name, ">"]);
    match content {
        Json::Null => {}
        Json::String(text) => xml.push_str(&xml_text(text)),
        Json::Bool(_) | Json::Number(_) => xml.push_str(&content.to_string()),
        Json::Object(fields) => fields.iter().for_each(|(name, field)| write_element(xml, name, field)),
        Json::Array(items) => {
            // `services` has `service`, and `service_requests` has `request`.
            let item_name = name.trim_start_matches("service_").trim_end_matches('s');
            items.iter().for_each(|item| write_element(xml, item_name, item));
        }
    }
    xml.extend(["</", name, ">"]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xml_has_the_specified_element_names_and_escapes_text() {
        let mut xml = String::new();
        write_element(&mut xml, "service_request_updates", &json!([{ "a": "<ø>&]]>\0\u{ffff}" }]));
        assert_eq!(
            xml,
            "<service_request_updates><request_update><a>&lt;ø&gt;&amp;]]&gt;</a></request_update></service_request_updates>"
        );
    }
}
