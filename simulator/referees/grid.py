"""CityLearn plays against the service `grid`: homes with solar panels and a battery each, behind one transformer.

The data are those of the CityLearn Challenge 2022 (MIT). Scores are percent of what the homes have without batteries.
CityLearn has hours, within which the load is constant. All ways see a new hour's load after one minute, in which the
batteries go on as before. `own sun` stores what a home has left and gives what it lacks, between 10 and 90 % of charge.
It ignores losses and that minute, so it passes these limits. `within limits` is the same rule with batteries that stop
there, as those of `kvarter` do.

The `total` figures are the energy drawn above the mean load, the bill, and the CO2. The mean load is that of the whole
run without batteries, in either direction. The `saved` figures are the totals of `within limits` minus the own ones.
The `estimated` figures are the same as the service counts them.

With `--trial`, the cluster switches between the service and `within limits`, and measures the homes' meters.
"""

import asyncio
import json
import sys
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from statistics import mean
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
    total_kg: float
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
        means_kw = [(before + 59 * wanted) / 60 for before, wanted in zip(self._ordered_kw, wanted_kw, strict=True)]
        self._ordered_kw = wanted_kw
        self._give(hour, means_kw)

    def step_within_limits(self, hour: int, wanted_kw: list[float]) -> None:
        """Each battery stops at 10 and 90 % of charge, as the service would stop it within the hour."""
        means_kw = []
        for home, battery in enumerate(self.batteries):
            low_kw = min(battery.soc[hour - 1] - 0.9, 0) * battery.capacity / EFFICIENCY
            high_kw = max(battery.soc[hour - 1] - 0.1, 0) * battery.capacity * EFFICIENCY
            ordered_kw = min(max(wanted_kw[home], low_kw), high_kw)
            mean_kw = (self._ordered_kw[home] + 59 * ordered_kw) / 60
            means_kw.append(min(max(mean_kw, low_kw), high_kw))
            self._ordered_kw[home] = ordered_kw
        self._give(hour, means_kw)

    def _give(self, hour: int, means_kw: list[float]) -> None:
        self._env.step([[-kw / battery.capacity] for kw, battery in zip(means_kw, self.batteries, strict=True)])
        self.given_kw = [-float(battery.energy_balance[hour]) for battery in self.batteries]
        for number, building in enumerate(self._env.buildings):
            self.bought_kwh[number] += max(float(building.net_electricity_consumption[hour]), 0)

    def readings(self, hour: int) -> dict[str, Values]:
        """After the last hour, its load and price go on."""
        charges = [100 * battery.soc[hour - 1] for battery in self.batteries]
        hour = min(hour, self.hours[-1])
        seen: dict[str, Values] = {}
        drawn_kw = [loads[hour] - given for loads, given in zip(self.loads_kw, self.given_kw, strict=True)]
        for home, battery in enumerate(self.batteries):
            seen[f"meter-{home}"] = {
                "totalActivePower": 1e3 * drawn_kw[home],
                "totalActiveEnergyImport": self.bought_kwh[home],
            }
            seen[f"battery-{home}"] = {
                "activePower": self.given_kw[home],
                "stateOfCharge": charges[home],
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
        mean_kw = mean(abs(float(sum(it))) for it in zip(*self.loads_kw, strict=True))
        return Totals(
            peak_kwh=sum(max(kwh - mean_kw, 0) for kwh in drawn_kwh),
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
            total_kg=own.co2_kg,
            saved_kg=baseline.co2_kg - own.co2_kg,
            estimated_kg=estimated.co2_kg,
        )


def own_sun(homes: Homes) -> None:
    for hour in homes.hours:
        bands = [[(it.soc[hour - 1] - bound) * it.capacity for bound in (0.9, 0.1)] for it in homes.batteries]
        wanted = [min(max(loads[hour], low), high) for loads, (low, high) in zip(homes.loads_kw, bands, strict=True)]
        homes.step(hour, wanted)


def own_sun_within_limits(homes: Homes) -> None:
    for hour in homes.hours:
        homes.step_within_limits(hour, [loads[hour] for loads in homes.loads_kw])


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
            homes.step_within_limits(hour, [referee.number(wishes[battery]["powerSetpoint"]) for battery in labels])
        await district.report(START + homes.hours.stop * HOUR, homes.readings(homes.hours.stop))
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
    steered, limited, unlimited = (Homes(options.phase, options.first_day, options.days) for _ in range(3))
    estimated, trial = asyncio.run(kvarter(steered, kills=options.kill, trial_weeks=options.trial))
    own_sun_within_limits(limited)
    if trial:
        trials.show(trial, steered.bills(), limited.bills(), as_json=options.json)
        return
    own_sun(unlimited)
    totals = limited.totals()
    scores = {
        "own sun": [unlimited.score(totals, Totals())],
        "within limits": [limited.score(totals, Totals())],
        "kvarter": [steered.score(totals, estimated)],
    }
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
