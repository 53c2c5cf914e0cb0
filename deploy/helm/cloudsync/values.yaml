# The image built from deploy/Containerfile. For one with another protocol number, scale the StatefulSet to zero
# first, with kubectl and not with `replicas` (docs/operations/upgrades.md).
image:
  repository: cloudsync
  tag: ""  # the chart's appVersion
  pullPolicy: IfNotPresent

# Number of nodes. A cluster of three survives the loss of one.
replicas: 3
# `required` puts each node on a machine of its own. With `preferred`, one machine's loss may take several nodes.
antiAffinity: required
# The first administrator of the web app.
firstLogin: me
# Used when the cluster is created; `cloudsync admin cluster grow` widens it later.
profile: "4+2"

# One volume for the node's identity, metadata and log, and one per disk for file content.
data:
  size: 20Gi
  storageClass: ""  # the default one
disks:
  # With two on each of three nodes, 4+2 cannot store larger files while a pod is down.
  count: 3
  size: 100Gi
  storageClass: ""

# There is an Ingress, with HTTPS, if either host is set.
ingress:
  host: ""  # the web app and WebDAV, such as files.example.org
  s3Host: ""
  className: ""
  tlsSecret: ""  # the release's name with -tls
  annotations: {}
  # The addresses of the controller, and of no other pod. They may speak plain HTTP to the nodes and
  # name any visitor's address. If empty, the controller is asked to use HTTPS.
  proxies: []

# Settings that name a file, each with the secret that holds it:
#   CLOUDSYNC_MAIL__PASSWORD_FILE: { name: mail, key: password }
secretFiles: {}
# Extra environment variables, such as CLOUDSYNC_META__DOWN_OUT: "300".
env: {}
resources:
  requests: { cpu: 500m, memory: 1Gi }
nodeSelector: {}
tolerations: []
