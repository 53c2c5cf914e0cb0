# One Service for clients, and one per node, which gives the node a stable address across pod restarts.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
spec:
  selector: {{- include "cloudsync.labels" . | nindent 4 }}
  ports:
    - { name: native, port: 7400, protocol: TCP }
    - { name: native-udp, port: 7400, protocol: UDP }
    - { name: control, port: 7401, protocol: TCP }
    - { name: s3, port: 7480, protocol: TCP }
    - { name: web, port: 7490, protocol: TCP }
{{- range $number := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-node-{{ $number }}
  labels: {{- include "cloudsync.labels" $ | nindent 4 }}
spec:
  # Nodes need each other to become ready.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ $number }}
  ports:
    - { name: native, port: 7400, protocol: TCP }
    - { name: native-udp, port: 7400, protocol: UDP }
    - { name: control, port: 7401, protocol: TCP }
{{- end }}
