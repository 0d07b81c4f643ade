global: {scrape_interval: 15s}
scrape_configs:
  - job_name: node
    scrape_interval: 1m
    static_configs: [{targets: ["[2001:db8::1]:9100", "localhost:9090"], labels: {env: prod}}]
  - job_name: reach
    metrics_path: /probe
    params: {module: [icmp_v6]}
    proxy_url: http://eve:hunter2@proxy.test
    relabel_configs: [{target_label: __address__, replacement: "localhost:9115"}]
    static_configs: [{targets: [router.test]}]
  - job_name: cloud
    ec2_sd_configs: [{secret_key: hunter2}]
