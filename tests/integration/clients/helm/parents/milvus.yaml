# The kinds of values that Milvus's chart gives its etcd dependency.
etcd:
  enabled: true
  name: etcd
  image: {repository: milvusdb/etcd, tag: 3.5.25-r1}
  service: {type: ClusterIP, port: 2379, peerPort: 2380}
  auth: {rbac: {enabled: false}, token: {enabled: false}}
  pdb: {create: false}
  persistence: {storageClass: null, accessMode: ReadWriteOnce, size: 10Gi}
  readinessProbe: {enabled: true, periodSeconds: 20, timeoutSeconds: 10}
  autoCompactionMode: revision
  autoCompactionRetention: "1000"
  extraEnvVars: [{name: ETCD_ELECTION_TIMEOUT, value: "2500"}]
