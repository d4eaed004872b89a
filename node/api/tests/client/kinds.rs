//! A catalog in which each kind has the attributes `level` and `note`.

use kvarter_api::v1::kind_service_server::KindService;
use kvarter_api::v1::{Attribute, DeleteKindResponse, GetKindRequest, Kind, ListKindsResponse, RecogniseTextsResponse};
use kvarter_testing::not_served;
use tonic::{Request, Response, Status};

pub(crate) struct Kinds;

#[tonic::async_trait]
impl KindService for Kinds {
    async fn get_kind(&self, request: Request<GetKindRequest>) -> Result<Response<Kind>, Status> {
        let attribute = |number, name: &str| Attribute { number, name: name.to_owned(), ..Attribute::default() };
        let attributes = vec![attribute(1, "level"), attribute(2, "note")];
        Ok(Response::new(Kind { name: request.into_inner().name, attributes, ..Kind::default() }))
    }

    not_served! {
        list_kinds(ListKindsRequest) -> ListKindsResponse;
        recognise_texts(RecogniseTextsRequest) -> RecogniseTextsResponse;
        put_kind(PutKindRequest) -> Kind;
        delete_kind(DeleteKindRequest) -> DeleteKindResponse;
    }
}
