apiVersion: v1
kind: Service
metadata: { name: distri }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: distri }
  ports: [{ port: 7400 }]
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: distri }, ports: [{ port: 8080 }] }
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
  # With Parallel, a RollingUpdate deletes a pod while another is down. So a change takes effect when you
  # restart the pods, each once "distri ready --rollout" allows it.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: distri } }
  template:
    metadata: { labels: { app: distri } }
    spec:
      terminationGracePeriodSeconds: 60 # the gateway drains, and then the node
      shareProcessNamespace: true # the pod then reaps the child processes of a stopped worker
      affinity:
        podAntiAffinity: # one pod to a machine; remove it to try the cloud on fewer than three
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: distri } }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: distri } }
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000 # the user "node" of the image
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: node
          image: my-app
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # A node scales its limits to this memory.
          resources: { requests: { cpu: 500m, memory: 1Gi }, limits: { memory: 1Gi } }
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: DISTRI_SELF, value: "$(POD).distri:7400" }
            - { name: DISTRI_NAME, value: "$(POD).distri:7400" } # overrides a name in .env
            - name: DISTRI_NODES
              value: distri-0.distri:7400,distri-1.distri:7400,distri-2.distri:7400
            - { name: DISTRI_KEY, value: /keys/cloud.key }
            - { name: DISTRI_DATA, value: /data/distri }
            - name: DISTRI_SECRET
              valueFrom: { secretKeyRef: { name: distri-env, key: DISTRI_SECRET } }
            # The bucket for uploads and scheduled backups. The pods share no disk, so it is not a folder.
            - name: DISTRI_STORAGE
              valueFrom: { secretKeyRef: { name: distri-env, key: DISTRI_STORAGE } }
          # The rest of .env, such as the keys of the bucket; see DEPLOYING.md.
          envFrom: [{ secretRef: { name: distri-env } }]
          readinessProbe: { httpGet: { path: /health/ready, port: 8080 }, periodSeconds: 2 }
          # Restarts a process whose thread has been blocked for a minute. It passes while the node loads.
          livenessProbe:
            httpGet: { path: /health/live, port: 8080 }
            timeoutSeconds: 10
            failureThreshold: 6
          # The disruption budget counts a new pod once it has caught up. The probe also fails while another
          # pod is down, so it must never give up: a restart would then cost the majority.
          startupProbe:
            exec: { command: [node_modules/.bin/distri, ready, --rollout] }
            periodSeconds: 5
            timeoutSeconds: 15
            failureThreshold: 1000000
          volumeMounts:
            - { name: keys, mountPath: /keys, readOnly: true }
            - { name: data, mountPath: /data }
      volumes: [{ name: keys, secret: { secretName: distri, defaultMode: 288 } }] # 0440
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 5Gi } } }
