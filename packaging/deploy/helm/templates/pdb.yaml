{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "nightjar.metadata" (list . (include "nightjar.fullname" .)) | nindent 2 }}
spec:
  {{- if toString .Values.pdb.minAvailable }}
  minAvailable: {{ .Values.pdb.minAvailable }}
  {{- else }}
  maxUnavailable: {{ toString .Values.pdb.maxUnavailable | default 1 }}
  {{- end }}
  selector:
    matchLabels: {{- include "nightjar.selector" (list . "voter") | nindent 6 }}
{{- end }}
