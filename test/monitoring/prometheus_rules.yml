# Unit tests for the shipped alerts. Run them with promtool test rules.
#
# Each test queries all firing alerts, to catch unexpected ones. It defines only
# the relevant series, and up.
rule_files: [../../packaging/prometheus/are-we-alive.rules.yml]
evaluation_interval: 5s
tests:
  - name: all well
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x200'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '1x200'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '0x200'}
      - {series: 'awa_isolated{instance="db1", awa_cluster="c"}', values: '0x200'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="online"}', values: '1x200'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '0x200'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="mismatch"}', values: '0x200'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="unreachable"}', values: '0x200'}
      - {series: 'awa_node_behind_changes{instance="web1", awa_cluster="c", node="db1"}', values: '0x200'}
      - {series: 'awa_node_clock_skew_seconds{instance="web1", awa_cluster="c", node="db1"}', values: '0.01x200'}
      - {series: 'awa_majority{instance="web1", awa_cluster="c"}', values: '1x200'}
      - {series: 'awa_has_leader{instance="web1", awa_cluster="c"}', values: '1x200'}
      - {series: 'awa_last_sweep_timestamp_seconds{instance="web1", awa_cluster="c"}', values: '1795456797+5x200'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 15m, exp_samples: []}

  - name: a node is offline to two agents, and one has not noticed
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_isolated{instance="web2", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_isolated{instance="web3", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '0 1x60'}
      - {series: 'awa_node_verdict{instance="web2", awa_cluster="c", node="db1", verdict="offline"}', values: '0 1x60'}
      - {series: 'awa_node_verdict{instance="web3", awa_cluster="c", node="db1", verdict="offline"}', values: '0x60'}
      - {series: 'awa_node_verdict{instance="web3", awa_cluster="c", node="db1", verdict="online"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15s, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNodeOffline", alertstate="firing", severity="critical", awa_cluster="c", node="db1", verdict="offline"}', value: 1}
    alert_rule_test:
      - alertname: AwaNodeOffline
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, awa_cluster: c, node: db1, verdict: offline}
            exp_annotations:
              summary: Node db1 is offline.
              description: No agent reaches it, confirmed by 2 of them. check_awa -v shows why.

  - name: a restart in ten seconds is not an alert
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x20'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '1 1 0 0 1x20'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '0x20'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '0 0 1 1 0x20'}
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{alertstate="firing"}[1m])', eval_time: 1m, exp_samples: []}

  - name: maintenance
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x200'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '0x200'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '0x200'}
      - {series: 'awa_node_maintenance{instance="web1", awa_cluster="c", node="db1"}', values: '1x200'}
      - {series: 'awa_node_maintenance{instance="web1", awa_cluster="c", node="db2"}', values: '1x200'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '1x200'}
      - {series: 'awa_node_behind_changes{instance="web1", awa_cluster="c", node="db2"}', values: '7x200'}
      - {series: 'awa_node_clock_skew_seconds{instance="web1", awa_cluster="c", node="db2"}', values: '70x200'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 15m, exp_samples: []}

  - name: a planned stop raises no alert until it is overdue
    interval: 15s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x80'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '0x80'}
      - {series: 'awa_majority{instance="web1", awa_cluster="c"}', values: '0x60 stale'}
      - {series: 'awa_has_leader{instance="web1", awa_cluster="c"}', values: '0x60 stale'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '1x60 stale'}
      - {series: 'awa_finding{instance="web1", awa_cluster="c", node="db1", cause="rebooting"}', values: '1x60 stale'}
      - {series: 'awa_node_planned_stop{instance="web1", awa_cluster="c", node="db1"}', values: '1x60 stale'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '1x80'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 14m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNodeOffline", alertstate="firing", severity="critical", awa_cluster="c", node="db1", verdict="offline"}', value: 1}

  - name: an isolated agent sees the others offline, which they are not; in another cluster all are isolated
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_isolated{instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_isolated{instance="web2", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="web2", verdict="offline"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web2", awa_cluster="c", node="web2", verdict="offline"}', values: '0x60'}
      - {series: 'awa_isolated{instance="a", awa_cluster="two"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="a", awa_cluster="two", node="b", verdict="offline"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaAgentIsolated", alertstate="firing", severity="info", code="ISOLATED", awa_cluster="c", instance="web1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaAgentIsolated", alertstate="firing", severity="info", code="ISOLATED", awa_cluster="two", instance="a"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNodeOffline", alertstate="firing", severity="critical", awa_cluster="two", node="b", verdict="offline"}', value: 1}

  - name: mismatch, not checked, unreachable, and unreachable to one while offline to another
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="m", verdict="mismatch"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="n", verdict="unjudged"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="u", verdict="unreachable"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="uo", verdict="unreachable"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web2", awa_cluster="c", node="uo", verdict="offline"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNodeMismatch", alertstate="firing", severity="critical", awa_cluster="c", node="m", verdict="mismatch"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNodeUnreachable", alertstate="firing", severity="warning", awa_cluster="c", node="u", verdict="unreachable"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNodeNotChecked", alertstate="firing", severity="warning", awa_cluster="c", node="n", verdict="unjudged"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNodeOffline", alertstate="firing", severity="critical", awa_cluster="c", node="uo", verdict="offline"}', value: 1}

  - name: one node is behind, and the clock of another is wrong, so that it sees all others wrong
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x120'}
      - {series: 'awa_node_behind_changes{instance="web1", awa_cluster="c", node="db1"}', values: '3x120'}
      - {series: 'awa_node_behind_changes{instance="web2", awa_cluster="c", node="db1"}', values: '2x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web1", awa_cluster="c", node="web1"}', values: '0x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web1", awa_cluster="c", node="web2"}', values: '0.01x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web1", awa_cluster="c", node="db1"}', values: '-90x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web2", awa_cluster="c", node="web1"}', values: '-0.01x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web2", awa_cluster="c", node="web2"}', values: '0x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="web2", awa_cluster="c", node="db1"}', values: '-90x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="db1", awa_cluster="c", node="web1"}', values: '90x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="db1", awa_cluster="c", node="web2"}', values: '90x120'}
      - {series: 'awa_node_clock_skew_seconds{instance="db1", awa_cluster="c", node="db1"}', values: '0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNodeBehind", alertstate="firing", severity="info", code="BEHIND", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNodeClockSkew", alertstate="firing", severity="warning", code="CLOCK_SKEW", awa_cluster="c", node="db1"}', value: 1}
    alert_rule_test:
      - alertname: AwaNodeClockSkew
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, code: CLOCK_SKEW, awa_cluster: c, node: db1}
            exp_annotations:
              summary: The clock of db1 is 1m 30s off.
              description: 'Half of the agents measure this against their own clocks: check its NTP service.'
      - alertname: AwaNodeBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: info, code: BEHIND, awa_cluster: c, node: db1}
            exp_annotations:
              summary: The node list of db1 lacks 3 changes.
              description: 'Its agent has not caught up for 5 minutes: check its log.'

  - name: no agent sees a majority, or knows of a leader; in another cluster one does
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_majority{instance="web1", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_majority{instance="web2", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_has_leader{instance="web1", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_has_leader{instance="web2", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_majority{instance="a", awa_cluster="split"}', values: '0x60'}
      - {series: 'awa_majority{instance="b", awa_cluster="split"}', values: '1x60'}
      - {series: 'awa_has_leader{instance="a", awa_cluster="split"}', values: '0x60'}
      - {series: 'awa_has_leader{instance="b", awa_cluster="split"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNoMajority", alertstate="firing", severity="warning", code="NO_MAJORITY", awa_cluster="c"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNoLeader", alertstate="firing", severity="warning", code="NO_LEADER", awa_cluster="c"}', value: 1}

  - name: each health code, as two agents tell it
    interval: 1m
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="DUPLICATE"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="DUPLICATE"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="OTHER_CLUSTER"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="OTHER_CLUSTER"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="OTHER_HISTORY"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="OTHER_HISTORY"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="DIVERGED"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="DIVERGED"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="DATA_DAMAGED"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="DATA_DAMAGED"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="DISK_FULL"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="DISK_FULL"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="DISK_READONLY"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="DISK_READONLY"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="FILESYSTEM_FAILED"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="FILESYSTEM_FAILED"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="FILESYSTEM_ERROR"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="FILESYSTEM_ERROR"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="FILESYSTEM_FULL"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="FILESYSTEM_FULL"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="NOT_REACHED"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="NOT_REACHED"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="UNLISTED"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="UNLISTED"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="LAST_MAJORITY"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="LAST_MAJORITY"}', values: '1x120'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="NO_KEY"}', values: '1x120'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="db1", code="NO_KEY"}', values: '1x120'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 90m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaDuplicate", alertstate="firing", severity="critical", code="DUPLICATE", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaOtherCluster", alertstate="firing", severity="critical", code="OTHER_CLUSTER", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaOtherHistory", alertstate="firing", severity="critical", code="OTHER_HISTORY", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaDiverged", alertstate="firing", severity="critical", code="DIVERGED", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaDataDamaged", alertstate="firing", severity="critical", code="DATA_DAMAGED", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaDiskFull", alertstate="firing", severity="critical", code="DISK_FULL", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaDiskReadonly", alertstate="firing", severity="critical", code="DISK_READONLY", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaFilesystemFailed", alertstate="firing", severity="critical", code="FILESYSTEM_FAILED", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaFilesystemError", alertstate="firing", severity="warning", code="FILESYSTEM_ERROR", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaFilesystemFull", alertstate="firing", severity="warning", code="FILESYSTEM_FULL", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNotReached", alertstate="firing", severity="warning", code="NOT_REACHED", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaUnlisted", alertstate="firing", severity="warning", code="UNLISTED", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaLastMajority", alertstate="firing", severity="info", code="LAST_MAJORITY", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaNoKey", alertstate="firing", severity="info", code="NO_KEY", awa_cluster="c", node="db1"}', value: 1}

  - name: a certificate is one alert for its website, and failing lookups are one for all
    interval: 1m
    input_series:
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="shop", code="CERTIFICATE_EXPIRES"}', values: '1x10'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="shop", code="CERTIFICATE_EXPIRES"}', values: '1x10'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="blog", code="CERTIFICATE_EXPIRES"}', values: '1x10'}
      - {series: 'awa_silenced{instance="web1", awa_cluster="c", node="blog", code="CERTIFICATE_EXPIRES"}', values: '1x10'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="shop", code="LOOKUP_FAILS"}', values: '1x10'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="shop", code="LOOKUP_FAILS"}', values: '1x10'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="blog", code="LOOKUP_FAILS"}', values: '1x10'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", awa_cluster="c"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaCertificateExpires", alertstate="firing", severity="warning", code="CERTIFICATE_EXPIRES", awa_cluster="c", node="shop"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaLookupFails", alertstate="firing", severity="warning", code="LOOKUP_FAILS", awa_cluster="c"}', value: 1}

  - name: failing requests are one alert for each website, with the share, the address and the error
    interval: 1m
    input_series:
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="shop", code="REQUESTS_FAIL"}', values: '1x10'}
      - {series: 'awa_health{instance="web2", awa_cluster="c", node="shop", code="REQUESTS_FAIL"}', values: '1x10'}
      - {series: 'awa_node_http_failing_ratio{instance="web1", awa_cluster="c", node="shop", error="answers 502", address="192.0.2.1"}', values: '0.5x10'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="blog", code="REQUESTS_FAIL"}', values: '1x10'}
      - {series: 'awa_silenced{instance="web1", awa_cluster="c", node="blog", code="REQUESTS_FAIL"}', values: '1x10'}
    alert_rule_test:
      - alertname: AwaRequestsFail
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, code: REQUESTS_FAIL, awa_cluster: c, node: shop}
            exp_annotations:
              summary: Some requests to shop fail.
              description: 'About 50% fail at 192.0.2.1: answers 502. Check each backend and address.'

  - name: an offline website has the doubt about the agents' line
    interval: 1m
    input_series:
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="shop", verdict="offline"}', values: '1x10'}
      - {series: 'awa_node_maybe_own_line{instance="web1", awa_cluster="c", node="shop"}', values: '1x10'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '1x10'}
    alert_rule_test:
      - alertname: AwaNodeOffline
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, verdict: offline, awa_cluster: c, node: shop}
            exp_annotations:
              summary: Node shop is offline, or our own line is down.
              description: No agent reaches it, confirmed by 1 of them. check_awa -v shows why.
          - exp_labels: {severity: critical, verdict: offline, awa_cluster: c, node: db1}
            exp_annotations:
              summary: Node db1 is offline.
              description: No agent reaches it, confirmed by 1 of them. check_awa -v shows why.

  - name: saved changes are a warning only while they are recent
    interval: 1m
    input_series:
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="SET_ASIDE"}', values: '1x20'}
      - {series: 'awa_health_state{instance="web1", awa_cluster="c", node="db1", code="SET_ASIDE"}', values: '1x9 0x10'}
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertstate="firing", code="SET_ASIDE"})
        eval_time: 5m
        exp_samples:
          - {labels: '{severity="warning"}', value: 1}
          - {labels: '{severity="info"}', value: 1}
      - expr: count by (severity) (ALERTS{alertstate="firing", code="SET_ASIDE"})
        eval_time: 15m
        exp_samples:
          - {labels: '{severity="info"}', value: 1}

  - name: an agent that has stopped its sweeps
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x200'}
      - {series: 'awa_last_sweep_timestamp_seconds{instance="web1", awa_cluster="c"}', values: '1795456797x200'}
      - {series: 'awa_last_sweep_timestamp_seconds{instance="web2", awa_cluster="c"}', values: '1795456797 1795456797 1795456797+5x200'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaSweepStale", alertstate="firing", severity="warning", awa_cluster="c", instance="web1"}', value: 1}

  - name: an agent is alive to others, and Prometheus does not reach it
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '0x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="online"}', values: '1x60'}
      - {series: 'awa_node_verdict{instance="web1", awa_cluster="c", node="db1", verdict="offline"}', values: '0x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaAgentDown", alertstate="firing", severity="warning", job="are-we-alive", awa_cluster="c", instance="db1", node="db1"}', value: 1}

  - name: all agents of a cluster are down
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '0x60'}
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '0x60'}
      - {series: 'up{job="are-we-alive", instance="a", awa_cluster="other"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", severity="critical"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNoAgent", alertstate="firing", severity="critical", awa_cluster="c"}', value: 1}

  - name: Prometheus was started without an agent to tell it of the others
    interval: 5s
    input_series:
      - {series: 'up{job="prometheus", instance="localhost:9090"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNoAgent", alertstate="firing", severity="critical", job="are-we-alive"}', value: 1}

  - name: local checks fail, one of them under maintenance
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_check_state{instance="web1", awa_cluster="c", node="web1", check="disk"}', values: '2x60'}
      - {series: 'awa_check_state{instance="web1", awa_cluster="c", node="web1", check="load"}', values: '3x60'}
      - {series: 'awa_check_state{instance="web1", awa_cluster="c", node="web1", check="sshd"}', values: '0x60'}
      - {series: 'awa_check_state{instance="web1", awa_cluster="c", node="db1", check="disk"}', values: '2x60'}
      - {series: 'awa_node_maintenance{instance="web1", awa_cluster="c", node="db1"}', values: '1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaCheckCritical", alertstate="firing", severity="critical", awa_cluster="c", node="web1", check="disk"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaCheckWarning", alertstate="firing", severity="warning", awa_cluster="c", node="web1", check="load"}', value: 1}

  - name: a crash, a lossy link and a lossy path are one alert each, however many agents see them
    interval: 5s
    input_series:
      - {series: 'up{job="are-we-alive", instance="web1", awa_cluster="c"}', values: '1x60'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db1", code="UNEXPECTED_REBOOT"}', values: '1x24 stale'}
      - {series: 'awa_node_unexpected_reboot_timestamp_seconds{instance="web1", awa_cluster="c", node="db1"}', values: '1795456797x60'}
      - {series: 'awa_health{instance="web1", awa_cluster="c", node="db2", code="PACKET_LOSS"}', values: '1x24 stale'}
      - {series: 'awa_lossy_link_ratio{instance="web1", awa_cluster="c", node="db2"}', values: '0.16x24 stale'}
      - {series: 'awa_lossy_link_ratio{instance="web2", awa_cluster="c", node="db2"}', values: '0.15x24 stale'}
      - {series: 'awa_lossy_path_ratio{instance="web1", awa_cluster="c", node="db3", peer="web1"}', values: '0.2x24 stale'}
      - {series: 'awa_lossy_path_ratio{instance="web2", awa_cluster="c", node="db3", peer="web1"}', values: '0.2x24 stale'}
      - {series: 'awa_node_packet_loss_ratio{instance="web1", awa_cluster="c", node="db3"}', values: '0.05x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 90s
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaUnexpectedReboot", alertstate="firing", severity="warning", code="UNEXPECTED_REBOOT", awa_cluster="c", node="db1"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaPacketLoss", alertstate="firing", severity="warning", code="PACKET_LOSS", awa_cluster="c", node="db2"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaLossyPath", alertstate="firing", severity="warning", code="PACKET_LOSS", awa_cluster="c", node="db3", peer="web1"}', value: 1}
      - {expr: 'ALERTS', eval_time: 4m, exp_samples: []}
    alert_rule_test:
      - alertname: AwaPacketLoss
        eval_time: 90s
        exp_alerts:
          - exp_labels: {severity: warning, code: PACKET_LOSS, awa_cluster: c, node: db2}
            exp_annotations:
              summary: 'db2 is losing packets: about 16%.'
              description: 'Check the cable and switch port of db2.'

  - name: maintenance silences health codes
    interval: 15s
    input_series:
      - {series: 'up{job="are-we-alive", instance="db1", awa_cluster="c"}', values: '1x20'}
      - {series: 'awa_isolated{instance="db1", awa_cluster="c"}', values: '1x20'}
      - {series: 'awa_node_maintenance{node="db1", instance="db1", awa_cluster="c"}', values: '1x20'}
      - {series: 'awa_node_maintenance{node="db1", instance="web1", awa_cluster="c"}', values: '1x20'}
      - {series: 'awa_health{node="db1", code="DISK_FULL", instance="db1", awa_cluster="c"}', values: '1x20'}
      - {series: 'awa_health{node="db1", code="NOT_REACHED", instance="db1", awa_cluster="c"}', values: '1x20'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 3m, exp_samples: []}

  - name: an alert has the labels of its node, however many agents see it
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web2"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="db3"}', values: '0x60'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="web1", node="db1", label_team="data", verdict="offline"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db2", label_team="data", code="DISK_FULL"}', values: '1x60'}
      - {series: 'awa_node_maintenance{awa_cluster="c", instance="web1", node="db3", label_team="data"}', values: '0x60'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="web2", node="db1", label_team="data", verdict="offline"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web2", node="db2", label_team="data", code="DISK_FULL"}', values: '1x60'}
      - {series: 'awa_node_maintenance{awa_cluster="c", instance="web2", node="db3", label_team="data"}', values: '0x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaNodeOffline", alertstate="firing", awa_cluster="c", severity="critical", node="db1", label_team="data", verdict="offline"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaDiskFull", alertstate="firing", awa_cluster="c", severity="critical", node="db2", label_team="data", code="DISK_FULL"}', value: 1}
          - {labels: 'ALERTS{alertname="AwaAgentDown", alertstate="firing", awa_cluster="c", severity="warning", node="db3", label_team="data", job="are-we-alive", instance="db3"}', value: 1}

  - name: a broken path is one alert, and a path that never worked keeps its own
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="app1"}', values: '1x60'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="app1", node="db1", verdict="unreachable"}', values: '1x40 0x20'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="db1", node="app1", verdict="unreachable"}', values: '1x41 0x19'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="db1", node="dmz1", verdict="unreachable"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="db1", node="db1", code="NOT_REACHED"}', values: '_x3 1x36 stale'}
      - {series: 'awa_health{awa_cluster="c", instance="app1", node="app1", code="PATH_BROKEN"}', values: '_x3 1x36 stale'}
      - {series: 'awa_health{awa_cluster="c", instance="app1", node="db1", code="PATH_BROKEN"}', values: '_x3 1x36 stale'}
      - {series: 'awa_broken_paths{awa_cluster="c", instance="app1", node="db1", peer="app1"}', values: '_x3 1x36 stale'}
      - {series: 'awa_broken_paths{awa_cluster="c", instance="db1", node="db1", peer="app1"}', values: '_x3 1x36 stale'}
    promql_expr_test:
      - expr: count by (alertname, node) (max_over_time(ALERTS{alertstate="firing"}[5m]))
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="AwaPathBroken", node="db1"}', value: 1}
          - {labels: '{alertname="AwaNodeUnreachable", node="dmz1"}', value: 1}
    alert_rule_test:
      - alertname: AwaPathBroken
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, code: PATH_BROKEN, awa_cluster: c, node: db1, peer: app1}
            exp_annotations:
              summary: The path between app1 and db1 is broken.
              description: 'Check routes and firewalls between them. If it was closed on purpose, run awa-agent path accept db1 app1'

  - name: broken paths with a common end are one alert
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_broken_paths{awa_cluster="c", instance="web1", node="db1"}', values: '3x60'}
    alert_rule_test:
      - alertname: AwaPathBroken
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, code: PATH_BROKEN, awa_cluster: c, node: db1}
            exp_annotations:
              summary: 3 paths of db1 are broken.
              description: 'Check the routes and firewalls that they share: check_awa names the paths. If they were closed on purpose, run awa-agent path accept --all'

  - name: many broken paths are one alert, although one agent knows only its own
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_broken_paths{awa_cluster="c", instance="web1"}', values: '6x60'}
      - {series: 'awa_broken_paths{awa_cluster="c", instance="db1", node="db1"}', values: '2x60'}
    alert_rule_test:
      - alertname: AwaPathBroken
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, code: PATH_BROKEN, awa_cluster: c}
            exp_annotations:
              summary: 6 paths are broken.
              description: 'Check the routes and firewalls that they share: check_awa names the paths. If they were closed on purpose, run awa-agent path accept --all'

  - name: a renamed agent is no longer scraped, until the job has its new name
    interval: 1m
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web2"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="db1"}', values: '1x9 stale'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="db9"}', values: '_x30 1x30'}
      - {series: 'awa_nodes{awa_cluster="c", instance="web1", verdict="online"}', values: '5x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 13m
        exp_samples:
          - {labels: 'ALERTS{alertname="AwaAgentNotScraped", alertstate="firing", awa_cluster="c", severity="warning", job="are-we-alive", instance="db1"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 31m, exp_samples: []}

  - name: three agents are still scraped after a fourth has left
    interval: 1m
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web2"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web3"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="db1"}', values: '1x9 stale'}
      - {series: 'awa_nodes{awa_cluster="c", instance="web1", verdict="online"}', values: '5x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m, exp_samples: []}

  - name: all agents are still scraped after one has left
    interval: 1m
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web2"}', values: '1x60'}
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="db1"}', values: '1x9 stale'}
      - {series: 'awa_nodes{awa_cluster="c", instance="web1", verdict="online"}', values: '3x9 2x50'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m, exp_samples: []}

  - name: silenced problems raise no alert, and all others do
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="raid"}', values: '2x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", check="raid", code="CHECK:raid"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="apt"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", check="apt", code="CHECK:apt"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="DISK_FULL"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="DISK_FULL"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="DISK_READONLY"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="DISK_READONLY"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FAILED"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FAILED"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FULL"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FULL"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="NOT_NOTIFIED"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="NOT_NOTIFIED"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="NOT_RELOADED"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="NOT_RELOADED"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="load"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db2", check="raid"}', values: '2x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db2", code="DISK_FULL"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db2", code="NOT_NOTIFIED"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, node, check) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="AwaCheckWarning", node="db1", check="load"}', value: 1}
          - {labels: '{alertname="AwaCheckCritical", node="db2", check="raid"}', value: 1}
          - {labels: '{alertname="AwaDiskFull", node="db2"}', value: 1}

  - name: an agent that learns of a silence late raises no alert, and a death does
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="raid"}', values: '2x23 stale'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", check="raid", code="CHECK:raid"}', values: '1x23 stale'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web2", node="db1", check="raid"}', values: '2x23 stale'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web2", node="db1", check="raid", code="CHECK:raid"}', values: '_ _ 1x58'}
      - {series: 'awa_node_verdict{awa_cluster="c", instance="web1", node="db1", verdict="offline"}', values: '0x23 1x36'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15s, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname, node, check) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="AwaNodeOffline", node="db1"}', value: 1}

  - name: an agent with a stale view doesn't hide that a silenced problem is worse
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="raid"}', values: '1x23 2x36'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", check="raid", code="CHECK:raid"}', values: '1x23 stale'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web2", node="db1", check="raid"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web2", node="db1", check="raid", code="CHECK:raid"}', values: '1x60'}
      - {series: 'awa_health{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FAILED"}', values: '1x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", code="FILESYSTEM_FAILED"}', values: '1x23 stale'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web2", node="db1", code="FILESYSTEM_FAILED"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname, node, check) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="AwaCheckCritical", node="db1", check="raid"}', value: 1}
          - {labels: '{alertname="AwaFilesystemFailed", node="db1"}', value: 1}

  - name: an agent that is too old for silences still raises the alert
    interval: 5s
    input_series:
      - {series: 'up{awa_cluster="c", job="are-we-alive", instance="web1"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web1", node="db1", check="raid"}', values: '2x60'}
      - {series: 'awa_silenced{awa_cluster="c", instance="web1", node="db1", check="raid", code="CHECK:raid"}', values: '1x60'}
      - {series: 'awa_check_state{awa_cluster="c", instance="web2", node="db1", check="raid"}', values: '2x60'}
    promql_expr_test:
      - expr: count by (alertname, node, check) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="AwaCheckCritical", node="db1", check="raid"}', value: 1}
