apiVersion: v2
name: rollcall
description: Runs a rollcall agent on each node, which reports the node and the cluster's workloads to servers outside the cluster.
version: 2.1.0
appVersion: 2.1.0
