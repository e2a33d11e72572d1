apiVersion: v2
name: parkingd
description: The car park that no single machine can take down
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.27.0-0"
keywords:
  - parking
  - crdt
  - gossip
