//! Three nodes of 0.3.0 that were killed together under load, just after they had acknowledged a lamp's value of 41.
//!
//! The nodes know each other by their ports, so `killed.tar.gz` keeps those. They are below the ports of other tests.

use super::{Reopened, releases, stored, unpacked};

#[tokio::test(flavor = "multi_thread")]
async fn three_killed_nodes_have_all_that_they_acknowledged() {
    let city = Reopened::start_in(unpacked(&releases().join("0.3.0/killed.tar.gz")).await, &["--idle"]).await;
    assert_eq!(city.run("twin get village-0/luminaire-3").await[0]["desired"]["dimmingLevel"], 41.0);
    // Release 0.3.0 finds as many in this folder.
    assert_eq!(stored(&city.client, city.opened).await, "1352 devices, 5766 readings");
    assert_eq!(city.run("cluster status").await[0]["nodes"].as_array().unwrap().len(), 3);
    // The command fails if two replicas differ.
    city.run("cluster replicas --hash").await;
    city.stop().await;
}
