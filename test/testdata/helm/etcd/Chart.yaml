apiVersion: v2
name: etcd
description: Real etcd with the names, labels, paths and preStop hook of Bitnami's chart, for the tests of the upgrade in place.
version: 1.0.0
