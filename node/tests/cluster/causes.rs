//! The causes of errors reach the command line's advice, and programs that call it.
use serde_json::Value as Json;

use crate::test_harness::ProcessCluster;

#[tokio::test(flavor = "multi_thread")]
async fn a_command_names_what_is_missing_by_a_code_and_explains_how_to_list_it() {
    let cluster = ProcessCluster::single().await;
    cluster.command(&["twin", "register", "harbour/lamp-1", "--kind", "luminaire"]).await;
    for (arguments, cause, advice) in [
        (["twin", "set", "harbour/lamp-2", "dimmingLevel=40"].as_slice(), "ERROR_CAUSE_UNKNOWN_DEVICE", "twin list"),
        (&["kind", "delete", "fountain"], "ERROR_CAUSE_UNKNOWN_KIND", "kind list"),
    ] {
        let output = cluster.program(arguments).env("KVARTER_ERRORS", "json").output().await.unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        let error: Json = stderr.lines().last().unwrap().parse().expect(&stderr);
        assert_eq!(output.status.code(), Some(1));
        assert_eq!([&error["outcome"], &error["reason"], &error["cause"]], ["rejected", "NOT_FOUND", cause], "{error}");
        assert!(error["error"].as_str().unwrap().ends_with(&format!("with `kvarter {advice}`")), "{error}");
    }
}
