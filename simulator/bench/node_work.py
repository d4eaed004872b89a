"""What each node of a local cluster has done between two moments, and how evenly the nodes share that."""

import re
from urllib.request import ProxyHandler, build_opener

from local_processes import WAIT_MAX_S, processor_s, resident_mb

Metrics = dict[tuple[str, str], float]
"""Values by the name of a metric and its labels."""

PROCESSOR = "process_processor_seconds"
"""Not from the node's page, like `RESIDENT`."""
RESIDENT = "process_resident_megabytes"
READINGS = "kvarter_shard_readings_total"
COUNTERS = {
    "processor s": PROCESSOR,
    "services s": "kvarter_service_time_seconds_total",
    "readings applied": READINGS,
    "entries applied": "kvarter_shard_entries_applied_total",
    "entries proposed": "kvarter_proposal_duration_seconds_count",
    "syncs": "kvarter_log_sync_duration_seconds_count",
    "requests forwarded": "kvarter_requests_forwarded_total",
}


def read_metrics(pid: int, admin_address: str) -> Metrics:
    with build_opener(ProxyHandler({})).open(f"http://{admin_address}/metrics", timeout=WAIT_MAX_S) as page:
        samples = re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", page.read().decode(), re.MULTILINE)
    metrics = {(name, labels): float(value) for name, labels, value in samples}
    return metrics | {(PROCESSOR, ""): processor_s(pid), (RESIDENT, ""): resident_mb(pid)}


def increases(before: Metrics, after: Metrics, metric: str) -> dict[str, float]:
    """By labels. A replica that has arrived meanwhile is left out, since its counters include the shard's past."""
    series = {labels: value for (name, labels), value in after.items() if name == metric}
    return {
        labels: value - before.get((metric, labels), value if "shard=" in labels else 0)
        for labels, value in series.items()
    }


def work(before: Metrics, after: Metrics) -> dict[str, float]:
    """Memory and leaderships are those at the end."""
    led = [labels for (name, labels), value in after.items() if name == "kvarter_shard_is_leader" and value]
    readings = increases(before, after, READINGS)
    decided = sum(count for labels, count in readings.items() if any(shard in labels for shard in led))
    counts = {title: sum(increases(before, after, metric).values()) for title, metric in COUNTERS.items()}
    return counts | {"readings decided": decided, "shards led": len(led), "MB": after[RESIDENT, ""]}


def show_work(before: list[Metrics], after: list[Metrics]) -> None:
    """Both lists are in the order of the nodes."""
    nodes = [work(*moments) for moments in zip(before, after, strict=True)]
    print(f"{'node':<18}", *(f"{number:>11}" for number in range(1, len(nodes) + 1)), " largest / mean")
    for title in nodes[0]:
        values = [node[title] for node in nodes]
        decimals = 1 if title.endswith(" s") else 0
        ratio = f"{max(values) * len(values) / sum(values):.2f}" if sum(values) else "none"
        print(f"{title:<18}", *(f"{value:>11,.{decimals}f}" for value in values), f"{ratio:>15}")
