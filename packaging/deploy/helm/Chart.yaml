apiVersion: v2
name: nightjar
description: An etcd-compatible key-value store whose members rejoin automatically after losing their data
type: application
version: 0.6.0
appVersion: "0.6.0"
keywords: [etcd, key-value, raft]
