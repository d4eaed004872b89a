//! The page of the gRPC API: its methods, messages and enums.
use std::collections::BTreeSet;

use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor, ServiceDescriptor};

use super::errors;
use super::markdown::{code, codes, heading, link, paragraph, table};
use super::protos::{PREFIX, comment, enum_section, one_line, own, paragraphs, pool};
use crate::page::anchor;

const INTRODUCTION: &str = "\
The package `kvarter.v1`, which nodes serve with TLS and gRPC reflection. [The protos](../../api/proto/kvarter/v1) are the source for
generated clients. See also [the guide for integrators](../guide/integrators.md), [errors](errors.md) and [limits](limits.md).

";

pub(super) fn page() -> String {
    let pool = pool();
    let services = own(pool.services(), ServiceDescriptor::full_name);
    let messages = own(pool.all_messages(), MessageDescriptor::full_name);
    let enums = own(pool.all_enums(), EnumDescriptor::full_name);
    let mut anchors = BTreeSet::new();
    for name in messages.keys().chain(enums.keys()) {
        assert!(anchors.insert(anchor(name)), "`{name}` has the same anchor as another type");
    }

    let summary = |service: &ServiceDescriptor| {
        let links = service.methods().map(|method| format!("[`{}`](#{})", method.name(), anchor(&title(&method))));
        [link("", service.name()), links.collect::<Vec<_>>().join(", ")]
    };
    let mut page = INTRODUCTION.to_owned() + &table(["service", "methods"], services.values().map(summary));
    page.extend(services.values().map(service));
    page += &heading(2, "Messages");
    page.extend(messages.iter().filter(|(_, item)| !item.is_map_entry()).map(|(name, item)| message(name, item)));
    page += &heading(2, "Enums");
    for (name, item) in &enums {
        page += &heading(3, name);
        page += &match errors::ENUMS.iter().find(|(listed, _)| listed == name) {
            Some((_, title)) => paragraph(&format!("See [errors](errors.md#{}).", anchor(title))),
            None => enum_section(item),
        };
    }
    page
}

fn title(method: &MethodDescriptor) -> String {
    format!("{}.{}", method.parent_service().name(), method.name())
}

fn service(service: &ServiceDescriptor) -> String {
    let file = service.parent_file();
    let mut text = heading(2, service.name()) + &paragraphs(&comment(&file, service.path()));
    let side = |is_stream, name: &str| format!("{}{}", if is_stream { "a stream of " } else { "" }, type_link(name));
    for method in service.methods() {
        text += &heading(3, &title(&method));
        let request = side(method.is_client_streaming(), method.input().full_name());
        let response = side(method.is_server_streaming(), method.output().full_name());
        text += &paragraph(&format!("Takes {request}, returns {response}."));
        text += &paragraphs(&comment(&file, method.path()));
    }
    text
}

/// With its fields in the order of their declaration.
fn message(name: &str, message: &MessageDescriptor) -> String {
    let file = message.parent_file();
    let mut fields: Vec<_> = message.fields().collect();
    fields.sort_by_key(|field| field.path().to_vec());
    let row = |it: &FieldDescriptor| [code(it.name()), field_type(it), one_line(&comment(&file, it.path()))];
    let mut text = heading(3, name) + &paragraphs(&comment(&file, message.path()));
    text += &table(["field", "type", "meaning"], fields.iter().map(row));
    if fields.is_empty() {
        text += &paragraph("It has no fields.");
    }
    for oneof in message.oneofs().filter(|oneof| !oneof.is_synthetic()) {
        let members = codes(oneof.fields().map(|field| field.name().to_owned()), ", ");
        text += &paragraph(&format!("Only one of {members} can be set. {}", one_line(&comment(&file, oneof.path()))));
    }
    text
}

fn field_type(field: &FieldDescriptor) -> String {
    let single = match field.kind() {
        Kind::Message(entry) if entry.is_map_entry() => {
            let key = field_type(&entry.map_entry_key_field());
            return format!("map from {key} to {}", field_type(&entry.map_entry_value_field()));
        }
        Kind::Message(item) => type_link(item.full_name()),
        Kind::Enum(item) => type_link(item.full_name()),
        scalar => format!("{scalar:?}"),
    };
    if field.is_list() {
        return format!("list of {single}");
    }
    if field.field_descriptor_proto().proto3_optional() { format!("optional {single}") } else { single }
}

fn type_link(full_name: &str) -> String {
    full_name.strip_prefix(PREFIX).map_or_else(|| code(full_name), |name| link("", name))
}
