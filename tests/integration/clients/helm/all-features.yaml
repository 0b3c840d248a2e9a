# Turns on every object of the chart that needs no custom resource definition, with existing Secrets.
auth:
  rbac: {existingSecret: root}
  client: {existingSecret: client, enableAuthentication: true}
  peer: {existingSecret: peer}
backup: {url: "s3://bucket/prefix?endpoint=http://s3:9000", existingSecret: s3, encryptionKeySecret: key}
readReplicas: {replicaCount: 2}
networkPolicy: {enabled: true}
metrics: {enabled: true, dashboard: {enabled: true}}
serviceAccount: {create: true, annotations: {role: backup}}
image: {pullSecrets: [first, {name: second}]}
persistence: {storageClass: "-", annotations: {tier: fast}}
pdb: {minAvailable: 51%}
podAntiAffinityPreset: hard
nodeSelector: {disk: ssd}
tolerations: [{operator: Exists}]
commonLabels: {team: storage}
extraEnvVars: [{name: ETCD_QUOTA_BACKEND_BYTES, value: "4294967296"}]
extraEnvVarsCM: settings
extraVolumes: [{name: audit, emptyDir: {}}]
extraVolumeMounts: [{name: audit, mountPath: /audit}]
