#!/usr/bin/env python3
"""Renders the chart with Helm's own code and validates the output against the Kubernetes schemas.

    python3 -m venv V && V/bin/pip install helm-python-sdk kubernetes-validate pyyaml && V/bin/python deploy/helm/check.py
"""
import pathlib
import sys

import helm_python as helm
import kubernetes_validate
import yaml

CHART = pathlib.Path(__file__).parent / "cloudsync"
CASES = [
    {},
    {"replicas": 1, "disks": {"count": 6, "storageClass": "fast"}, "image": {"tag": "x"}},
    {"env": {"CLOUDSYNC_META__DOWN_OUT": "300"}, "nodeSelector": {"a": "b"}, "tolerations": [{"operator": "Exists"}]},
]

count = 0
with helm.Chart.load(CHART) as chart:
    for values in CASES:
        for name, text in chart.render(values, name="store", namespace="files").items():
            if name.endswith(".txt"):
                continue
            for document in filter(None, yaml.safe_load_all(text)):
                kubernetes_validate.validate(document, "1.30", strict=True)
                count += 1
found = helm.lint(CHART)
print(*found["messages"], sep="\n")
print(f"{count} objects are valid, {len(found['errors'])} errors")
sys.exit(1 if found["errors"] or not count else 0)
