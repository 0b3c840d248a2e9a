{{- if .Values.networkPolicy.enabled }}
{{- $members := include "nightjar.selector" (list . "") }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "nightjar.metadata" (list . (include "nightjar.fullname" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- $members | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 2379
        - port: 2380
      from:
        - podSelector:
            matchLabels: {{- $members | nindent 14 }}
    - ports:
        - port: 2379
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels:
              {{ include "nightjar.fullname" . }}-client: "true"
      {{- end }}
    - ports:
        - port: 2381
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
