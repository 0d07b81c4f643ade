package server

import (
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

const (
	deleteN2 = `{"action":"DELETE","data":{"id":2}}`
	pushNext = `{"id":3,"action":"DELETE","data":"{\"id\":2}"}`
	upgrade  = "Connection: Upgrade\r\nUpgrade: awa-raft/1"
	anyAgent = "Awa-Uid: u\r\nAwa-State: 0"
	ourAgent = anyAgent + "\r\nAwa-Cluster: " + testCluster + "\r\nAwa-History: " + testHistory
)

// badRequests returns requests that the fake agent refuses. Their answers are in testdata/refusals.golden.
func badRequests() []string {
	return slices.Concat(badTargets(), badBodies(), badEdits(), badNodes(), badPushes(), badCallers())
}

// expand returns one copy of text for each value, with the value in place of @.
func expand(text string, values ...string) (all []string) {
	for _, v := range values {
		all = append(all, strings.ReplaceAll(text, "@", v))
	}
	return all
}

// posts returns a request for each body.
func posts(target string, bodies []string, headers ...string) (all []string) {
	for _, body := range bodies {
		all = append(all, post(target, body, headers...))
	}
	return all
}

func badTargets() []string {
	states := []string{"abc", "99999999999999999999", "9223372036854775808", "-2", "1.5", "1e3", "", "0x10", "1_000",
		"%2B1", "1%20", "%00", "%ff", "NaN", strings.Repeat("9", 500), strings.Repeat("9", 79) + "%C3%A4"}
	limits := []string{"0", "-1", "abc", "", "99999999999", "1.5"}
	return slices.Concat(
		expand(get("/@"), "", "v1/node", "v2/status", "ping/", "PING", strings.Repeat("x", 2000), "../../etc/passwd",
			"%ff%fe", "ping%00", "sync", "sync?State=1", "v1/events?after=x"),
		[]string{post("/v1/node", "{}"), rawRequest("FOO", "/bar", "")},
		expand(get("/v1/status?cached=@"), "maybe", "2", "true"),
		expand(get("/v1/status?node=@"), "", "n1&node=a+b"),
		expand(get("/v1/status?within_ms=@"), "0", "-5", "9999999999"),
		expand(get("/sync?state=@"), states...),
		expand(get("/v1/changes?since=@"), states...),
		expand(get("/v1/events?since=@"), "yesterday", "-24h", "24", "2026-11-23", "2026-11-23%2018:00:00Z"),
		expand(get("/sync?state=0&limit=@"), limits...),
		expand(get("/v1/changes?limit=@"), limits...),
		expand(get("/v1/outages?@"), "limit=1", "node=n1&node=n2", "node=%20", "node=n1&limit=0"),
		expand(get("/v1/events?limit=@"), limits...))
}

// badBodies are too large, not JSON, or not of the expected shape.
func badBodies() (all []string) {
	// Deeply nested JSON must not overflow the stack, which would crash the process.
	largest := func(begin, more string) string { return begin + strings.Repeat(more, (maxBody-len(begin))/len(more)) }
	nested := func(open, end string) string { return strings.Repeat(open, 20_000) + "1" + strings.Repeat(end, 20_000) }
	blank := largest("", " ")
	bodies := slices.Concat(
		[]string{"", blank, blank + " ", `[]`, `"x"`, `7`, `{"action":"CREATE"`, `{"action":"\u00`, "action=DELETE&id=2",
			`<change action="DELETE"/>`, "\x00", "\ufeff" + deleteN2, "{\x00\"\x00}\x00",
			`{'action':'DELETE','data':{'id':2}}`, `{"action":"DELETE",/* */"data":{"id":2}}`},
		expand(deleteN2+"@", " x", deleteN2, "\x00"),
		expand(`{"action":"DELETE","data":@}`, `{"id":2},`, `{"id":02}`, `{"id":NaN}`, nested("[", "]"), nested(`{"a":`, "}")),
		expand(`{"action":"DEL@ETE","data":{"id":2}}`, "\x01", "\n", `\x`),
		[]string{largest("", "["), largest("", `{"a":`), largest(`{"nodes":`, "["), largest(`{"data":`, "["),
			largest(`{"data":`, `{"a":`), largest(`{"action":`, "["), largest(`{"nodes":[0`, ",{}"),
			largest(`{"id":1`, `,"id":1`), largest(`{"id":`, "9")})
	for _, target := range []string{"/v1/changes", "/push", "/v1/probe", "/v1/goodbye", "/v1/notify"} {
		var headers []string
		if target == "/v1/goodbye" || target == "/v1/notify" {
			headers = []string{ourAgent}
		}
		all = append(all, posts(target, bodies, headers...)...)
		all = append(all, chunked("POST", target, blank, " "),
			"POST "+target+" HTTP/1.1\r\nHost: n1\r\nContent-Length: 99999999999\r\n\r\n{")
	}
	return slices.Concat(all,
		posts("/v1/probe", []string{`{}`, `{"Node":[3]}`}),
		posts("/v1/probe", expand(`{"nodes":@}`, `[]`, `null`, `["n1"]`, `[-1]`, `3`, `[1.5]`,
			"["+strings.Repeat("1,", maxProbe)+"1]")),
		posts("/v1/probe", expand(`{"nodes":[2],"within_ms":@}`, `-1`, `22001`, `"x"`)),
		posts("/v1/goodbye", []string{`{"reason":"\u001b[31m"}`, `{}`}, anyAgent),
		posts("/v1/notify", []string{`{"to":"a/b","title":"b"}`, `{"to":"a"}`,
			`{"to":"a","title":"b","body":"` + strings.Repeat("x", awa.MaxNotice) + `"}`}, anyAgent))
}

// badEdits have the right JSON shape, but can't be applied.
func badEdits() []string {
	const node = `"name":"x","host":"h","port":1`
	incomplete := []string{`"host":"h","port":1`, `"name":"x","port":1`, `"name":"x","host":"h"`}
	return posts("/v1/changes", slices.Concat(
		[]string{`{}`, `null`, `{"action":"DELETE"}`},
		expand(`{"action":"DELETE","data":@}`, `null`, `[]`, `"{\"id\":2}"`, `2`, `true`, `[{"id":2}]`, `{"name":"n2"}`),
		expand(`{"action":"DELETE","data":{"id":@}}`, `99`, `0`, `-1`, `1.5`, `"2"`, `null`, `99999999999999999999`),
		expand(`{"action":"DELETE","data":{"id":2},"if_changed":@}`, `1`, `"2"`, `-1`),
		expand(`{"action":@,"data":{"id":2}}`, `3`, `{}`, `"DELETE","action":"DROP"`),
		expand(`{"action":"@","data":{"id":2,`+node+`}}`, "", "delete", "DROP", "DELETE ", `CREATE\u0000`, "CREATE",
			strings.Repeat("D", 200)),
		expand(`{"action":"CREATE","data":{@}}`, incomplete...),
		expand(`{"action":"UPDATE","data":{"id":2,@}}`, incomplete...),
		expand(`{"action":"UPDATE","data":{@,"host":"h","port":1}}`, `"name":"n2"`, `"id":99,"name":"x"`, `"id":2,"name":"n1"`),
		// The second is too large only after the author and time are added.
		expand(`{"action":"CREATE","data":{`+node+`,"x":"@"}}`, strings.Repeat("x", awa.MaxData),
			strings.Repeat("x", awa.MaxData-60), "\xff\xfe")))
}

// badNodes are edits with an invalid node.
func badNodes() []string {
	long := func(letter string, n int) string { return `"` + strings.Repeat(letter, n) + `"` }
	var labels []string
	for i := range 65 {
		labels = append(labels, fmt.Sprintf(`"l%d":""`, i))
	}
	const node = `"name":"x","host":"h","port":1,`
	return posts("/v1/changes", expand(`{"action":"CREATE","data":{@}}`, slices.Concat(
		expand(`"host":"h","port":1,"name":@`, `"N2"`, `""`, `" "`, `"-a"`, `"a b"`, `"a/b"`, `"ä"`, `"a\u0000"`, `"a\n"`,
			`"<b>"`, long("n", 64), long("n", 2000), `7`, `["x"]`, `null`),
		expand(`"name":"x","port":1,"host":@`, `""`, `"a b"`, `"a..b"`, `"http://h"`, `"h:80"`, `"[::1]"`, `"::1%"`, `":::"`,
			`"-a"`, `"h\u0000"`, long("h", 64), long("h", 254), `127`),
		expand(`"name":"x","host":"h","port":@`, `0`, `-1`, `65536`, `1.5`, `1e3`, `99999999999999999999`, `""`, `"http"`,
			`"0"`, `" 80"`, `"+80"`, `"0x50"`, `true`, `null`, `[80]`, `{}`),
		expand(node+`"uid":@`, `"x"`, long("G", 32), long("a", 33), `7`),
		expand(node+`"labels":@`, `"role=db"`, `["a"]`, `{"":"x"}`, `{"a b":"x"}`, "{"+strings.Join(labels, ",")+"}"),
		expand(node+`"labels":{"a":@}`, `1`, `{}`, `"x\u0007"`, `"x\ud800"`, long("x", 256)),
		expand(node+`"maintenance":@`, `"tomorrow"`, `"2026-13-01T00:00:00Z"`, `7200`),
		expand(node+`"by":@`, `7`, `"a\nb"`, long("x", 256)),
		expand(node+`"at":@`, `[]`))...))
}

// badPushes are invalid pushes, both from an agent of the cluster and from other clients (see handler.claim).
func badPushes() []string {
	create := func(fields string) string {
		return `"action":"CREATE","data":"{` + strings.ReplaceAll(fields+`,"host":"h","port":1`, `"`, `\"`) + `}"`
	}
	next, unnumbered := create(`"id":3,"name":"x"`), create(`"name":"x"`)
	both := slices.Concat(
		[]string{`{}`, `null`, `{` + next + `}`},
		expand(`{"id":@,`+next+`}`, `0`, `-1`, `"3"`, `99999999999999999999`),
		expand(`{"id":3,"action":@}`, `3`, `{}`, `"CREATE"`, `"CREATE","data":"x"`, `"DELETE","data":{"id":2}`,
			`"DROP","data":"{\"id\":2}"`, `"DELETE","data":"{\"id\":99}"`),
		expand(`{"id":3,@}`, create(`"id":3,"name":"a b"`), create(`"id":3,"name":"x","x":"`+"\xff"+`"`)))
	pushes := slices.Concat(both,
		expand(`{"id":@,`+next+`}`, `5`, `18446744073709551615`),
		expand(`{"id":3,@}`, unnumbered, create(`"id":9,"name":"x"`), create(`"id":3,"name":"n1"`)))
	claims := slices.Concat(both,
		expand(`{"id":@,`+unnumbered+`}`, `2`, `5`, `18446744073709551615`),
		expand(`{"id":3,@}`, next, create(`"name":"n1"`)))
	return append(posts("/push", pushes, ourAgent), posts("/push", claims)...)
}

// badCallers have invalid or missing caller headers.
func badCallers() []string {
	const other = "00000000000000000000000000000000"
	long := strings.Repeat("a", 65)
	callers := slices.Concat(
		expand("Awa-Uid: @", "u", "u\r\nAwa-State: x", long+"\r\nAwa-State: 0"),
		expand(anyAgent+"\r\nAwa-Cluster: @", long, other+"\r\nAwa-History: x", other+"\r\nAwa-History: 1-ab",
			testCluster+"\r\nAwa-History: 9-0123456789abcdef"))
	return slices.Concat(
		expand(get("/sync?state=0", "@"), callers...),
		expand(post("/push", pushNext, "@"), callers...),
		expand(post("/v1/changes", deleteN2, "@"), callers...),
		expand(post("/v1/raft", "", "@", upgrade), callers...),
		expand(post("/v1/raft", "", "@"), "Upgrade: websocket\r\n"+ourAgent, upgrade,
			"Awa-To: "+other+"\r\n"+upgrade+"\r\n"+ourAgent),
		expand(post("/v1/changes", deleteN2, "Idempotency-Key: @"), strings.Repeat("k", 129), "a b", "ä"),
		expand(post("/v1/changes", deleteN2, "Awa-Hops: @"), "many", "-1", "256", "4"),
		[]string{post("/v1/raft", ""), post("/v1/goodbye", `{"reason":"service"}`), post("/v1/notify", `{"to":"a","title":"b"}`)})
}
