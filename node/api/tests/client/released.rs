//! Programs that were written against the last release's API keep working: their messages, calls and imports are still
//! there.
//!
//! `node/docs/compatibility.md` says how to record a new release.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::collections::BTreeSet;
use std::path::Path;

use prost::Message as _;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorSet};

/// The file and the enum whose removal the changelog announces.
const REMOVED: [&str; 2] =
    ["kvarter/v1/service_control.proto ", "kvarter/v1/command.proto kvarter.v1.CommandPriority."];

/// A line for each message, field, enum, value, service and method, with all that programs rely on.
fn interface(protos: &FileDescriptorSet) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for file in &protos.file {
        // Generated code is imported by the name of its file.
        let place = format!("{} {}", file.name(), file.package());
        file.message_type.iter().for_each(|message| add_message(&place, message, &mut lines));
        file.enum_type.iter().for_each(|values| add_enum(&place, values, &mut lines));
        for service in &file.service {
            let place = format!("{place}.{}", service.name());
            lines.extend(service.method.iter().map(|method| {
                let (request, answer) = (method.input_type(), method.output_type());
                let streams = (method.client_streaming(), method.server_streaming());
                format!("{place}.{}: {request} to {answer}, streams {streams:?}", method.name())
            }));
        }
    }
    lines
}

fn add_message(place: &str, message: &DescriptorProto, lines: &mut BTreeSet<String>) {
    let place = format!("{place}.{}", message.name());
    lines.extend(message.field.iter().map(|field| {
        let (label, scalar) = (field.label().as_str_name(), field.r#type().as_str_name());
        let named = field.type_name();
        let oneof = field.oneof_index.map(|index| message.oneof_decl[usize::try_from(index).unwrap()].name());
        format!("{place}.{} = {}: {label} {scalar} {named} {oneof:?}", field.name(), field.number())
    }));
    message.nested_type.iter().for_each(|nested| add_message(&place, nested, lines));
    message.enum_type.iter().for_each(|values| add_enum(&place, values, lines));
    lines.insert(place);
}

fn add_enum(place: &str, values: &EnumDescriptorProto, lines: &mut BTreeSet<String>) {
    lines.extend(values.value.iter().map(|it| format!("{place}.{}.{} = {}", values.name(), it.name(), it.number())));
}

fn today() -> FileDescriptorSet {
    let mut protos = FileDescriptorSet::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap();
    protos.file.retain(|file| file.package() == "kvarter.v1");
    protos.file.iter_mut().for_each(|file| file.source_code_info = None);
    protos
}

#[test]
fn released_protos_are_still_served() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/released/0.3.0/protos.fds");
    if !file.exists() {
        std::fs::write(&file, today().encode_to_vec()).unwrap();
        panic!("{} was missing and is written now", file.display());
    }
    let released = interface(&FileDescriptorSet::decode(&*std::fs::read(file).unwrap()).unwrap());
    let mut lost = &released - &interface(&today());
    for removed in REMOVED {
        assert_ne!(lost.extract_if(.., |line| line.starts_with(removed)).count(), 0, "{removed} is still there");
    }
    assert!(lost.is_empty(), "the last release had these, and today's protos do not:\n{lost:#?}");
}
