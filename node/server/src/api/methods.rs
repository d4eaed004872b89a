//! The table of permissions that each API method requires before its handler runs. A method that is not in the table
//! cannot be called.
//!
//! This is only the first check. Which twins a call may touch is checked by the node that holds them: see `caller.rs`.

use std::time::Duration;

use kvarter_access::Permission::{
    self, Audit, BackUp, Configure, EditKinds, EditRecords, Erase, Grant, ManageClients, ManageNodes, Read,
    ReadPersonal, Register, Report, RunService, Steer,
};
use kvarter_access::{Rights, Role};

use self::Need::{AnyRole, Everywhere, Nothing, Scheduling, Somewhere};
use crate::api::call_context::{DEADLINE_BATCH, DEADLINE_DEFAULT};

/// A call about many twins, or a history query, counts as this many calls for the caller's rate limit.
const BATCH_CALLS: u32 = 10;

#[derive(Clone, Copy)]
enum Need {
    /// The caller needs a valid credential, but no role.
    Nothing,
    AnyRole,
    /// The caller needs one of these permissions, in any scope.
    Somewhere(&'static [Permission]),
    /// The caller needs one of these permissions for the whole city.
    Everywhere(&'static [Permission]),
    /// The caller needs `steer` in any scope, to manage schedules. This is a separate variant so that its error message
    /// does not suggest the role `vendor`, which has `steer` but may not manage schedules.
    Scheduling,
}

pub(super) struct Method {
    need: Need,
    /// The deadline for calls that do not set their own.
    pub(super) deadline: Duration,
    /// How many calls one call of this method counts as for the caller's rate limit.
    pub(super) calls: u32,
    pub(super) is_stream: bool,
    /// Whether the method only administers the cluster, and so is served before the start-up barrier opens.
    pub(super) is_administration: bool,
}

impl Method {
    /// The method at a path such as `/kvarter.v1.TwinService/GetTwin`.
    pub(super) fn at(path: &str) -> Option<Self> {
        let (service, method) = path.strip_prefix('/')?.split_once('/')?;
        let need = match service {
            "grpc.health.v1.Health"
            | "grpc.reflection.v1.ServerReflection"
            | "grpc.reflection.v1alpha.ServerReflection" => Nothing,
            _ => need(service.strip_prefix("kvarter.v1.")?, method)?,
        };
        let is_batch = method.starts_with("Batch")
            || matches!(method, "PreviewOrder" | "StartOrder" | "ListPublishedTwins")
            || matches!(method, "MoveDevices" | "ListDependents" | "UpdateTownSettings")
            || matches!(
                method,
                "BindDevices" | "ClaimDevices" | "DeclarePoints" | "DeclareMissingInputs" | "FindSensors"
            )
            || matches!(method, "RecordPlants" | "FindDevices" | "PutFormula" | "PreviewFormula" | "ListFormulaInputs")
            || matches!(method, "PutSchedule" | "PreviewSchedule" | "ListSchedules")
            || matches!(method, "StartTrial" | "ListTrials" | "ReadHistory" | "UpdateSummaryPolicy")
            || matches!(method, "CheckInputs" | "ListGains" | "ListWarnings" | "PrepareWarning")
            || matches!(method, "ExtendImport" | "ListImports" | "UndoImport" | "ListBackupFiles")
            || matches!(
                method,
                "ErasePersonalData" | "DisclosePersonalData" | "DeclarePersonal" | "CheckRegistrations"
            )
            || matches!(method, "ListTwins" | "ImportReadings" | "EraseReadings" | "PreviewList" | "DeleteKind");
        let is_stream = method.starts_with("Watch")
            || matches!(
                method,
                "Subscribe" | "Connect" | "IssueCommands" | "BackUpShard" | "ReadBackupFile" | "ReadHistory"
            );
        let is_administration = service.starts_with("grpc.")
            || matches!(method, "GetCaller" | "GetClusterStatus" | "GetNodeReport" | "FinishUpgrade" | "ConfirmTime")
            || matches!(method, "ListLocalReplicas" | "ListLocalActors")
            || matches!(method, "DrainNode" | "RemoveNode" | "DeclareNodeLost" | "RebuildNode");
        Some(Self {
            need,
            deadline: if is_batch { DEADLINE_BATCH } else { DEADLINE_DEFAULT },
            calls: if is_batch || method.ends_with("History") { BATCH_CALLS } else { 1 },
            is_stream,
            is_administration,
        })
    }

    /// Describes what `rights` lack for this method, as a phrase that follows the caller's name. Returns `None` if they
    /// suffice.
    pub(super) fn lack(&self, rights: &Rights) -> Option<String> {
        let (permissions, scope) = match self.need {
            Nothing => return None,
            _ if *rights == Rights::default() => {
                return Some("has no role: an admin can grant one with `kvarter role grant`".to_owned());
            }
            AnyRole => return None,
            Scheduling if rights.allows_somewhere(Steer) => return None,
            Scheduling => {
                return Some(
                    "lacks the permission `steer`: to keep schedules, ask an admin for the role operator".to_owned(),
                );
            }
            Somewhere(permissions) if permissions.iter().any(|one| rights.allows_somewhere(*one)) => return None,
            Everywhere(permissions) if permissions.iter().any(|one| rights.allows_everywhere(*one)) => return None,
            Somewhere(permissions) => (permissions, ""),
            Everywhere(permissions) => (permissions, " for the whole city"),
        };
        let primary = permissions[0];
        Some(format!(
            "lacks the permission `{}`{scope}: that needs the role {}",
            primary.name(),
            Role::names_with(primary)
        ))
    }
}

fn need(service: &str, method: &str) -> Option<Need> {
    Some(match (service, method) {
        ("AccessService", "GetCaller" | "ListBindings" | "ExplainAccess") => Nothing,
        ("AccessService", "GetPerson") => Somewhere(&[ReadPersonal, Audit]),
        ("AccessService", "GrantRole" | "RevokeRole") => Somewhere(&[Grant]),
        ("AccessService", "ListCredentials") => Everywhere(&[ManageClients, Audit]),
        ("AccessService", "AddCredential" | "RevokeCredentials") => Everywhere(&[ManageClients]),
        ("AccessService", "ErasePersonalData" | "DisclosePersonalData" | "DeclarePersonal" | "EraseReadings") => {
            Everywhere(&[Erase])
        }

        ("AuditService", "ListAuditEntries") => Everywhere(&[Audit]),

        ("AvailabilityService", "TakeOutOfService" | "PutBackInService" | "SetExemption") => Somewhere(&[Steer]),

        ("ClusterAdmin", "GetClusterStatus") => AnyRole,
        ("ClusterAdmin", "ListLocalReplicas" | "ListLocalActors") => Everywhere(&[Read, ManageNodes]),
        ("ClusterAdmin", "DrainNode" | "RemoveNode" | "DeclareNodeLost" | "GetNodeReport" | "ConfirmRestore") => {
            Everywhere(&[ManageNodes])
        }
        ("ClusterAdmin", "HoldUpgrade" | "FinishUpgrade" | "ConfirmTime" | "RebuildNode") => Everywhere(&[ManageNodes]),
        ("ClusterAdmin", "BackUpShard" | "ListBackupFiles" | "ReadBackupFile" | "NoteBackup") => Everywhere(&[BackUp]),
        ("ClusterAdmin", "ConfirmBackupKey") => Everywhere(&[ManageClients]),
        ("ClusterAdmin", "NotePortalStore") => Somewhere(&[EditRecords]),

        ("CommandService", "GetCommand" | "WatchCommand") => Somewhere(&[Read]),
        ("CommandService", "IssueCommand" | "IssueCommands" | "CancelCommand") => Somewhere(&[Steer]),

        ("ConnectorService", "BindDevices") => Somewhere(&[Configure]),
        ("ConnectorService", "ClaimDevices" | "YieldDevices" | "DeclarePoints" | "DeclareMissingInputs") => {
            Somewhere(&[Report])
        }
        ("ConnectorService", "GetBindingRevision" | "RecordPlants") => Somewhere(&[Report]),
        ("ConnectorService", "ConfirmPlants") => Somewhere(&[Steer]),
        ("ConnectorService", "FindDevices") => Somewhere(&[Read]),
        ("ConnectorService", "FindSensors") => Somewhere(&[Report, Configure]),

        ("FormulaService", "ListFormulas" | "ListFormulaInputs" | "PreviewFormula") => Somewhere(&[Read]),
        ("FormulaService", "PutFormula" | "RemoveFormula") => Somewhere(&[Configure]),
        ("FormulaService", "ReleaseFormula") => Everywhere(&[Erase]),

        ("MoveService", "ListDependents") => Somewhere(&[Read]),
        ("MoveService", "MoveDevices" | "FreeName") => Somewhere(&[Configure]),

        ("OrderService", "GetOrder" | "ListOrders") => Somewhere(&[Read]),
        ("OrderService", "PreviewOrder" | "StartOrder" | "HaltOrder" | "UndoOrder") => Somewhere(&[Steer]),

        ("RotaService", "ListRotas") => Somewhere(&[Read]),
        ("RotaService", "RouteAlarm") => Everywhere(&[Read]),
        ("RotaService", "PutRota" | "RemoveRota") => Somewhere(&[EditRecords]),

        ("ScheduleService", "GetSchedule" | "ListSchedules" | "PreviewSchedule") => Somewhere(&[Read]),
        ("ScheduleService", "PutSchedule" | "PauseSchedule" | "RemoveSchedule") => Scheduling,

        ("TownService", "GetTownSettings" | "GetServiceSettings") => Somewhere(&[Read]),
        ("TownService", "UpdateTownSettings") => Somewhere(&[Configure]),
        ("TownService", "UpdateCalendar") => Everywhere(&[Configure]),

        ("TrialService", "GetTrial" | "ListTrials") => Somewhere(&[Read]),
        ("TrialService", "StartTrial" | "StopTrial") => Somewhere(&[Configure]),

        ("DeviceGateway", "Connect") => Somewhere(&[Report]),
        ("FeedService", "Subscribe") => Somewhere(&[Read]),
        ("HistoryService", "ReadHistory") => Somewhere(&[Read]),
        ("HistoryService", "GetSummaryPolicy") => Everywhere(&[Read]),
        ("HistoryService", "UpdateSummaryPolicy") => Everywhere(&[Erase]),
        ("ImportService", "ImportReadings" | "UndoImport") => Somewhere(&[Configure]),
        ("ImportService", "ExtendImport") => Somewhere(&[Configure, Report]),
        ("ImportService", "ListImports" | "CheckRegistrations") => Somewhere(&[Read]),
        ("ImportService", "PreviewList") => Somewhere(&[Register]),

        ("KindService", "GetKind" | "ListKinds" | "RecogniseTexts") => AnyRole,
        ("KindService", "PutKind" | "DeleteKind") => Somewhere(&[EditKinds]),

        ("OpenDataService", "ListPublishedTwins" | "GetPublishedHistory" | "BatchGetPublishedHistory") => {
            Somewhere(&[Read])
        }
        ("MapService", "WatchMap") => Somewhere(&[Read]),
        ("PageService", "OpenPage") => Somewhere(&[Read]),
        ("PageService", "CreatePersonalLink") => Everywhere(&[ManageClients]),
        ("PageService", "LogOut") => Nothing,

        ("ServiceResults", "CheckInputs" | "ListGains") => Somewhere(&[Read]),
        ("ServiceSteps", "GetServiceState" | "GetServiceInputs" | "StepService") => Somewhere(&[RunService]),

        ("TwinService", "GetTwin" | "BatchGetTwins" | "ListTwins" | "GetTwinHistory") => Somewhere(&[Read]),
        ("TwinService", "BatchRegisterDevices") => Somewhere(&[Register, EditRecords]),
        ("TwinService", "PatchDesired") => Somewhere(&[Steer, EditRecords, Configure]),
        ("TwinService", "RetireDevice") | ("SensorService", "ExchangeSensor") => Somewhere(&[Configure]),

        ("WarningService", "ListWarnings" | "PrepareWarning") => Somewhere(&[Read]),
        _ => return None,
    })
}
