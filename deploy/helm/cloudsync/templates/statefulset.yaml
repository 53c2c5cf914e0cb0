apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cloudsync.labels" . | nindent 4 }}
spec:
  # Pods need no DNS names, because each node has a Service with a stable address. This field cannot be changed in an
  # installed release.
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  # After a power cut all pods must start together, because none becomes ready without the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "cloudsync.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "cloudsync.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "cloudsync.labels" . | nindent 18 }}
          {{- else if eq .Values.antiAffinity "preferred" }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "cloudsync.labels" . | nindent 20 }}
          {{- else }}
          {{- fail "antiAffinity is either required or preferred" }}
          {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: node
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Peers reach a node through its own Service.
          command: [sh, -c]
          args: ["ADVERTISE_NAME={{ .Release.Name }}-node-${POD##*-} exec /usr/lib/cloudsync/start-container"]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Each machine is a failure domain.
            - { name: CLOUDSYNC_ZONE, value: $(POD) }
            - { name: CLOUDSYNC_DISKS, value: "{{ range $number := until (int .Values.disks.count) }}/disks/{{ $number }}/disk,{{ end }}" }
            - { name: CLOUDSYNC_CLUSTER__PROFILE, value: {{ .Values.profile | quote }} }
            - { name: FIRST_HOST, value: "{{ .Release.Name }}-0" }
            - { name: FIRST_LOGIN, value: {{ include "cloudsync.text" .Values.firstLogin }} }
            - { name: CLUSTER_SECRET, value: "{{ .Release.Name }}-cluster" }
            {{- if not .Values.env.CLOUDSYNC_HTTPS_NAMES }}
            {{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
            - { name: CLOUDSYNC_HTTPS_NAMES, value: "{{ .Release.Name }},{{ $service }},{{ $service }}.svc,{{ $service }}.svc.cluster.local" }
            {{- end }}
            {{- with .Values.ingress }}
            {{- if and .host (not $.Values.env.CLOUDSYNC_WEB__ADDRESS) }}
            - { name: CLOUDSYNC_WEB__ADDRESS, value: "https://{{ .host }}" }
            {{- end }}
            {{- with .proxies }}
            - { name: CLOUDSYNC_WEB__PROXIES, value: {{ join "," . | quote }} }
            - { name: CLOUDSYNC_S3__PROXIES, value: {{ join "," . | quote }} }
            {{- end }}
            {{- end }}
            {{- range $name, $_ := .Values.secretFiles }}
            - { name: {{ $name }}, value: /secrets/{{ $name }} }
            {{- end }}
            {{- range $name, $value := .Values.env }}
            - { name: {{ $name }}, value: {{ include "cloudsync.text" $value }} }
            {{- end }}
          ports:
            - { name: native, containerPort: 7400, protocol: TCP }
            - { name: native-udp, containerPort: 7400, protocol: UDP }
            - { name: control, containerPort: 7401 }
            - { name: admin, containerPort: 7402 }
            - { name: s3, containerPort: 7480 }
            - { name: web, containerPort: 7490 }
          # A node that waits for its token serves no health endpoints yet.
          startupProbe:
            httpGet: { path: /healthz, port: admin }
            timeoutSeconds: 10
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /healthz, port: admin }
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            timeoutSeconds: 10
            periodSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/cloudsync }
            - { name: join, mountPath: /join, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.secretFiles }}
            - { name: secrets, mountPath: /secrets, readOnly: true }
            {{- end }}
            {{- range $number := until (int .Values.disks.count) }}
            - { name: disk{{ $number }}, mountPath: /disks/{{ $number }} }
            {{- end }}
      volumes:
        - name: join
          projected:
            sources:
              - configMap: { name: {{ .Release.Name }}-cluster }
              - secret:
                  name: {{ .Release.Name }}-cluster
                  optional: true
                  items: [{ key: founded, path: founded }, { key: token, path: token }]
        - { name: tmp, emptyDir: {} }
        {{- with .Values.secretFiles }}
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              {{- range $name, $secret := . }}
              - secret:
                  name: {{ required "each of secretFiles needs a name" $secret.name | quote }}
                  items: [{ key: {{ required "each of secretFiles needs a key" $secret.key | quote }}, path: {{ $name }} }]
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: {{- include "cloudsync.claim" .Values.data | nindent 8 }}
    {{- range $number := until (int .Values.disks.count) }}
    - metadata: { name: disk{{ $number }} }
      spec: {{- include "cloudsync.claim" $.Values.disks | nindent 8 }}
    {{- end }}
