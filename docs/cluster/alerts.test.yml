# The unit tests of alerts.yml: promtool test rules alerts.test.yml
# The instance `a` has each fault. The instance `b` comes close to it, and must raise no alert.

rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: a node that is down, and not one that restarts or belongs to another system
    interval: 15s
    input_series:
      - { series: 'up{job="mpcal", instance="a"}', values: 1 0x8 1x8 }
      - { series: 'up{job="raftkv", instance="b"}', values: 1 1 1 0 0 0 1x12 }
      - { series: 'up{job="other", instance="b"}', values: 0x16 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m30s
        exp_samples:
          - { labels: '{alertname="MpcalNodeDown", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []

  - name: each problem, until it ends
    interval: 15s
    input_series:
      - { series: 'mpcal_problem{kind="failed-disk", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="hung-fsync", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="lost-quorum", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="unreachable-peer", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="lagging-replica", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="full-outbox", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="expiring-certificate", instance="a"}', values: 1x12 2x11 0x8 }
      - { series: 'mpcal_problem{kind="no-secret", instance="a"}', values: 1x12 2x11 0x8 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 0s
        exp_samples:
          - { labels: '{alertname="MpcalFailedDisk", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30s
        exp_samples:
          - { labels: '{alertname="MpcalFailedDisk", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalHungFsync", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalLostQuorum", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="MpcalFailedDisk", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalHungFsync", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalLostQuorum", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalUnreachablePeer", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalLaggingReplica", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalFullOutbox", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalExpiringCertificate", instance="a"}', value: 1 }
          - { labels: '{alertname="MpcalNoSecret", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: []

  - name: lasting drops, and not a burst or those of a peer that is down
    interval: 15s
    input_series:
      - { series: 'mpcal_dropped_messages_total{cause="full-inbox", instance="a"}', values: 0+1x40 }
      - { series: 'mpcal_dropped_messages_total{cause="full-inbox", instance="b"}', values: 0x16 500x24 }
      - { series: 'mpcal_dropped_messages_total{cause="disconnected", instance="b"}', values: 0+10x40 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="MpcalDroppedMessages", instance="a"}', value: 1 }

  - name: a dropped log line, for ten minutes
    interval: 15s
    input_series:
      - { series: 'mpcal_dropped_log_lines_total{instance="a"}', values: _ _ 3x100 4x60 }
      - { series: 'mpcal_dropped_log_lines_total{instance="b"}', values: 0x162 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="MpcalDroppedLogLines", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 27m
        exp_samples:
          - { labels: '{alertname="MpcalDroppedLogLines", instance="a"}', value: 1 }

  - name: slow flushes, and not rare ones
    interval: 15s
    input_series:
      - { series: 'mpcal_flush_seconds_bucket{le="0.25", instance="a"}', values: 0+900x60 }
      - { series: 'mpcal_flush_seconds_bucket{le="2.5", instance="a"}', values: 0+1000x60 }
      - { series: 'mpcal_flush_seconds_bucket{le="+Inf", instance="a"}', values: 0+1000x60 }
      - { series: 'mpcal_flush_seconds_bucket{le="0.25", instance="b"}', values: 0+999x60 }
      - { series: 'mpcal_flush_seconds_bucket{le="2.5", instance="b"}', values: 0+1000x60 }
      - { series: 'mpcal_flush_seconds_bucket{le="+Inf", instance="b"}', values: 0+1000x60 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="MpcalSlowFlushes", instance="a"}', value: 1 }

  - name: a failed replica
    interval: 15s
    input_series:
      - { series: 'mpcal_problem{kind="failed-replica", instance="a"}', values: 0 2x4 }
      - { series: 'mpcal_problem{kind="failed-replica", instance="b"}', values: 0x5 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15s
        exp_samples:
          - { labels: '{alertname="MpcalFailedReplica", instance="a"}', value: 1 }

  - name: a divergence
    interval: 15s
    input_series:
      - { series: 'mpcal_raft_diverged{instance="a"}', values: 0 1x4 }
      - { series: 'mpcal_raft_diverged{instance="b"}', values: 0x5 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15s
        exp_samples:
          - { labels: '{alertname="MpcalReplicasDiverged", instance="a"}', value: 1 }

  - name: an alert names the node and the subject
    interval: 15s
    input_series:
      - { series: 'mpcal_problem{kind="unreachable-peer", subject="node 2", instance="a"}', values: 1x8 }
    alert_rule_test:
      - alertname: MpcalUnreachablePeer
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, kind: unreachable-peer, subject: node 2, instance: a }
            exp_annotations:
              summary: a cannot reach node 2
              description: The node's log has the error. Check that the peer runs, and its address and credentials.
