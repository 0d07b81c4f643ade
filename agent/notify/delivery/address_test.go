package delivery

import "testing"

func TestMaskAddress_hidesKeys(t *testing.T) {
	for address, want := range map[string]string{
		"u7kq2m9xw4hz8c3vb6np5rt1ydg0fa@pager.example.net":     "u7kq2m9x…@pager.example.net",
		"qwhzkcvbnprtydgfaxmjeu@pager.example.net":             "qwhzkcvb…@pager.example.net",
		"12345678-abcd-1234-abcd-123456789012+ops@example.net": "12345678…@example.net",
		"alerts+k3y9x7qa@example.net":                          "alerts+…@example.net",
		"ops.aBcDeFgHiJ.team@example.net":                      "ops.…@example.net",
		"alerts@k3y9x7qa.example.net":                          "alerts@….example.net",
		"abcdefgh12@pomail.net":                                "ab…@pomail.net",
		"qzkxwpmvtrlb@mail.signl4.com":                         "qz…@mail.signl4.com",
		"ops.a7f3c9@zapiermail.com":                            "op…@zapiermail.com",
		"k3y9x7qa@example.net":                                 "k3y9…@example.net",
		"database@Acme.PagerDuty.com":                          "da…@Acme.PagerDuty.com",
	} {
		if got := maskAddress(address); got != want {
			t.Errorf("maskAddress(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestMaskAddress_showsPeople(t *testing.T) {
	for _, address := range []string{"oncall.first@example.org", "team1ops@example.org", "JohnSmith84@example.org", "root",
		"alexandermueller1@example.org", "+4915112345678@sms.example.org", "ops@notslack.com",
		"müller@stadtverwaltungmuenchen.example"} {
		if got := maskAddress(address); got != address {
			t.Errorf("maskAddress(%q) = %q, want it unchanged", address, got)
		}
	}
}

func TestMaskAddress_keepsPeopleApartWhoseNamesLookLikeKeys(t *testing.T) {
	for a, b := range map[string]string{
		"ab12cd34@uni.example":              "ab56ef78@uni.example",
		"alexandermustermann01@example.org": "alexandramusterfrau01@example.org",
	} {
		if maskAddress(a) == maskAddress(b) {
			t.Errorf("%s and %s are both %s", a, b, maskAddress(a))
		}
	}
}
