# promtool test rules alerts_test.yaml
rule_files:
  - alerts.yaml
evaluation_interval: 15s
tests:
  - name: an unowned gate raises an alert, but a short handover does not
    interval: 15s
    input_series:
      - series: parkingd_gate_owned{namespace="p", job="lot", instance="gary", gate="1"}
        values: 1 1 0 0 0 0 0 0 0 0
      - series: parkingd_gate_owned{namespace="p", job="lot", instance="joe", gate="1"}
        values: 0 0 0 1 1 0 0 0 0 0
      - series: parkingd_gate_owned{namespace="p", job="lot", instance="joe", gate="2"}
        values: 1x10
      - series: parkingd_gate_owned{namespace="p", job="elsewhere", instance="ann", gate="1"}
        values: 1x10
      - series: parkingd_degraded{namespace="p", job="lot", instance="joe", reason="gates"}
        values: 0 0 1 0 0 1 1 1 1 1
    alert_rule_test:
      - eval_time: 45s
        alertname: GateUnowned
        exp_alerts: []
      - eval_time: 90s
        alertname: GateUnowned
        exp_alerts: []
      - eval_time: 120s
        alertname: GateUnowned
        exp_alerts:
          - exp_labels: {severity: critical, code: gates_unowned, namespace: p, job: lot, gate: "1"}
            exp_annotations:
              summary: No node serves gate 1
              description: No car is admitted there. `parkingd-ctl gates` and `members` show the cause.
  - name: a gate is not reported as unowned when its owner cannot be scraped
    interval: 15s
    input_series:
      - series: parkingd_gate_owned{namespace="p", job="lot", instance="gary", gate="1"}
        values: 1 1 stale _x19
      - series: parkingd_gate_owned{namespace="p", job="lot", instance="joe", gate="1"}
        values: 0x22
      - series: parkingd_degraded{namespace="p", job="lot", instance="joe", reason="gates"}
        values: 0x22
      - series: parkingd_ready{namespace="p", job="lot", instance="gary"}
        values: 1 1 stale _x19
      - series: parkingd_ready{namespace="p", job="lot", instance="joe"}
        values: 1x22
      - series: up{namespace="p", job="lot", instance="gary"}
        values: 1 1 0x20
      - series: up{namespace="p", job="lot", instance="joe"}
        values: 1x22
      - series: up{namespace="p", job="something else", instance="gary"}
        values: 0x22
    alert_rule_test:
      - eval_time: 5m
        alertname: GateUnowned
        exp_alerts: []
      - eval_time: 5m
        alertname: CarParkGone
        exp_alerts: []
      - eval_time: 2m
        alertname: NodeUnread
        exp_alerts: []
      - eval_time: 5m
        alertname: NodeUnread
        exp_alerts:
          - exp_labels: {severity: warning, namespace: p, job: lot, instance: gary}
            exp_annotations:
              summary: gary does not answer Prometheus
              description: The node or only its operations port is down. `parkingd-ctl members` on another node shows which.
  - name: all nodes are down, with or without their scrape targets
    interval: 15s
    input_series:
      - series: parkingd_ready{namespace="p", job="lot", instance="gary"}
        values: 1 1 stale _x57
      - series: parkingd_ready{namespace="p", job="lot", instance="joe"}
        values: 1 1 1 stale _x56
      - series: up{namespace="p", job="lot", instance="gary"}
        values: 1 1 0x58
      - series: parkingd_ready{namespace="p", job="other", instance="ann"}
        values: 1x60
    alert_rule_test:
      - eval_time: 2m
        alertname: CarParkGone
        exp_alerts: []
      - eval_time: 5m
        alertname: CarParkGone
        exp_alerts:
          - exp_labels: {severity: critical, namespace: p, job: lot}
            exp_annotations:
              summary: No node of lot answers Prometheus
              description: All nodes are down or unreachable. This alert resolves automatically after a day.
  - name: an observer that has lost the other nodes does not hide their death
    interval: 15s
    input_series:
      - series: parkingd_ready{job="lot", instance="hq"}
        values: 1x40
      - series: parkingd_observer{job="lot", instance="hq"}
        values: 1x40
      - series: parkingd_degraded{job="lot", instance="hq", reason="gates"}
        values: 0x20 1x20
    alert_rule_test:
      - eval_time: 4m
        alertname: CarParkGone
        exp_alerts: []
      - eval_time: 8m
        alertname: CarParkGone
        exp_alerts:
          - exp_labels: {severity: critical, job: lot}
            exp_annotations:
              summary: No node of lot answers Prometheus
              description: All nodes are down or unreachable. This alert resolves automatically after a day.
  - name: a partition is one fault, and a dead member beside it is another
    interval: 15s
    input_series:
      - series: parkingd_build_info{job="lot", instance="10.0.0.1:9744", node="gary"}
        values: 1x20
      - series: parkingd_build_info{job="lot", instance="10.0.0.2:9744", node="joe"}
        values: 1x20
      - series: parkingd_build_info{job="other", instance="10.0.1.1:9744", node="ann"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="10.0.0.1:9744", code="member_missing", severity="warning", subject="joe", notifies="true"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="10.0.0.2:9744", code="member_missing", severity="warning", subject="gary", notifies="true"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="10.0.0.2:9744", code="member_missing", severity="warning", subject="ann", notifies="true"}
        values: _x8 1x12
    alert_rule_test:
      - eval_time: 90s
        alertname: CarParkFault
        exp_alerts:
          - &partition
            exp_labels: {severity: none, urgency: warning, job: lot, code: partition}
            exp_annotations:
              summary: lot reports partition
              description: Nodes that run cannot reach each other, and may admit too many cars. Check the network between them.
      - eval_time: 4m
        alertname: CarParkFault
        exp_alerts:
          - *partition
          - exp_labels: {severity: none, urgency: warning, job: lot, code: member_missing, subject: ann}
            exp_annotations:
              summary: lot reports member_missing for ann
              description: "`parkingd-ctl status` on 10.0.0.2:9744 says what is wrong, and what to do."
  - name: a gate with two owners
    interval: 15s
    input_series:
      - series: parkingd_gate_owned{job="lot", instance="gary", gate="1"}
        values: 1x10
      - series: parkingd_gate_owned{job="lot", instance="joe", gate="1"}
        values: 0 0 1 1 1 1 1 0 0 0
      - series: parkingd_gate_owned{job="other", instance="ann", gate="1"}
        values: 1x10
    alert_rule_test:
      - eval_time: 30s
        alertname: GateDoubleOwned
        exp_alerts: []
      - eval_time: 75s
        alertname: GateDoubleOwned
        exp_alerts:
          - exp_labels: {severity: info, code: gates_contested, job: lot, gate: "1"}
            exp_annotations:
              summary: Two nodes serve gate 1
              description: The nodes are partitioned. Both record cars; nothing is lost.
      - eval_time: 120s
        alertname: GateDoubleOwned
        exp_alerts: []
      - eval_time: 75s
        alertname: GateUnowned
        exp_alerts: []
  - name: replicas that differ
    interval: 15s
    input_series:
      - series: parkingd_divergences_total{job="lot", instance="gary"}
        values: 0 0 0 0 1x60
      - series: parkingd_divergences_total{job="lot", instance="joe"}
        values: 0x64
      - series: parkingd_divergences_total{job="other", instance="ann"}
        values: 3x64
    alert_rule_test:
      - eval_time: 45s
        alertname: ReplicasDiverge
        exp_alerts: []
      - eval_time: 2m
        alertname: ReplicasDiverge
        exp_alerts:
          - exp_labels: {severity: critical, code: replicas_differ, job: lot}
            exp_annotations:
              summary: Two nodes saw the same events and hold different records
              description: A replica is damaged. It is repaired from the majority; check that machine's disk.
      - eval_time: 14m
        alertname: ReplicasDiverge
        exp_alerts: []
  - name: more cars than spaces, as every replica sees it
    interval: 15s
    input_series:
      - series: parkingd_lot_overbooked{job="lot", instance="gary"}
        values: 0 0 3x10
      - series: parkingd_lot_overbooked{job="lot", instance="joe"}
        values: 0 0 0 3x9
    alert_rule_test:
      - eval_time: 75s
        alertname: LotOverbooked
        exp_alerts: []
      - eval_time: 105s
        alertname: LotOverbooked
        exp_alerts:
          - exp_labels: {severity: info, code: overbooked, job: lot}
            exp_annotations:
              summary: There are 3 more cars than spaces
              description: Cars were tracked into a full lot, or admitted on both sides of a partition.
  - name: a flapping node raises an alert, but a single return does not
    interval: 15s
    input_series:
      - series: parkingd_member_flaps_total{job="lot", instance="gary"}
        values: 0x7 1x40 2 3 4 5 5x40 5x40
      - series: parkingd_member_flaps_total{job="lot", instance="joe"}
        values: 0x7 1x40 2 3 4 5 5x40 5x40
    alert_rule_test:
      - eval_time: 9m
        alertname: MemberFlapping
        exp_alerts: []
      - eval_time: 14m
        alertname: MemberFlapping
        exp_alerts:
          - exp_labels: {severity: warning, code: member_flapping, job: lot}
            exp_annotations:
              summary: A node repeatedly fails and returns
              description: Its machine, its power or its network is failing. Its log and `members` name it.
      - eval_time: 30m
        alertname: MemberFlapping
        exp_alerts: []
  - name: a lost member, a failing disk, clock skew
    interval: 15s
    input_series:
      - series: parkingd_cluster_members{job="lot", instance="gary", state="dead"}
        values: 1x40
      - series: parkingd_cluster_members{job="lot", instance="gary", state="left"}
        values: 1x40
      - series: parkingd_cluster_members{job="other", instance="ann", state="left"}
        values: 1x40
      - series: parkingd_degraded{job="lot", instance="gary", reason="storage"}
        values: 1x40
      - series: parkingd_degraded{job="lot", instance="joe", reason="alone"}
        values: 1x40
      - series: parkingd_clock_offset_seconds{job="lot", instance="gary", peer="joe"}
        values: -4x40
    alert_rule_test:
      - eval_time: 1m
        alertname: MemberLost
        exp_alerts: []
      - eval_time: 3m
        alertname: MemberLost
        exp_alerts:
          - exp_labels: {severity: warning, code: member_missing, job: lot}
            exp_annotations:
              summary: A node of the car park is suspect or dead
              description: Check its power and its network cable. `parkingd-ctl status` names it.
      - eval_time: 3m
        alertname: StorageFailing
        exp_alerts:
          - exp_labels: {severity: critical, code: storage_failed, job: lot, instance: gary, reason: storage}
            exp_annotations:
              summary: The disk of gary rejects writes
              description: Free space on that disk, or replace it. Members with a working disk record its cars meanwhile.
      - eval_time: 8m
        alertname: ClockSkew
        exp_alerts:
          - exp_labels: {severity: info, code: clock_skew, job: lot, instance: gary, peer: joe}
            exp_annotations:
              summary: The clocks of gary and joe are seconds apart
              description: Beyond five seconds the outvoted clock is ignored. Correct it.
  - name: exits without an entry, foreign traffic, a full car park
    interval: 1m
    input_series:
      - series: parkingd_exits_total{job="lot", instance="gary", gate="1", match="exact"}
        values: 0+9x90
      - series: parkingd_exits_total{job="lot", instance="gary", gate="1", match="none"}
        values: 0+9x90
      - series: parkingd_exits_total{job="few cars", instance="bob", gate="1", match="none"}
        values: 0+0.5x90
      - series: parkingd_exits_total{job="other", instance="ann", gate="1", match="none"}
        values: 0+2x90
      - series: parkingd_exits_total{job="other", instance="ann", gate="1", match="exact"}
        values: 0+9x90
      - series: parkingd_messages_refused_total{job="lot", instance="gary", reason="auth"}
        values: 0+1x90
      - series: parkingd_messages_refused_total{job="lot", instance="gary", reason="unfinished"}
        values: 0+1x90
      - series: parkingd_lot_state{job="lot", instance="gary", state="full"}
        values: 1x90
      - series: parkingd_lot_state{job="other", instance="ann", state="full"}
        values: 0x90
    alert_rule_test:
      - eval_time: 20m
        alertname: ExitsUnmatched
        exp_alerts: []
      - eval_time: 80m
        alertname: ExitsUnmatched
        exp_alerts:
          - exp_labels: {severity: info, code: camera_unmatched, job: lot}
            exp_annotations:
              summary: More than 30 % of the exits match no entry
              description: An entry camera misreads or misses plates.
      - eval_time: 20m
        alertname: ForeignTraffic
        exp_alerts:
          - exp_labels: {severity: info, code: peer_rejected, job: lot, reason: auth}
            exp_annotations:
              summary: "Foreign traffic is being rejected: auth"
              description: The sender has another cookie, cluster or version, or is not a parkingd node.
      - eval_time: 20m
        alertname: LotFull
        exp_alerts:
          - exp_labels: {severity: info, job: lot}
            exp_annotations:
              summary: The car park is full
              description: No further car is admitted.
  - name: one node without a quorum is a warning, and all nodes without one are critical
    interval: 15s
    input_series:
      - series: parkingd_majority_heard{namespace="p", job="lot", instance="gary"}
        values: 1 0x20
      - series: parkingd_majority_heard{namespace="p", job="lot", instance="joe"}
        values: 1x10 0x9
    alert_rule_test:
      - eval_time: 2m
        alertname: NoMajority
        exp_alerts: []
      - eval_time: 2m30s
        alertname: MajorityUnheard
        exp_alerts:
          - exp_labels: {severity: warning, code: no_quorum, namespace: p, job: lot, instance: gary}
            exp_annotations:
              summary: gary cannot reach an etcd quorum
              description: The others serve its gates if they reach one. `parkingd-ctl status` on that node shows the response of etcd.
      - eval_time: 3m30s
        alertname: NoMajority
        exp_alerts:
          - exp_labels: {severity: critical, code: no_quorum, namespace: p, job: lot}
            exp_annotations:
              summary: No node of lot reaches an etcd quorum
              description: No car is admitted. Exits are allowed, and recorded later. Start the members of etcd.
  - name: a certificate raises an alert 30 days before it expires
    interval: 15s
    input_series:
      - series: parkingd_certificate_expiry_timestamp_seconds{instance="gary", certificate="api_cert"}
        values: 2592060x20
    alert_rule_test:
      - eval_time: 45s
        alertname: CertificateExpires
        exp_alerts: []
      - eval_time: 2m
        alertname: CertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, code: certificate_expiring, instance: gary, certificate: api_cert}
            exp_annotations:
              summary: A certificate expires within 30 days
              description: "`parkingd-ctl status` on that node names the file. Replace it."
  - name: a backup that fails for five minutes raises an alert
    interval: 15s
    input_series:
      - series: parkingd_backup_failing{instance="gary"}
        values: 1x30
    alert_rule_test:
      - eval_time: 4m
        alertname: BackupFailing
        exp_alerts: []
      - eval_time: 6m
        alertname: BackupFailing
        exp_alerts:
          - exp_labels: {severity: warning, code: backup_failed, instance: gary}
            exp_annotations:
              summary: The daily backup fails or is overdue
              description: "`parkingd-ctl doctor` on that node names the folder and the cause."
  - name: a barrier that fails raises an alert at once, and its state after two minutes
    interval: 15s
    input_series:
      - series: parkingd_barrier_failures_total{job="lot", instance="gary", gate="1"}
        values: 0 0 1x20
      - series: parkingd_device_up{job="lot", instance="gary", device="gates.1.barrier"}
        values: 0x20
      - series: parkingd_device_up{job="lot", instance="joe", device="gates.1.barrier"}
        values: 1x20
    alert_rule_test:
      - eval_time: 1m
        alertname: BarrierFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: lot, gate: "1"}
            exp_annotations:
              summary: The barrier of gate 1 has not opened for a car
              description: No node got a confirmation. `parkingd-ctl devices` shows the cause.
      - eval_time: 3m
        alertname: DeviceDown
        exp_alerts:
          - exp_labels: {severity: warning, code: barrier_failed, job: lot, device: gates.1.barrier}
            exp_annotations:
              summary: A node cannot use gates.1.barrier
              description: "`parkingd-ctl devices` shows the node and the cause."
  - name: a camera raises one alert, however many nodes show it
    interval: 15s
    input_series:
      - series: parkingd_camera_state{job="lot", instance="gary", state="refused"}
        values: 1x50
      - series: parkingd_camera_state{job="lot", instance="gary", camera="north", state="silent"}
        values: 1x50
      - series: parkingd_camera_state{job="lot", instance="joe", camera="north", state="silent"}
        values: 1x50
      - series: parkingd_camera_state{job="lot", instance="joe", camera="yard", state="wrong_clock"}
        values: 1x50
      - series: parkingd_camera_state{job="lot", instance="joe", camera="west", state="offline"}
        values: 1x50
      - series: parkingd_camera_state{job="lot", instance="joe", camera="east", state="reads_badly"}
        values: 1x50
    alert_rule_test:
      - eval_time: 2m
        alertname: CameraRefused
        exp_alerts:
          - exp_labels: {severity: warning, code: camera_refused, job: lot}
            exp_annotations:
              summary: Messages of camera (not configured) are refused
              description: Its cars are not recorded. `parkingd-ctl cameras` shows the cause.
      - eval_time: 2m
        alertname: CameraOffline
        exp_alerts:
          - exp_labels: {severity: warning, code: camera_offline, job: lot, camera: west}
            exp_annotations:
              summary: Camera west is offline
              description: Check that Frigate runs, shows the camera's video, and reaches the broker.
      - eval_time: 2m
        alertname: CameraSilent
        exp_alerts:
          - exp_labels: {severity: warning, code: camera_silent, job: lot, camera: north}
            exp_annotations:
              summary: Camera north has stopped sending heartbeats
              description: Check its power and its network, and that the node in its URL runs.
      - eval_time: 11m
        alertname: CameraReadsBadly
        exp_alerts:
          - exp_labels: {severity: info, job: lot, camera: east}
            exp_annotations:
              summary: Camera east reads much worse than before
              description: Check its lens, its aim and its light.
      - eval_time: 11m
        alertname: CameraClock
        exp_alerts:
          - exp_labels: {severity: info, code: camera_clock, job: lot, camera: yard}
            exp_annotations:
              summary: The clock of camera yard is wrong
              description: Set its clock, or give its time zone in its table.
  - name: a warning that notifies raises one alert after a minute, and a quiet one none
    interval: 15s
    input_series:
      - series: parkingd_warning{job="lot", instance="gary", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="joe", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="joe", code="disk_almost_full", severity="warning", subject="", notifies="true"}
        values: 1x20
      - series: parkingd_warning{job="lot", instance="joe", code="gate_closed", severity="warning", subject="gate 2", notifies="false"}
        values: 1x20
    alert_rule_test:
      - eval_time: 45s
        alertname: NodeWarning
        exp_alerts: []
      - eval_time: 2m
        alertname: NodeWarning
        exp_alerts:
          - exp_labels: {severity: critical, job: lot, code: lane_down, subject: gate 1}
            exp_annotations:
              summary: lot reports lane_down for gate 1
              description: "`parkingd-ctl status` on gary says what is wrong, and what to do."
          - exp_labels: {severity: warning, job: lot, code: disk_almost_full}
            exp_annotations:
              summary: lot reports disk_almost_full
              description: "`parkingd-ctl status` on joe says what is wrong, and what to do."
  - name: a warning is left to the alert with its code, as long as that one reports it
    interval: 15s
    input_series:
      - series: parkingd_warning{job="lot", instance="gary", code="member_missing", severity="warning", subject="joe", notifies="true"}
        values: 1x30
      - series: parkingd_warning{job="lot", instance="gary", code="device_failed", severity="warning", subject="mqtt", notifies="true"}
        values: 1x30
      - series: parkingd_device_up{job="lot", instance="gary", device="mqtt"}
        values: 0x30
      - series: parkingd_cluster_members{job="lot", instance="gary", state="dead"}
        values: 1x15 0x15
    alert_rule_test:
      - eval_time: 90s
        alertname: NodeWarning
        exp_alerts: []
      - eval_time: 3m
        alertname: NodeWarning
        exp_alerts: []
      - eval_time: 6m
        alertname: NodeWarning
        exp_alerts:
          - exp_labels: {severity: warning, job: lot, code: member_missing, subject: joe}
            exp_annotations:
              summary: lot reports member_missing for joe
              description: "`parkingd-ctl status` on gary says what is wrong, and what to do."
  - name: a dead relay is one fault, once it cannot be a restart
    interval: 15s
    input_series:
      - series: parkingd_warning{job="lot", instance="gary", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x40
      - series: parkingd_warning_deferred{job="lot", instance="gary", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x20 stale
      - series: parkingd_warning{job="lot", instance="joe", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x40
      - series: parkingd_warning_deferred{job="lot", instance="joe", code="lane_down", severity="critical", subject="gate 1", notifies="true"}
        values: 1x40
      - series: parkingd_warning{job="lot", instance="gary", code="barrier_failed", severity="warning", subject="gate 1", notifies="true"}
        values: 1x40
      - series: parkingd_warning_deferred{job="lot", instance="gary", code="barrier_failed", severity="warning", subject="gate 1", notifies="true"}
        values: 1x40
    alert_rule_test:
      - eval_time: 5m
        alertname: CarParkFault
        exp_alerts: []
      - eval_time: 7m
        alertname: CarParkFault
        exp_alerts:
          - exp_labels: {severity: none, urgency: critical, job: lot, code: lane_down, subject: gate 1}
            exp_annotations:
              summary: lot reports lane_down for gate 1
              description: "`parkingd-ctl status` on gary says what is wrong, and what to do."
  - name: a stray message raises no alert, and hides no refused camera
    interval: 15s
    input_series:
      - series: parkingd_camera_state{job="lot", instance="gary", state="refused"}
        values: 1x30
      - series: parkingd_warning{job="lot", instance="gary", code="camera_refused", notifies="false"}
        values: 1x30
      - series: parkingd_warning{job="lot", instance="gary", code="camera_refused", notifies="true"}
        values: _x12 1x18
    alert_rule_test:
      - eval_time: 2m
        alertname: CameraRefused
        exp_alerts: []
      - eval_time: 5m
        alertname: CameraRefused
        exp_alerts:
          - exp_labels: {severity: warning, code: camera_refused, job: lot}
            exp_annotations:
              summary: Messages of camera (not configured) are refused
              description: Its cars are not recorded. `parkingd-ctl cameras` shows the cause.
