#!/usr/bin/env python3
"""The source of Grafana's dashboard. Run it to write deploy/chart/files/dashboard.json."""

import json
import re
from pathlib import Path
from typing import Any, NamedTuple

FILE = Path(__file__).resolve().parent.parent / "chart/files/dashboard.json"
METRIC = r"\b(?:kvarter|process)_\w+"
SELECTOR = 'namespace=~"$namespace", job="$job"'
DATA_SOURCE = {"type": "prometheus", "uid": "${datasource}"}
GRID_WIDTH = 24

# Each has a result only while the values are complete and current.
OBSERVED = "min(max by (shard) (kvarter_shard_observed)) == 1"
ALARMS_CURRENT = OBSERVED + ' unless on () kvarter_services{service="alarms", state=~"failed|stopped|off"}'
GATEWAYS = '{rule=~"gateway_gone|gateway_silent"}'


class Graph(NamedTuple):
    title: str
    query: str
    legend: str = "{{instance}}"
    unit: str = "short"


def counted(series: str, by: str = "", known: str = OBSERVED) -> str:
    """The sum of series that exist only while they are above zero."""
    return f"(sum by ({by}) ({series}) or on () vector(0)) and on () ({known})"


def rate(counter: str) -> str:
    return f"rate({counter}[$__rate_interval])"


def p99(buckets: str, by: str = "instance") -> str:
    return f"histogram_quantile(0.99, sum by ({by}, le) ({rate(buckets)}))"


# Green at zero, and red above it or without data.
FAULTS = {
    "Shards without a leader": "sum(1 - max by (shard) (kvarter_shard_has_leader))",
    "Unreachable nodes": counted("1 - min by (peer) (kvarter_peer_reachable)", known="kvarter_node_ready"),
    "Majorities in one machine or zone": "sum(max by (shard) (kvarter_shard_concentrated))",
    "Backup failed or partial": "max(kvarter_backup_failed + kvarter_backup_partial"
    " and kvarter_backup_latest_seconds > 0)",
    "Parts down or failing": counted('kvarter_parts{state!="running"}'),
    "Receivers not reached": counted('kvarter_receivers{state!="served"}', known="kvarter_receivers > 0"),
    "Services down": counted('kvarter_services{state=~"failed|stopped"}'),
    "Silent gateways": counted("kvarter_alarms_active" + GATEWAYS, known=ALARMS_CURRENT),
}

GRAPHS = [
    Graph("Command delay (p99)", p99("kvarter_command_duration_seconds_bucket", "state"), "{{state}}", "s"),
    Graph("Commands ended", f"sum by (state) ({rate('kvarter_command_duration_seconds_count')})", "{{state}}", "ops"),
    Graph("Open commands", counted("max by (shard) (kvarter_shard_commands_open)"), "commands"),
    Graph(
        "Readings",
        f"sum by (outcome) (max by (shard, outcome) ({rate('kvarter_shard_readings_total')}))",
        "{{outcome}}",
        "suffix:/s",
    ),
    Graph("Devices behind silent gateways", counted("kvarter_alarms_members" + GATEWAYS, "", ALARMS_CURRENT), "devices"),
    Graph("Active alarms", counted("kvarter_alarms_active", "severity, rule", ALARMS_CURRENT), "{{severity}} {{rule}}"),
    Graph("Parts", counted("kvarter_parts", "part, state"), "{{part}} {{state}}"),
    Graph("Receivers", counted("kvarter_receivers", "state"), "{{state}}"),
    Graph("Services", counted("kvarter_services", "service, state"), "{{service}} {{state}}"),
    Graph("Age of the latest backup", "time() - max(kvarter_backup_latest_seconds > 0)", "age", "s"),
    Graph("Clock offset", "kvarter_clock_offset_seconds", unit="s"),
    Graph("Time until certificates expire", "(kvarter_certificate_end_seconds > 0) - time()", unit="s"),
    Graph("Commit time (p99)", p99('kvarter_proposal_duration_seconds_bucket{outcome="committed"}'), unit="s"),
    Graph("Disk sync time (p99)", p99("kvarter_log_sync_duration_seconds_bucket"), unit="s"),
    Graph("Replica lag", "max by (instance) (kvarter_shard_staleness_seconds)", unit="s"),
    Graph("Shards led", "sum by (instance) (kvarter_shard_is_leader)"),
    Graph(
        "Leader changes",
        f"60 * sum(max by (shard) ({rate('kvarter_shard_leader_changes_total')}))",
        "changes",
        "suffix:/min",
    ),
    Graph(
        "Refused requests",
        f"sum by (criticality) ({rate('kvarter_requests_refused_total')})",
        "{{criticality}}",
        "reqps",
    ),
    Graph("Memory", "process_memory_usage_bytes", unit="bytes"),
    Graph("Free disk space", "kvarter_disk_free_bytes", unit="bytes"),
    Graph("Quarantined devices", counted("kvarter_devices_quarantined"), "devices"),
]


def target(query: str) -> dict[str, Any]:
    """Limits each metric of the query to the chosen cluster."""
    query = re.sub(f"({METRIC})({{)?", lambda found: found[1] + "{" + SELECTOR + (", " if found[2] else "}"), query)
    return {"refId": "A", "expr": query}


def fault_panel(title: str, query: str) -> dict[str, Any]:
    steps = [{"color": "red", "value": None}, {"color": "green", "value": 0}, {"color": "red", "value": 1}]
    missing = {"type": "special", "options": {"match": "null+nan", "result": {"text": "No data", "color": "red"}}}
    return {
        "title": title,
        "type": "stat",
        # A range query would keep showing the last value of a dead cluster.
        "targets": [target(query) | {"instant": True, "range": False}],
        "fieldConfig": {"defaults": {"thresholds": {"mode": "absolute", "steps": steps}, "mappings": [missing]}},
        "options": {"colorMode": "background", "graphMode": "none"},
    }


def graph_panel(graph: Graph) -> dict[str, Any]:
    return {
        "title": graph.title,
        "type": "timeseries",
        "targets": [target(graph.query) | {"legendFormat": graph.legend, "interval": "30s"}],
        "fieldConfig": {"defaults": {"unit": graph.unit, "custom": {"axisSoftMin": 0}}},
    }


def panels() -> list[dict[str, Any]]:
    sized = [(fault_panel(*fault), 6, 3) for fault in FAULTS.items()] + [(graph_panel(it), 8, 8) for it in GRAPHS]
    placed = []
    x = y = 0
    for number, (panel, width, height) in enumerate(sized, 1):
        position = {"x": x, "y": y, "w": width, "h": height}
        placed.append(panel | {"id": number, "datasource": DATA_SOURCE, "gridPos": position})
        x = (x + width) % GRID_WIDTH
        if x == 0:
            y += height
    return placed


def variable(name: str, label: str, selector: str = "") -> dict[str, Any]:
    query = f"label_values(kvarter_node_ready{selector}, {name})"
    return {"name": name, "label": label, "type": "query", "datasource": DATA_SOURCE, "query": query, "refresh": 1}


def text() -> str:
    """JSON with one line for each panel."""
    variables = [
        {"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus"},
        variable("namespace", "Namespace") | {"includeAll": True, "allValue": ".*"},
        variable("job", "Cluster", '{namespace=~"$namespace"}'),
    ]
    dashboard = {
        "uid": "kvarter",
        "title": "Kvarter",
        "schemaVersion": 36,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "templating": {"list": variables},
        "panels": panels(),
    }
    return re.sub(r' ?(?=\{"title")', "\n", json.dumps(dashboard)).replace("\n\n", "\n") + "\n"


if __name__ == "__main__":
    FILE.write_text(text())
