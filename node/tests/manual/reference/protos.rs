//! The services, messages and enums of the public API, with their comments.
use std::collections::BTreeMap;

use prost_reflect::{DescriptorPool, EnumDescriptor, FileDescriptor};

use super::markdown::{code, paragraph, table};

/// Begins the full names of our services and types.
pub(super) const PREFIX: &str = "kvarter.v1.";

pub(super) fn pool() -> DescriptorPool {
    DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap()
}

/// Those that are ours, by their names without the package, such as `Node.State`.
pub(super) fn own<T>(all: impl Iterator<Item = T>, full_name: fn(&T) -> &str) -> BTreeMap<String, T> {
    all.filter_map(|item| Some((full_name(&item).strip_prefix(PREFIX)?.to_owned(), item))).collect()
}

/// The comment of the descriptor with this path.
pub(super) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let locations = &file.file_descriptor_proto().source_code_info.as_ref().unwrap().location;
    let location = locations.iter().find(|location| location.path == path);
    location.map(|it| format!("{}{}", it.leading_comments(), it.trailing_comments())).unwrap_or_default()
}

/// Its comment, and a table of its values in the order of their declaration.
pub(super) fn enum_section(item: &EnumDescriptor) -> String {
    let file = item.parent_file();
    let mut values: Vec<_> = item.values().collect();
    values.sort_by_key(|value| value.path().to_vec());
    let rows = values.iter().map(|value| [code(value.name()), one_line(&comment(&file, value.path()))]);
    let rows = rows.filter(|[name, meaning]| !name.ends_with("_UNSPECIFIED`") || !meaning.is_empty());
    paragraphs(&comment(&file, item.path())) + &table(["value", "meaning"], rows)
}

/// Keeps the lists of a comment.
pub(super) fn paragraphs(comment: &str) -> String {
    let block = |part: &str| {
        if part.trim_start().starts_with(['*', '-']) && part.trim_start()[1..].starts_with(' ') {
            part.lines().map(|line| format!("{}\n", line.strip_prefix(' ').unwrap_or(line))).collect::<String>() + "\n"
        } else {
            paragraph(&one_line(part))
        }
    };
    comment.split("\n\n").map(block).collect()
}

pub(super) fn one_line(comment: &str) -> String {
    comment.split_whitespace().collect::<Vec<_>>().join(" ")
}
