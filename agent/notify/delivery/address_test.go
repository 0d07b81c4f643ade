package delivery

import "testing"

func TestMaskAddress_hidesKeys(t *testing.T) {
	for address, want := range map[string]string{
		"u7kq2m9xw4hz8c3vb6np5rt1ydg0fa@pager.example.net":     "u7…@pager.example.net",
		"qwhzkcvbnprtydgfaxmjeu@pager.example.net":             "qw…@pager.example.net",
		"12345678-abcd-1234-abcd-123456789012+ops@example.net": "12…@example.net",
		"alerts+k3y9x7qa@example.net":                          "alerts+…@example.net",
		"ops.aBcDeFgHiJ.team@example.net":                      "ops.…@example.net",
		"alerts@k3y9x7qa.example.net":                          "alerts@….example.net",
		"abcdefgh12@pomail.net":                                "ab…@pomail.net",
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
