apiVersion: v2
name: kvarter
description: A city's devices and services, on a cluster that loses nothing when a machine fails
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.20.0-0"
