# The rules of docs/monitoring/alerts.yaml; a test compares them.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: parkingd
  labels:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
    # An operator installed by kube-prometheus-stack selects objects by its release name.
    release: kube-prometheus-stack
spec:
  groups:
    - name: parkingd
      rules:
        - alert: CarParkGone
          # An observer counts only while it hears the owners of the gates.
          expr: >-
            group by (namespace, job) (last_over_time(parkingd_ready[1d]))
            unless on (namespace, job) (parkingd_ready unless (
            parkingd_observer == 1 and on (namespace, job, instance) parkingd_degraded{reason="gates"} == 1))
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: No node of {{ $labels.job }} answers Prometheus
            description: All nodes are down or unreachable. This alert resolves automatically after a day.
        - alert: NodeUnread
          expr: up == 0 and on (namespace, job) group by (namespace, job) (parkingd_ready)
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} does not answer Prometheus"
            description: The node or only its operations port is down. `parkingd-ctl members` on another node shows which.
        - alert: GateUnowned
          # A node that cannot be scraped may serve the gate, so the others must also report no owner.
          expr: >-
            sum by (namespace, job, gate) (parkingd_gate_owned) == 0
            and on (namespace, job) max by (namespace, job) (parkingd_degraded{reason="gates"}) == 1
          for: 30s
          labels:
            severity: critical
            code: gates_unowned
          annotations:
            summary: No node serves gate {{ $labels.gate }}
            description: No car is admitted there. `parkingd-ctl gates` and `members` show the cause.
        - alert: GateDoubleOwned
          expr: sum by (namespace, job, gate) (parkingd_gate_owned) > 1
          for: 30s
          labels:
            severity: info
            code: gates_contested
          annotations:
            summary: Two nodes serve gate {{ $labels.gate }}
            description: The nodes are partitioned. Both record cars; nothing is lost.
        - alert: ReplicasDiverge
          expr: max by (namespace, job) (increase(parkingd_divergences_total[10m])) > 0
          labels:
            severity: critical
            code: replicas_differ
          annotations:
            summary: Two nodes saw the same events and hold different records
            description: A replica is damaged. It is repaired from the majority; check that machine's disk.
        - alert: LotOverbooked
          expr: max by (namespace, job) (parkingd_lot_overbooked) > 0
          for: 1m
          labels:
            severity: info
            code: overbooked
          annotations:
            summary: There are {{ $value }} more cars than spaces
            description: Cars were tracked into a full lot, or admitted on both sides of a partition.
        - alert: MemberFlapping
          expr: max by (namespace, job) (increase(parkingd_member_flaps_total[10m])) > 3
          labels:
            severity: warning
            code: member_flapping
          annotations:
            summary: A node repeatedly fails and returns
            description: Its machine, its power or its network is failing. Its log and `members` name it.
        - alert: MemberLost
          expr: max by (namespace, job) (sum by (namespace, job, instance) (parkingd_cluster_members{state=~"suspect|dead"})) > 0
          for: 2m
          labels:
            severity: warning
            code: member_missing
          annotations:
            summary: A node of the car park is suspect or dead
            description: Check its power and its network cable. `parkingd-ctl status` names it.
        - alert: NodeNotReady
          expr: parkingd_ready == 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} does not become ready"
            description: "`/readyz?verbose` on that node shows the failing checks."
        - alert: NodeBehind
          expr: parkingd_synced == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} lacks events that other nodes have"
            description: The node cannot reach the nodes that have them. `parkingd-ctl discover` shows what fails.
        - alert: StorageFailing
          expr: parkingd_degraded{reason="storage"} == 1
          for: 30s
          labels:
            severity: critical
            code: storage_failed
          annotations:
            summary: The disk of {{ $labels.instance }} rejects writes
            description: Free space on that disk, or replace it. Members with a working disk record its cars meanwhile.
        - alert: NoMajority
          # Only in the admission mode strong. Without a quorum no gate admits a car.
          expr: max by (namespace, job) (parkingd_majority_heard) == 0
          for: 30s
          labels:
            severity: critical
            code: no_quorum
          annotations:
            summary: No node of {{ $labels.job }} reaches an etcd quorum
            description: No car is admitted. Exits are allowed, and recorded later. Start the members of etcd.
        - alert: MajorityUnheard
          expr: parkingd_majority_heard == 0
          for: 2m
          labels:
            severity: warning
            code: no_quorum
          annotations:
            summary: "{{ $labels.instance }} cannot reach an etcd quorum"
            description: The others serve its gates if they reach one. `parkingd-ctl status` on that node shows the response of etcd.
        - alert: ClockSkew
          expr: max by (namespace, job, instance, peer) (abs(parkingd_clock_offset_seconds)) > 3
          for: 5m
          labels:
            severity: info
            code: clock_skew
          annotations:
            summary: The clocks of {{ $labels.instance }} and {{ $labels.peer }} are seconds apart
            description: Beyond five seconds the outvoted clock is ignored. Correct it.
        - alert: NodeStandsStill
          expr: increase(parkingd_pauses_total[10m]) > 3
          labels:
            severity: info
          annotations:
            summary: "{{ $labels.instance }} repeatedly stalls for over half a second"
            description: Its machine is overloaded, swaps, or is paused. After 1.5 s the node gives up its gates.
        - alert: ForeignTraffic
          expr: sum by (namespace, job, reason) (rate(parkingd_messages_refused_total{reason=~"auth|other_cluster|plain|protocol_version"}[5m])) > 0
          for: 5m
          labels:
            severity: info
            code: peer_rejected
          annotations:
            summary: "Foreign traffic is being rejected: {{ $labels.reason }}"
            description: The sender has another cookie, cluster or version, or is not a parkingd node.
        - alert: ExitsUnmatched
          expr: >-
            sum by (namespace, job) (increase(parkingd_exits_total{match="none"}[6h]))
            > 0.3 * (sum by (namespace, job) (increase(parkingd_exits_total[6h])) >= 100)
          for: 30m
          labels:
            severity: info
            code: camera_unmatched
          annotations:
            summary: More than 30 % of the exits match no entry
            description: An entry camera misreads or misses plates.
        - alert: CameraRefused
          # A stray message is refused too, but its warning does not notify.
          expr: >-
            max by (namespace, job, camera) (parkingd_camera_state{state="refused"}) == 1
            unless on (namespace, job) (
            parkingd_warning{code="camera_refused", notifies="false"}
            unless on (namespace, job) parkingd_warning{code="camera_refused", notifies="true"})
          for: 1m
          labels:
            severity: warning
            code: camera_refused
          annotations:
            summary: 'Messages of camera {{ or $labels.camera "(not configured)" }} are refused'
            description: Its cars are not recorded. `parkingd-ctl cameras` shows the cause.
        - alert: CameraOffline
          expr: max by (namespace, job, camera) (parkingd_camera_state{state="offline"}) == 1
          for: 1m
          labels:
            severity: warning
            code: camera_offline
          annotations:
            summary: Camera {{ $labels.camera }} is offline
            description: Check that Frigate runs, shows the camera's video, and reaches the broker.
        - alert: CameraSilent
          expr: max by (namespace, job, camera) (parkingd_camera_state{state="silent"}) == 1
          for: 1m
          labels:
            severity: warning
            code: camera_silent
          annotations:
            summary: Camera {{ $labels.camera }} has stopped sending heartbeats
            description: Check its power and its network, and that the node in its URL runs.
        - alert: CameraClock
          expr: max by (namespace, job, camera) (parkingd_camera_state{state="wrong_clock"}) == 1
          for: 10m
          labels:
            severity: info
            code: camera_clock
          annotations:
            summary: The clock of camera {{ $labels.camera }} is wrong
            description: Set its clock, or give its time zone in its table.
        - alert: CameraReadsBadly
          expr: max by (namespace, job, camera) (parkingd_camera_state{state="reads_badly"}) == 1
          for: 10m
          labels:
            severity: info
          annotations:
            summary: Camera {{ $labels.camera }} reads much worse than before
            description: Check its lens, its aim and its light.
        - alert: BarrierFailed
          expr: max by (namespace, job, gate) (increase(parkingd_barrier_failures_total[10m])) > 0
          labels:
            severity: critical
          annotations:
            summary: The barrier of gate {{ $labels.gate }} has not opened for a car
            description: No node got a confirmation. `parkingd-ctl devices` shows the cause.
        - alert: DeviceDown
          expr: min by (namespace, job, device) (parkingd_device_up) == 0
          for: 2m
          labels:
            severity: warning
            code: '{{ if match "^gates[.]" $labels.device }}barrier{{ else }}device{{ end }}_failed'
          annotations:
            summary: A node cannot use {{ $labels.device }}
            description: "`parkingd-ctl devices` shows the node and the cause."
        - alert: CertificateExpires
          expr: parkingd_certificate_expiry_timestamp_seconds - time() < 30 * 24 * 3600
          labels:
            severity: warning
            code: certificate_expiring
          annotations:
            summary: A certificate expires within 30 days
            description: "`parkingd-ctl status` on that node names the file. Replace it."
        - alert: BackupFailing
          expr: parkingd_backup_failing == 1
          for: 5m
          labels:
            severity: warning
            code: backup_failed
          annotations:
            summary: The daily backup fails or is overdue
            description: "`parkingd-ctl doctor` on that node names the folder and the cause."
        - alert: RecordGrows
          expr: max by (namespace, job) (parkingd_exit_marks) > 1000
          for: 1h
          labels:
            severity: info
            code: tombstones_retained
          annotations:
            summary: Tombstones are kept because a node has not seen them
            description: "`parkingd-ctl status` names it. Start that node."
        - alert: LotFull
          expr: max by (namespace, job) (parkingd_lot_state{state="full"}) == 1
          labels:
            severity: info
          annotations:
            summary: The car park is full
            description: No further car is admitted.
        - alert: CarParkFault
          # One alert for each fault that is worth a call. The severity keeps it out of the routes
          # that select by severity, because the other alerts report the same faults there.
          # Missing members that answer Prometheus are one fault, with the code `partition`.
          expr: >-
            max by (namespace, job, code, severity, subject) (parkingd_warning{notifies="true"} unless parkingd_warning_deferred
            unless (parkingd_warning{code="member_missing"} and on (namespace, job, subject)
            label_replace(parkingd_build_info, "subject", "$1", "node", "(.+)")))
            or label_replace(max by (namespace, job, severity)
            (parkingd_warning{code="member_missing"} and on (namespace, job, subject) label_replace(parkingd_build_info, "subject", "$1", "node", "(.+)")),
            "code", "partition", "", "")
          for: 1m
          labels:
            severity: none
            urgency: "{{ $labels.severity }}"
          annotations:
            summary: "{{ $labels.job }} reports {{ $labels.code }}{{ with $labels.subject }} for {{ . }}{{ end }}"
            description: >-
              {{ if eq $labels.code "partition" -}}
              Nodes that run cannot reach each other, and may admit too many cars. Check the network between them.
              {{- else -}}
              `parkingd-ctl status` on
              {{ with printf "parkingd_warning{namespace=%q,job=%q,code=%q,subject=%q}" $labels.namespace $labels.job $labels.code $labels.subject | query -}}
              {{ . | sortByLabel "instance" | first | label "instance" }}{{ end }} says what is wrong, and what to do.
              {{- end }}
        - alert: NodeWarning
          # Every warning that notifies, unless an alert above reports it. Keep this rule the last one.
          expr: >-
            max by (namespace, job, code, severity, subject) (parkingd_warning{notifies="true"})
            unless on (namespace, job, code) ALERTS{alertname!~"NodeWarning|CarParkFault"}
          for: 1m
          labels:
            severity: "{{ $labels.severity }}"
          annotations:
            summary: "{{ $labels.job }} reports {{ $labels.code }}{{ with $labels.subject }} for {{ . }}{{ end }}"
            description: >-
              `parkingd-ctl status` on
              {{ with printf "parkingd_warning{namespace=%q,job=%q,code=%q,subject=%q}" $labels.namespace $labels.job $labels.code $labels.subject | query -}}
              {{ . | sortByLabel "instance" | first | label "instance" }}{{ end }} says what is wrong, and what to do.
