//! What a move or a retirement affects, as sentences and as JSON.

use kvarter_api::Client;
use kvarter_api::v1::{Effect, EffectType};
use serde_json::{Value as Json, json};

use super::authors;
use super::availability::held;
use crate::{json, subjects};

/// Devices that a sentence names instead of counting them.
const NAMED_DEVICES: u32 = 3;
const LISTED_REFERENCES_MAX: usize = 10;

pub(super) async fn lines(effects: &[Effect], client: &Client) -> Vec<String> {
    let (mut effects, folded) = fold_references(effects);
    let mut people = Vec::new();
    for effect in &mut effects {
        people.push(&mut effect.subject);
        people.extend(authors(&mut effect.hold));
    }
    let note = subjects::name_people(people, client).await;
    let line = |effect: &Effect| format!("{}{}", if effect.blocking { "blocked: " } else { "" }, sentence(effect));
    effects.iter().map(line).chain(folded).chain(note).collect()
}

/// Replaces many references that merely follow by one line, so that they do not hide holds and warnings.
fn fold_references(effects: &[Effect]) -> (Vec<Effect>, Option<String>) {
    let follows = |effect: &&Effect| effect.r#type() == EffectType::ReferenceFollows;
    let count = effects.iter().filter(follows).count();
    if count <= LISTED_REFERENCES_MAX {
        return (effects.to_vec(), None);
    }
    let others = effects.iter().filter(|effect| !follows(effect)).cloned().collect();
    (others, Some(format!("{count} references get the new names; --json lists them")))
}

pub(super) fn to_json(effects: &[Effect]) -> Json {
    let one = |effect: &Effect| {
        json!({
            "type": effect.r#type().as_str_name().trim_start_matches("EFFECT_TYPE_"),
            "subject": effect.subject,
            "detail": effect.detail,
            "devices": effect.devices,
            "device_count": effect.device_count,
            "blocking": effect.blocking,
            "hold": effect.hold.as_ref().map(json::desired_value),
        })
    };
    effects.iter().map(one).collect()
}

fn sentence(effect: &Effect) -> String {
    let Effect { subject, detail, device_count, .. } = effect;
    let devices =
        if *device_count > NAMED_DEVICES { format!("{device_count} devices") } else { effect.devices.join(", ") };
    let hold = effect.hold.as_ref().map(held).unwrap_or_default();
    match effect.r#type() {
        EffectType::Unspecified => format!("{subject} is affected by {devices}"),
        EffectType::NameTaken => format!("{subject} is taken: choose another name for {devices}, or add --prefix"),
        EffectType::Refused => format!("{subject}: {detail}"),
        EffectType::Forbidden => format!("{subject} must change too, for which you lack the permission `{detail}`"),
        EffectType::ReferenceBreaks => {
            format!("{subject} cannot keep its {detail}: move both to one district, or remove that reference")
        }
        EffectType::ScheduleTooWide => format!(
            "schedule {subject} cannot name {devices}: put an equal schedule in {detail} first, perhaps by label"
        ),
        EffectType::Hold => format!("{subject} is held at {hold}"),
        EffectType::HandedBack => format!("{subject} hands {devices} back, which can start a plant"),
        EffectType::ReferenceSplit => {
            format!("{subject} and its {detail} will be in different districts, so services will not connect them")
        }
        EffectType::ReferenceLeft => format!(
            "{subject} still names {devices} as its {detail}, and would refer to the next device with that name"
        ),
        EffectType::ReferenceGains => {
            format!("{subject} already has the new name as its {detail}, so it will refer to {devices}")
        }
        EffectType::ScheduleKeepsName => {
            format!("schedule {subject} still names {devices}, and would apply to the next device with that name")
        }
        EffectType::DataSetGains => {
            format!("the data set {subject} will publish {devices} as open data, including earlier readings")
        }
        EffectType::DataSetLoses => format!("the data set {subject} will no longer publish {devices} as open data"),
        EffectType::ReferenceFollows => format!("{subject} gets the new name of its {detail}"),
        EffectType::ScheduleFollows => format!("schedule {subject} follows {devices} as {detail}"),
        EffectType::ScheduleOutranks => format!("schedule {subject} will outrank {detail} on {devices}, unlike before"),
        EffectType::ScheduleGains => format!("schedule {subject} gains {devices}"),
        EffectType::ScheduleLoses => format!("schedule {subject} loses {devices}"),
        EffectType::OpenCommand => format!("{subject} can move only when its open commands have ended"),
        EffectType::ScheduleRemoved => format!("schedule {subject} is removed, since all its devices leave"),
        EffectType::StationChanges => format!("{subject} names no station, and will serve another level gauge or none"),
        EffectType::Gateway if detail == Effect::BOUND => {
            format!("connector {subject} keeps {devices}: leave its --district and --name as they are")
        }
        EffectType::Gateway if detail == Effect::OWN_TWIN => format!(
            "connector {subject} follows its twin {devices}, and keeps its name and its devices: leave its --district \
             and --name as they are"
        ),
        EffectType::Gateway => {
            format!(
                "the gateway of {devices} must follow: current connectors do if their --district stays, \
                 other programs need the new names"
            )
        }
        EffectType::NeverConnected => format!(
            "{devices} never connected, so connectors will accept only the new name. \
             The label known_as={subject} keeps the old connector and id"
        ),
        EffectType::Alarm => format!("the active alarm `{subject}` of {devices} will be raised again"),
        EffectType::Playbook => {
            format!("playbook {subject} no longer steers {devices} in incidents of the present district")
        }
        EffectType::FormulaLoses => {
            format!("formula {subject} loses {devices}, since it selects by the present district")
        }
        EffectType::Trial => {
            format!("the running trial {subject} is affected by {devices}, which can spoil its result")
        }
        EffectType::RoleGains => format!("{subject} gains {devices} as {detail}"),
        EffectType::RoleLoses => format!("{subject} loses {devices} as {detail}"),
        EffectType::ConnectorGains => format!("connector {subject} may connect {devices} afterwards"),
        EffectType::ConnectorLoses => {
            format!("connector {subject} loses {devices}: first grant it the role {detail} in the new district")
        }
        EffectType::RolesHidden => {
            format!("roles and connectors that you may not see can gain or lose {devices}: ask an admin for a dry run")
        }
        EffectType::RotaLoses => format!("rota {subject} selects the district {detail}, so it loses {devices}"),
        EffectType::ReceiverLoses => format!("receiver {subject} selects the district {detail}, so it loses {devices}"),
        EffectType::PriceNotChosen => format!(
            "with {devices}, the district has several prices, and uses none of them until you choose one with \
             `kvarter twin set {subject} electricityPrice=NAME`"
        ),
        EffectType::ServiceLoses => format!("service {subject} ({detail}) loses {devices}"),
        EffectType::ServiceLearns => format!("service {subject} ({detail}) must learn {devices} anew"),
        EffectType::ServiceStarts => {
            format!("service {subject} starts with the town's settings, and must learn {devices} anew")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_updated_references_are_folded_into_a_count_and_other_effects_stay_listed() {
        let effect = |of_type: EffectType| Effect { r#type: of_type.into(), ..Effect::default() };
        let mut effects = vec![effect(EffectType::ReferenceFollows); 170];
        effects.push(effect(EffectType::Hold));
        let (listed, folded) = fold_references(&effects);
        assert_eq!(listed, [effect(EffectType::Hold)]);
        assert!(folded.unwrap().starts_with("170 references"));
    }
}
