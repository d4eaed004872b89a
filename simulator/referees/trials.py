"""Compares the result of a trial with the simulator's truth.

All figures are EUR a day. The truth and the service's estimate are those of the measured days of the service's blocks.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from statistics import mean
from typing import TypeAlias

import referee

from kvarter.v1 import trial_pb2

DAY = timedelta(days=1)

Bills: TypeAlias = Mapping[datetime, float]
"""EUR, by the beginning of each step of the simulator."""


@dataclass
class Measured:
    pairs: int
    truth_eur: float
    estimate_eur: float
    trial_eur: float
    low_eur: float
    high_eur: float


def days(weeks: int) -> int:
    """A trial begins at the first noon, and has its result when the readings of its last block have arrived."""
    return 7 * weeks + 2


def show(trial: trial_pb2.Trial, bills: Bills, baseline: Bills, *, as_json: bool) -> None:
    """`bills` are those of the run with the trial, and `baseline` those of a run with the previous control alone."""
    money = next((it for it in trial.result.gains if it.measure == trial_pb2.TRIAL_MEASURE_MONEY), None)
    if money is None:
        raise ValueError(f"the trial has no result in money: {trial}")
    saved_eur = []
    for block in trial.blocks:
        if block.control == trial_pb2.TRIAL_CONTROL_SERVICE and not block.left_out:
            begin = block.begin_time.ToDatetime(UTC) + trial.plan.settling_days * DAY
            end = block.end_time.ToDatetime(UTC)
            saved_eur.append(sum(baseline[at] - bills[at] for at in bills if begin <= at < end) / ((end - begin) / DAY))
    measured = Measured(
        pairs=trial.result.pairs_used,
        truth_eur=mean(saved_eur),
        estimate_eur=trial.result.estimate_per_day,
        trial_eur=money.per_day,
        low_eur=money.low_per_day,
        high_eur=money.high_per_day,
    )
    referee.show({"kvarter": [measured]}, as_json=as_json)
