//! Readings and registrations that are refused individually, without affecting others in the same batch.
use anyhow::{Context, bail};
use kvarter_api::v1::ReadingRejectionReason::{AbsurdTime, NotANumber, UnknownAttribute, UnknownValue, WrongType};
use kvarter_api::v1::{Device, Reading, ReadingOutcome, reading};
use kvarter_api::{Client, GatewayEvent, GatewayOptions};
use kvarter_conventions::time::HOUR_US;
use kvarter_simulator::{open_attached, wall_clock};
use tokio::time::timeout;

use super::Answer;
use super::calls::hostile_device;
use crate::drill::device;
use crate::drill::fault_injection::wire::ANSWER_MAX;

/// `temperature` and `ventilationMode` of the kind `building`, by number.
const TEMPERATURE: u32 = 1;
const VENTILATION: u32 = 7;

/// Sends every kind of invalid reading in one batch with valid ones, and registers invalid devices with a valid one.
pub(super) async fn send(client: &Client, address: &str) -> anyhow::Result<Vec<Answer>> {
    let node = client.only(address)?;
    let mut answers = register(&node).await?;
    let (stream, mut events, _) = open_attached(&node, GatewayOptions::default(), &[hostile_device().name]).await?;
    let now_us = wall_clock().as_microsecond();
    let number = |number: f64| Some(reading::Value::Number(number));
    let text = |text: &str| Some(reading::Value::Text(text.to_owned()));
    let inputs = [
        ("a right reading", TEMPERATURE, now_us, number(20.0), None),
        ("a time in an hour", TEMPERATURE, now_us + HOUR_US, number(20.0), Some(AbsurdTime)),
        ("a time before all", TEMPERATURE, i64::MIN, number(20.0), Some(AbsurdTime)),
        ("not a number", TEMPERATURE, now_us, number(f64::NAN), Some(NotANumber)),
        ("an infinite number", TEMPERATURE, now_us, number(f64::INFINITY), Some(NotANumber)),
        ("a text for a number", TEMPERATURE, now_us, text("warm"), Some(WrongType)),
        ("no value", TEMPERATURE, now_us, None, Some(WrongType)),
        ("an attribute that there is not", 9_999, now_us, number(1.0), Some(UnknownAttribute)),
        ("an enum value that there is not", VENTILATION, now_us, text("storm\u{0}"), Some(UnknownValue)),
    ];
    let readings = inputs.iter().map(|(_, attribute, observed_us, value, _)| Reading {
        alias: 0,
        attribute: *attribute,
        observed_us: *observed_us,
        value: value.clone(),
    });
    stream.send(readings.collect()).await?;
    let acknowledged = timeout(ANSWER_MAX, async {
        loop {
            match events.next().await {
                Some(GatewayEvent::Acknowledged(acknowledgement)) => return Ok(acknowledgement),
                Some(GatewayEvent::Failed(error)) => return Err(error.into()),
                None => bail!("the stream ended"),
                Some(_) => {}
            }
        }
    });
    let acknowledged = acknowledged.await.context("wrong readings are not acknowledged")??;
    stream.close(ANSWER_MAX).await;
    for (index, (what, .., expected)) in (0..).zip(inputs) {
        let found = acknowledged.readings.iter().find(|reading| reading.index == index);
        let actual = found.map(|reading| (reading.outcome, reading.rejection));
        let is_right = match (actual, expected) {
            (Some((ReadingOutcome::Rejected, reason)), Some(expected)) => reason == expected,
            (Some((outcome, _)), None) => outcome != ReadingOutcome::Rejected,
            _ => false,
        };
        answers.push(Answer { what, wrong: (!is_right).then(|| format!("{actual:?}")) });
    }
    Ok(answers)
}

async fn register(node: &Client) -> anyhow::Result<Vec<Answer>> {
    let labelled = |name: &str, key: &str, value: &str| {
        let labels = [(key.to_owned(), value.to_owned())].into();
        Device { labels, ..device(name, "building") }
    };
    let inputs = [
        ("a right device", hostile_device()),
        ("a device with control characters", device("districts/drill-0/devices/x\u{8}", "building")),
        ("a device with capitals", device("districts/drill-0/devices/X", "building")),
        ("a kind that there is not", device("districts/drill-0/devices/bomb", "bomb")),
        ("a label above its size", labelled("districts/drill-0/devices/wordy", "note", &"x".repeat(10_000))),
        ("a label with a wrong key", labelled("districts/drill-0/devices/odd", "\u{1b}]0;", "x")),
    ];
    let registrations = node.register(inputs.iter().map(|(_, device)| device.clone()).collect()).await?;
    let answers = inputs.iter().zip(&registrations).map(|((what, _), registration)| {
        let is_right = registration.error.is_empty() == (*what == "a right device");
        Answer { what, wrong: (!is_right).then(|| format!("{:?} {}", registration.outcome(), registration.error)) }
    });
    Ok(answers.collect())
}
