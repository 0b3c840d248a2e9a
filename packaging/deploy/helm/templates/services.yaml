# Gives each member a DNS name that does not change with the IP address of its pod.
apiVersion: v1
kind: Service
metadata: {{- include "nightjar.metadata" (list . (include "nightjar.headless" .) (dict "app.kubernetes.io/component" "members")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must resolve each other to become ready
  selector: {{- include "nightjar.selector" (list . "") | nindent 4 }}
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer
    - name: metrics
      port: 2381
      targetPort: metrics
{{- range $component, $suffix := dict "voter" "" "replica" "-replica" }}
{{- if or (eq $component "voter") $.Values.readReplicas.replicaCount }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "nightjar.metadata" (list $ (print (include "nightjar.fullname" $) $suffix)) | nindent 2 }}
  {{- include "nightjar.optional" (list 2 (pick $.Values.service "annotations")) }}
spec:
  type: {{ $.Values.service.type }}
  selector: {{- include "nightjar.selector" (list $ $component) | nindent 4 }}
  ports:
    - name: client
      port: {{ $.Values.service.ports.client }}
      targetPort: client
{{- end }}
{{- end }}
