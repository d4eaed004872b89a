"""CityLearn plays against the service `grid`: homes with solar panels and a battery each, behind one transformer.

The data are those of the CityLearn Challenge 2022 (MIT). Scores are percent of what the homes have without batteries.
CityLearn has hours, within which the load is constant. All ways see a new hour's load after one minute, in which the
batteries go on as before. They stop at 10 and 90 % of charge. `own sun` stores what a home has left and gives what it
lacks. The `saved` figures are those of `own sun` minus the own ones: the energy in each day's busiest hour, which is
CityLearn's daily peak, the bill, and the CO2. The `estimated` figures are the same as the service counts them.
`total_kwh` and `total_eur` are the controller's own sums.

With `--trial`, the cluster switches between the service and `own sun`, and measures the homes' meters.
"""

import asyncio
import json
import sys
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from unittest.mock import MagicMock

import referee
import trials
from district import District, Values

from kvarter import Client
from kvarter.v1 import trial_pb2

START = datetime(2025, 3, 30, 22, 2, tzinfo=UTC)
"""Just after midnight in Denmark, where summer time then lasts for 30 weeks."""
HOUR = timedelta(hours=1)
EFFICIENCY = 0.83**0.5
"""The lowest of CityLearn's batteries, in each direction."""


@dataclass
class Totals:
    peak_kwh: float = 0
    eur: float = 0
    co2_kg: float = 0


@dataclass
class Score:
    cost: float
    co2: float
    daily_peak: float
    total_kwh: float
    saved_kwh: float
    estimated_kwh: float
    total_eur: float
    saved_eur: float
    estimated_eur: float
    saved_kg: float
    estimated_kg: float


class Homes:
    def __init__(self, phase: int, first_day: int, days: int) -> None:
        # Only the data of later challenges need it.
        sys.modules["torch"] = sys.modules["torch.nn"] = MagicMock(Tensor=MagicMock, nn=MagicMock(Module=object))
        from citylearn.citylearn import CityLearnEnv

        self._env = CityLearnEnv(
            f"citylearn_challenge_2022_phase_{phase}",
            central_agent=False,
            simulation_start_time_step=24 * first_day,
            simulation_end_time_step=24 * (first_day + days) - 1,
        )
        self._env.reset()
        homes = self._env.buildings
        self.hours = range(1, 24 * days)
        self.batteries = [home.electrical_storage for home in homes]
        self.loads_kw = [
            it.energy_simulation.non_shiftable_load - it.pv.get_generation(it.energy_simulation.solar_generation)
            for it in homes
        ]
        self.prices = [round(1e3 * float(price)) for price in homes[0].pricing.electricity_pricing]
        self.co2 = 1e3 * homes[0].carbon_intensity.carbon_intensity
        self._ordered_kw = [0.0] * len(homes)
        self.given_kw = [0.0] * len(homes)
        """What each battery has given in the last hour."""
        self.bought_kwh = [0.0] * len(homes)

    def step(self, hour: int, wanted_kw: list[float]) -> None:
        actions = []
        for home, battery in enumerate(self.batteries):
            low_kw = min(battery.soc[hour - 1] - 0.9, 0) * battery.capacity / EFFICIENCY
            high_kw = max(battery.soc[hour - 1] - 0.1, 0) * battery.capacity * EFFICIENCY
            ordered_kw = min(max(wanted_kw[home], low_kw), high_kw)
            mean_kw = (self._ordered_kw[home] + 59 * ordered_kw) / 60
            actions.append([-min(max(mean_kw, low_kw), high_kw) / battery.capacity])
            self._ordered_kw[home] = ordered_kw
        self._env.step(actions)
        self.given_kw = [-float(battery.energy_balance[hour]) for battery in self.batteries]
        for number, building in enumerate(self._env.buildings):
            self.bought_kwh[number] += max(float(building.net_electricity_consumption[hour]), 0)

    def readings(self, hour: int) -> dict[str, Values]:
        seen: dict[str, Values] = {}
        drawn_kw = [loads[hour] - given for loads, given in zip(self.loads_kw, self.given_kw, strict=True)]
        for home, battery in enumerate(self.batteries):
            seen[f"meter-{home}"] = {
                "totalActivePower": 1e3 * drawn_kw[home],
                "totalActiveEnergyImport": self.bought_kwh[home],
            }
            seen[f"battery-{home}"] = {
                "activePower": self.given_kw[home],
                "stateOfCharge": 100 * battery.soc[hour - 1],
                "capacity": battery.capacity,
                "powerRating": battery.nominal_power,
            }
        coming = json.dumps(self.prices[hour + 1 : hour + 24])
        seen["market"] = {"price": self.prices[hour], "comingPrices": coming, "co2Intensity": self.co2[hour]}
        return seen | {"transformer": {"activePower": sum(drawn_kw), "powerRating": 100}}

    def bills(self) -> trials.Bills:
        """Exports earn nothing."""
        costs = zip(*(home.net_electricity_consumption_cost for home in self._env.buildings), strict=True)
        return {START + hour * HOUR: sum(max(float(it), 0) for it in eur) for hour, eur in enumerate(costs)}

    def totals(self) -> Totals:
        """Exports save no CO2."""
        homes = self._env.buildings
        drawn_kwh = [float(sum(it)) for it in zip(*(home.net_electricity_consumption for home in homes), strict=True)]
        return Totals(
            peak_kwh=sum(max(0, *drawn_kwh[first : first + 24]) for first in range(0, len(drawn_kwh), 24)),
            eur=sum(self.bills().values()),
            co2_kg=sum(max(float(kg), 0) for home in homes for kg in home.net_electricity_consumption_emission),
        )

    def score(self, baseline: Totals, estimated: Totals) -> Score:
        figures = self._env.evaluate().query("level == 'district'").set_index("cost_function").value
        cost, co2, peak = (
            100 * float(figures[it]) for it in ("cost_total", "carbon_emissions_total", "daily_peak_average")
        )
        own = self.totals()
        return Score(
            cost,
            co2,
            peak,
            total_kwh=own.peak_kwh,
            saved_kwh=baseline.peak_kwh - own.peak_kwh,
            estimated_kwh=estimated.peak_kwh,
            total_eur=own.eur,
            saved_eur=baseline.eur - own.eur,
            estimated_eur=estimated.eur,
            saved_kg=baseline.co2_kg - own.co2_kg,
            estimated_kg=estimated.co2_kg,
        )


def own_sun(homes: Homes) -> None:
    for hour in homes.hours:
        homes.step(hour, [loads[hour] for loads in homes.loads_kw])


async def kvarter(homes: Homes, *, kills: bool, trial_weeks: int) -> tuple[Totals, trial_pb2.Trial | None]:
    """Returns what the service says it has saved, and its trial."""
    labels = {f"battery-{home}": {"meter": f"meter-{home}"} for home in range(len(homes.batteries))}
    kinds = {"transformer": "transformer", "market": "electricity_price"} | dict.fromkeys(labels, "battery")
    kinds |= {label["meter"]: "electricity_meter" for label in labels.values()}
    worst = max(homes.hours, key=lambda hour: sum(loads[hour] for loads in homes.loads_kw))
    async with Client.from_profile() as client, District(client, "grid", kinds, labels=labels) as district:
        for hour in referee.progress(homes.hours):
            await district.report(START + hour * HOUR, homes.readings(hour))
            if kills and hour == worst:
                await district.kill_leader()
            wishes = await district.wishes()
            if trial_weeks and hour == homes.hours[1]:
                await district.start_trial(trial_weeks)
            homes.step(hour, [referee.number(wishes[battery]["powerSetpoint"]) for battery in labels])
        service = await district.twin("grid")
        estimated = Totals(*(referee.number(service[metric]) for metric in ("gain", "gainMoney", "gainCo2")))
        return estimated, await district.trial() if trial_weeks else None


def main() -> None:
    parser = referee.parser(__doc__, kills="at the highest load")
    parser.add_argument("--phase", type=int, choices=(1, 2, 3), default=1, help="which homes of the challenge (1)")
    parser.add_argument("--days", type=int, choices=range(2, 366), metavar="2..365", default=90, help="(90)")
    parser.add_argument("--first-day", type=int, choices=range(364), metavar="0..363", default=0, help="0 is 1 August")
    parser.add_argument("--trial", type=int, default=0, metavar="WEEKS", help="run a trial, instead of --days")
    options = parser.parse_args()
    if options.trial:
        options.days = trials.days(options.trial)
    if options.first_day + options.days > 365:
        parser.error("the data end after 365 days: lower --first-day or --days")
    steered, baseline = (Homes(options.phase, options.first_day, options.days) for _ in range(2))
    estimated, trial = asyncio.run(kvarter(steered, kills=options.kill, trial_weeks=options.trial))
    own_sun(baseline)
    if trial:
        trials.show(trial, steered.bills(), baseline.bills(), as_json=options.json)
        return
    totals = baseline.totals()
    scores = {"own sun": [baseline.score(totals, Totals())], "kvarter": [steered.score(totals, estimated)]}
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
