"""EV2Gym plays against the service `charging`: 60 workplace chargers behind a transformer that can not feed them all.

EV2Gym (Orfanoudakis and others, IEEE Transactions on Intelligent Transportation Systems 2025, MIT) has arrivals and
energy of Dutch charging stations and the prices of the Dutch day-ahead market.

`saved_eur` is the cost of equal shares minus the own one, and `estimated_eur` is the same as the service counts it.

With `--trial`, the cluster switches between the service and equal shares on a quarter of the site, and measures its
meter.
"""

import asyncio
import copy
import tempfile
from collections.abc import Awaitable, Callable, Iterable
from contextlib import redirect_stdout
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from io import StringIO
from pathlib import Path
from typing import TypeAlias

import ev2gym
import numpy as np
import referee
import trials
import yaml
from district import District, Values
from ev2gym.models.ev import EV
from ev2gym.models.ev2gym_env import EV2Gym

from kvarter import Client
from kvarter.v1 import trial_pb2
from kvarter.value import Plain

CHARGERS = 60
TRIAL_CHARGERS = 15
TRANSFORMER_KW = 100
"""For all `CHARGERS`. A smaller site has its share."""
STANDBY_KW = 0.01
"""What a charger itself adds to the site's meter."""
ARRIVALS = 10
"""EV2Gym's `spawn_multiplier`: with it, nearly every charger has a car on a working day."""
STEP = timedelta(minutes=15)
STEP_H = STEP / timedelta(hours=1)
BEFORE = timedelta(weeks=4)
"""So long the market's prices were reported before a run begins: the service knows a usual week."""

Limits: TypeAlias = dict[int, float]
"""kW that chargers may give, by number."""


@dataclass(frozen=True)
class Score:
    overload_kwh: float
    """Drawn above what the transformer can."""
    delivered_pct: float
    """Of what all cars wanted."""
    worst_car_pct: float
    """Charge of the car that left with the smallest part of what it wanted to have."""
    cost_eur: float
    eur_per_mwh: float
    peak_kw: float


@dataclass(frozen=True)
class Compared(Score):
    saved_eur: float
    estimated_eur: float


class Site:
    """The chargers of one seed."""

    def __init__(self, seed: int, *, has_departures: bool, trial_weeks: int = 0) -> None:
        self.trial_weeks = trial_weeks
        self.chargers = TRIAL_CHARGERS if trial_weeks else CHARGERS
        self.transformer_kw = TRANSFORMER_KW * self.chargers / CHARGERS
        self.has_departures = has_departures
        """Whether drivers say when they leave and what they need."""
        root = Path(ev2gym.__file__).parent
        # Its paths are relative to a checkout of its source.
        text = (root / "example_config_files/PublicPST.yaml").read_text().replace("./ev2gym/", f"{root}/")
        config = yaml.safe_load(text)
        config |= {"scenario": "workplace", "spawn_multiplier": ARRIVALS}
        config["number_of_charging_stations"] = self.chargers
        config["transformer"]["max_power"] = self.transformer_kw
        if trial_weeks:
            steps = timedelta(days=trials.days(trial_weeks)) // STEP
            config |= {"simulation_length": steps, "power_setpoint_enabled": False}
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file, redirect_stdout(StringIO()):
            yaml.safe_dump(config, file)
            file.flush()
            self._game = EV2Gym(config_file=file.name, seed=seed)
            self._game.reset(seed=seed)
        prices = self._game.price_data
        times = zip(prices["year"], prices["month"], prices["day"], prices["hour"], strict=True)
        # As EV2Gym reads its own file: the first of several.
        self._prices = dict(reversed(list(zip(times, prices["Price (EUR/MWhe)"], strict=True))))
        self._game.price_data = None
        charger = self._game.charging_stations[0]
        self.rating_kw: float = charger.get_max_power()
        self.bills: dict[datetime, float] = {}
        self.metered_kwh = 0.0
        self.trial: trial_pb2.Trial | None = None
        self.estimated_eur = 0.0
        """The gain that the service has counted."""

    @property
    def now(self) -> datetime:
        now: datetime = self._game.sim_date.replace(tzinfo=UTC)
        return now

    @property
    def cost_eur(self) -> float:
        return sum(self.bills.values())

    def price(self, at: datetime) -> float | None:
        """EUR/MWh."""
        price = self._prices.get((at.year, at.month, at.day, at.hour))
        return None if price is None else float(price)

    def cars(self) -> dict[int, EV]:
        """Those that are there, by charger."""
        stations = enumerate(self._game.charging_stations)
        return {number: station.evs_connected[0] for number, station in stations if station.evs_connected[0]}

    def stay(self, car: EV) -> timedelta:
        """A car is charged in the step of its departure, too."""
        steps: int = car.time_of_departure + 1 - self._game.current_step
        return steps * STEP

    def step(self, limits: Limits) -> bool:
        """Plays a quarter of an hour; false when it was the last one."""
        shares = np.zeros(self.chargers)
        for number, limit_kw in limits.items():
            shares[number] = min(1.0, limit_kw / self.rating_kw)
        now = self.now
        step = self._game.current_step
        price = -self._game.charge_prices[0, step]
        with redirect_stdout(StringIO()):
            *_, is_over, is_cut, _ = self._game.step(shares)
        power_kw = float(self._game.current_power_usage[step])
        self.bills[now] = power_kw * STEP_H * float(price)
        self.metered_kwh += (power_kw + self.chargers * STANDBY_KW) * STEP_H
        return not (is_over or is_cut)

    def score(self) -> Score:
        power_kw, cars = np.array(self._game.current_power_usage), self._game.EVs
        wanted_kwh = sum(car.desired_capacity - car.battery_capacity_at_arrival for car in cars)
        got_kwh = sum(car.current_capacity - car.battery_capacity_at_arrival for car in cars)
        return Score(
            overload_kwh=float(np.maximum(power_kw - self.transformer_kw, 0).sum() * STEP_H),
            delivered_pct=float(100 * got_kwh / wanted_kwh),
            worst_car_pct=float(100 * min(car.current_capacity / car.desired_capacity for car in cars)),
            cost_eur=float(self.cost_eur),
            eur_per_mwh=float(self.cost_eur / (power_kw.sum() * STEP_H) * 1_000),
            peak_kw=float(power_kw.max()),
        )


def needed_kwh(car: EV) -> float:
    return max(0.0, float(car.desired_capacity - car.current_capacity))


def uncontrolled(site: Site) -> Limits:
    """All cars charge as soon as they are there."""
    return dict.fromkeys(site.cars(), site.rating_kw)


def powers_kw(site: Site) -> Limits:
    """What the cars that are not full can take."""
    cars = site.cars().items()
    return {number: min(site.rating_kw, car.max_ac_charge_power) for number, car in cars if needed_kwh(car) > 0}


def least_laxity(site: Site) -> Limits:
    """Cars get their full power until the transformer is full, first those with the least time to spare."""
    cars, wanted_kw = site.cars(), powers_kw(site)
    spare_h = {it: site.stay(cars[it]) / timedelta(hours=1) - needed_kwh(cars[it]) / wanted_kw[it] for it in wanted_kw}
    limits, left_kw = Limits(), site.transformer_kw
    for number in sorted(wanted_kw, key=spare_h.__getitem__):
        limits[number] = min(wanted_kw[number], left_kw)
        left_kw -= limits[number]
    return limits


def equal_shares(site: Site) -> Limits:
    """All cars get the same power. What a slow car cannot take goes to the others."""
    wanted_kw = powers_kw(site)
    limits, left_kw = Limits(), site.transformer_kw
    for number in sorted(wanted_kw, key=wanted_kw.__getitem__):
        limits[number] = min(wanted_kw[number], left_kw / (len(wanted_kw) - len(limits)))
        left_kw -= limits[number]
    return limits


def alone(rule: Callable[[Site], Limits]) -> Callable[[Site, Client], Awaitable[Score]]:
    """Plays a rule that needs no cluster."""

    async def play(site: Site, _: Client) -> Score:
        while site.step(rule(site)):
            pass
        return site.score()

    return play


async def kvarter(site: Site, client: Client) -> Score:
    """Chargers and market are devices of a district, as a vendor's gateway reports them."""
    kinds = {f"charger-{number}": "ev_charger" for number in range(site.chargers)}
    kinds |= {"meter": "electricity_meter", "market": "electricity_price"}
    limits = dict.fromkeys(range(site.chargers), site.rating_kw)
    async with District(client, "charging", kinds, connectionLimit=site.transformer_kw) as district:
        await recall_prices(site, district)
        while True:
            cars = site.cars()
            readings = {f"charger-{number}": seen(site, cars.get(number), limits[number]) for number in limits}
            readings["meter"] = {"totalActiveEnergyImport": site.metered_kwh}
            await district.report(site.now, readings | {"market": {"price": site.price(site.now) or 0.0}})
            wishes = await district.wishes()
            if site.trial_weeks and len(site.bills) == 1:
                await district.start_trial(site.trial_weeks)
            limits = {number: kw(wishes[f"charger-{number}"]["chargingLimit"]) for number in limits}
            if not site.step(limits):
                site.estimated_eur = referee.number((await district.twin("charging")).get("gainMoney", 0))
                site.trial = await district.trial() if site.trial_weeks else None
                return site.score()


async def recall_prices(site: Site, district: District) -> None:
    before = [site.now - BEFORE + timedelta(hours=hour) for hour in range(BEFORE // timedelta(hours=1))]
    await district.recall("market", {at: {"price": price} for at in before if (price := site.price(at)) is not None})


def kw(limit_w: Plain | None) -> float:
    assert isinstance(limit_w, float), limit_w
    return limit_w / 1_000


def seen(site: Site, car: EV | None, limit_kw: float) -> Values:
    """What a charger reports of its car, and of the quarter of an hour before."""
    power_w = 0.0 if car is None else float(car.current_energy) / STEP_H * 1_000
    values: dict[str, Plain] = {"chargingLimit": limit_kw * 1_000}
    if site.has_departures:
        values["energyNeeded"] = 0.0 if car is None else needed_kwh(car)
    if car is None:
        return values | {"powerActiveImport": power_w, "chargingState": "Idle"}
    if site.has_departures:
        values["departureTime"] = int((site.now + site.stay(car)).timestamp())
    state = "SuspendedEV" if needed_kwh(car) == 0 else "Charging" if power_w > 0 else "EVConnected"
    return values | {"powerRating": site.rating_kw * 1_000, "chargingState": state, "powerActiveImport": power_w}


WAYS = {
    "uncontrolled": alone(uncontrolled),
    "equal shares": alone(equal_shares),
    "least laxity": alone(least_laxity),
    "kvarter": kvarter,
}


def compared(site: Site, baseline: Site) -> Compared:
    saved_eur = float(baseline.cost_eur - site.cost_eur)
    return Compared(**asdict(site.score()), saved_eur=saved_eur, estimated_eur=site.estimated_eur)


async def play(seeds: Iterable[int], *, has_departures: bool) -> dict[str, list[Compared]]:
    """The scores of each way, by seed."""
    sites = [Site(seed, has_departures=has_departures) for seed in seeds]
    played = {name: copy.deepcopy(sites) for name in WAYS if has_departures or name != "least laxity"}
    async with Client.from_profile() as client:
        for name, copies in played.items():
            await asyncio.gather(*(WAYS[name](site, client) for site in copies))
    return {name: list(map(compared, copies, played["equal shares"])) for name, copies in played.items()}


async def play_trial(site: Site, *, as_json: bool) -> None:
    baseline = copy.deepcopy(site)
    async with Client.from_profile() as client:
        await kvarter(site, client)
        await alone(equal_shares)(baseline, client)
    assert site.trial
    trials.show(site.trial, site.bills, baseline.bills, as_json=as_json)


def main() -> None:
    parser = referee.parser(__doc__, seeds=10)
    parser.add_argument("--no-departures", action="store_true", help="drivers name neither a departure nor a need")
    parser.add_argument("--first-seed", type=referee.seed, default=1, help="leave out the seeds before this one (1)")
    parser.add_argument("--trial", type=int, default=0, metavar="WEEKS", help="run a trial, with the first seed only")
    options = parser.parse_args()
    if options.trial:
        site = Site(options.first_seed, has_departures=not options.no_departures, trial_weeks=options.trial)
        asyncio.run(play_trial(site, as_json=options.json))
        return
    if options.first_seed > options.seeds:
        parser.error("--seeds names the last seed, so it must be at least --first-seed")
    seeds = range(options.first_seed, options.seeds + 1)
    scores = asyncio.run(play(seeds, has_departures=not options.no_departures))
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
