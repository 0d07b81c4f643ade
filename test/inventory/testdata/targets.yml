- targets: [https://store.test/health, "blog.test:8080"]
  labels: {team: retail, __param_module: http_2xx}
- targets: [https://intra.test, switch.test, "db.test:9100"]
