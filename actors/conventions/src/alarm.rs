//! What people have done with an alarm, for the service `alarms` and for clients. Times are seconds since 1970.

/// The alarm that notifiers raise while the cluster is down. It has no record.
pub const OUTAGE: &str = "cluster_unreachable";

/// An alarm that is raised again has to be acknowledged again.
pub fn is_acknowledged(acknowledged_s: Option<f64>, raised_s: Option<f64>) -> bool {
    acknowledged_s.is_some() && acknowledged_s >= raised_s
}

/// An alarm also counts as shelved while its device is out of service.
pub fn is_shelved(until_s: Option<f64>, is_out_of_service: bool, now_s: f64) -> bool {
    is_out_of_service || until_s > Some(now_s)
}

/// How long an incident of this severity waits for a lead before it escalates, seconds.
pub fn incident_escalation_s(severity: &str) -> u32 {
    match severity {
        "critical" => 300,
        "high" => 900,
        _ => 3_600,
    }
}
