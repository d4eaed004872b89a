//! The placeholders in the templates of a kind's reasons and texts, such as `{level}` and `{flow:1}`.

/// A placeholder, and the words up to the next one.
pub struct Slot<'t> {
    pub name: &'t str,
    /// Empty if it has none.
    pub format: &'t str,
    pub after: &'t str,
}

/// The words before the first placeholder, and the placeholders.
pub fn split(template: &str) -> (&str, Vec<Slot<'_>>) {
    let mut parts = template.split('{');
    let before = parts.next().unwrap_or_default();
    let slots = parts.filter_map(|part| {
        let (placeholder, after) = part.split_once('}')?;
        let (name, format) = placeholder.split_once(':').unwrap_or((placeholder, ""));
        Some(Slot { name, format, after })
    });
    (before, slots.collect())
}
