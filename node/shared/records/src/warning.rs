//! The next message of an incident's step that warns the public. Nodes answer `PrepareWarning` with it.
//!
//! Not here: the rules of CAP for the content. A shard checks them when the record is registered.

use std::collections::BTreeMap;

use kvarter_api::Warning;
use kvarter_api::v1::{PreparedWarning, Value, WarningObstacle};
use kvarter_control::playbook::{DraftWarning, Step, Words, is_cap_token};
use kvarter_conventions::time::HOUR_S;
use kvarter_model::CITY;

use crate::kinds::warning::{self, MessageType};
use crate::kinds::{self, Incident, IncidentStep, incident, incident_step};
use crate::{Change, Record, new_record, set};

/// Districts that the area names. So many of the longest titles fit.
const NAMED_DISTRICTS: usize = 15;
/// A reader may have missed the latest messages. The oldest are dropped, so that a cancellation always fits.
const REFERENCES: usize = 10;

/// The attributes whose prepared texts a person may replace.
pub const EDITABLE: [&str; 5] = [
    warning::HEADLINE.key.name,
    warning::HEADLINE_DA.key.name,
    warning::INSTRUCTION.key.name,
    warning::INSTRUCTION_DA.key.name,
    warning::SENDER.key.name,
];

/// All that the next message depends on.
pub struct NextMessage<'a> {
    pub message_type: MessageType,
    pub incident: &'a Record<'a, Incident>,
    pub step: &'a Record<'a, IncidentStep>,
    /// The incident's messages.
    pub sent: &'a [Warning],
    /// The titles of the incident's districts, or else that of the town.
    pub area: &'a [String],
    /// The settings of the service `operations`.
    pub sender: &'a str,
    pub is_exercise: bool,
    /// The instruction of a cancellation.
    pub all_clear: &'a Words,
    /// By a person. Those that are not [`EDITABLE`] have no effect.
    pub texts: &'a BTreeMap<String, String>,
    /// `None`: the playbook's hours.
    pub valid_s: Option<i64>,
    pub now_s: i64,
}

impl NextMessage<'_> {
    pub fn prepare(&self) -> PreparedWarning {
        let refused = |obstacle: WarningObstacle| PreparedWarning { record: None, obstacle: obstacle.into() };
        let Some(draft) = Step::decode(self.step.text(incident_step::ACTION)).and_then(|step| step.warn) else {
            return refused(WarningObstacle::NoDraft);
        };
        let first = format!("{}-warning", self.step.local_name());
        let earlier: Vec<Warning> = self.sent.iter().filter(|sent| sent.name.starts_with(&first)).cloned().collect();
        let current = Warning::in_force(&earlier, self.now_s).pop();
        match (self.message_type, current) {
            (MessageType::Alert, _) if self.incident.is_closed() => return refused(WarningObstacle::IncidentClosed),
            (MessageType::Alert, Some(_)) => return refused(WarningObstacle::InForce),
            (MessageType::Update | MessageType::Cancel, None) => return refused(WarningObstacle::NotInForce),
            _ => {}
        }
        let mut content = BTreeMap::from_iter(self.drafted(&draft));
        let valid_s = self.valid_s.unwrap_or(i64::from(draft.hours) * HOUR_S);
        let mut expires_s = self.now_s.saturating_add(valid_s);
        if let Some(current) = current {
            content.extend(continuation(current));
            if self.message_type == MessageType::Cancel {
                content.extend([
                    set(warning::URGENCY, warning::Urgency::Past),
                    set(warning::INSTRUCTION, &self.all_clear.en),
                    set(warning::INSTRUCTION_DA, &self.all_clear.da),
                ]);
                // Readers of the feed must find the cancellation for as long as the warning would have lasted.
                expires_s = expires_s.max(current.expires_s);
            }
        }
        content.insert(warning::EXPIRES_AT.key.name, expires_s.into());
        content.extend(EDITABLE.into_iter().filter_map(|name| Some((name, self.texts.get(name)?.as_str().into()))));
        let has_sender = content[warning::SENDER.key.name].text().is_some_and(is_cap_token);
        let obstacle = if has_sender { WarningObstacle::Unspecified } else { WarningObstacle::NoSender };
        let name = if earlier.is_empty() { first } else { format!("{first}-{}", earlier.len() + 1) };
        let record = new_record::<kinds::Warning>(&format!("districts/{CITY}/devices/{name}"), content);
        PreparedWarning { record: Some(record), obstacle: obstacle.into() }
    }

    fn drafted(&self, draft: &DraftWarning) -> Vec<Change> {
        // One text serves all languages, so it has no word for the districts that it leaves out.
        let more = if self.area.len() > NAMED_DISTRICTS { ", …" } else { "" };
        let area = self.area[..self.area.len().min(NAMED_DISTRICTS)].join(", ") + more;
        let mut content = vec![
            set(warning::MESSAGE_TYPE, self.message_type),
            (warning::SENT_AT.key.name, self.now_s.into()),
            set(warning::INCIDENT, &format!("{CITY}/{}", self.incident.local_name())),
            set(warning::SENDER, self.sender),
            set(warning::EXERCISE, self.is_exercise),
            set(warning::EVENT, self.incident.text(incident::CAUSE)),
            set(warning::EVENT_DA, self.incident.text(incident::CAUSE_DA)),
            set(warning::HEADLINE, &draft.headline.en),
            set(warning::HEADLINE_DA, &draft.headline.da),
            set(warning::INSTRUCTION, &draft.instruction.en),
            set(warning::INSTRUCTION_DA, &draft.instruction.da),
            set(warning::AREA, &area),
            (warning::CATEGORY.key.name, draft.category.as_str().into()),
            (warning::URGENCY.key.name, draft.urgency.as_str().into()),
            (warning::SEVERITY.key.name, draft.severity.as_str().into()),
            (warning::CERTAINTY.key.name, draft.certainty.as_str().into()),
        ];
        let copy = |name, value: Option<&Value>| Some((name, value?.clone()));
        content.extend(copy(warning::DISTRICTS.key.name, self.incident.value(incident::DISTRICTS)));
        content.extend(copy(warning::CENTRE.key.name, self.incident.value(incident::CENTRE)));
        content.extend(copy(warning::RADIUS.key.name, self.incident.value(incident::RADIUS)));
        content
    }
}

/// What a message takes over from the one that it replaces.
fn continuation(current: &Warning) -> [Change; 7] {
    let own = current.reference();
    let all: Vec<&str> = current.references.split_whitespace().chain([own.as_str()]).collect();
    [
        set(warning::REFERENCES, &all[all.len().saturating_sub(REFERENCES)..].join(" ")),
        set(warning::SENDER, &current.sender),
        set(warning::EXERCISE, current.is_exercise),
        set(warning::HEADLINE, &current.english.headline),
        set(warning::HEADLINE_DA, &current.danish.headline),
        set(warning::INSTRUCTION, &current.english.instruction),
        set(warning::INSTRUCTION_DA, &current.danish.instruction),
    ]
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Twin;

    use super::*;

    const ACTION: &str = r#"{"title": "Warn", "warn": {"category": "Met", "urgency": "Immediate", "severity": "Severe",
        "certainty": "Likely", "headline": "Flood", "instruction": "Stay inside"}}"#;

    fn next(message_type: MessageType, sender: &str, sent: &[Warning]) -> Result<Warning, WarningObstacle> {
        let step = new_record::<IncidentStep>("incident-1-step-5", [set(incident_step::ACTION, ACTION)]);
        let message = NextMessage {
            message_type,
            incident: &Record::owning(Twin::default()),
            step: &Record::owning(Twin { device: Some(step), ..Twin::default() }),
            sent,
            area: &vec!["Kajen".to_owned(); NAMED_DISTRICTS + 1],
            sender,
            is_exercise: false,
            all_clear: &Words { en: "Over".to_owned(), da: "Forbi".to_owned() },
            texts: &BTreeMap::new(),
            valid_s: (message_type == MessageType::Cancel).then_some(60),
            now_s: 0,
        };
        let prepared = message.prepare();
        match prepared.obstacle() {
            WarningObstacle::Unspecified => {
                Ok(Warning::of(&Twin { device: prepared.record, ..Twin::default() }).unwrap())
            }
            obstacle => Err(obstacle),
        }
    }

    #[test]
    fn a_first_message_needs_a_sender_and_has_an_area_for_all_languages() {
        assert_eq!(next(MessageType::Alert, "the town", &[]), Err(WarningObstacle::NoSender));
        assert_eq!(next(MessageType::Update, "town.example", &[]), Err(WarningObstacle::NotInForce));
        assert_eq!(next(MessageType::Alert, "town.example", &[]).unwrap().area, "Kajen, ".repeat(15) + "…");
    }

    #[test]
    fn a_cancellation_keeps_the_sender_and_the_end_although_the_setting_is_gone() {
        let sent = [next(MessageType::Alert, "town.example", &[]).unwrap()];
        assert_eq!(next(MessageType::Alert, "town.example", &sent), Err(WarningObstacle::InForce));
        let cancellation = next(MessageType::Cancel, "", &sent).unwrap();
        assert_eq!(cancellation.name, "incident-1-step-5-warning-2");
        assert_eq!(cancellation.references, sent[0].reference());
        assert_eq!((&*cancellation.sender, cancellation.expires_s), ("town.example", 6 * 3_600));
        assert_eq!(cancellation.danish.instruction, "Forbi");
    }
}
