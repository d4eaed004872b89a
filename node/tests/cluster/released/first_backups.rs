//! The first two releases that had backups. Each `backup.tar.gz` has two, with a lamp set to 57 between them.

use super::Reopened;

#[tokio::test(flavor = "multi_thread")]
async fn backups_of_the_formats_7_and_8_restore_whole() {
    for (release, meter_kwh) in [("21e0c95", Some(14_523.2)), ("ac5f61d", None)] {
        let city = Reopened::restore(&format!("{release}/backup.tar.gz")).await;
        assert_eq!(city.run("twin list --kind luminaire").await.len(), 480, "{release}");
        assert_eq!(city.run("twin get village-0/luminaire-1").await[0]["desired"]["dimmingLevel"], 93.0);
        assert_eq!(city.run("twin get village-0/luminaire-2").await[0]["desired"]["dimmingLevel"], 57.0);
        let meter = city.run("twin get village-0/electricity-meter-0").await.remove(0);
        assert_eq!(meter["reported"]["totalActiveEnergyImport"]["value"].as_f64(), meter_kwh, "{release}");
        city.stop().await;
    }
}
