# A standby with all credentials for its source, a backup and a read replica.
standby:
  endpoints: [https://etcd-0:2379, https://etcd-1:2379]
  existingSecret: etcd-tls
  certFilename: tls.crt
  certKeyFilename: tls.key
  user: standby
  passwordSecret: etcd-password
backup: {url: "s3://bucket/prefix"}
readReplicas: {replicaCount: 1}
