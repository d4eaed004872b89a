"""The client's calls about trials reach a node. `node/tests/cluster/trials.rs` runs a trial."""

from cluster import OnCluster
from kvarter import Client, KvarterError
from kvarter.blocking import each, wait

SERVICE = "quay/lighting"


class Trials(OnCluster):
    nodes = 1

    def test_a_refused_trial_names_the_meters_that_fit_and_leaves_nothing(self) -> None:
        self.eventually(lambda: self.ask("twin", "register", "quay/cabinet-1", "--kind", "cabinet"))
        self.assertIsNotNone(self.ask("twin", "register", "quay/lamp-1", "--kind", "luminaire"))
        self.eventually(lambda: self.ask("twin", "get", SERVICE))
        client = Client.from_profile(self.profile)
        with self.assertRaisesRegex(KvarterError, "these meters: cabinet-1"):
            wait(client.start_trial(SERVICE, ["lamp-1"], 8))
        for call in (client.trial, client.stop_trial):
            with self.assertRaisesRegex(KvarterError, "there is no trial"):
                wait(call(SERVICE))
        self.assertEqual(list(each(client.trials())), [])
        wait(client.close())
