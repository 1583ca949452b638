apiVersion: v1
kind: Service
metadata: { name: distri }
spec:
  {
    clusterIP: None,
    publishNotReadyAddresses: true,
    selector: { app: distri },
    ports: [{ port: 7400 }]
  }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: distri }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: distri } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: distri }
spec:
  serviceName: distri
  replicas: 3
  podManagementPolicy: Parallel # a new cloud needs all nodes, so the first pod alone never gets ready
  selector: { matchLabels: { app: distri } }
  template:
    metadata: { labels: { app: distri } }
    spec:
      containers:
        - name: node
          image: my-app
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: DISTRI_SELF, value: "$(POD).distri:7400" }
            - {
                name: DISTRI_NODES,
                value: "distri-0.distri:7400,distri-1.distri:7400,distri-2.distri:7400"
              }
            - { name: DISTRI_KEY, value: /keys/cloud.key }
            - { name: DISTRI_DATA, value: /data/distri }
          # A rolling upgrade waits until this node is ready: up to an hour, for a large database.
          startupProbe:
            {
              exec: { command: [node_modules/.bin/distri, ready] },
              periodSeconds: 5,
              timeoutSeconds: 10,
              failureThreshold: 720
            }
          volumeMounts:
            [{ name: keys, mountPath: /keys, readOnly: true }, { name: data, mountPath: /data }]
      volumes: [{ name: keys, secret: { secretName: distri, defaultMode: 256 } }] # 0400
  volumeClaimTemplates:
    - {
        metadata: { name: data },
        spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 5Gi } } }
      }
