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

{{- /* A variable's value. Helm reads every number in a file as a float, and would write a large one as 2.592e+06. */}}
{{- define "cloudsync.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . | quote }}{{ else }}{{ quote . }}{{ end }}
{{- end }}

{{- define "cloudsync.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}
