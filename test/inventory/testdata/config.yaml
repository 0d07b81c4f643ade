endpoints:
  - name: Web store
    group: retail
    url: https://store.test/
    conditions: ["[STATUS] < 400", "[BODY] == pat(*Sale*)", "[BODY] == pat(*Tea*)", "[RESPONSE_TIME] < 300"]
  - name: Intranet
    url: https://intra.test/
    client:
      insecure: true
    conditions: ["[STATUS] == any(200, 403)", "[CONNECTED] == true", "[BODY].key == hunter2"]
  - {name: disabled, enabled: false, url: "https://x.test/"}
  - {name: variable, url: "https://${DOMAIN}/"}
  - {name: database, url: "tcp://db.test:5432"}
