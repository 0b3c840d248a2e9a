# The kinds of values that APISIX's chart gives its etcd dependency.
etcd:
  enabled: true
  image: {registry: docker.io, repository: bitnamilegacy/etcd, tag: latest}
  host: ["http://elsewhere:2379"]
  prefix: /apisix
  timeout: 30
  service: {port: 2379}
  auth:
    rbac: {create: false, rootPassword: "", user: "", password: ""}
    tls: {enabled: false, existingSecret: "", verify: true}
  containerSecurityContext: {enabled: false}
