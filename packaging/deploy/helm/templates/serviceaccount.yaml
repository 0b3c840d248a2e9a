{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "nightjar.metadata" (list . (include "nightjar.serviceAccount" .)) | nindent 2 }}
  {{- include "nightjar.optional" (list 2 (pick .Values.serviceAccount "annotations")) }}
{{- end }}
