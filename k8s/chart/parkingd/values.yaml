# Every value with its default. The defaults render the same objects as k8s/base.

# replicaCount is the number of nodes. Two survive the loss of one; three can distinguish a frozen
# node from a broken link.
replicaCount: 3

image:
  # image.repository is the name of the image.
  repository: parkingd
  # image.tag is its version; empty: the chart's appVersion.
  tag: ""
  # image.digest ("sha256:...") pins it, and overrides the tag.
  digest: ""
  # image.pullPolicy is Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent

# imagePullSecrets are names of Secrets for a private registry.
imagePullSecrets: []

cookie:
  # cookie.existingSecret names the Secret with the shared cookie. It is required, because a
  # generated cookie would change at every upgrade.
  existingSecret: ""
  # cookie.key is the key in that Secret.
  key: cookie

cluster:
  # cluster.name names the car park; empty: namespace.fullname. It cannot be changed later.
  name: ""
  # cluster.domain is the DNS domain of the Kubernetes cluster; empty: taken from the pods'
  # resolv.conf.
  domain: ""

# config is the content of the nodes' configuration file. spaces, gates and admission apply when the
# car park is founded; later, `parkingd-ctl set` changes the first two. It takes every key and table
# of the daemon, except those that the chart sets itself. The daemon validates them at its start.
config:
  admission: local
  log_level: info

# env are variables of the nodes, such as TZ: Europe/Berlin. A map is a valueFrom, such as
# {secretKeyRef: {name: site, key: proxy}}.
env: {}
# extraVolumes of the pods, for files that config names, such as api_cert or backup_dir.
extraVolumes: []
# extraVolumeMounts mount them.
extraVolumeMounts: []

services:
  # services.api is the Service NAME-api, for cameras. Other programs need config.api_cert, or
  # config.behind_tls_proxy if an Ingress or a mesh encrypts their traffic.
  api:
    # LoadBalancer, NodePort or ClusterIP; empty: no Service. With a type, the nodes listen on port
    # 9745, unless config.api names another.
    type: ""
    # The port on each machine; 0: any.
    nodePort: 0
    # Most load balancers take a fixed address from an annotation.
    annotations: {}
    # Other fields of the Service, such as loadBalancerSourceRanges. externalTrafficPolicy is Local
    # by default, so that the nodes and the network policy see the client's address.
    spec: {}
  # services.office is the same for the attendants' page: NAME-office, port 9746, config.office.
  office:
    type: ""
    nodePort: 0
    annotations: {}
    spec: {}

etcd:
  # etcd.enabled deploys an etcd of three members and sets config.admission to strong, so a quorum
  # commits every admission. It cannot be changed later.
  enabled: false
  # etcd.image is the image, 3.4 or newer.
  image: quay.io/coreos/etcd:v3.6.7
  # etcd.state is new, or existing for a member that has lost its volume: see k8s/strong.md.
  state: new
  # etcd.size of each member's volume: the record itself is small, but etcd keeps up to 2 GB.
  size: 4Gi
  # etcd.storageClassName is the class; empty: the default one.
  storageClassName: ""

persistence:
  # persistence.enabled gives every node a volume. Without one, a node that restarts starts empty.
  enabled: true
  # persistence.size of the volume; a hundred thousand cars take some 50 MB. Kubernetes does not let
  # an upgrade change it.
  size: 256Mi
  # persistence.storageClassName is the class; empty: the default one.
  storageClassName: ""

# resources of a node at 2,000 cars a day, with the processes that send notifications.
# Set no CPU limit: a throttled node looks dead to the others.
resources:
  requests:
    cpu: 50m
    memory: 192Mi
  limits:
    memory: 384Mi

podDisruptionBudget:
  # podDisruptionBudget.enabled lets a drain evict only one node at a time.
  enabled: true

networkPolicy:
  # networkPolicy.enabled lets nodes talk to nodes and name servers, and to what is listed below.
  enabled: false
  # networkPolicy.readers are labels of the namespaces that may read the operations port.
  readers:
    kubernetes.io/metadata.name: monitoring
  # networkPolicy.devices are the networks of cameras, relays, signs and the broker, such as
  # 192.168.10.0/24. They may reach the API, and the nodes may reach all their TCP ports.
  devices: []
  # networkPolicy.attendants are the networks that may reach the office.
  attendants: []
  # networkPolicy.programs are the labels of pods in this namespace that may reach the office's
  # port, such as {app: gate}.
  programs: {}
  # networkPolicy.notificationPorts are TCP ports that the nodes may reach at any address, such as
  # 443 for HTTPS and 587 for SMTP.
  notificationPorts: []
  # networkPolicy.extraIngress are further rules, such as one for an ingress controller.
  extraIngress: []
  # networkPolicy.extraEgress are further rules, such as one for a broker inside the cluster.
  extraEgress: []

monitoring:
  # monitoring.labels are added to the ServiceMonitor and the PrometheusRule. An operator installed
  # by kube-prometheus-stack selects only objects labelled with its release name.
  labels:
    release: kube-prometheus-stack
  # monitoring.serviceMonitor tells the Prometheus operator to scrape every node.
  serviceMonitor: false
  # monitoring.prometheusRule installs the alerting rules.
  prometheusRule: false
  # monitoring.dashboard creates a ConfigMap that Grafana's sidecar finds.
  dashboard: false

# podAnnotations are added to every pod.
podAnnotations: {}
# podLabels are added to every pod.
podLabels: {}
# priorityClassName of the pods; empty: the default.
priorityClassName: ""
# nodeSelector selects the machines that may run a node.
nodeSelector: {}
# tolerations of the pods.
tolerations: []
# affinity of the pods.
affinity: {}
# topologySpread lists the topology keys across which the pods are spread, such as
# kubernetes.io/hostname and topology.kubernetes.io/zone.
topologySpread: []
