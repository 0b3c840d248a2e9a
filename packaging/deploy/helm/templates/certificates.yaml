{{- $fullname := include "nightjar.fullname" . }}
{{- range $use := list "client" "peer" }}
{{- $settings := (get $.Values.auth $use).certManager }}
{{- $name := printf "%s-%s" $fullname $use }}
{{- if $settings.enabled }}
{{- if not $settings.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "nightjar.metadata" (list $ (print $name "-self-signed")) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "nightjar.metadata" (list $ (print $name "-ca")) | nindent 2 }}
spec:
  secretName: {{ $name }}-ca
  isCA: true
  commonName: {{ $name }}-ca
  duration: 87600h0m0s
  privateKey:
    rotationPolicy: Never # certificates from before and after a renewal must trust each other
  issuerRef:
    name: {{ $name }}-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "nightjar.metadata" (list $ (print $name "-ca")) | nindent 2 }}
spec:
  ca:
    secretName: {{ $name }}-ca
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "nightjar.metadata" (list $ $name) | nindent 2 }}
spec:
  secretName: {{ $name }}-tls
  subject: # without a common name, which would name a user
    organizations: [{{ $name }}]
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: {{- $settings.issuerRef | default (dict "name" (print $name "-ca")) | toYaml | nindent 4 }}
  dnsNames:
    - "*.{{ include "nightjar.domain" $ }}"
    {{- if eq $use "client" }}
    {{- range list $fullname (print $fullname "-replica") }}
    - {{ . }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    {{- end }}
    {{- range $settings.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
