//! Step 3: text, photos and an e-mail address. A form that is refused comes back with what was typed.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use maud::html;

use super::catalog::Catalog;
use super::intake::{DESCRIPTION_CHARACTERS_MAX, PHOTOS_MAX, Submission, bytes_max, input_name};
use super::{danger, followers, photos, place, secret};
use crate::form::Fields;
use crate::{Answer, Form, Visit, icon, text};

pub(super) async fn page(visit: Visit, Path(category): Path<String>) -> Answer {
    render(&visit, &category, &Fields::default(), None).await
}

pub(super) async fn submit(visit: Visit, Path(category): Path<String>, form: Form) -> Answer {
    // The same form sent again has the same key. A changed one is another report.
    let key = secret::digest([&token(&form), &category, visit.query.text("at"), &form.digest()]);
    let submission = Submission {
        key: &key,
        has_own_link: true,
        is_trusted: false,
        category: &category,
        place: place::given(&visit)?,
        address: form.text("address"),
        description: form.text("description"),
        email: form.text("email"),
        further: &form,
        photos: &form.files,
        photo_urls: Vec::new(),
    };
    let problem = match submission.store(&visit).await {
        Ok(id) => {
            let mail = if submission.email.is_empty() { "" } else { "&mail=asked" };
            return Ok(Redirect::to(&format!("/reports/{id}?key={key}{mail}")).into_response());
        }
        Err(problem) => problem,
    };
    let mut error = problem.text(visit.language);
    if !form.files.is_empty() {
        error = text!(visit, "portal-report-photos-again", problem = error);
    }
    Ok((problem.status(), render(&visit, &category, &form, Some(&error)).await?).into_response())
}

pub(crate) fn token(typed: &Fields) -> String {
    typed.get("token").filter(|token| secret::is_well_formed(token)).map_or_else(secret::random, str::to_owned)
}

pub(super) fn label(visit: &Visit, title: String, is_required: bool) -> String {
    if is_required { title } else { text!(visit, "portal-optional", label = title) }
}

async fn render(visit: &Visit, category: &str, typed: &Fields, error: Option<&str>) -> Answer {
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    catalog.check_offered(category)?;
    let place = place::given(visit)?;
    let streets = visit.streets().await;
    let street = place.and_then(|place| streets.name_near(place)).unwrap_or_default();
    let danger_words = &visit.portal.danger_words;
    let description = typed.text("description");
    Ok(super::step(visit, 3, &[catalog.title(category), street]).asset("report-details.js").render(html! {
        form.details method="post" enctype="multipart/form-data" {
            input type="hidden" name="token" value=(token(typed));
            section {
                p.notice.alarm id="danger" role="alert" data-words=(danger_words.0) hidden[!danger_words.are_in(description)] {
                    (danger::advice(visit))
                }
                @if let Some(error) = error { p.notice.alarm role="alert" { (icon("triangle-alert")) (error) } }
                label {
                    (label(visit, text!(visit, "portal-report-description"), false))
                    textarea name="description" rows="4" maxlength=(DESCRIPTION_CHARACTERS_MAX) { (description) }
                }
                label {
                    (label(visit, text!(visit, "portal-report-address"), place.is_none()))
                    input name="address" value=(typed.text("address")) maxlength="200" autocomplete="off" required[place.is_none()];
                }
                @for (field, title) in catalog.fields() {
                    @let name = input_name(field);
                    label {
                        (label(visit, title.to_owned(), false))
                        input name=(name) value=(typed.text(&name)) maxlength=(bytes_max(field)) autocomplete="off";
                    }
                }
                @if visit.portal.photos.is_some() {
                    label {
                        (label(visit, text!(visit, "portal-report-photos", most = PHOTOS_MAX), false))
                        input type="file" name="photo" accept="image/jpeg,image/png" multiple data-side=(photos::SIDE_MAX);
                    }
                }
                p.quiet { (text!(visit, "portal-report-privacy")) }
                @if visit.portal.mail.is_some() { (followers::field(visit, typed.text("email"), false)) }
            }
            div.actions { button.primary { (icon("send")) (text!(visit, "portal-report-send")) } }
        }
    }))
}
