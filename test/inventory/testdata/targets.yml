- targets: [https://store.test/health, "db.test:9100"]
  labels: {team: retail, __param_module: http_2xx}
- targets: [https://intra.test, switch.test]
