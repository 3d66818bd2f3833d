apiVersion: v1
kind: Pod
metadata: { name: web, labels: { app: web } }
spec:
  containers: [{ name: main, image: "nginx:1" }]
  volumes: [{ name: abc }]
---
apiVersion: v1
kind: Pod
metadata: { name: variables }
spec:
  containers:
    [{ name: main, image: "nginx:1", env: [{ name: A, valueFrom: { fieldRef: { fieldPath: metadata.name } } }] }]
---
{
  apiVersion: v1,
  kind: PodTemplate,
  metadata: { name: web },
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } },
}
---
{
  apiVersion: v1,
  kind: ReplicationController,
  metadata: { name: web },
  spec: { template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } } },
}
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } }
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "nginx:1" }] } }
---
{ apiVersion: apps/v1, kind: ControllerRevision, metadata: { name: web }, revision: 1, data: { a: b } }
---
{
  apiVersion: batch/v1,
  kind: Job,
  metadata: { name: once },
  spec: { template: { spec: { restartPolicy: Never, containers: [{ name: main, image: "nginx:1" }] } } },
}
---
apiVersion: batch/v1
kind: Job
metadata: { name: indexed }
spec:
  completionMode: Indexed
  completions: 3
  backoffLimitPerIndex: 1
  maxFailedIndexes: 1
  successPolicy: { rules: [{ succeededIndexes: 0-1, succeededCount: 1 }] }
  template: { spec: { restartPolicy: Never, containers: [{ name: main, image: "nginx:1" }] } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: hourly }
spec:
  {
    schedule: "0 * * * *",
    jobTemplate:
      { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: main, image: "nginx:1" }] } } } },
  }
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: { name: first }
spec: { scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }, maxReplicas: 5 }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: second }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  maxReplicas: 5
  metrics: [{ type: Resource, resource: { name: cpu, target: { type: Utilization, averageUtilization: 50 } } }]
---
{
  apiVersion: policy/v1,
  kind: PodDisruptionBudget,
  metadata: { name: web },
  spec: { minAvailable: 1, selector: { matchLabels: { app: web } } },
}
---
{
  apiVersion: v1,
  kind: PersistentVolumeClaim,
  metadata: { name: data },
  spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } },
}
---
{
  apiVersion: v1,
  kind: PersistentVolume,
  metadata: { name: data },
  spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: /data } },
}
