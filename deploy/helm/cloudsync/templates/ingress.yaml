{{- with .Values.ingress }}
{{- if or .host .s3Host }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $.Release.Name }}
  labels: {{- include "cloudsync.labels" $ | nindent 4 }}
  {{- $annotations := deepCopy (.annotations | default dict) }}
  {{- if not .proxies }}
  {{- $annotations = merge $annotations (include "cloudsync.httpsBackend" $ | fromYaml) }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  tls:
    - hosts: {{ list .host .s3Host | compact | toJson }}
      secretName: {{ .tlsSecret | default (printf "%s-tls" $.Release.Name) | quote }}
  rules:
    {{- range $port, $host := dict "web" .host "s3" .s3Host }}
    {{- if $host }}
    - host: {{ $host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $.Release.Name }}, port: { name: {{ $port }} } }
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
