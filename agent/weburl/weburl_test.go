package weburl

import (
	"cmp"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestNormalize(t *testing.T) {
	for typed, want := range map[string]string{ // "" means unchanged
		"https://bücher.example":            "https://xn--bcher-kva.example",
		"https://BÜCHER.example:8443/ü?ü#ü": "https://xn--bcher-kva.example:8443/ü?ü#ü",
		"https://b%C3%BCcher.example?a=//b": "https://xn--bcher-kva.example?a=//b",
		"https://bu\u0308cher.example/":     "https://xn--bcher-kva.example/",
		"https://straße.example/":           "https://xn--strae-oqa.example/",
		"http://my_shop.bücher.example/":    "http://my_shop.xn--bcher-kva.example/",
		"https://Shop.example:443/bücher":   "",
		"https://[2001:db8::1]/":            "",
		"https://me:secret@bücher.example/": "",
		"https://shop.example\uff0fa.test/": "",
		"https://\u0308shop.example/":       "",
		"bücher.example":                    "",
	} {
		if got := Normalize(awa.Website{URL: typed}).URL; got != cmp.Or(want, typed) {
			t.Errorf("%s: got %s, want %s", typed, got, cmp.Or(want, typed))
		}
	}
	if got := Normalize(awa.Website{Connect: "bücher.example:81"}).Connect; got != "xn--bcher-kva.example:81" {
		t.Errorf("connect: got %s, want it in ASCII", got)
	}
}
