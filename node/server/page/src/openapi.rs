//! Describes the API's unary methods in OpenAPI 3.1, from their descriptors and comments, and the CSV files. Pure.
//!
//! The schemas are those of the JSON that a token gets; see `connect/json.rs`.

use prost_reflect::{
    DescriptorPool, EnumDescriptor, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, MethodDescriptor,
};
use serde_json::{Map, Value as Json, json};

use crate::connect::json::{DURATION, TIMESTAMP, is_statistic};
use crate::connect::only_reads;

const PACKAGE: &str = "kvarter.v1.";
/// The name of the one schema that is no message.
const ERROR: &str = "CallError";

const INTRODUCTION: &str = "\
The unary methods of Kvarter's gRPC API, as JSON. Each is called by POST, with a client's token.

A response has all fields that are 0, false or empty. It lacks a field only if that has no value. Integers of 64 bits \
are strings; requests may also have them as numbers. Descriptions write the name `pageToken` as `page_token`; requests \
may have either. A request with an unknown field is refused. Later releases add fields and values of enums.

Readings and coordinates are always finite. If a computed number is not, such as a sum that overflows, JSON has no \
number for it. The response then has the string `Infinity`, `-Infinity` or `NaN` in its place, which the schemas omit.

Streams need gRPC.";

/// The parameters of the CSV files, which `node/cli/export` reads, and what they mean.
const OF_TWINS_AND_HISTORY: &[(&str, &str)] = &[
    ("district", "Only twins of this district."),
    ("kind", "Only twins of this kind. Without it, only devices."),
    ("search", "Only twins with these words in their name, title or labels."),
    ("refers-to", "Only twins that refer to this one, `DISTRICT/DEVICE`."),
    ("label", "Only twins with these labels, such as `street=Algade`."),
    ("where", "Only twins with these values, such as `fillingLevel>0.5`."),
    ("near", "Only twins in this circle, `LAT,LON,RADIUS_M`."),
    ("box", "Only twins in this rectangle, `SOUTH,WEST,NORTH,EAST`."),
];
const OF_CSV: &[(&str, &str)] = &[("decimal-comma", "Semicolons, and decimal commas.")];
const OF_TWINS: &[(&str, &str)] =
    &[("limit", "At most so many twins."), ("stale", "An answer of at most this age, such as `2s`, from any replica.")];
const OF_HISTORY: &[(&str, &str)] = &[
    ("device", "A name, `DISTRICT/DEVICE`, or the id of a device, instead of a filter."),
    ("attribute", "Default: all that the devices measure."),
    ("since", "The begin: an age such as `7d`, a day or a time. Default: `1d`."),
    ("until", "The end, in the same form. It is not included. Default: now."),
    ("by", "`raw` (the default), `hour`, `day` or `month`."),
    ("group", "One series for `all` devices, for each `district`, or for each value of a label, such as `label:use`."),
    ("time-zone", "Such as `UTC`. Default: the town's."),
    ("incomplete", "Accept a file although history has a gap."),
];
const OF_COMPARISONS: &[(&str, &str)] = &[
    ("view", "The name of a saved view, which supplies the parameters that are left out."),
    ("use", "`heat` (the default), `electricity`, `water`, or any counter as `KIND.ATTRIBUTE`."),
    ("rows", "`buildings` or `devices`."),
    ("period", "Such as `last-month` (the default), `this-year`, `2025-12` or `2025-10-01..2026-03-31`."),
    ("per", "The numeric property by which use is divided, or `none`. Default: `floorArea`, if the rows have it."),
    ("degree-days", "Corrects the year before for the weather, with this base temperature, such as `17`."),
    ("hot-water", "The percentage of the use that `degree-days` leaves as it is. Default: 0."),
    ("district", "Only rows of this district."),
    ("district-time", "Selects the rows of `district` as if no districts had been merged since this time."),
    ("label", "Only rows with these labels, such as `use=school`."),
    ("device", "Only the row with this name or id. Repeat it for more rows."),
    ("sort", "`name`, `use`, `value` (the default), `before`, `change`, `corrected-before` or `corrected-change`."),
    ("order", "`ascending` or `descending`."),
];
const FILES_TAG: &str = "Files";

pub(crate) fn describe(pool: &DescriptorPool) -> Json {
    let mut tags = Vec::new();
    let mut methods = Vec::new();
    for service in pool.services().filter(|service| service.full_name().starts_with(PACKAGE)) {
        let unary = service.methods().filter(|method| !method.is_client_streaming() && !method.is_server_streaming());
        let unary: Vec<_> = unary.collect();
        if !unary.is_empty() {
            let description = comment(&service.parent_file(), service.path());
            tags.push(json!({ "name": service.name(), "description": description }));
        }
        methods.extend(unary);
    }
    let mut schemas = Schemas { by_name: Map::new(), is_only_in_responses: false };
    for method in &methods {
        schemas.message(&method.input());
    }
    schemas.is_only_in_responses = true;
    let mut paths = Map::new();
    for method in &methods {
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        paths.insert(path, json!({ "post": operation(method, &mut schemas) }));
    }
    tags.push(json!({ "name": FILES_TAG, "description": "Whole files. In CSV, an empty cell is a missing value." }));
    let csv = json!({ "text/csv": { "schema": { "type": "string" } } });
    let object = json!({ "application/json": { "schema": { "type": "object" } } });
    let compared = "The use of each building or device, beside the year before.";
    let twins = file_operation("Twins", "A row for each twin.", &[OF_TWINS_AND_HISTORY, OF_CSV, OF_TWINS], &csv);
    let history =
        file_operation("History", "A row for each device and time.", &[OF_TWINS_AND_HISTORY, OF_CSV, OF_HISTORY], &csv);
    paths.insert("/twins.csv".to_owned(), twins);
    paths.insert("/history.csv".to_owned(), history);
    let parquet = json!({ crate::exports::PARQUET: { "schema": { "type": "string", "format": "binary" } } });
    let twins = file_operation("TwinsAsParquet", "A row for each twin.", &[OF_TWINS_AND_HISTORY, OF_TWINS], &parquet);
    let rows = "A row for each device, attribute and time.";
    let history = file_operation("HistoryAsParquet", rows, &[OF_TWINS_AND_HISTORY, OF_HISTORY], &parquet);
    paths.insert("/twins.parquet".to_owned(), twins);
    paths.insert("/history.parquet".to_owned(), history);
    paths.insert("/compare.csv".to_owned(), file_operation("Compare", compared, &[OF_COMPARISONS, OF_CSV], &csv));
    paths.insert("/compare.json".to_owned(), file_operation("CompareAsJson", compared, &[OF_COMPARISONS], &object));
    schemas.by_name.insert(ERROR.to_owned(), error());
    let token = json!({ "type": "http", "scheme": "bearer", "description": "From `kvarter client add`." });
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Kvarter", "version": "v1", "description": INTRODUCTION },
        "security": [{ "token": [] }],
        "tags": tags,
        "paths": paths,
        "components": { "schemas": schemas.by_name, "securitySchemes": { "token": token } },
    })
}

fn operation(method: &MethodDescriptor, schemas: &mut Schemas) -> Json {
    let service = method.parent_service();
    let effect = if only_reads(method) { "\n\nIt only reads." } else { "" };
    let content = |schema: Json| json!({ "application/json": { "schema": schema } });
    let request = content(schemas.message(&method.input()));
    let response = content(schemas.message(&method.output()));
    json!({
        "operationId": format!("{}_{}", service.name(), method.name()),
        "tags": [service.name()],
        "summary": method.name(),
        "description": comment(&method.parent_file(), method.path()) + effect,
        "requestBody": { "required": true, "content": request },
        "responses": {
            "200": { "description": "The response.", "content": response },
            "default": error_response(),
        },
    })
}

fn file_operation(name: &str, rows: &str, parameter_lists: &[&[(&str, &str)]], content: &Json) -> Json {
    let parameter = |&(name, description): &(&str, &str)| {
        let schema = match name {
            "label" | "where" | "attribute" => json!({ "type": "array", "items": { "type": "string" } }),
            "decimal-comma" | "incomplete" => json!({ "type": "boolean" }),
            "limit" => json!({ "type": "integer", "minimum": 0 }),
            _ => json!({ "type": "string" }),
        };
        json!({ "name": name, "in": "query", "description": description, "schema": schema })
    };
    let parameters: Vec<_> = parameter_lists.iter().copied().flatten().map(parameter).collect();
    json!({ "get": {
        "operationId": format!("{FILES_TAG}_{name}"),
        "tags": [FILES_TAG],
        "summary": name,
        "parameters": parameters,
        "responses": { "200": { "description": rows, "content": content }, "default": error_response() },
    }})
}

fn error_response() -> Json {
    json!({ "description": "An error.", "content": { "application/json": { "schema": reference(ERROR) } } })
}

fn error() -> Json {
    let text = |description: &str| json!({ "type": "string", "description": description });
    json!({
        "type": "object",
        "required": ["code", "message"],
        "properties": {
            "code": text("The status code of gRPC, such as `not_found`."),
            "message": text("For people: the cause, and the next step."),
            "reason": text("Such as `NOT_LEADER`. It says whether a change may have been applied; see the manual."),
            "field": text("The field of the request that is wrong."),
            "metadata": { "type": "object", "additionalProperties": { "type": "string" } },
        },
    })
}

/// The messages and enums that were referred to so far.
struct Schemas {
    by_name: Map<String, Json>,
    /// No request has the messages that are added now, so the fields that responses always have are required.
    is_only_in_responses: bool,
}

impl Schemas {
    fn message(&mut self, message: &MessageDescriptor) -> Json {
        let name = match message.full_name() {
            TIMESTAMP => return json!({ "type": "string", "format": "date-time" }),
            DURATION => return json!({ "type": "string", "pattern": r"^-?[0-9]+(\.[0-9]{1,9})?s$" }),
            full_name => full_name.trim_start_matches(PACKAGE),
        };
        if !self.by_name.contains_key(name) {
            // A message may contain itself.
            self.by_name.insert(name.to_owned(), Json::Null);
            let schema = self.object(message);
            self.by_name.insert(name.to_owned(), schema);
        }
        reference(name)
    }

    fn object(&mut self, message: &MessageDescriptor) -> Json {
        let description = comment(&message.parent_file(), message.path());
        let mut schema = json!({ "type": "object", "description": description, "properties": {} });
        let mut required = Vec::new();
        for field in message.fields() {
            let name = field.json_name();
            schema["properties"][name] = self.field(&field);
            for other in alternatives(&field) {
                schema["dependentSchemas"][name]["properties"][other] = false.into();
            }
            if self.is_only_in_responses && !field.supports_presence() && !is_statistic(&field) {
                required.push(name.to_owned());
            }
        }
        if !required.is_empty() {
            schema["required"] = required.into();
        }
        schema
    }

    fn field(&mut self, field: &FieldDescriptor) -> Json {
        let mut schema = match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                let value = self.single(&entry.map_entry_value_field().kind());
                json!({ "type": "object", "additionalProperties": value })
            }
            kind if field.is_list() => json!({ "type": "array", "items": self.single(&kind) }),
            kind => self.single(&kind),
        };
        let file = field.parent_file();
        let mut parts = vec![comment(&file, field.path())];
        let others = alternatives(field);
        if let Some(oneof) = field.containing_oneof()
            && !others.is_empty()
        {
            parts.push(format!("Not together with `{}`. {}", others.join("`, `"), comment(&file, oneof.path())));
        }
        if is_statistic(field) {
            parts.push("In JSON it is absent, and not 0, unless `value` is a number.".to_owned());
        }
        schema["description"] = parts.join(" ").trim().into();
        schema
    }

    fn single(&mut self, kind: &Kind) -> Json {
        match kind {
            Kind::Message(message) => self.message(message),
            Kind::Enum(values) => self.enumeration(values),
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::String => json!({ "type": "string" }),
            Kind::Bytes => json!({ "type": "string", "format": "byte", "contentEncoding": "base64" }),
            // A schema that also allows the strings of NaN and Infinity would be no number in generated clients, so only
            // the introduction mentions those.
            Kind::Double | Kind::Float => json!({ "type": "number", "format": "double" }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({ "type": "integer", "format": "int32" }),
            Kind::Uint32 | Kind::Fixed32 => {
                json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": u32::MAX })
            }
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => {
                json!({ "type": "string", "format": "int64", "pattern": "^-?[0-9]+$" })
            }
            Kind::Uint64 | Kind::Fixed64 => json!({ "type": "string", "format": "uint64", "pattern": "^[0-9]+$" }),
        }
    }

    fn enumeration(&mut self, values: &EnumDescriptor) -> Json {
        let name = values.full_name().trim_start_matches(PACKAGE);
        let file = values.parent_file();
        let mut description = comment(&file, values.path()) + "\n";
        let mut names = Vec::new();
        for value in values.values() {
            let meaning = comment(&file, value.path());
            if !meaning.is_empty() {
                description += &format!("\n- `{}`: {meaning}", value.name());
            }
            names.push(value.name().to_owned());
        }
        let schema = json!({ "type": "string", "description": description.trim(), "enum": names });
        self.by_name.insert(name.to_owned(), schema);
        reference(name)
    }
}

/// The JSON names of the other fields of its `oneof`.
fn alternatives(field: &FieldDescriptor) -> Vec<String> {
    let Some(oneof) = field.containing_oneof() else { return Vec::new() };
    oneof.fields().filter(|other| other != field).map(|other| other.json_name().to_owned()).collect()
}

fn reference(name: &str) -> Json {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

/// The comment of the descriptor with this path, as Markdown.
fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let mut locations = file.file_descriptor_proto().source_code_info.iter().flat_map(|info| &info.location);
    let Some(location) = locations.find(|location| location.path == path) else { return String::new() };
    let lines = location.leading_comments().lines().chain(location.trailing_comments().lines());
    lines.map(str::trim).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_double_is_a_plain_number_and_a_long_integer_is_a_string() {
        let description = describe(&DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap());
        let schemas = &description["components"]["schemas"];
        assert_eq!(schemas["Value"]["properties"]["number"]["type"], "number");
        assert_eq!(schemas["Point"]["properties"]["latitude"]["type"], "number");
        assert_eq!(schemas["Value"]["properties"]["integer"]["type"], "string");
        assert!(!description.to_string().contains("\"anyOf\""));
    }
}
