//! Programs that were written against a released API keep working: their messages, calls and imports are still there.
//!
//! Each folder in `node/tests/released` is a release; `node/docs/compatibility.md` says how to add one.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use prost::Message as _;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorSet};

/// An enum that has another name since, in the types of fields. Both are there, with the same values.
const RENAMED: (&str, &str) = (".kvarter.v1.CommandPriority", ".kvarter.v1.Priority");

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
        let named = if field.type_name() == RENAMED.0 { RENAMED.1 } else { field.type_name() };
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

/// The interface of each release. Today's is written where a release has none yet.
fn releases() -> BTreeMap<String, BTreeSet<String>> {
    let releases = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/released")).unwrap();
    let read = |release: std::io::Result<std::fs::DirEntry>| {
        let release = release.unwrap();
        let file = release.path().join("protos.fds");
        if !file.exists() {
            std::fs::write(&file, today().encode_to_vec()).unwrap();
            panic!("{} was missing and is written now", file.display());
        }
        let protos = FileDescriptorSet::decode(&*std::fs::read(file).unwrap()).unwrap();
        (release.file_name().into_string().unwrap(), interface(&protos))
    };
    releases.map(read).collect()
}

#[test]
fn released_protos_are_still_served() {
    let today = interface(&today());
    for (release, released) in releases() {
        let lost: Vec<_> = released.difference(&today).collect();
        assert!(lost.is_empty(), "{release} had these, and today's protos do not:\n{lost:#?}");
    }
}

#[test]
fn items_that_a_release_removed_are_detected() {
    let releases = releases();
    let lost: Vec<_> = releases["56f42bf"].difference(&releases["21e0c95"]).collect();
    let is_lost = |what: &str| lost.iter().any(|line| line.contains(what));
    for what in [".ServiceControl.ListServices: ", ".Service.mode = 2: ", ".COMMAND_PRIORITY_OPERATOR = 2"] {
        assert!(is_lost(what), "{what} is not among {lost:#?}");
    }
    assert!(!is_lost("gateway.proto"), "{lost:#?}");
}
