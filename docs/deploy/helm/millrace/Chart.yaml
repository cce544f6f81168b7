apiVersion: v2
name: millrace
description: A distributed log that speaks the Kafka protocol
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.28.0-0" # for the label apps.kubernetes.io/pod-index
