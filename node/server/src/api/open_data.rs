//! OpenDataService: serves published data. The definition of an open data set itself grants the right to read what it
//! publishes, so the portal (the citizens' website) needs no role for those twins.
//!
//! Responses are built by copying the published parts, not by removing the others, so that a new field of twins stays
//! private.

use kvarter_access::Scope;
use kvarter_actors::completeness_of;
use kvarter_api::PUBLISHED_POINTS_MAX;
use kvarter_api::v1::open_data_service_server::OpenDataService;
use kvarter_api::v1::{
    BatchGetPublishedHistoryRequest, BatchGetPublishedHistoryResponse, BatchGetTwinsRequest, Device, Doubt,
    GetPublishedHistoryRequest, GetTwinHistoryRequest, GetTwinRequest, HistoryPoint, ListPublishedTwinsRequest,
    ListTwinsRequest, ListTwinsResponse, PublishedHistory, Quality, ReportedAttribute, Twin, TwinHistory, Value,
};
use kvarter_conventions::{InDistrict as _, NOT_PERSONAL_LABEL};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::{name, status, twins};

const PAGE_TWINS: u32 = 500;

pub(crate) struct OpenData;

#[tonic::async_trait]
impl OpenDataService for OpenData {
    async fn list_published_twins(
        &self,
        request: Request<ListPublishedTwinsRequest>,
    ) -> Result<Response<ListTwinsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let publication = Publication::read(&caller, request.data_set).await?;
        let list = ListTwinsRequest {
            parent: "districts/-".to_owned(),
            kind: publication.kind.clone(),
            page_size: PAGE_TWINS,
            page_token: request.page_token,
            ..ListTwinsRequest::default()
        };
        let mut page = twins::list::without_drills(&publication.reader, list).await?;
        page.twins = page.twins.into_iter().map(|twin| publication.open_part(twin)).collect();
        Ok(Response::new(page))
    }

    async fn get_published_history(
        &self,
        request: Request<GetPublishedHistoryRequest>,
    ) -> Result<Response<TwinHistory>, Status> {
        let (caller, GetPublishedHistoryRequest { data_set, name, attribute, border_times }) = Caller::of(request)?;
        let publication = Publication::read(&caller, data_set).await?;
        publication.check(std::slice::from_ref(&name), std::slice::from_ref(&attribute), border_times.len())?;
        let query = GetTwinHistoryRequest { name, attribute, border_times, ..GetTwinHistoryRequest::default() };
        Ok(Response::new(open_history(twins::history::of_twin(&publication.reader, query).await?)))
    }

    async fn batch_get_published_history(
        &self,
        request: Request<BatchGetPublishedHistoryRequest>,
    ) -> Result<Response<BatchGetPublishedHistoryResponse>, Status> {
        let (caller, BatchGetPublishedHistoryRequest { data_set, names, attributes, border_times }) =
            Caller::of(request)?;
        let publication = Publication::read(&caller, data_set).await?;
        publication.check(&names, &attributes, border_times.len())?;
        let twins =
            twins::batch::get(&publication.reader, BatchGetTwinsRequest { names, ..Default::default() }).await?.twins;
        let series: Vec<_> =
            twins.iter().flat_map(|twin| attributes.iter().map(move |it| (twin, it.as_str()))).collect();
        let query = GetTwinHistoryRequest { border_times, ..GetTwinHistoryRequest::default() };
        let mut histories = twins::history::of_twins(&publication.reader, &series, query).await?.into_iter();
        let published = |device: &Device| PublishedHistory {
            name: device.name.clone(),
            attributes: histories.by_ref().take(attributes.len()).map(open_history).collect(),
        };
        let twins = twins.iter().filter_map(|twin| twin.device.as_ref()).map(published).collect();
        Ok(Response::new(BatchGetPublishedHistoryResponse { twins }))
    }
}

fn open_history(history: TwinHistory) -> TwinHistory {
    let observed = history.points.into_iter().filter(|point| point.count > 0 && !point.uncertain);
    let points = observed.map(|point| HistoryPoint { time: point.time, value: point.value, ..Default::default() });
    TwinHistory { points: points.collect(), warnings: history.warnings, ..Default::default() }
}

/// The kind and attributes that a data set publishes, limited to those that the kind still allows to be public.
struct Publication {
    kind: String,
    attributes: Vec<String>,
    with_titles: bool,
    reader: Caller,
}

impl Publication {
    async fn read(caller: &Caller, name: String) -> Result<Self, Status> {
        name::parse_device(&name, "data_set")?;
        let record = twins::get(caller, GetTwinRequest { name, consistency: None }).await?.twin.unwrap_or_default();
        let text = |attribute| record.value(attribute).and_then(Value::text).unwrap_or_default();
        let is_data_set = record.device.as_ref().is_some_and(|device| device.kind == "data_set");
        let has_values = is_data_set && text("status") == "published" && text("content") == "values";
        let catalog = caller.catalog();
        let mut labels = record.device.as_ref().map(|device| device.labels.clone()).unwrap_or_default();
        labels.retain(|key, _| key == NOT_PERSONAL_LABEL);
        let kind = match catalog.kind(text("publishedKind")).map(|kind| kind.as_published(&labels)) {
            Some(kind) if has_values && kind.is_about_things() => kind,
            _ => return Err(status::not_found("this is no data set that publishes values")),
        };
        let attributes = text("publishedAttributes").split(',').filter(|name| kind.check_open(name).is_ok());
        let mut scope = Scope { kinds: vec![kind.name.clone()], labels, ..Scope::default() };
        if !text("publishedDistrict").is_empty() {
            scope.districts.push(text("publishedDistrict").to_owned());
        }
        let attributes = attributes.map(str::to_owned).collect();
        // The data sets of earlier releases lack the value, and stay as they are.
        let with_titles = record.value("withTitles") != Some(&Value::from(false));
        Ok(Self { kind: kind.name.clone(), attributes, with_titles, reader: caller.as_reader_of(scope) })
    }

    fn check(&self, names: &[String], attributes: &[String], border_count: usize) -> Result<(), Status> {
        if let Some(closed) = attributes.iter().find(|attribute| !self.attributes.contains(attribute)) {
            return Err(status::not_found(format!("`{closed}` is not published")));
        }
        if !names.iter().all(|name| name.counts_for_town()) {
            return Err(status::not_found("devices of drill districts are not published"));
        }
        if border_count == 0 {
            return Err(status::invalid("border_times", "absent"));
        }
        if names.len() * attributes.len() * border_count > PUBLISHED_POINTS_MAX {
            return Err(status::limit(format!("names × attributes × border times are above {PUBLISHED_POINTS_MAX}")));
        }
        Ok(())
    }

    fn open_part(&self, mut twin: Twin) -> Twin {
        mark_indicators_without_data(&mut twin.reported);
        let Device { name, kind, location, title, mut properties, .. } = twin.device.unwrap_or_default();
        properties.retain(|attribute, _| self.attributes.contains(attribute));
        let published = twin.reported.into_iter().filter(|reported| self.attributes.contains(&reported.attribute));
        let reported = published.map(|reported| ReportedAttribute {
            value: if reported.quality() == Quality::Good { reported.value } else { None },
            attribute: reported.attribute,
            observe_time: reported.observe_time,
            quality: reported.quality,
            // The input and the sentences stay private, since they may name an attribute that is not published.
            doubt: reported.doubt,
            ..ReportedAttribute::default()
        });
        let title = if self.with_titles { title } else { None };
        let device = Device { name, kind, location, title, properties, ..Device::default() };
        Twin { device: Some(device), reported: reported.collect(), ..Twin::default() }
    }
}

/// Marks each indicator (a computed statistic) as uncertain if its completeness attribute is 0. Indicators that
/// earlier releases stored lack that quality.
fn mark_indicators_without_data(reported: &mut [ReportedAttribute]) {
    let zeros = reported.iter().filter(|one| one.value.as_ref().and_then(Value::number) == Some(0.0));
    let zeros: Vec<_> = zeros.map(|one| one.attribute.clone()).collect();
    for indicator in reported.iter_mut().filter(|one| zeros.contains(&completeness_of(&one.attribute))) {
        if indicator.quality() == Quality::Good {
            indicator.set_quality(Quality::Uncertain);
            indicator.set_doubt(Doubt::NoData);
        }
    }
}
