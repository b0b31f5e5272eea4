# A pod that takes the place of bank-0, and creates a cluster from a backup on its standard input.
apiVersion: v1
kind: Pod
metadata: {name: bank-restore, labels: {app: bank}}
spec:
  hostname: bank-0
  subdomain: bank
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: bank}}}
  containers:
  - name: bank
    image: bank  # replace with its name in your registry
    args: [restore, --config, /etc/bank/cluster.toml, /dev/stdin]
    stdin: true
    stdinOnce: true
    securityContext:
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
    resources:
      requests: {cpu: 500m, memory: 256Mi}  # raise them with the load and the state
    volumeMounts:
    - {name: config, mountPath: /etc/bank, readOnly: true}
    - {name: keys, mountPath: /etc/keys, readOnly: true}
    - {name: data, mountPath: /var/lib/bank}
  volumes:
  - {name: config, configMap: {name: bank}}
  - {name: keys, secret: {secretName: bank-keys, defaultMode: 0440}}
  - {name: data, persistentVolumeClaim: {claimName: data-bank-0}}
