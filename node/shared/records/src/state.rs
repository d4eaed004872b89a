//! What nodes add to the twins of records, so that the page needs none of their rules.

use kvarter_api::v1::{RecordState, Twin};
use kvarter_control::Kind as _;
use prost_types::Timestamp;

use crate::Record;
use crate::kinds::{Alarm, Idea, IdeaRound, Report};

pub fn state_of(twin: &Twin, now_s: i64) -> Option<RecordState> {
    let with_status = |status: &str| RecordState { status: status.to_owned(), ..RecordState::default() };
    Some(match twin.device.as_ref()?.kind.as_str() {
        Report::NAME => {
            let report = Record::<Report>::of(twin);
            let unreviewed = report.is_unreviewed();
            RecordState { unreviewed, overdue: report.is_overdue(), ..with_status(report.status()) }
        }
        Idea::NAME => {
            let idea = Record::<Idea>::of(twin);
            RecordState { unreviewed: idea.is_unreviewed(), ..with_status(idea.status()) }
        }
        IdeaRound::NAME => {
            let round = Record::<IdeaRound>::of(twin);
            let countable_until_time = round.countable_until_s(now_s).map(|seconds| Timestamp { seconds, nanos: 0 });
            RecordState { countable_until_time, ..with_status(round.status()) }
        }
        Alarm::NAME => with_status(serde_json::to_value(Record::<Alarm>::of(twin).state(now_s)).ok()?.as_str()?),
        _ => return None,
    })
}
