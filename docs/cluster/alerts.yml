# Prometheus alert rules for generated nodes, mpcal-raft and raftkv. List this file under `rule_files`.
# MpcalNodeDown needs the name of the scrape job to begin with `mpcal` or `raftkv`.

groups:
  - name: mpcal
    rules:
      - alert: MpcalNodeDown
        expr: up{job=~"(mpcal|raftkv).*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          description: The node has exited, is frozen, or is cut off. The end of its log says why it exited.

      - alert: MpcalFailedDisk
        expr: mpcal_problem{kind="failed-disk"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write {{ $labels.subject }}"
          description: Check the free space and the health of the disk. Do not restart a node that reports a damaged log.

      - alert: MpcalHungFsync
        expr: mpcal_problem{kind="hung-fsync"} > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is stuck in a flush of {{ $labels.subject }}"
          description: The node sends and acknowledges nothing until the disk answers. Check the disk or volume.

      - alert: MpcalLostQuorum
        expr: mpcal_problem{kind="lost-quorum"} > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader of {{ $labels.subject }}"
          description: The node's log names the voters that do not answer. Start them, or repair the network.

      - alert: MpcalFailedReplica
        expr: mpcal_problem{kind="failed-replica"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.subject }} on {{ $labels.instance }} has stopped with an error"
          description: The node's log has the error and its remedy.

      - alert: MpcalLaggingReplica
        expr: mpcal_problem{kind="lagging-replica"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.subject }} on {{ $labels.instance }} is seconds behind its log"
          description: Requests may time out, and their retries add to the load. The node's log has the delay.

      - alert: MpcalUnreachablePeer
        expr: mpcal_problem{kind="unreachable-peer"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.subject }}"
          description: The node's log has the error. Check that the peer runs, and its address and credentials.

      - alert: MpcalFullOutbox
        expr: mpcal_problem{kind="full-outbox"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a full outbox for {{ $labels.subject }}"
          description: The recipient does not read its messages. Its status says what it waits for.

      - alert: MpcalExpiringCertificate
        expr: mpcal_problem{kind="expiring-certificate"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} has expired, or expires soon"
          description: Renew the certificate. The node's log has its last day.

      - alert: MpcalNoSecret
        expr: mpcal_problem{kind="no-secret"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} admits peers without credentials"
          description: Give all nodes a secret or TLS, and remove `no_secret`.

      - alert: MpcalDroppedMessages
        expr: rate(mpcal_dropped_messages_total{cause!~"disconnected|unused-snapshot"}[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps dropping messages on {{ $labels.link }} ({{ $labels.cause }})"
          description: The node's log explains the cause.

      - alert: MpcalDroppedLogLines
        # The series appears with the first drop, which `increase` alone would miss.
        expr: >-
          increase(mpcal_dropped_log_lines_total[10m]) > 0
          or (mpcal_dropped_log_lines_total > 0 unless mpcal_dropped_log_lines_total offset 10m)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped log lines"
          description: Check the program that reads its standard error, or the disk of its log file.

      - alert: MpcalSlowFlushes
        expr: histogram_quantile(0.99, rate(mpcal_flush_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than 1% of the flushes of {{ $labels.instance }} take over 0.5 s"
          description: Every durable step waits for a flush. Move the data to a faster or less busy disk.

      - alert: MpcalReplicasDiverged
        expr: mpcal_raft_diverged == 1
        labels: { severity: critical }
        annotations:
          summary: "The replicas of group {{ $labels.group }} have computed different results"
          description: The state machine is not deterministic, or its versions differ. The log of {{ $labels.instance }} names the nodes.
