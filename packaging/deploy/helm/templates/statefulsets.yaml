{{- include "nightjar.statefulSet" (list . "voter") }}
{{- if .Values.readReplicas.replicaCount }}
---
{{ include "nightjar.statefulSet" (list . "replica") }}
{{- end }}

{{- define "nightjar.statefulSet" }}
{{- $root := first . }}
{{- $values := $root.Values }}
{{- $name := include "nightjar.fullname" $root }}
{{- $selector := include "nightjar.selector" . }}
{{- $voter := eq (last .) "voter" }}
{{- $role := $voter | ternary $values $values.readReplicas }}
{{- $persistent := and $values.persistence.enabled $role.persistence.enabled }}
{{- /* The stored values of a release of 0.5.0, which --reuse-values reads, lack this one. */}}
{{- $quorumWait := $voter | ternary (hasKey $values "quorumWaitSeconds" | ternary $values.quorumWaitSeconds 3600 | int) 0 }}
{{- /* The minimum outlasts an election, and lets pods that are deleted together see each other stopping. */}}
{{- $stopDelay := $quorumWait | empty | ternary 0 (max 5 $values.minReadySeconds) }}

{{- /* The Secrets to mount, by their directory in /etc/nightjar. */}}
{{- $secrets := dict }}
{{- if $values.auth.peer.secureTransport }}
{{- $_ := set $secrets "peer" (include "nightjar.peerSecret" $root) }}
{{- end }}
{{- if eq (include "nightjar.clientScheme" $root) "https" }}
{{- $_ := set $secrets "client" (include "nightjar.clientSecret" $root) }}
{{- end }}
{{- if or (include "nightjar.authentication" $root) $values.standby.user }}
{{- $_ := set $secrets "auth" (include "nightjar.rootSecret" $root) }}
{{- end }}
{{- with $values.standby.existingSecret }}
{{- $_ := set $secrets "source" (tpl . $root) }}
{{- end }}
{{- if and $voter $values.backup.encryptionKeySecret }}
{{- $_ := set $secrets "backup" (tpl $values.backup.encryptionKeySecret $root) }}
{{- end }}

{{- $envFrom := list }}
{{- with $values.extraEnvVarsCM }}
{{- $envFrom = append $envFrom (dict "configMapRef" (dict "name" (tpl . $root) "optional" $values.plainManifest)) }}
{{- end }}
{{- range list ($voter | ternary $values.backup.existingSecret "") $values.extraEnvVarsSecret | compact }}
{{- $envFrom = append $envFrom (dict "secretRef" (dict "name" (tpl . $root))) }}
{{- end }}

{{- $scrape := $values.metrics.enabled | ternary (dict "prometheus.io/scrape" "true" "prometheus.io/port" "2381") dict -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "nightjar.metadata" (list $root ($voter | ternary $name (print $name "-replica"))) | nindent 2 }}
spec:
  serviceName: {{ include "nightjar.headless" $root }}
  replicas: {{ $role.replicaCount }}
  podManagementPolicy: Parallel # no member becomes ready alone
  minReadySeconds: {{ $values.minReadySeconds }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (fromYaml $selector) $values.podLabels $values.commonLabels | toYaml | nindent 8 }}
      {{- include "nightjar.optional" (list 6 (dict "annotations" (merge (dict "force-new-cluster" "false") $values.podAnnotations $scrape))) }}
    spec:
      {{- include "nightjar.podDefaults" $root | nindent 6 }}
      terminationGracePeriodSeconds: {{ add $stopDelay $quorumWait $values.terminationGracePeriodSeconds }}
      {{- $affinity := deepCopy $values.affinity }}
      {{- if and $values.podAntiAffinityPreset (not $affinity.podAntiAffinity) }}
      {{- $_ := set $affinity "podAntiAffinity" (include "nightjar.antiAffinity" . | fromYaml) }}
      {{- end }}
      {{- include "nightjar.optional" (list 6 (dict "affinity" $affinity "serviceAccountName" (include "nightjar.serviceAccount" $root))) }}
      {{- include "nightjar.optional" (list 6 (pick $values "topologySpreadConstraints" "initContainers")) }}
      containers:
        - name: nightjar
          {{- include "nightjar.containerDefaults" $root | nindent 10 }}
          command:
            - nightjar
            {{- include "nightjar.flags" . | splitList "\n" | toYaml | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- if $values.plainManifest }}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- else }}
            - name: MEMBERS
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-cluster
                  key: MEMBERS
            - name: ETCD_SET_ASIDE
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-cluster
                  key: SET_ASIDE
                  optional: true
            {{- end }}
            - name: ETCD_INITIAL_CLUSTER_STATE # unlike a flag, this yields to NIGHTJAR_INITIAL_CLUSTER_STATE
              value: auto
            - name: ETCD_FORCE_NEW_CLUSTER # from an annotation, so that it applies to one pod
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['force-new-cluster']
            {{- with $values.extraEnvVars }}
            {{- tpl (toYaml .) $root | nindent 12 }}
            {{- end }}
          {{- include "nightjar.optional" (list 10 (dict "envFrom" $envFrom "resources" ($role.resources | default $values.resources))) }}
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
          {{- if (get $values $probe).enabled }}
          {{ $probe }}:
            httpGet:
              path: {{ $path }}
              port: metrics
            {{- omit (get $values $probe) "enabled" | toYaml | nindent 12 }}
            {{- if and $quorumWait (ne $probe "readinessProbe") }}
            terminationGracePeriodSeconds: {{ max 1 $values.terminationGracePeriodSeconds }}
            {{- end }}
          {{- end }}
          {{- end }}
          {{- if $quorumWait }}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    {{- $root.Files.Get "scripts/pre-stop.sh" | trim | nindent 20 }}
                  - pre-stop
                  - {{ quote $name }}
                  - {{ quote $stopDelay }}
                  - {{ quote $quorumWait }}
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/nightjar
            - name: tmp
              mountPath: /tmp
            {{- range $directory, $_ := $secrets }}
            - name: {{ $directory }}-secret
              mountPath: /etc/nightjar/{{ $directory }}
              readOnly: true
            {{- end }}
            {{- with $values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if not $persistent }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- range $directory, $secret := $secrets }}
        - name: {{ $directory }}-secret
          secret:
            secretName: {{ $secret }}
            {{- if eq $directory "auth" }}
            items:
              - key: {{ include "nightjar.rootSecretKey" $root | quote }}
                path: password
            {{- end }}
        {{- end }}
        {{- with $values.extraVolumes }}
        {{- tpl (toYaml .) $root | nindent 8 }}
        {{- end }}
  {{- if $persistent }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- include "nightjar.optional" (list 8 (pick $values.persistence "annotations")) }}
      spec:
        {{- include "nightjar.optional" (list 8 (pick $values.persistence "accessModes" "selector")) }}
        {{- with coalesce $values.global.storageClass $values.persistence.storageClass $values.global.defaultStorageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $values.persistence.size }}
  {{- end }}
{{- end }}

{{/* Changes when an upgrade restarts the voters. */}}
{{- define "nightjar.podChecksum" }}
{{- (include "nightjar.statefulSet" (list . "voter") | fromYaml).spec.template | toJson | sha256sum }}
{{- end }}

{{- define "nightjar.antiAffinity" }}
{{- $selector := dict "matchLabels" (include "nightjar.selector" . | fromYaml) | toJson }}
preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 50
    podAffinityTerm:
      topologyKey: topology.kubernetes.io/zone
      labelSelector: {{ $selector }}
{{- if and (eq (first .).Values.podAntiAffinityPreset "hard") (eq (last .) "voter") }}
requiredDuringSchedulingIgnoredDuringExecution:
  - topologyKey: kubernetes.io/hostname
    labelSelector: {{ $selector }}
{{- else }}
  - weight: 100
    podAffinityTerm:
      topologyKey: kubernetes.io/hostname
      labelSelector: {{ $selector }}
{{- end }}
{{- end }}
