//! Patterns of topics: MQTT filters whose wildcards can have names.

#[derive(Debug)]
pub(super) struct TopicPattern {
    /// The prefix `$share/GROUP/` of a shared subscription, or empty.
    share: String,
    levels: Vec<Level>,
}

#[derive(Debug)]
enum Level {
    Literal(String),
    /// A wildcard for one level: `+` or `{name}`.
    One(Option<String>),
    /// A wildcard for all remaining levels: `#` or `{name#}`.
    Rest(Option<String>),
}

/// Strips the `$share/GROUP/` prefix of a shared subscription.
pub(super) fn without_share(pattern: &str) -> &str {
    pattern.strip_prefix("$share/").and_then(|rest| rest.split_once('/')).map_or(pattern, |(_group, rest)| rest)
}

impl TopicPattern {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let pattern = without_share(text);
        let share = text[..text.len() - pattern.len()].to_owned();
        let levels: Option<Vec<_>> = pattern.split('/').map(Level::parse).collect();
        let is_valid = |levels: &Vec<Level>| !levels.iter().rev().skip(1).any(|level| matches!(level, Level::Rest(_)));
        let levels = levels.filter(is_valid).filter(|_| !pattern.is_empty() && text.len() <= usize::from(u16::MAX));
        let levels = levels.ok_or_else(|| {
            format!(
                "`{text}` is no topic pattern: each level is a text, `+` or a name in lower case such as {{device}}; \
                 only the last one can be `#` or {{device#}}"
            )
        })?;
        Ok(Self { share, levels })
    }

    pub(super) fn filter(&self) -> String {
        let levels = self.levels.iter().map(|level| match level {
            Level::Literal(text) => text.as_str(),
            Level::One(_) => "+",
            Level::Rest(_) => "#",
        });
        self.share.clone() + &levels.collect::<Vec<_>>().join("/")
    }

    pub(super) fn has_part(&self, name: &str) -> bool {
        self.levels.iter().any(|level| matches!(level, Level::One(Some(own)) | Level::Rest(Some(own)) if own == name))
    }

    pub(super) fn has_open_level(&self) -> bool {
        self.levels.iter().any(|level| matches!(level, Level::One(None) | Level::Rest(_)))
    }

    /// Returns the levels of a matching topic that fall under `+` or `#`. Such levels may name an event instead of a
    /// device.
    pub(super) fn open_levels<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a str> {
        let matches = self.parts(topic).is_some();
        let is_open = move |index: usize| {
            matches && matches!(self.levels.get(index), None | Some(Level::One(None) | Level::Rest(_)))
        };
        topic.split('/').enumerate().filter(move |(index, _)| is_open(*index)).map(|(_, level)| level)
    }

    /// The named parts of `topic`; `None` if it does not match.
    pub(super) fn parts<'a>(&'a self, topic: &'a str) -> Option<Vec<(&'a str, &'a str)>> {
        let mut parts = Vec::new();
        let mut rest = Some(topic);
        for level in &self.levels {
            if let Level::Rest(name) = level {
                parts.extend(name.as_deref().zip(rest));
                return Some(parts);
            }
            let (first, after) = rest?.split_once('/').map_or((rest?, None), |(first, after)| (first, Some(after)));
            match level {
                Level::Literal(text) if text != first => return None,
                Level::One(Some(name)) => parts.push((name.as_str(), first)),
                _ => {}
            }
            rest = after;
        }
        rest.is_none().then_some(parts)
    }
}

impl Level {
    fn parse(text: &str) -> Option<Self> {
        // The names of wildcards become labels, so they must be valid label names.
        let name = |name: &str| {
            let is_valid = name.starts_with(|first: char| first.is_ascii_lowercase())
                && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
            is_valid.then(|| Some(name.to_owned()))
        };
        match text.strip_prefix('{').and_then(|text| text.strip_suffix('}')) {
            Some(inner) => {
                inner.strip_suffix('#').map_or_else(|| name(inner).map(Self::One), |it| name(it).map(Self::Rest))
            }
            None if text == "+" => Some(Self::One(None)),
            None if text == "#" => Some(Self::Rest(None)),
            None => (!text.contains(['+', '#', '{', '}', '\0'])).then(|| Self::Literal(text.to_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_levels_are_wildcards_whose_values_are_kept() {
        let pattern = TopicPattern::parse("$share/g/town/+/{district}/{device#}").unwrap();
        assert_eq!(pattern.filter(), "$share/g/town/+/+/#");
        assert_eq!(pattern.parts("town/x/quay/hall/lamp"), Some(vec![("district", "quay"), ("device", "hall/lamp")]));
        assert_eq!(pattern.parts("city/x/quay/lamp"), None);
        let pattern = TopicPattern::parse("a/{device}").unwrap();
        assert_eq!([pattern.parts("a"), pattern.parts("a/b/c")], [None, None]);
    }

    #[test]
    fn a_pattern_that_a_broker_would_refuse_is_refused() {
        for text in ["", "a/#/b", "a/lamp-{device}", "a/{Device}", "a+/b"] {
            assert!(TopicPattern::parse(text).is_err(), "{text}");
        }
    }
}
