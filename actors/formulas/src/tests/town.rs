//! Twins and history in memory, for one formula.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use kvarter_actors::message::{self, DeviceLife, fact::Fact};
use kvarter_actors::{Catalog, DeviceNumber, FormulaDocument, ReadingMark, ValueRef};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use crate::{DeviceIndex, Directory, Evaluation, ResultQuality, Sample, Series};

/// 2026-06-01 00:00 UTC.
pub(super) const BEGIN_US: i64 = 1_780_272_000_000_000;
pub(super) const SHARD: u32 = 1;

pub(super) fn hour(hours: i64) -> i64 {
    BEGIN_US + hours * HOUR_US
}

pub(super) struct Town {
    catalog: Arc<Catalog>,
    twins: Vec<message::Twin>,
    retired: Vec<DeviceLife>,
    /// By device and attribute. A counter has the use of each hour.
    pub(super) history: BTreeMap<(String, String), Series>,
    pub(super) now_us: i64,
    erased: BTreeMap<String, Range<i64>>,
}

impl Town {
    pub(super) fn new(kind: &str, text: &str) -> Self {
        Self::with(|_| {}, kind, text)
    }

    pub(super) fn with(change: impl Fn(&mut FormulaDocument), kind: &str, text: &str) -> Self {
        static BUILT_IN: std::sync::LazyLock<Catalog> = std::sync::LazyLock::new(Catalog::built_in);
        let (name, kind, text) = ("result".to_owned(), kind.to_owned(), text.to_owned());
        let mut document = FormulaDocument { name, kind, text, number: 3_000, ..FormulaDocument::default() };
        change(&mut document);
        let catalog = Arc::new(BUILT_IN.with_formula(&document, None).unwrap());
        let now_us = BEGIN_US + 10 * DAY_US;
        Self {
            catalog,
            twins: Vec::new(),
            retired: Vec::new(),
            history: BTreeMap::new(),
            now_us,
            erased: BTreeMap::new(),
        }
    }

    pub(super) fn register(&mut self, name: &str, kind: &str) {
        let device = u32::try_from(self.twins.len() + self.retired.len()).unwrap();
        let (name, kind) = (name.to_owned(), kind.to_owned());
        self.twins.push(message::Twin {
            device,
            id: u64::from(device) + 1,
            name,
            kind,
            registered_us: BEGIN_US,
            ..Default::default()
        });
    }

    /// Registers a heat meter of `building` that has used these amounts in the first hours.
    pub(super) fn meter(&mut self, name: &str, building: &str, amounts: &[f64]) {
        self.register(name, "heat_meter");
        let value = Some(ValueRef::Text(building).to_message());
        let attribute =
            self.catalog.kind("heat_meter").unwrap().attribute_named("building").unwrap().number.to_message();
        self.twin(name).desired.push(message::DesiredAttribute { attribute, value, ..Default::default() });
        self.report(name, "energy", &(1..).map(hour).zip(amounts.iter().copied()).collect::<Vec<_>>());
    }

    pub(super) fn retire(&mut self, name: &str, time_us: i64) {
        let twin = self.twins.extract_if(.., |twin| twin.name == name).next().unwrap();
        let mut life = DeviceLife { is_retired: true, ..DeviceLife::of_twin(&twin) };
        life.names[0].until_us = time_us;
        let references = [("building".to_owned(), "a/school".to_owned())].into();
        life.label_history.push(message::EarlierLabels { time_us, references, ..Default::default() });
        self.retired.push(life);
    }

    pub(super) fn erase(&mut self, name: &str, span: Range<i64>) {
        for (_, samples) in self.history.iter_mut().filter(|((device, _), _)| device == name) {
            samples.retain(|sample| !span.contains(&sample.time_us));
        }
        self.erased.insert(name.to_owned(), span);
    }

    pub(super) fn twin(&mut self, name: &str) -> &mut message::Twin {
        self.twins.iter_mut().find(|twin| twin.name == name).unwrap()
    }

    /// Stores readings in the order of time, and returns their entry of the log.
    pub(super) fn report(&mut self, name: &str, attribute: &str, readings: &[(i64, f64)]) -> message::Facts {
        let samples: Vec<_> =
            readings.iter().map(|(time_us, it)| Sample::reading(*time_us, *it, ResultQuality::Good)).collect();
        self.report_samples(name, attribute, &samples)
    }

    pub(super) fn report_samples(&mut self, name: &str, attribute: &str, samples: &[Sample]) -> message::Facts {
        self.history.entry((name.to_owned(), attribute.to_owned())).or_default().extend(samples);
        let catalog = Arc::clone(&self.catalog);
        let twin = self.twin(name);
        let number = catalog.kind(&twin.kind).unwrap().attribute_named(attribute).unwrap().number;
        let (mut readings, mut mark) = (message::Readings::default(), Vec::new());
        for sample in samples {
            let quality = if sample.quality == ResultQuality::Good { ReadingMark::new(true, false).0 } else { 2 };
            let value = ValueRef::Number(sample.value);
            readings.push(DeviceNumber(twin.device), number, sample.time_us, value);
            mark.push(quality);
            twin.reported.retain(|reported| reported.attribute != number.to_message());
            twin.reported.push(message::ReportedAttribute {
                attribute: number.to_message(),
                value: Some(value.to_message()),
                observed_us: sample.time_us,
                quality,
                ..Default::default()
            });
        }
        let fact = Some(Fact::ReadingsReported(message::ReadingsReported { readings: Some(readings), mark }));
        message::Facts { facts: vec![message::Fact { fact, ..Default::default() }], ..Default::default() }
    }

    pub(super) fn directory(&self) -> Directory {
        let formula = Arc::clone(self.catalog.formulas().named("result").unwrap());
        let mut directory = Directory::new(formula, Arc::clone(&self.catalog));
        self.twins.iter().for_each(|twin| _ = directory.add_twin(SHARD, twin.clone()));
        self.retired.iter().for_each(|life| _ = directory.add_life(life.clone()));
        directory
    }

    pub(super) fn evaluate(&self, evaluation: &Evaluation, subject: DeviceIndex, span: Range<i64>) -> Series {
        let mut inputs = evaluation.inputs_for(&[subject], span.clone(), 0, self.now_us);
        for (need, series) in &mut inputs.series {
            let key = (evaluation.directory().device(need.device).name().to_owned(), need.attribute.clone());
            inputs.erased.extend(self.erased.get(&key.0).map(|span| (need.device, vec![span.clone()])));
            let all = self.history.get(&key).map_or(&[][..], Vec::as_slice);
            let previous = all.partition_point(|sample| sample.time_us < inputs.span.start).saturating_sub(1);
            series.extend(all[previous..].iter().filter(|sample| sample.time_us < inputs.span.end));
        }
        let mut results = evaluation.past(&[subject], &inputs).remove(0);
        results.retain(|sample| span.contains(&sample.time_us));
        results
    }

    pub(super) fn past(&self, name: &str) -> Series {
        let evaluation = Evaluation::new(self.directory());
        let (subject, _) = evaluation.directory().devices().find(|(_, device)| device.name() == name).unwrap();
        self.evaluate(&evaluation, subject, BEGIN_US..self.now_us + 1)
    }

    pub(super) fn results(&self, name: &str) -> Vec<(i64, f64, ResultQuality)> {
        self.past(name).iter().filter(|it| it.is_result()).map(|it| (it.time_us, it.value, it.quality)).collect()
    }
}
