//! All that `kvarter-chaos run` checks before it changes anything. A dry run ends with the plan.
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use kvarter_api::{Client, Profile};
use kvarter_bench::{InventoryFile, ModelSource, OptionNotation, TownModel, require_no_drill};

use crate::drill::Workload;
use crate::report::clock;
use crate::script::{Layout, Script, Step, Victim};
use crate::target::{STAND_IN, Target};
use crate::user_command::UserCommand;

/// The value of `devices_of` for the cluster that the script runs on.
const TARGET: &str = "target";
/// Faults whose throw-away cluster is unfit for some others.
const CONFLICTS: [(&str, &[&str]); 2] = [
    // The mount namespaces of the other nodes would keep a disk mounted whose power is cut.
    ("dead-name-server", &["power-cut", "hung-disk", "full-disk"]),
    // These rely on nodes with fixed ids.
    ("revert-disk", &["damage", "double", "garbage", "hand-back"]),
];

pub(super) struct Plan<'a> {
    pub(super) script: &'a Script,
    pub(super) steps: Vec<Step<'a>>,
    pub(super) workload: Workload,
    /// The kinds of the model that an existing cluster lacks.
    pub(super) added_kinds: Vec<String>,
    title: String,
    is_throw_away: bool,
    layout: Layout,
}

impl<'a> Plan<'a> {
    pub(super) async fn for_throw_away(script: &'a Script, seed: u64) -> anyhow::Result<Self> {
        let layout = Layout { nodes: script.cluster().nodes(), ..Layout::default() };
        let plan = Self::new(script, seed, "a throw-away cluster", layout, None).await?;
        for (name, excluded) in CONFLICTS {
            let step = plan.steps.iter().find(|step| step.kind.name == name);
            let other = plan.steps.iter().find(|other| excluded.contains(&other.kind.name));
            if let Some((step, other)) = step.zip(other) {
                return Err(plan.impossible(step, &format!("it needs a script without `{}`", other.kind.name)));
            }
        }
        match plan.steps.iter().find_map(|step| Some((step, step.kind.need.lacking_here()?))) {
            Some((step, reason)) => Err(plan.impossible(step, &reason)),
            None => Ok(plan),
        }
    }

    pub(super) async fn for_existing(
        script: &'a Script,
        seed: u64,
        target: &Target,
        may_lose_majority: bool,
    ) -> anyhow::Result<Self> {
        let status = target.client.cluster_status().await?;
        require_no_drill(&target.client).await?;
        if let Some(node) = status.nodes.iter().find(|it| !it.reachable || it.stalled) {
            bail!("a drill needs a healthy cluster, and {} is down: see `kvarter cluster status`", node.api_address);
        }
        let plan = Self::new(script, seed, &target.title, target.layout().await?, Some(&target.client)).await?;
        if let Some((step, reason)) = target.first_impossible(&plan.steps).await? {
            return Err(plan.impossible(step, &reason));
        }
        for part in plan.parts() {
            Box::pin(target.processes_of_part(part)).await?;
        }
        if let Some(step) = plan.layout.first_majority_loss(&plan.steps) {
            let cause = "with this fault a shard can lose its majority, which stops its real devices too; \
                         if you intend that, add --allow-majority-loss";
            ensure!(may_lose_majority, script.error(step.line, cause));
        }
        Ok(plan)
    }

    async fn new(
        script: &'a Script,
        seed: u64,
        title: &str,
        mut layout: Layout,
        client: Option<&Client>,
    ) -> anyhow::Result<Self> {
        let steps = script.timeline(layout.nodes.len(), seed)?;
        let model = Box::pin(read_model(script, client)).await.map_err(|cause| script.load_error(cause))?;
        let expected_districts = match (&model, client) {
            (Some(model), _) => model.districts(),
            (None, Some(_)) => Vec::new(),
            // So that a script for a real town also runs on an empty cluster.
            (None, None) => {
                steps.iter().flat_map(Step::selectors).filter_map(|it| it.district()).map(str::to_owned).collect()
            }
        };
        // Only their names are checked here.
        layout.districts.extend(expected_districts.into_iter().map(|district| (district, 1)));
        for step in &steps {
            check_names(step, &layout, script.directory()).map_err(|cause| script.error(step.line, cause))?;
        }
        let added_kinds = match model.as_ref().zip(client) {
            Some((model, client)) => model.missing_kinds(client).await?,
            None => Vec::new(),
        };
        let load = script.load();
        let workload = Workload {
            probes: load.probes.0.max(load.gateways.0),
            readings_per_s: load.rate.0.into(),
            commands_per_s: load.commands.0.into(),
            gateways: load.gateways.0,
            model,
            seed,
        };
        Ok(Self {
            script,
            steps,
            workload,
            added_kinds,
            title: title.to_owned(),
            is_throw_away: client.is_none(),
            layout,
        })
    }

    fn impossible(&self, step: &Step<'_>, reason: &str) -> anyhow::Error {
        self.script.error(step.line, format!("`{}` is not possible on {}: {reason}", step.kind.name, self.title))
    }

    /// The parts of the edge that its faults name.
    pub(super) fn parts(&self) -> BTreeSet<&str> {
        self.steps.iter().filter_map(Step::part).collect()
    }

    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = self.workload.model.as_ref().map(TownModel::notes).unwrap_or_default();
        if self.is_throw_away {
            let replaced = self.parts().into_iter().filter(|part| *part != STAND_IN);
            notes.extend(replaced.map(|part| format!("The part `{STAND_IN}` stands in for `{part}`.")));
        }
        for kind in &self.added_kinds {
            notes.push(format!(
                "The kind `{kind}` is added for this run. A later kind of that name can only extend it."
            ));
        }
        if self.script.expect.is_empty() {
            notes.push("The script has no [expect], so it passes with any outage and latency.".to_owned());
        }
        if let Some(step) = self.layout.first_majority_loss(&self.steps) {
            notes.push(format!("With the fault in line {}, a shard can lose its majority.", step.line));
        }
        notes
    }
}

fn check_names(step: &Step<'_>, layout: &Layout, directory: &Path) -> anyhow::Result<()> {
    for victim in step.selectors() {
        layout.find(victim)?;
    }
    if !step.selectors().any(Victim::is_role) {
        layout.choose(step)?;
    }
    for words in [&step.entry.run, &step.entry.undo, &step.entry.check].into_iter().flatten() {
        UserCommand::new(&words.0, directory)?;
    }
    Ok(())
}

async fn read_model(script: &Script, target: Option<&Client>) -> anyhow::Result<Option<TownModel>> {
    let load = script.load();
    let path = |file: &Path| script.directory().join(file);
    let source = match (&load.devices, &load.devices_of) {
        (Some(list), _) => ModelSource::List(InventoryFile {
            file: path(list),
            kind: load.kind,
            district: load.district,
            encoding: load.encoding.as_deref().map(str::parse).transpose()?.unwrap_or_default(),
            sheet: load.sheet,
            map: load.map,
            notation: OptionNotation::Script,
        }),
        (None, Some(cluster)) if cluster == Path::new(TARGET) => {
            let advice = "a throw-away cluster has no devices: name the client profile of your town in `devices_of`";
            ModelSource::Cluster(target.context(advice)?.clone())
        }
        (None, Some(profile)) => ModelSource::Cluster(Profile::load(&path(profile))?.connect().await?),
        (None, None) => return Ok(None),
    };
    let kinds: Vec<_> = load.kinds.iter().map(|file| path(file)).collect();
    Ok(Some(TownModel::read(&source, &kinds, target).await?.grown(load.growth.unwrap_or(1.0))?))
}

impl fmt::Display for Plan<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes: Vec<_> = self.layout.nodes.iter().map(|node| format!("{} ({})", node.name, node.zone)).collect();
        writeln!(f, "{}", self.script.name)?;
        writeln!(f, "cluster: {}, with {}", self.title, nodes.join(", "))?;
        writeln!(f, "load:    {}", self.workload)?;
        let limits = crate::expectation::limits(self.script);
        writeln!(f, "limits:  {}", if limits.is_empty() { "none".to_owned() } else { limits.join(", ") })?;
        writeln!(f, "seed:    {}", self.workload.seed)?;
        self.notes().iter().try_for_each(|note| writeln!(f, "note:    {note}"))?;
        writeln!(f)?;
        // A step without a time follows all that are before it in the script.
        let mut latest = None;
        let mut steps = Vec::new();
        for step in &self.steps {
            latest = latest.max(step.at);
            steps.push((step.at.or(latest), step));
        }
        steps.sort_by_key(|(at, _)| *at);
        steps.iter().try_for_each(|(_, step)| writeln!(f, "{step}"))?;
        let end = self.script.duration().map_or("next".to_owned(), |end| clock(end.as_secs_f64()));
        writeln!(f, "{end:>6}  end, once the cluster has recovered")
    }
}
