"""CityLearn plays against the service `grid`: homes with solar panels and a battery each, behind one transformer.

The data are those of the CityLearn Challenge 2022 (MIT). Scores are percent of what the homes have without batteries.
CityLearn has hours, within which the load is constant. All ways see a new hour's load after one minute, in which the
batteries go on as before. `own sun` stores what a home has left and gives what it lacks, between 10 and 90 % of charge
as the service does. The `saved` figures are those of `own sun` minus the own ones: the energy drawn above the mean
load, the bill, and the CO2. The `estimated` figures are the same as the service counts them.
"""

import asyncio
import json
import sys
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from statistics import mean
from unittest.mock import MagicMock

import referee
from district import District, Values

from kvarter import Client

START = datetime(2025, 4, 1, 0, 2, tzinfo=UTC)
MEAN_HOURS = 14 * 24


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
    saved_kwh: float
    estimated_kwh: float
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
        self.given_kw = [0.0] * len(homes)

    def step(self, wanted_kw: list[float]) -> None:
        means_kw = [(before + 59 * wanted) / 60 for before, wanted in zip(self.given_kw, wanted_kw, strict=True)]
        self._env.step([[-kw / battery.capacity] for kw, battery in zip(means_kw, self.batteries, strict=True)])
        self.given_kw = wanted_kw

    def readings(self, hour: int) -> dict[str, Values]:
        seen: dict[str, Values] = {}
        drawn_kw = [loads[hour] - given for loads, given in zip(self.loads_kw, self.given_kw, strict=True)]
        for home, battery in enumerate(self.batteries):
            seen[f"meter-{home}"] = {"totalActivePower": 1e3 * drawn_kw[home]}
            seen[f"battery-{home}"] = {
                "activePower": self.given_kw[home],
                "stateOfCharge": 100 * battery.soc[hour - 1],
                "capacity": battery.capacity,
                "powerRating": battery.nominal_power,
            }
        coming = json.dumps(self.prices[hour + 1 : hour + 24])
        seen["market"] = {"price": self.prices[hour], "comingPrices": coming, "co2Intensity": self.co2[hour]}
        return seen | {"transformer": {"activePower": sum(drawn_kw), "powerRating": 100}}

    def totals(self) -> Totals:
        """Exports earn nothing, and save no CO2. The mean load is that of the last two weeks, in both directions,
        without batteries.
        """
        homes = self._env.buildings
        loads_kw = [abs(float(sum(of_homes))) for of_homes in zip(*self.loads_kw, strict=True)]
        means_kw = [mean(loads_kw[max(hour - MEAN_HOURS, 0) : hour]) for hour in range(1, len(loads_kw) + 1)]
        drawn_kw = map(sum, zip(*(home.net_electricity_consumption for home in homes), strict=True))
        return Totals(
            peak_kwh=sum(max(float(drawn) - usual, 0) for drawn, usual in zip(drawn_kw, means_kw, strict=False)),
            eur=sum(max(float(eur), 0) for home in homes for eur in home.net_electricity_consumption_cost),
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
            saved_kwh=baseline.peak_kwh - own.peak_kwh,
            estimated_kwh=estimated.peak_kwh,
            saved_eur=baseline.eur - own.eur,
            estimated_eur=estimated.eur,
            saved_kg=baseline.co2_kg - own.co2_kg,
            estimated_kg=estimated.co2_kg,
        )


def own_sun(homes: Homes) -> None:
    for hour in homes.hours:
        bands = [[(it.soc[hour - 1] - bound) * it.capacity for bound in (0.9, 0.1)] for it in homes.batteries]
        homes.step([min(max(loads[hour], low), high) for loads, (low, high) in zip(homes.loads_kw, bands, strict=True)])


async def kvarter(homes: Homes, *, kills: bool) -> Totals:
    """Returns what the service says it has saved."""
    labels = {f"battery-{home}": {"meter": f"meter-{home}"} for home in range(len(homes.batteries))}
    kinds = {"transformer": "transformer", "market": "electricity_price"} | dict.fromkeys(labels, "battery")
    kinds |= {label["meter"]: "electricity_meter" for label in labels.values()}
    worst = max(homes.hours, key=lambda hour: sum(loads[hour] for loads in homes.loads_kw))
    async with Client.from_profile() as client, District(client, "grid", kinds, labels=labels) as district:
        for hour in referee.progress(homes.hours):
            await district.report(START + timedelta(hours=hour), homes.readings(hour))
            if kills and hour == worst:
                await district.kill_leader()
            wishes = await district.wishes()
            homes.step([referee.number(wishes[battery]["powerSetpoint"]) for battery in labels])
        service = await district.twin("grid")
        return Totals(*(referee.number(service[metric]) for metric in ("gain", "gainMoney", "gainCo2")))


def main() -> None:
    parser = referee.parser(__doc__, kills="at the highest load")
    parser.add_argument("--phase", type=int, choices=(1, 2, 3), default=1, help="which homes of the challenge (1)")
    parser.add_argument("--days", type=int, choices=range(2, 366), metavar="2..365", default=90, help="(90)")
    parser.add_argument("--first-day", type=int, choices=range(364), metavar="0..363", default=0, help="0 is 1 August")
    options = parser.parse_args()
    if options.first_day + options.days > 365:
        parser.error("the data end after 365 days: lower --first-day or --days")
    steered, baseline = (Homes(options.phase, options.first_day, options.days) for _ in range(2))
    estimated = asyncio.run(kvarter(steered, kills=options.kill))
    own_sun(baseline)
    totals = baseline.totals()
    scores = {"own sun": [baseline.score(totals, Totals())], "kvarter": [steered.score(totals, estimated)]}
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
