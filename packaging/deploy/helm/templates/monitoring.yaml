{{- $name := include "nightjar.fullname" . }}
{{- $metrics := .Values.metrics }}
{{- /* The alerts and the dashboard assume that each job is one cluster. */}}
{{- $job := printf "nightjar/%s/%s" .Release.Namespace $name }}
{{- if $metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "nightjar.metadata" (list . $name $metrics.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "nightjar.selector" (list . "members") | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $metrics.serviceMonitor.interval }}
      relabelings:
        - action: replace
          targetLabel: job
          replacement: {{ $job }}
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
{{- if $metrics.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "nightjar.metadata" (list . $name $metrics.prometheusRule.additionalLabels) | nindent 2 }}
spec: {{- .Files.Get "monitoring/alerts.yaml" | replace `job=~".*nightjar.*"` (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
  # Prometheus has no target for a pod without an address, so the rules above do not see that the pod is down.
  - name: nightjar-kubernetes
    rules:
      - alert: NightjarMemberMissing
        expr: (count(up{job="{{ $job }}"}) or vector(0)) < {{ add .Values.replicaCount .Values.readReplicas.replicaCount }}
        for: 5m
        labels:
          severity: warning
          job: {{ $job }}
        annotations:
          summary: A pod of {{ $job }} is missing or cannot be scheduled.
          runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "nightjar.metadata" (list . (print $name "-dashboard") $metrics.dashboard.labels) | nindent 2 }}
data:
  nightjar.json: | {{- .Files.Get "monitoring/dashboard.json" | trim | nindent 4 }}
{{- end }}
