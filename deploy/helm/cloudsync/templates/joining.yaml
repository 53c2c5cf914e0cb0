# The first node writes join tokens and the first password to this secret, and may touch nothing else.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-cluster
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
  annotations:
    # It says that the cluster exists, so it must last as long as the volumes.
    helm.sh/resource-policy: keep
---
# Running pods see a change of this, so more replicas need no restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-cluster
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
data:
  nodes: {{ .Values.replicas | quote }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ .Release.Name }}-cluster], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }} }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}, namespace: {{ .Release.Namespace }} }
