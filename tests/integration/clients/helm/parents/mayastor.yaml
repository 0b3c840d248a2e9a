# The kinds of values that Mayastor's chart gives its etcd dependency.
etcd:
  localpvScConfig: {name: local}
  client: {secureTransport: false}
  peer: {secureTransport: false}
  service: {port: 2379, nodePorts: {clientPort: 31379}}
  auth: {rbac: {create: false, enabled: false, allowNoneAuthentication: true}}
  persistence: {storageClass: local, reclaimPolicy: Delete}
  volumePermissions: {enabled: true}
  removeMemberOnContainerTermination: false
  initialClusterState: new
  autoCompactionMode: revision
  autoCompactionRetention: 100
