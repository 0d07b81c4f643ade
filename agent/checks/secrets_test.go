package checks

import (
	"cmp"
	"testing"
)

func TestPublicText(t *testing.T) {
	for line, want := range map[string]string{ // "" means unchanged
		`not found on 'http://api:80/?token=geheim' - 12 B`: `not found on 'http://api:80/?…' - 12 B`,
		`amqp://app:geheim@mq/jobs is down. Is it started?`: `amqp://…@mq/jobs is down. Is it started?`,
		`https://geheim@git/a and redis://:ge@heim@db`:      `https://…@git/a and redis://…@db`,
		`amqp://app:ge/he?i|m@mq/jobs`:                      `amqp://…@mq/jobs`,
		`http://api?to=a@b&token=geheim`:                    `http://api?…`,
		`localhost:8080?token=geheim is down`:               `localhost:8080?… is down`,
		`no answer from api.example?token=geheim`:           `no answer from api.example?…`,
		`http://api:80/?to=a@b&token=geheim`:                `http://api:80/?…`,
		`http://a:geheim@api/?to=a@b&token=geheim`:          `http://…@api/?…`,
		`GET /health?a=it's&token=geheim: refused`:          `GET /health?…: refused`,
		`{"url":"/a?geheim","state":"down"}`:                `{"url":"/a?…","state":"down"}`,
		`{"url":"http:\/\/a:geheim@api\/?geheim"}`:          `{"url":"http:\/\/…@api\/?…"}`,
		`GET /a?q=two words&token=geheim: refused`:          `GET /a?… words&…: refused`,
		`GET /a?q="x"&token="geheim": refused`:              `GET /a?…"x"&…: refused`,
		`on 'http://api/?auth=Bearer geheim' - 12 B`:        `on 'http://api/?…' - 12 B`,
		`on 'http://api/?a=b eq 'c' or {"geheim"}' - 12 B`:  `on 'http://api/?…' - 12 B`,
		`GET /a?geheim failed: call R&D now`:                `GET /a?… failed: call R&D now`,
		`{"url":"/a?b=","state":"down"}`:                    `{"url":"/a?…","state":"down"}`,
		`/a?b=geheim moved to /c?d=1&e=geheim`:              `/a?… moved to /c?…`,
		`OK /a?token=geheim|time=1s size=2`:                 `OK /a?…`,

		`{"url":"http:\/\/api:80\/","to":"ops@example"}`: "",
		`cpu 71.5?C, php8.2-?fpm`:                        "",
		`http://[::1]:80/users/@me is slow`:              "",
		`Is /var mounted? Or /srv? Ask ops@example`:      "",
	} {
		if got, want := publicText(line), cmp.Or(want, line); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
