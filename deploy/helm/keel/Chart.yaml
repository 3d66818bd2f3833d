apiVersion: v2
name: keel
description: Keel, a store with etcd's v3 API. The chart has the names and values of Bitnami's etcd chart.
type: application
keywords: [etcd, raft, key-value]
# `npm run generate` copies both versions from package.json.
version: 0.13.0
appVersion: 0.13.0
