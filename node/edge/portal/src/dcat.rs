//! The catalog of the published data sets for harvesters: DCAT-AP 3, with what DCAT-AP-DK asks for.
//!
//! Validators look nothing up, so the catalog also has the class of each term that it takes from a code list.

mod graph;

use axum::Router;
use axum::routing::get;
use http::HeaderMap;
use jiff::SignedDuration;
use kvarter_conventions::time::DAY_MINUTES;
use url::form_urlencoded::byte_serialize;

use crate::data::{DataSet, Format, Part, public};
use crate::{Answer, Language, Module, Portal, Problem, Visit, text};
use graph::Object::{In, Iri, Text, Time};
use graph::{Graph, Object};

pub(crate) const MODULE: Module = Module { routes, entry: None, assets: &[] };

/// The code lists of the EU.
const AUTHORITY: &str = "http://publications.europa.eu/resource/authority";

/// The tags of European languages, each with its code in the EU's list.
const LANGUAGES: &str = "bg:BUL ca:CAT cs:CES cy:CYM da:DAN de:DEU el:ELL en:ENG es:SPA et:EST eu:EUS fi:FIN fo:FAO \
    fr:FRA ga:GLE gl:GLG hr:HRV hu:HUN is:ISL it:ITA kl:KAL lb:LTZ lt:LIT lv:LAV mk:MKD mt:MLT nb:NOB nl:NLD nn:NNO \
    no:NOR pl:POL pt:POR ro:RON sk:SLK sl:SLV sq:SQI sr:SRP sv:SWE tr:TUR uk:UKR";

/// Codes of frequencies, each with its longest interval in minutes.
const FREQUENCIES: [(&str, i64); 7] = [
    ("UPDATE_CONT", 59),
    ("HOURLY", 60),
    ("DAILY", DAY_MINUTES),
    ("WEEKLY", 7 * DAY_MINUTES),
    ("MONTHLY", 31 * DAY_MINUTES),
    ("QUARTERLY", 92 * DAY_MINUTES),
    ("ANNUAL", 366 * DAY_MINUTES),
];

const THEMES: [(&str, &str); 13] = [
    ("AGRI", "Agriculture, fisheries, forestry and food"),
    ("ECON", "Economy and finance"),
    ("EDUC", "Education, culture and sport"),
    ("ENER", "Energy"),
    ("ENVI", "Environment"),
    ("GOVE", "Government and public sector"),
    ("HEAL", "Health"),
    ("INTR", "International issues"),
    ("JUST", "Justice, legal system and public safety"),
    ("REGI", "Regions and cities"),
    ("SOCI", "Population and society"),
    ("TECH", "Science and technology"),
    ("TRAN", "Transport"),
];

fn routes() -> Router {
    Router::new().route("/data/catalog.ttl", get(turtle)).route("/data/catalog.jsonld", get(json_ld))
}

async fn turtle(visit: Visit, headers: HeaderMap) -> Answer {
    Ok(public(&headers, "text/turtle; charset=utf-8", catalog(&visit).await?.turtle().into()))
}

async fn json_ld(visit: Visit, headers: HeaderMap) -> Answer {
    Ok(public(&headers, "application/ld+json", catalog(&visit).await?.json_ld().into()))
}

/// An empty catalog is served too, so that harvesters learn that the last set is withdrawn.
async fn catalog(visit: &Visit) -> Result<Graph, Problem> {
    let sets = visit.city().all::<DataSet>().await?.value;
    let kinds = visit.city().kinds().await?.value;
    let mut catalog = Catalog { portal: &visit.portal, graph: Graph::default() };
    let oldest = sets.iter().min_by_key(|set| (set.issued, &set.id));
    let owner = oldest.map_or_else(|| visit.portal.url(""), |set| set.publisher.clone());
    let themes = [("dct:title", In("en", "Data theme".into()))];
    let mut properties = vec![
        ("dct:publisher", catalog.publisher(&owner)),
        ("foaf:homepage", catalog.page("/data")),
        ("dcat:themeTaxonomy", catalog.graph.add(&format!("{AUTHORITY}/data-theme"), "skos:ConceptScheme", themes)),
    ];
    for code in ["en", visit.portal.languages.local_tag()].into_iter().filter_map(language_code) {
        properties.push(("dct:language", catalog.code(&format!("language/{code}"), "dct:LinguisticSystem")));
    }
    for language in catalog.languages() {
        properties.push(("dct:title", In(language.code(), text!(language, "portal-catalog-title", owner = &owner))));
        properties.push(("dct:description", In(language.code(), text!(language, "portal-catalog-description"))));
    }
    properties.extend(oldest.map(|set| ("dct:issued", Time(set.issued))));
    for set in sets.iter() {
        let keyword = |code| Some(In(code, kinds.named(&set.kind)?.title.get(code)?.clone()));
        let keywords = catalog.languages().into_iter().map(Language::code).filter_map(keyword);
        let keywords: Vec<_> = keywords.collect();
        let downloads = visit.city().downloads(set).await?;
        properties.push(("dcat:dataset", catalog.data_set(set, keywords, &downloads)));
    }
    catalog.graph.add(&visit.portal.url("/data#catalog"), "dcat:Catalog", properties);
    Ok(catalog.graph)
}

struct Catalog<'a> {
    portal: &'a Portal,
    graph: Graph,
}

impl Catalog<'_> {
    /// Those in which the catalog is translated. Others would label English texts as their own.
    fn languages(&self) -> Vec<Language> {
        self.portal.languages.iter().filter(|language| language.ids().contains("portal-catalog-title")).collect()
    }

    fn data_set(&mut self, set: &DataSet, keywords: Vec<Object>, downloads: &[(Part, Format)]) -> Object {
        let url = self.portal.url(&set.path());
        let contact =
            [("vcard:fn", Text(set.publisher.clone())), ("vcard:hasEmail", Iri(format!("mailto:{}", set.contact)))];
        let mut properties = vec![
            ("dct:identifier", Text(url.clone())),
            ("dct:publisher", self.publisher(&set.publisher)),
            ("dcatdk:datasetResponsibleOrganisation", self.publisher(&set.publisher)),
            ("dcat:contactPoint", self.graph.add(&format!("{url}#contact"), "vcard:Kind", contact)),
            ("dcat:landingPage", self.page(&set.path())),
            ("dct:accessRights", self.code("access-right/PUBLIC", "dct:RightsStatement")),
            ("dct:accrualPeriodicity", self.code(&format!("frequency/{}", frequency(set.interval)), "dct:Frequency")),
            ("dct:issued", Time(set.issued)),
        ];
        properties.extend(texts(set, self.portal.languages.local_tag()));
        properties.extend(set.updated.map(|updated| ("dct:modified", Time(updated.max(set.issued)))));
        properties.extend(keywords.into_iter().map(|keyword| ("dcat:keyword", keyword)));
        properties.extend(self.theme(&set.theme).map(|theme| ("dcat:theme", theme)));
        for (part, format) in downloads.iter().filter(|(_, format)| Format::DATA.contains(format)) {
            properties.push(("dcat:distribution", self.distribution(set, *part, *format)));
        }
        self.graph.add(&format!("{url}#dataset"), "dcat:Dataset", properties)
    }

    fn distribution(&mut self, set: &DataSet, part: Part, format: Format) -> Object {
        let url = self.portal.url(&set.file_path(part, format));
        let media_type = format.media_type().split(';').next().unwrap_or_default();
        let media_type = format!("https://www.iana.org/assignments/media-types/{media_type}");
        let mut properties = vec![
            ("dcat:accessURL", Iri(url.clone())),
            ("dcat:downloadURL", Iri(url.clone())),
            ("dct:format", self.code(&format!("file-type/{}", format.title().to_uppercase()), "dct:MediaTypeOrExtent")),
            ("dcat:mediaType", self.graph.add(&media_type, "dct:MediaType", [])),
            ("dct:license", self.graph.add(&set.licence, "dct:LicenseDocument", [])),
        ];
        for language in self.languages() {
            let title = set.title_in(language);
            let name = format!("{} ({})", part.title(language), format.title());
            properties.push(("dct:description", In(language.code(), format!("{title}: {name}"))));
            properties.push(("dct:title", In(language.code(), name)));
        }
        if matches!(format, Format::Csv) {
            let schema = self.portal.url(&set.file_path(part, Format::Schema));
            properties.push(("dct:conformsTo", self.graph.add(&schema, "dct:Standard", [])));
        }
        self.graph.add(&format!("{url}#distribution"), "dcat:Distribution", properties)
    }

    fn publisher(&mut self, name: &str) -> Object {
        let id: String = byte_serialize(name.as_bytes()).collect();
        let url = self.portal.url(&format!("/data#publisher-{id}"));
        self.graph.add(&url, "org:Organization", []);
        self.graph.add(&url, "foaf:Agent", [("foaf:name", Text(name.into()))])
    }

    fn theme(&mut self, code: &str) -> Option<Object> {
        let (_, label) = THEMES.into_iter().find(|(known, _)| *known == code)?;
        let label = [("skos:prefLabel", In("en", label.into()))];
        Some(self.graph.add(&format!("{AUTHORITY}/data-theme/{code}"), "skos:Concept", label))
    }

    fn page(&mut self, path: &str) -> Object {
        self.graph.add(&self.portal.url(path), "foaf:Document", [])
    }

    fn code(&mut self, code: &str, class: &'static str) -> Object {
        self.graph.add(&format!("{AUTHORITY}/{code}"), class, [])
    }
}

fn texts(set: &DataSet, local_tag: &'static str) -> [(&'static str, Object); 4] {
    [
        ("dct:title", In("en", set.title.clone())),
        ("dct:title", In(local_tag, set.title_da.clone())),
        ("dct:description", In("en", set.description.clone())),
        ("dct:description", In(local_tag, set.description_da.clone())),
    ]
}

/// `None`: the catalog leaves out the optional `dct:language`. Its texts have their tags in any case.
fn language_code(tag: &str) -> Option<&'static str> {
    let language = tag.split('-').next()?;
    LANGUAGES.split(' ').find_map(|entry| entry.strip_prefix(language)?.strip_prefix(':'))
}

/// An interval between two codes gets the slower one, which it keeps.
fn frequency(interval: SignedDuration) -> &'static str {
    FREQUENCIES.into_iter().find(|(_, minutes)| interval.as_mins() <= *minutes).map_or("IRREG", |(code, _)| code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_german_towns_data_set_is_labelled_german() {
        let set = DataSet { title: "Bins".into(), title_da: "Tonnen".into(), ..DataSet::default() };
        let mut graph = Graph::default();
        graph.add("urn:bins", "dcat:Dataset", texts(&set, "de"));
        assert!(graph.turtle().ends_with("dct:title \"Tonnen\"@de, \"Bins\"@en .\n"));
        assert_eq!(["de-AT", "da", "tlh"].map(language_code), [Some("DEU"), Some("DAN"), None]);
    }
}
