apiVersion: v2
name: portolan
description: Records and explains a Kubernetes cluster's network traffic, and optionally enforces TrafficPolicy
type: application
version: 0.15.0
appVersion: 0.15.0
kubeVersion: ">=1.31.0-0"
