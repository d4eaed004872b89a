//! KindService: the catalog of device kinds.

use kvarter_actors::message::Failure;
use kvarter_api::v1::kind_service_server::KindService;
use kvarter_api::v1::{
    DeleteKindRequest, DeleteKindResponse, GetKindRequest, Kind, ListKindsRequest, ListKindsResponse, PutKindRequest,
    RecogniseTextsRequest, RecogniseTextsResponse, RecognisedText,
};
use kvarter_languages::Languages;
use kvarter_records::catalog;
use kvarter_records::sentences::Grammar;
use kvarter_records::translation::{self, untranslated};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::kind;
use crate::api::status;

/// Maximum number of texts, and their total size, in one call of `RecogniseTexts`.
const TEXTS_MAX: usize = 100;
const TEXTS_BYTES_MAX: usize = 64 << 10;

pub(crate) struct Kinds;

#[tonic::async_trait]
impl KindService for Kinds {
    async fn get_kind(&self, request: Request<GetKindRequest>) -> Result<Response<Kind>, Status> {
        let (caller, GetKindRequest { name }) = Caller::of(request)?;
        let catalog = caller.catalog();
        let found = catalog.current(&name).ok_or_else(|| status::of_failure(&Failure::kind_not_found(&name)))?;
        Ok(Response::new(shown(found, caller.languages())))
    }

    async fn list_kinds(&self, request: Request<ListKindsRequest>) -> Result<Response<ListKindsResponse>, Status> {
        let (caller, ListKindsRequest { as_stored }) = Caller::of(request)?;
        let catalog = caller.catalog();
        let current = catalog.kinds().filter(|kind| !kind.is_retired);
        let stored =
            |found: &kvarter_actors::Kind| kind::to_public(catalog.stored_kind(&found.name).map_or(found, |it| it));
        let kinds = current.map(|found| if as_stored { stored(found) } else { shown(found, caller.languages()) });
        Ok(Response::new(ListKindsResponse { kinds: kinds.collect() }))
    }

    async fn recognise_texts(
        &self,
        request: Request<RecogniseTextsRequest>,
    ) -> Result<Response<RecogniseTextsResponse>, Status> {
        let (caller, RecogniseTextsRequest { texts }) = Caller::of(request)?;
        status::check_count("texts", texts.len(), TEXTS_MAX, "texts")?;
        status::check_count("texts", texts.iter().map(String::len).sum(), TEXTS_BYTES_MAX, "bytes")?;
        let stored = caller.catalog();
        let recognise = move || {
            let kinds = catalog::Kinds::new(stored.kinds().filter(|it| !it.is_retired).map(|it| kind::to_public(it)));
            let grammar = Grammar::new(&kinds);
            texts.iter().map(|text| RecognisedText { parts: grammar.recognise(text) }).collect()
        };
        let texts = tokio::task::spawn_blocking(recognise).await;
        let texts = texts.map_err(|error| status::broken_contract(format!("the texts were not read: {error}")))?;
        Ok(Response::new(RecogniseTextsResponse { texts }))
    }

    async fn put_kind(&self, request: Request<PutKindRequest>) -> Result<Response<Kind>, Status> {
        let (caller, request) = Caller::of(request)?;
        let asked = request.kind.ok_or_else(|| status::invalid("kind", "absent"))?;
        let asked = kind::from_public(&asked).map_err(status::of_invalid)?.without_formulas();
        let before = caller.catalog().stored_kind(&asked.name).cloned();
        let stored = caller.put_kind(untranslated(asked, before.as_deref(), caller.languages())).await?;
        Ok(Response::new(shown(&stored, caller.languages())))
    }

    async fn delete_kind(&self, request: Request<DeleteKindRequest>) -> Result<Response<DeleteKindResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        caller.delete_kind(&request.name).await?;
        Ok(Response::new(DeleteKindResponse {}))
    }
}

/// Converts a kind to its public form, with translations. Attributes that only one component of Kvarter may write are
/// marked as not writable, so that clients offer no form for them.
fn shown(stored: &kvarter_actors::Kind, languages: Languages) -> Kind {
    let mut shown = translation::shown(stored, languages);
    for attribute in &mut shown.attributes {
        attribute.writable &= stored.attribute_named(&attribute.name).and_then(|it| stored.owner_of(it)).is_none();
    }
    shown
}
