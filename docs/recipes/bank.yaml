# Three nodes of the bank. They need three machines, the config map bank and the secret bank-keys.
apiVersion: v1
kind: Service
metadata: {name: bank}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a new node becomes ready only after the others have reached it
  selector: {app: bank}
---
apiVersion: v1
kind: Service
metadata: {name: bank-api}
spec:
  selector: {app: bank}
  ports: [{name: https, port: 8001}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: bank}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: bank}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: bank
  replicas: 3
  podManagementPolicy: Parallel  # no pod is ready before a majority runs
  minReadySeconds: 10
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        # Two members on one machine would fail together, and 'cluster status' cannot see that.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: bank}}}
      containers:
      - name: bank
        image: bank  # replace with its name in your registry
        args: [serve, --config, /etc/bank/cluster.toml, --join]
        securityContext:
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        resources:
          requests: {cpu: 500m, memory: 256Mi}  # raise them with the load and the state
        # The port opens only after the node has loaded its state. This allows half an hour.
        startupProbe:
          httpGet: {path: /healthz/live, port: 8001, scheme: HTTPS}
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 900
        # Overload slows down all nodes at once, and a restart does not help. This allows five minutes.
        livenessProbe:
          httpGet: {path: /healthz/live, port: 8001, scheme: HTTPS}
          periodSeconds: 10
          timeoutSeconds: 10
          failureThreshold: 30
        readinessProbe:
          httpGet: {path: /healthz, port: 8001, scheme: HTTPS}
          periodSeconds: 2
          timeoutSeconds: 5
        volumeMounts:
        - {name: config, mountPath: /etc/bank, readOnly: true}
        - {name: keys, mountPath: /etc/keys, readOnly: true}
        - {name: data, mountPath: /var/lib/bank}
      volumes:
      - {name: config, configMap: {name: bank}}
      - {name: keys, secret: {secretName: bank-keys, defaultMode: 0440}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
