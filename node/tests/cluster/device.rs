//! `kvarter device`, while another client speaks for its device and while the device is not registered.
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::ChildStdout;
use tokio::time::timeout;

use crate::test_harness::{ProcessCluster, TIMEOUT};

const LAMP: &str = "yard/lamp";

#[tokio::test(flavor = "multi_thread")]
async fn values_are_read_as_the_kind_defines_and_refused_ones_are_named() {
    let cluster = ProcessCluster::single().await;
    cluster.command(&["twin", "register", "yard/order", "--kind", "work_order"]).await;
    cluster.command(&["twin", "set", "yard/order", "description=4711"]).await;
    let order = cluster.twin("yard/order").await;
    assert_eq!(order["desired"]["description"], "4711");

    cluster.command(&["twin", "register", "yard/air", "--kind", "air_quality"]).await;
    let mut device =
        cluster.program(&["device", "yard/air"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    device.stdin.take().unwrap().write_all(b"temperature=nan pm10=12.5\n").await.unwrap();
    let ended = timeout(TIMEOUT, device.wait_with_output()).await.expect("it ends").unwrap();
    let stdout = String::from_utf8(ended.stdout).unwrap();
    assert!(stdout.ends_with("temperature is refused: not a number\n1 of 2 readings are stored\n"), "{stdout}");
    assert!(!ended.status.success());
}

/// Reads lines until one contains `text`.
async fn await_line(lines: &mut Lines<BufReader<ChildStdout>>, text: &str) {
    let found = async { while !lines.next_line().await.unwrap().expect("it goes on").contains(text) {} };
    timeout(TIMEOUT, found).await.unwrap_or_else(|_| panic!("it never said: {text}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_device_goes_on_after_a_second_gateway_and_after_it_was_retired() {
    let cluster = ProcessCluster::single().await;
    let register = ["twin", "register", LAMP, "--kind", "luminaire"];
    cluster.command(&register).await;
    let mut device = cluster.program(&["device", LAMP, "--obey"]);
    let mut device = device.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (mut typed, mut lines) = (device.stdin.take().unwrap(), BufReader::new(device.stdout.take().unwrap()).lines());
    await_line(&mut lines, "you are").await;

    cluster.command(&["device", LAMP]).await;
    cluster.command(&["command", "send", LAMP, "set_level", "level=50", "--watch"]).await;
    await_line(&mut lines, "set_level").await;

    cluster.command(&["twin", "retire", LAMP, "--with-holds"]).await;
    typed.write_all(b"dimmingLevel=1\n").await.unwrap();
    await_line(&mut lines, "no longer registered").await;
    cluster.command(&register).await;
    typed.write_all(b"dimmingLevel=2\n").await.unwrap();
    drop(typed);
    await_line(&mut lines, "readings are stored").await;
    assert_eq!(cluster.read(LAMP).await.unwrap().value("dimmingLevel"), Some(&2.0.into()));
}
