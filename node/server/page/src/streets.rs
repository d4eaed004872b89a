//! The GeoJSON file that `page.map` names. It is checked whenever it is read, so that a wrong one gets a message instead
//! of an empty map. `web/streets.js` reads it.

use std::path::{Path, PathBuf};

use axum::response::Response;
use http::StatusCode;
use kvarter_conventions::text::decode_file;
use serde::Deserialize;
use serde_json::Value;

use crate::{files, text};

#[derive(Debug, thiserror::Error)]
enum StreetsError {
    #[error("cannot be read: {0}")]
    NotReadable(#[from] std::io::Error),
    #[error("is not a GeoJSON FeatureCollection that the map can show: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("has no lines and no polygons")]
    NothingToDraw,
}

#[derive(Deserialize)]
struct FeatureCollection {
    features: Vec<Feature>,
}

#[derive(Deserialize)]
struct Feature {
    geometry: Option<CheckedGeometry>,
}

#[derive(Deserialize)]
struct Geometry {
    r#type: String,
    #[serde(default)]
    coordinates: Value,
}

/// Keeps no coordinates, so that checking a file needs little more memory than its size.
#[derive(Deserialize)]
#[serde(try_from = "Geometry")]
struct CheckedGeometry {
    is_drawn: bool,
}

impl TryFrom<Geometry> for CheckedGeometry {
    type Error = String;

    fn try_from(geometry: Geometry) -> Result<Self, String> {
        let depth = match &*geometry.r#type {
            "LineString" => 1,
            "MultiLineString" | "Polygon" => 2,
            "MultiPolygon" => 3,
            _ => return Ok(Self { is_drawn: false }),
        };
        check_positions(&geometry.coordinates, depth).map(|()| Self { is_drawn: true })
    }
}

/// Checks positions within `depth` levels of lists.
fn check_positions(coordinates: &Value, depth: u8) -> Result<(), String> {
    let misfit = || "the coordinates do not fit the type of their geometry".to_owned();
    if depth > 0 {
        return coordinates.as_array().ok_or_else(misfit)?.iter().try_for_each(|it| check_positions(it, depth - 1));
    }
    let longitude = coordinates[0].as_f64().ok_or_else(misfit)?;
    let latitude = coordinates[1].as_f64().ok_or_else(misfit)?;
    if longitude.abs() > 180.0 || latitude.abs() > 90.0 {
        return Err(format!(
            "convert it to degrees (`ogr2ogr -t_srs EPSG:4326`), since {coordinates} is not a longitude and a latitude"
        ));
    }
    Ok(())
}

fn read(file: &Path) -> Result<Vec<u8>, StreetsError> {
    let content = std::fs::read(file).and_then(decode_file)?;
    let FeatureCollection { features } = serde_json::from_str(&content)?;
    if !features.iter().filter_map(|feature| feature.geometry.as_ref()).any(|geometry| geometry.is_drawn) {
        return Err(StreetsError::NothingToDraw);
    }
    Ok(content.into_bytes())
}

/// The content of `file`, or what is wrong with it, which is also logged.
pub(crate) async fn answer(file: PathBuf) -> Response {
    let answer = move || match read(&file) {
        Ok(content) => files::answer("streets.geojson", content.into()),
        Err(error) => {
            let problem = format!("`page.map`: {} {error}", file.display());
            tracing::error!(problem, "the map shows no streets");
            text(StatusCode::INTERNAL_SERVER_ERROR, problem)
        }
    };
    let answered = tokio::task::spawn_blocking(answer).await;
    answered.unwrap_or_else(|_cancelled| text(StatusCode::SERVICE_UNAVAILABLE, "the node stops"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn collection(kind: &str, coordinates: &str) -> String {
        let geometry = format!(r#"{{"type": "{kind}", "coordinates": {coordinates}}}"#);
        format!(r#"{{"features": [{{"geometry": null}}, {{"geometry": {geometry}}}]}}"#)
    }

    #[test]
    fn a_file_that_the_map_cannot_show_is_refused_with_the_cause() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("streets.geojson");
        assert!(matches!(read(&file), Err(StreetsError::NotReadable(_))));
        let street = collection("LineString", "[[10.2, 56.15], [10.21, 56.15, 4]]");
        let wrong = [
            (street[..40].to_owned(), "EOF"),
            ("<osm></osm>".to_owned(), "line 1 column 1"),
            (r#"{"elements": []}"#.to_owned(), "missing field `features`"),
            (collection("LineString", "[[574000, 6223000]]"), "[574000,6223000] is not a longitude and a latitude"),
            (collection("Polygon", "[[10.2, 56.15]]"), "do not fit the type"),
            (collection("Point", "[10.2, 56.15]"), "no lines and no polygons"),
        ];
        for (content, cause) in wrong {
            std::fs::write(&file, content).unwrap();
            let problem = read(&file).unwrap_err().to_string();
            assert!(problem.contains(cause), "{problem}");
        }
        for content in [format!("\u{feff}{street}"), street.clone()] {
            std::fs::write(&file, &content).unwrap();
            assert_eq!(read(&file).unwrap(), street.as_bytes());
        }
    }
}
