{{- define "cloudsync.labels" -}}
app.kubernetes.io/name: cloudsync
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* The nodes refuse plain HTTP from a controller that is not named, and each controller has its own word for HTTPS. */}}
{{- define "cloudsync.httpsBackend" -}}
nginx.ingress.kubernetes.io/backend-protocol: HTTPS
nginx.org/ssl-services: {{ .Release.Name | quote }}
haproxy.org/server-ssl: "true"
haproxy-ingress.github.io/backend-protocol: h1-ssl
alb.ingress.kubernetes.io/backend-protocol: HTTPS
{{- end }}

{{- define "cloudsync.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}
