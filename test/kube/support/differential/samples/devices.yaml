apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: { name: gpu }
spec:
  selectors: [{ cel: { expression: 'device.driver == "gpu.example.com"' } }]
  config: [{ opaque: { driver: gpu.example.com, parameters: { a: 1 } } }]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: { name: gpu }
spec:
  devices:
    requests:
      - { name: one, exactly: { deviceClassName: gpu } }
      - { name: two, firstAvailable: [{ name: large, deviceClassName: gpu, allocationMode: All }] }
    constraints: [{ requests: [one, two/large], matchAttribute: gpu.example.com/numa }]
    config: [{ requests: [one], opaque: { driver: gpu.example.com, parameters: { a: 1 } } }]
status:
  allocation:
    devices:
      results: [{ request: one, driver: gpu.example.com, pool: rack/a, device: gpu-0 }]
      config: [{ source: FromClaim, opaque: { driver: gpu.example.com, parameters: { a: 1 } } }]
  reservedFor: [{ resource: pods, name: web, uid: abc }]
  devices: [{ driver: gpu.example.com, pool: rack/a, device: gpu-0, networkData: { ips: [192.0.2.1/24] } }]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: { name: gpu }
spec: { spec: { devices: { requests: [{ name: one, exactly: { deviceClassName: gpu } }] } } }
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: rack }
spec:
  driver: gpu.example.com
  pool: { name: rack/a, generation: 1, resourceSliceCount: 1 }
  nodeName: worker
  devices:
    - name: gpu-0
      attributes: { model: { string: large }, gpu.example.com/firmware: { version: 1.2.3-rc.1 } }
      capacity: { memory: { value: 8Gi } }
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: { name: gold }
driverName: disk.example.com
parameters: { iops: "3000" }
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: shares }
spec:
  driver: gpu.example.com
  pool: { name: rack/b, generation: 1, resourceSliceCount: 1 }
  perDeviceNodeSelection: true
  devices:
    - name: gpu-0
      nodeName: worker
      allowMultipleAllocations: true
      capacity:
        memory: { value: 8Gi, requestPolicy: { default: 2Gi, validRange: { min: 1Gi, max: 4Gi, step: 1Gi } } }
      consumesCounters: [{ counterSet: board, counters: { memory: { value: 8Gi } } }]
      taints: [{ key: broken, effect: NoSchedule, timeAdded: "2024-01-02T03:04:05Z" }]
      bindingConditions: [attached]
      bindingFailureConditions: [lost]
    - name: gpu-1
      allNodes: true
      allowMultipleAllocations: true
      capacity: { cores: { value: "8", requestPolicy: { default: "1", validValues: ["1", "2"] } } }
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: counters }
spec:
  driver: gpu.example.com
  pool: { name: rack/b, generation: 1, resourceSliceCount: 1 }
  allNodes: true
  sharedCounters: [{ name: board, counters: { memory: { value: 8Gi } } }]
---
apiVersion: resource.k8s.io/v1
kind: DeviceTaintRule
metadata: { name: broken }
spec:
  {
    deviceSelector: { driver: gpu.example.com },
    taint: { key: broken, effect: NoSchedule, timeAdded: "2024-01-02T03:04:05Z" },
  }
