//! Published twins as NGSI-LD entities (ETSI GS CIM 009), for reading only.
//!
//! It sees only what `data` publishes. `entity` converts a twin, `request` reads the parameters, and `condition` and `area` select.

mod area;
mod condition;
mod entity;
mod error;
mod request;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::{any, get};
use http::header::{ACCESS_CONTROL_EXPOSE_HEADERS, LINK, VARY};
use http::{HeaderMap, HeaderValue};
use kvarter_api::v1::Twin;
use kvarter_kit::data_model::term;
use kvarter_kit::ngsi_ld::{CORE_CONTEXT, Model};
use serde_json::{Value as Json, json};

use crate::data::{self, DataSet};
use crate::{Module, Visit};
use entity::Entity;
use error::Error;
pub(crate) use error::problem;
use request::{Query, Request};

pub(crate) const MODULE: Module = Module { routes, entry: None, assets: &[] };
pub(crate) const PREFIX: &str = "/ngsi-ld/v1";

const JSON_LD: &str = "application/ld+json";

fn routes() -> Router {
    let unsupported = async || Error::Unsupported("the portal offers only GET of /entities and /types".into());
    let routes = Router::new()
        .route("/entities", get(query).options(data::preflight))
        .route("/entities/", get(query).options(data::preflight))
        .route("/entities/{id}", get(retrieve).options(data::preflight))
        .route("/types", get(types).options(data::preflight))
        .route("/types/{type}", get(one_type).options(data::preflight))
        .route("/{*other}", any(unsupported))
        .method_not_allowed_fallback(unsupported);
    Router::new().nest(PREFIX, routes)
}

/// The twins of one data set.
struct Published {
    model: Model,
    twins: Arc<Vec<Twin>>,
}

/// The sets about things whose type is wanted.
async fn published(visit: &Visit, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<Published>, Error> {
    let kinds = visit.city().kinds().await?.value;
    let sets = visit.city().all::<DataSet>().await?.value;
    let mut published = Vec::new();
    for set in sets.iter().filter(|set| !set.is_counts) {
        if let Some(model) = kinds.named(&set.kind).map(Model::of).filter(|model| is_wanted(&model.name)) {
            published.push(Published { model, twins: data::twins(visit, set).await?.value });
        }
    }
    Ok(published)
}

/// In the order of their names. A twin in several sets is one entity with the attributes of all.
fn entities(published: &[Published]) -> impl Iterator<Item = Entity<'_>> {
    let mut entities = BTreeMap::new();
    for Published { model, twins } in published {
        for twin in twins.iter() {
            let Some(device) = &twin.device else { continue };
            entities.entry(&device.name).or_insert(Entity { model, device, twins: Vec::new() }).twins.push(twin);
        }
    }
    entities.into_values()
}

async fn retrieve(visit: Visit, headers: HeaderMap, Path(id): Path<String>) -> Result<Response, Error> {
    let request = Request::new(&visit.query, &headers, &Request::PARAMETERS)?;
    if !id.contains(':') {
        return Err(Error::Invalid(format!("the id `{id}` is not a URI")));
    }
    let published = published(&visit, |name| id.split(':').nth(2) == Some(name)).await?;
    let _turn = visit.portal.limits.querying.lock().await;
    let entity = entities(&published).find(|entity| entity.id() == id);
    let entity = entity.ok_or_else(|| Error::NotFound(format!("no entity `{id}` is published")))?;
    Ok(respond(&request, &entity.model.context, &entity.json(&request)))
}

async fn query(visit: Visit, headers: HeaderMap) -> Result<Response, Error> {
    let request = Request::new(&visit.query, &headers, &[&Request::PARAMETERS[..], &Query::PARAMETERS].concat())?;
    let query = Query::new(&visit.query)?;
    let published = published(&visit, |name| query.types.is_empty() || query.types.contains(&name)).await?;
    let _turn = visit.portal.limits.querying.lock().await;
    let found: Vec<_> = entities(&published).filter(|entity| request.wants(entity) && query.selects(entity)).collect();
    let page = found.iter().skip(query.offset).take(query.limit).map(|entity| entity.json(&request)).collect();
    let mut response = respond(&request, common_context(&published), &page);
    if query.counts {
        response.headers_mut().insert("ngsild-results-count", found.len().into());
    }
    for (relation, offset) in query.neighbours(found.len()) {
        let parameters = visit.query.with(&[("offset", &offset.to_string())]);
        link(&mut response, &visit.portal.url(&format!("{PREFIX}/entities{parameters}")), relation, request.media_type);
    }
    Ok(response)
}

async fn types(visit: Visit, headers: HeaderMap) -> Result<Response, Error> {
    let request = Request::new(&visit.query, &headers, &[])?;
    let kinds = visit.city().kinds().await?.value;
    let sets = visit.city().all::<DataSet>().await?.value;
    let kinds = sets.iter().filter(|set| !set.is_counts).filter_map(|set| kinds.named(&set.kind));
    let names: BTreeSet<_> = kinds.map(|kind| Model::of(kind).name).collect();
    let list = json!({ "id": "urn:ngsi-ld:EntityTypeList:published", "type": "EntityTypeList", "typeList": names });
    Ok(respond(&request, CORE_CONTEXT, &request.in_context(list, CORE_CONTEXT)))
}

async fn one_type(visit: Visit, headers: HeaderMap, Path(name): Path<String>) -> Result<Response, Error> {
    let request = Request::new(&visit.query, &headers, &[])?;
    let published = published(&visit, |known| known == term(&name)).await?;
    let model = &published.first().ok_or_else(|| Error::NotFound(format!("no type `{name}` is published")))?.model;
    let _turn = visit.portal.limits.querying.lock().await;
    let all: Vec<_> = entities(&published).collect();
    let mut names: BTreeSet<_> = published.iter().flat_map(|set| set.model.attribute_names()).collect();
    names.retain(|name| all.iter().any(|entity| entity.value(name).is_some()));
    let details = names.iter().map(|name| json!({ "id": name, "type": "Attribute", "attributeName": name }));
    let information = json!({
        "id": model.iri,
        "type": "EntityTypeInfo",
        "typeName": model.name,
        "entityCount": all.len(),
        "attributeDetails": details.collect::<Json>(),
    });
    Ok(respond(&request, &model.context, &request.in_context(information, &model.context)))
}

/// A header can name only one context.
fn common_context(published: &[Published]) -> &str {
    let contexts = published.iter().map(|set| set.model.context.as_str());
    contexts.reduce(|one, other| if one == other { one } else { CORE_CONTEXT }).unwrap_or(CORE_CONTEXT)
}

fn respond(request: &Request<'_>, context: &str, body: &Json) -> Response {
    let mut response = data::public(request.headers, request.media_type, body.to_string().into());
    if request.media_type != JSON_LD {
        link(&mut response, context, "http://www.w3.org/ns/json-ld#context", JSON_LD);
    }
    let headers = response.headers_mut();
    headers.append(VARY, HeaderValue::from_static("Accept, Link, NGSILD-Tenant"));
    headers.append(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("Link, NGSILD-Results-Count"));
    response
}

fn link(response: &mut Response, url: &str, relation: &str, media_type: &str) {
    let link = format!(r#"<{url}>; rel="{relation}"; type="{media_type}""#);
    if let Ok(value) = HeaderValue::from_bytes(link.as_bytes()) {
        response.headers_mut().append(LINK, value);
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Attribute, Device, Doubt, Kind, Point, ReportedAttribute};

    use super::*;

    #[test]
    fn a_bus_with_a_stale_position_is_not_at_its_registered_place() {
        let has_location = |reported| {
            let device = Some(Device { location: Some(Point::default()), ..Device::default() });
            let twins = Arc::new(vec![Twin { device, reported, ..Twin::default() }]);
            let published = [Published { model: Model::of(&Kind::default()), twins }];
            entities(&published).all(|entity| entity.value("location").is_some())
        };
        assert!(has_location(Vec::new()));
        assert!(!has_location(vec![ReportedAttribute { attribute: "location".into(), ..Default::default() }]));
    }

    #[test]
    fn the_quality_and_the_doubt_of_a_result_can_be_asked_for_like_any_attribute() {
        let attribute = Attribute { name: "minutesLeft".to_owned(), derived: true, ..Attribute::default() };
        let reported = ReportedAttribute {
            attribute: attribute.name.clone(),
            doubt: Doubt::InputStale.into(),
            ..ReportedAttribute::default()
        };
        let twin = Twin { device: Some(Device::default()), reported: vec![reported], ..Twin::default() };
        let model = Model::of(&Kind { attributes: vec![attribute], ..Kind::default() });
        let published = [Published { model, twins: Arc::new(vec![twin]) }];
        let entity = entities(&published).next().unwrap();
        let members = entity.model.attribute_names().filter_map(|name| Some((name, entity.value(name)?)));
        let expected = [("minutesLeft_quality", json!("uncertain")), ("minutesLeft_doubt", json!("input_stale"))];
        assert_eq!(Vec::from_iter(members), expected);
    }
}
