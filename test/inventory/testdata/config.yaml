defaults: &defaults
  interval: 5m
  client: {timeout: 10s}
endpoints:
  - <<: *defaults
    name: Web store
    group: retail
    url: https://store.test/
    extra-labels: {customer: acme, stage: "${STAGE}"}
    conditions: ["[STATUS] < 400", "[BODY] == pat(*Sale*)", "[BODY] == pat(*Tea*)", "[RESPONSE_TIME] < 300"]
  - name: Intranet
    url: https://intra.test/
    client:
      insecure: true
      proxy-url: http://eve:hunter2@proxy.test
    conditions: ["[STATUS] == any(200, 302, 403)", "[CONNECTED] == true", "hunter2 == [BODY].key"]
  - {name: any, url: "https://any.test/", conditions: ["[CONNECTED] == true"]}
  - {name: json, url: "https://json.test/", conditions: ["[BODY].status == UP"]}
  - {name: release, url: "https://release.test/", conditions: ["[BODY] == pat(*${RELEASE}*)"]}
  - {name: login, url: "https://login.test/", client: {ignore-redirect: true}, conditions: ["[STATUS] < 400"]}
  - {name: disabled, enabled: no, url: "https://x.test/"}
  - {name: variable, url: "https://${DOMAIN}/"}
  - {name: database, url: "tcp://db.test:5432", conditions: ["[CONNECTED] == true", "[BODY] == pat(*ready*)"]}
  - {name: switch, url: "icmp://switch.test"}
  - {name: closed, url: "tcp://db.test:23", conditions: ["[CONNECTED] == false"]}
suites: [{name: checkout}]
