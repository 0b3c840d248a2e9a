{{/* The server's flags, one on each line. Takes (list ROOT COMPONENT). */}}
{{- define "nightjar.flags" -}}
{{- $root := first . }}
{{- $values := $root.Values }}
{{- $domain := include "nightjar.domain" $root }}
{{- $client := include "nightjar.clientScheme" $root }}
{{- $peer := include "nightjar.peerScheme" $root }}
{{- $retention := $values.autoCompactionRetention -}}
--name=$(POD_NAME)
--data-dir=/var/lib/nightjar/data
--listen-client-urls={{ $client }}://0.0.0.0:2379
--listen-peer-urls={{ $peer }}://0.0.0.0:2380
--listen-metrics-urls=http://0.0.0.0:2381
--advertise-client-urls={{ $client }}://$(POD_NAME).{{ $domain }}:2379
--initial-advertise-peer-urls={{ $peer }}://$(POD_NAME).{{ $domain }}:2380
{{- if $values.plainManifest }}
--initial-cluster={{ include "nightjar.initialCluster" $root }}
{{- else }}
--initial-cluster=$(MEMBERS)
--log-level={{ $values.logLevel }}
{{- end }}
--auto-compaction-mode={{ $values.autoCompactionMode }}
--auto-compaction-retention={{ kindIs "string" $retention | ternary $retention (int64 $retention) }}
{{- if eq $peer "https" }}
--peer-cert-file=/etc/nightjar/peer/{{ $values.auth.peer.certFilename }}
--peer-key-file=/etc/nightjar/peer/{{ $values.auth.peer.certKeyFilename }}
--peer-trusted-ca-file=/etc/nightjar/peer/{{ $values.auth.peer.caFilename }}
--peer-client-cert-auth
{{- /* Matching a wildcard to a source address needs reverse DNS, which lags behind a new pod. The name is checked instead. */}}
--peer-skip-client-san-verification
--peer-cert-allowed-hostname={{ include "nightjar.fullname" $root }}-0.{{ $domain }}
{{- end }}
{{- if eq $client "https" }}
--cert-file=/etc/nightjar/client/{{ $values.auth.client.certFilename }}
--key-file=/etc/nightjar/client/{{ $values.auth.client.certKeyFilename }}
{{- end }}
{{- if $values.auth.client.enableAuthentication }}
--trusted-ca-file=/etc/nightjar/client/{{ required "client certificates need auth.client.caFilename" $values.auth.client.caFilename }}
--client-cert-auth
{{- end }}
{{- if include "nightjar.authentication" $root }}
--root-password-file=/etc/nightjar/auth/password
{{- if $values.auth.rbac.resetRootPassword }}
--reset-root-password
{{- end }}
{{- end }}
{{- with $values.standby }}
{{- if .endpoints }}
--standby-of={{ join "," .endpoints }}
{{- end }}
{{- if and .existingSecret .caFilename }}
--standby-cacert=/etc/nightjar/source/{{ .caFilename }}
{{- end }}
{{- if .certFilename }}
--standby-cert=/etc/nightjar/source/{{ .certFilename }}
--standby-key=/etc/nightjar/source/{{ .certKeyFilename }}
{{- end }}
{{- if .user }}
--standby-user={{ .user }}
--standby-password-file=/etc/nightjar/auth/password
{{- end }}
{{- end }}
{{- if eq (last .) "replica" }}
--read-replica
{{- else if $values.backup.url }}
--backup-url={{ $values.backup.url }}
--backup-interval={{ $values.backup.interval }}
--backup-retention={{ $values.backup.retention }}
--backup-restore={{ empty $values.standby.endpoints | ternary $values.backup.restore "never" }}
{{- with $values.backup.history }}
--backup-restore-history={{ . }}
{{- end }}
{{- if regexMatch "^[0-9]" (toString $values.backup.bumpRevision) }}
--backup-restore-bump-revision={{ int64 $values.backup.bumpRevision }}
{{- end }}
{{- if $values.backup.encryptionKeySecret }}
--backup-key-file=/etc/nightjar/backup/backup.key
{{- end }}
{{- end }}
{{- end }}
