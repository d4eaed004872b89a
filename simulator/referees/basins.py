"""Generates a SWMM network of eight basins, which drain through each other into one stream, with a storm.

Each basin has 2 to 10 ha of paved area, and 150 to 400 m³ for each hectare. It may release 5 l/s for each hectare above
its gate. When it is full, its open gate passes about 3 to 8 times as much. The storm has three showers of 10 to 25 mm
within eight hours. These ranges are assumed.
"""

from dataclasses import dataclass

import numpy as np

BASINS = 8
DEPTH_M = 2.0
LIMIT_M3_S_HA = 0.005
DISCHARGE_COEFFICIENT = 0.65
RAIN_STEP_MIN = 5
OPTIONS = """FLOW_UNITS CMS
FLOW_ROUTING DYNWAVE
START_DATE 04/01/2025
END_DATE 04/02/2025
WET_STEP 00:01:00
ROUTING_STEP 10
"""


@dataclass
class Basins:
    sections: dict[str, str]
    """Of SWMM's input file."""
    limits_m3_s: dict[str, float]
    """By basin."""


def generate(seed: int) -> Basins:
    random = np.random.default_rng(seed)
    below = {basin: int(random.integers(max(basin - 3, 0), basin)) for basin in range(1, BASINS)}
    own_ha = random.uniform(2, 10, BASINS)
    all_ha = own_ha.copy()
    for basin in reversed(below):
        all_ha[below[basin]] += all_ha[basin]
    limits_m3_s = {f"b{basin}": LIMIT_M3_S_HA * float(all_ha[basin]) for basin in range(BASINS)}
    sections = {"OPTIONS": OPTIONS, "RAINGAGES": f"sky INTENSITY 0:{RAIN_STEP_MIN:02} 1 TIMESERIES storm"}
    sections |= {"TIMESERIES": storm(random), "OUTFALLS": "stream 0 FREE"}
    for basin, (name, limit_m3_s) in enumerate(limits_m3_s.items()):
        surface_m2 = own_ha[basin] * random.uniform(150, 400) / DEPTH_M
        gate_m2 = limit_m3_s * random.uniform(3, 8) / DISCHARGE_COEFFICIENT / (2 * 9.81 * DEPTH_M) ** 0.5
        outlet = f"b{below[basin]}" if basin else "stream"
        rows = {
            "SUBCATCHMENTS": f"area-{name} sky {name} {own_ha[basin]} 100 {100 * own_ha[basin] ** 0.5} 1 0",
            "SUBAREAS": f"area-{name} 0.013 0.1 1 5 25 OUTLET",
            "STORAGE": f"{name} {2 * DEPTH_M * (basin + 1)} {DEPTH_M} 0 FUNCTIONAL 0 0 {surface_m2} 0 0",
            "ORIFICES": f"gate-{name} {name} {outlet} SIDE 0 {DISCHARGE_COEFFICIENT} NO 0",
            "XSECTIONS": f"gate-{name} RECT_CLOSED {gate_m2**0.5} {gate_m2**0.5} 0 0",
        }
        for section, row in rows.items():
            sections[section] = f"{sections.get(section, '')}{row}\n"
    return Basins(sections, limits_m3_s)


def storm(random: np.random.Generator) -> str:
    """Rows with the hour and the intensity in mm/h. A shower is a bell curve."""
    hours = np.arange(0, 12 * 60, RAIN_STEP_MIN) / 60
    intensities = np.zeros_like(hours)
    for _ in range(3):
        bell = np.exp(-(((hours - random.uniform(1.5, 9.5)) / random.uniform(0.2, 0.8)) ** 2))
        intensities += random.uniform(10, 25) * bell / bell.sum() * 60 / RAIN_STEP_MIN
    return "\n".join(f"storm {hour:.4f} {intensity:.3f}" for hour, intensity in zip(hours, intensities, strict=True))
