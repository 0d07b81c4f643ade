package inventory

import (
	"strings"
	"testing"
)

func TestRead_unknownHeader(t *testing.T) {
	const unknown = "line 1: the header has no known title"
	for table, want := range map[string]string{
		"Nome,Endereço IP,Localização\nweb1,10.0.0.1,São Paulo\nImpressora do 2º andar,10.0.0.2,Belém": unknown,
		"Nome do servidor,Endereço\nweb1,10.0.0.1\ndb1,10.0.0.2":                                       unknown,
		"Endereço IP,Nome,Função\n10.0.0.1,web1,Servidor web\n10.0.0.2,db1,Banco de dados":             unknown,
		"Nome,Endere\xe7o,Local\nPainel 1,,Sala 1\nPainel 2,,Sala 1\nweb1,10.0.0.1/24,Sala 2":          unknown,
		"Servidor,Descrição\nweb1,Servidor web\ndb1.example.test,Banco de dados":                       unknown,
		"Nº,Nome,End. IP,Obs.\n1,web1,10.0.0.1,\n2,db1,10.0.0.2,Em manutenção.":                        unknown,

		"名前,アドレス,場所\n" + strings.Repeat("web1,10.0.0.1,東京\n", 30): unknown,

		"Inventário,2026\n\nNome,Endereço,Local\nweb1,10.0.0.1,Porto\ndb1,10.0.0.2,Porto": "line 3: the header has no",
		"web1,10.0.0.1,São Paulo\ndb1,10.0.0.2,Belém":                                     "table without a header",
		"web1,web1.test,São Paulo\ndb1,db1.test,Belém":                                    "table without a header",
	} {
		for _, separator := range []string{",", ";", "\t"} {
			text := strings.ReplaceAll(table, ",", separator)
			_, err := Read(strings.NewReader(text))
			if err == nil {
				t.Errorf("Read(%q) succeeds", text)
				continue
			}
			got := err.Error()
			if !strings.Contains(got, want) || !strings.Contains(got, knownTitles) || strings.Contains(got, "prose") {
				t.Errorf("Read(%q): %v, want %q and the known titles", text, err, want)
			}
		}
	}
}

func TestRead_unknownHeaderCanBeSkipped(t *testing.T) {
	l, err := Options{SkipInvalid: true}.Read(strings.NewReader("Nome;Endereço\nweb1;10.0.0.1\ndb1;10.0.0.2"))
	if err != nil || len(l.Servers) != 2 {
		t.Errorf("got %+v, %v, want two servers", l, err)
	}
}

func TestKnownTitles(t *testing.T) {
	for title := range strings.SplitSeq(knownTitles, `"`) {
		if meaning, _ := columnOf(title); meaning == "" && !strings.ContainsAny(title, " ,") && title != "" {
			t.Errorf("the advice names %q, which is not a known title", title)
		}
	}
}
