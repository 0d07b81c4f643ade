package inventory

import (
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestRead_onlyColumnOfURLs(t *testing.T) {
	for text, want := range map[string]string{
		"Name,Website\na,https://a.test/":                                 "a https://a.test/",
		"Name,Managed Website\na,https://a.test/":                         "a https://a.test/",
		"Name,URL/IP\nhomepage,http://a/\nhttp://b/,http://b/":            "homepage http://a/; http://b/",
		"Websites\nhttps://a.test/":                                       "https://a.test/",
		"Kd.-Nr.;Kunde;Webseite\n7;Acme;https://a.test/":                  "https://a.test/",
		"名前,ウェブサイト\n店,https://a.test/":                                    "https://a.test/",
		"Our sites\nKunde;Webseite\nAcme;https://a.test/":                 "https://a.test/",
		"Name,Website,Wiki\na,https://a.test/,https://wiki.test/a":        "a https://a.test/",
		"Name,Website,Server\na,https://a.test/,web1":                     "a https://a.test/",
		"Name,Website\na.test,https://www.a.test/":                        "a.test https://www.a.test/",
		"Name,Website,connect\na,https://a.test/,web1.test":               `a https://a.test/ "connect":"web1.test"`,
		"Friendly Name,URL/IP,Port\nhttps://a.test,https://a.test/up,":    "https://a.test/up",
		"Name,Site\nNode.js,https://a.test\nb,http://b.test\nc,http://c/": "Node.js https://a.test; b http://b.test; c http://c/",
	} {
		l, err := Read(strings.NewReader(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := entries(l); got != want || !strings.Contains(l.Notes[0], "is read as the URLs") {
			t.Errorf("%q: got %s with the notes %q, want %s and a note on the column", text, got, l.Notes, want)
		}
	}
}

func TestRead_serversWithLinksStayServers(t *testing.T) {
	for text, want := range map[string]string{
		"name,ip,Website\nweb1,10.0.0.1,https://a.test/":                "web1 10.0.0.1",
		"name,port,link\ndb1,5432,\nweb1,,https://a.test/":              "db1 db1 5432; web1 web1",
		"name,link\nweb1.test,https://cmdb.test/web1.test":              "web1.test web1.test",
		"name,Rechner,link\nweb1,web1.test,https://cmdb.test/1":         "web1 web1",
		"name,display_url\nsw1,https://box.test/dcim/devices/1/":        "sw1 sw1",
		"Server,Link\nweb1,https://a.test/":                             "web1 web1",
		"name,HP iLO\nweb1,https://a.test/":                             "web1 web1",
		"name,notes\nweb1,https://a.test/":                              "web1 web1",
		"name,Portal,Graphs\nweb1,https://a.test/,https://b.test/":      "web1 web1",
		"name,label:page\nweb1,https://a.test/":                         "web1 web1 map[page:https://a.test/]",
		"name,host\ndb1,10.0.0.1\na,https://a.test/\nb,https://b.test/": "db1 10.0.0.1; a https://a.test/; b https://b.test/",
		"mail\nhttps://a.test/":                                         "mail mail; https://a.test/",
		"db,db1.test\na,https://a.test/":                                "db db1.test; a https://a.test/",
		"db,db1.test:5432\na,https://a.test/":                           "db db1.test 5432; a https://a.test/",
	} {
		l, err := Read(strings.NewReader(text))
		testaid.NoError(t, err)
		if got := entries(l); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestRead_shortLinkTitlesAreWholeWords(t *testing.T) {
	for want, titles := range map[string][]string{
		"a a":               {"iLO", "iLO URL", "ilo_url", "iLO5", "iLOLink", "iDRAC", "OOB", "Docs", "Documentation", "Notes"},
		"a https://a.test/": {"Pilot site", "Tailor", "Doctor's website", "Docker app", "Keynote page", "Noob", "Dracula"},
	} {
		for _, title := range titles {
			l, err := Read(strings.NewReader("name," + title + "\na,https://a.test/"))
			testaid.NoError(t, err)
			if got := entries(l); got != want {
				t.Errorf("%q: got %s, want %s", title, got, want)
			}
		}
	}
}

func TestRead_websitesWithoutSchemeAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"Name,Website\nshop,www.shop.test\nblog,blog.test": `line 2: the column "Website"`,
		"name,url\na,a.test":                                   `line 2: the column "url"`,
		"Name;Web address\na;a.test:8443/up":                   `line 2: the column "Web address"`,
		"Name,Homepage,Wiki\na,bäcker.test,https://wiki.test/": `line 2: the column "Homepage"`,
		"Name,Website\na,https://a.test/\nb,b.test":            `line 3: the column "Website"`,
	} {
		_, err := Options{SkipInvalid: true}.Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want+" has websites without https://") {
			t.Errorf("%q: got %v, want a refusal with %s", text, err, want)
		}
	}
}

func TestRead_columnWithoutSchemeIsIgnored(t *testing.T) {
	for text, want := range map[string]string{
		"name,ip,Website\nweb1,10.0.0.1,a.test":      "web1 10.0.0.1",
		"name,port,Website\ndb1,5432,a.test":         "db1 db1 5432",
		"Server,Website\nweb1,a.test":                "web1 web1",
		"name,Website\nweb1.test,a.test":             "web1.test web1.test",
		"name,Website\nweb1,a.test\ndb1,\ndb2,":      "web1 web1; db1 db1; db2 db2",
		"name,Website\nweb1,yes":                     "web1 web1",
		"name,URL\nweb1,10.0.0.1":                    "web1 10.0.0.1",
		"name,notes\nweb1,a.test":                    "web1 web1",
		"name,Website,Check\na,a.test,http://a.test": "a http://a.test",
	} {
		l, err := Read(strings.NewReader(text))
		testaid.NoError(t, err)
		if got := entries(l); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
