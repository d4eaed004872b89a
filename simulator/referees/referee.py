"""What the programs of all simulators have in common: their options, and the table of scores."""

import json
import sys
from argparse import ArgumentParser, ArgumentTypeError, RawDescriptionHelpFormatter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, fields
from importlib.metadata import distribution
from pathlib import Path
from statistics import mean
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

Scores: TypeAlias = "Mapping[str, Sequence[DataclassInstance]]"
"""Of each way to steer the simulator, by seed."""


def seed(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise ArgumentTypeError("the first seed is 1")
    return int(text)


def parser(description: str | None, *, seeds: int = 0, kills: str = "") -> ArgumentParser:
    """Without `seeds` for a simulator that has none; `kills` names the worst moment for a failure."""
    options = ArgumentParser(description=description, formatter_class=RawDescriptionHelpFormatter)
    if kills:
        options.add_argument("--kill", action="store_true", help=f"kill the service's node of `kvarter dev` {kills}")
    if seeds:
        options.add_argument("--seeds", type=seed, default=seeds, help=f"play the seeds from 1 to this one ({seeds})")
    options.add_argument("--json", action="store_true", help="print one object, with the scores of each seed")
    return options


def packaged(package: str, file: str) -> Path:
    """A file of an installed package, which need not be imported."""
    return Path(str(distribution(package).locate_file(f"{package}/{file}")))


def number(value: object) -> float:
    assert isinstance(value, int | float), value
    return value


def progress(steps: range) -> Iterator[int]:
    """Shows in a terminal how many are done."""
    for done, step in enumerate(steps):
        if sys.stderr.isatty():
            print(f"{100 * done // len(steps):3} %", end="\r", file=sys.stderr)
        yield step


def show(scores: Scores, *, as_json: bool) -> None:
    if as_json:
        print(json.dumps({way: [asdict(score) for score in of_way] for way, of_way in scores.items()}))
        return
    first = next(iter(scores.values()))
    names = [field.name for field in fields(first[0])]
    if len(first) > 1:
        print(f"Means of {len(first)} seeds:", "", sep="\n")
    print(f"{'':14}", *(f"{name:>14}" for name in names))
    for way, of_way in scores.items():
        print(f"{way:14}", *(f"{mean(getattr(score, name) for score in of_way):14.2f}" for name in names))
