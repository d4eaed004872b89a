//! The messages of one language, parsed.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::catch_unwind;
use std::sync::Arc;

use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource};
use fluent_syntax::ast::Entry;
use unic_langid::LanguageIdentifier;

use crate::{Fault, File, formats, po};

pub(crate) struct Catalogue {
    pub(crate) tag: String,
    /// Without those that are ignored.
    pub(crate) files: Vec<File>,
    pub(crate) ids: BTreeSet<String>,
    /// Translations by context and English text.
    pub(crate) of_kinds: BTreeMap<String, BTreeMap<String, String>>,
    resources: Vec<Arc<FluentResource>>,
    /// The last definition of each message.
    pub(crate) messages: Messages,
    /// The first definition, which a town's faulty rewording does not hide.
    pub(crate) originals: Messages,
}

pub(crate) struct Messages(FluentBundle<Arc<FluentResource>>);

impl Catalogue {
    pub(crate) fn new(
        tag: &LanguageIdentifier,
        parent: Option<&Self>,
        files: Vec<File>,
        faults: &mut Vec<Fault>,
    ) -> Self {
        let mut catalogue = Self {
            tag: tag.to_string(),
            files: Vec::new(),
            ids: BTreeSet::new(),
            of_kinds: BTreeMap::new(),
            resources: Vec::new(),
            messages: Messages::new(tag),
            originals: Messages::new(tag),
        };
        // Messages refer to each other: the dates of `de` then have the months of `de-AT`.
        for resource in parent.iter().flat_map(|parent| &parent.resources) {
            catalogue.messages.0.add_resource_overriding(Arc::clone(resource));
        }
        for file in files {
            match catalogue.add(&file, faults) {
                Ok(()) => catalogue.files.push(file),
                Err(cause) => faults.push(Fault { place: file.path, cause: format!("ignored: {cause}") }),
            }
        }
        catalogue
    }

    fn add(&mut self, file: &File, faults: &mut Vec<Fault>) -> Result<(), &'static str> {
        if file.path.ends_with(".po") {
            for entry in po::parse(file, faults) {
                self.of_kinds.entry(entry.context).or_default().insert(entry.english, entry.translation);
            }
            return Ok(());
        }
        if !file.path.ends_with(".ftl") {
            return Err("its name must end in .ftl or .po");
        }
        let resource = Arc::new(parse(file, faults).ok_or("an escape such as \\u00a0 lacks digits")?);
        for entry in resource.entries() {
            if let Entry::Message(message) = entry {
                self.ids.insert(message.id.name.to_owned());
            }
        }
        // Its errors name the messages that it has already.
        drop(self.originals.0.add_resource(Arc::clone(&resource)));
        self.messages.0.add_resource_overriding(Arc::clone(&resource));
        self.resources.push(resource);
        Ok(())
    }
}

/// `None` if the parser panics, as it does when a letter outside ASCII ends an escape early.
fn parse(file: &File, faults: &mut Vec<Fault>) -> Option<FluentResource> {
    let parsed = catch_unwind(|| FluentResource::try_new(file.content.clone())).ok()?;
    Some(parsed.unwrap_or_else(|(rest, errors)| {
        for error in errors {
            let line = 1 + file.content.bytes().take(error.pos.start).filter(|&byte| byte == b'\n').count();
            let cause = format!("this text is ignored: {error}");
            faults.push(Fault { place: format!("{}, line {line}", file.path), cause });
        }
        rest
    }))
}

impl Messages {
    fn new(tag: &LanguageIdentifier) -> Self {
        let mut bundle = FluentBundle::new_concurrent(vec![tag.clone()]);
        // The marks would end up in spreadsheets, subjects of mails and terminals.
        bundle.set_use_isolating(false);
        bundle.set_formatter(Some(formats::with_placeholders));
        bundle.add_builtins().expect("a new bundle has no functions");
        Self(bundle)
    }

    /// `None` if the message is missing, or uses a variable or a message that is.
    pub(crate) fn format(&self, id: &str, arguments: Option<&FluentArgs>) -> Option<String> {
        let pattern = self.0.get_message(id)?.value()?;
        let mut errors = Vec::new();
        let text = self.0.format_pattern(pattern, arguments, &mut errors);
        errors.is_empty().then(|| text.into_owned())
    }
}
