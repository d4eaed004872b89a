//! A small RDF graph, written as Turtle or as JSON-LD. Pure.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Map, Value as Json, json};

const PREFIXES: [(&str, &str); 8] = [
    ("dcat", "http://www.w3.org/ns/dcat#"),
    ("dcatdk", "https://data.gov.dk/model/core/dcat-dk/"),
    ("dct", "http://purl.org/dc/terms/"),
    ("foaf", "http://xmlns.com/foaf/0.1/"),
    // With https, as the shapes of DCAT-AP-DK have it.
    ("org", "https://www.w3.org/ns/org#"),
    ("skos", "http://www.w3.org/2004/02/skos/core#"),
    ("vcard", "http://www.w3.org/2006/vcard/ns#"),
    ("xsd", "http://www.w3.org/2001/XMLSchema#"),
];

/// A class or a property, with one of the [`PREFIXES`].
type Name = &'static str;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Object {
    Iri(String),
    Text(String),
    /// A language's code, and a text in it.
    In(&'static str, String),
    Time(Timestamp),
}

#[derive(Default)]
pub(super) struct Graph(BTreeMap<String, Node>);

#[derive(Default)]
pub(super) struct Node {
    classes: BTreeSet<Name>,
    properties: BTreeMap<Name, BTreeSet<Object>>,
}

impl Graph {
    /// Adds statements about `iri`, and returns it for use in others.
    pub(super) fn add(
        &mut self,
        iri: &str,
        class: Name,
        properties: impl IntoIterator<Item = (Name, Object)>,
    ) -> Object {
        let node = self.0.entry(encoded(iri)).or_default();
        node.classes.insert(class);
        for (property, object) in properties {
            node.properties.entry(property).or_default().insert(object);
        }
        Object::Iri(iri.to_owned())
    }

    pub(super) fn turtle(&self) -> String {
        let mut text = PREFIXES.map(|(prefix, iri)| format!("@prefix {prefix}: <{iri}> .\n")).concat();
        for (iri, node) in &self.0 {
            text += &format!("\n<{iri}> a {}", Vec::from_iter(node.classes.iter().copied()).join(", "));
            for (property, objects) in &node.properties {
                let objects: Vec<_> = objects.iter().map(Object::turtle).collect();
                text += &format!(" ;\n    {property} {}", objects.join(", "));
            }
            text += " .\n";
        }
        text
    }

    pub(super) fn json_ld(&self) -> String {
        let context: Map<_, _> = PREFIXES.into_iter().map(|(prefix, iri)| (prefix.into(), iri.into())).collect();
        let nodes = self.0.iter().map(|(iri, node)| {
            let mut json = json!({ "@id": iri, "@type": node.classes });
            for (property, objects) in &node.properties {
                json[property] = objects.iter().map(Object::json_ld).collect();
            }
            json
        });
        json!({ "@context": context, "@graph": nodes.collect::<Json>() }).to_string()
    }
}

impl Object {
    /// A string of JSON is also one of Turtle.
    fn turtle(&self) -> String {
        match self {
            Self::Iri(iri) => format!("<{}>", encoded(iri)),
            Self::Text(text) => json!(text).to_string(),
            Self::In(language, text) => format!("{}@{language}", json!(text)),
            Self::Time(time) => format!("\"{time:.0}\"^^xsd:dateTime"),
        }
    }

    fn json_ld(&self) -> Json {
        match self {
            Self::Iri(iri) => json!({ "@id": encoded(iri) }),
            Self::Text(text) => json!(text),
            Self::In(language, text) => json!({ "@value": text, "@language": language }),
            Self::Time(time) => json!({ "@value": format!("{time:.0}"), "@type": "xsd:dateTime" }),
        }
    }
}

/// With percent signs for the characters that an IRI cannot have.
fn encoded(iri: &str) -> String {
    let encode = |character: char| match character {
        '\0'..=' ' | '<' | '>' | '"' | '{' | '}' | '|' | '^' | '`' | '\\' => format!("%{:02X}", u32::from(character)),
        _ => character.to_string(),
    };
    iri.chars().map(encode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_addresses_cannot_end_their_statement() {
        let mut graph = Graph::default();
        graph.add("urn:a> b", "dcat:Dataset", [("dct:title", Object::In("da", "\"Å\" .\n\\".into()))]);
        assert!(
            graph.turtle().ends_with("<urn:a%3E%20b> a dcat:Dataset ;\n    dct:title \"\\\"Å\\\" .\\n\\\\\"@da .\n")
        );
    }
}
