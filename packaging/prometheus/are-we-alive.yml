# Scrape job for agents that run with --web (key "web" in cluster_info.json).
#
# Prometheus 2.43 and newer: copy both files from this directory next to prometheus.yml
#   $ install -m 644 are-we-alive.yml are-we-alive.rules.yml /etc/prometheus/
# and list them in it:
#
#   scrape_config_files: [are-we-alive.yml]
#   rule_files: [are-we-alive.rules.yml]
#
# Then
#   $ promtool check config /etc/prometheus/prometheus.yml
#   $ systemctl reload prometheus
#
# Before 2.43: copy the job into the scrape_configs of prometheus.yml.
#
# Replace web1, web2 and db1 with the names of three of your agents.
# If you rename one later, the alert AwaAgentNotScraped reminds you to change it here.
# Change port 25484 if --web uses another one. All three need the same port.
scrape_configs:
  - job_name: are-we-alive
    http_sd_configs:
      # List two agents, so that one can be down when Prometheus starts. After
      # that, Prometheus keeps its targets if an agent doesn't answer.
      - url: http://web1:25484/sd
        refresh_interval: 30s
      - url: http://web2:25484/sd
        refresh_interval: 30s
    relabel_configs:
      # Each agent reports all nodes, so three are enough for a cluster of any size.
      - source_labels: [__meta_awa_node]
        regex: 'web1|web2|db1'
        action: keep
      - source_labels: [__meta_awa_host]
        target_label: __address__
        replacement: '$1:25484'
      # An IPv6 address.
      - source_labels: [__meta_awa_host]
        regex: '(.*:.*)'
        target_label: __address__
        replacement: '[$1]:25484'
      - source_labels: [__meta_awa_node]
        target_label: instance
      # The rules need this label to separate clusters.
      - source_labels: [__meta_awa_cluster]
        target_label: awa_cluster
      # Don't copy __meta_awa_label_* here: an agent reports on all nodes, and gives
      # each series the labels of its own node. The label role becomes label_role.
