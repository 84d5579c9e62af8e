apiVersion: v2
name: promhive
description: Prometheus, Alertmanager and Pushgateway as one program, alone or as a hive of several nodes
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: '>=1.25.0-0'
keywords: [monitoring, prometheus, alertmanager]
