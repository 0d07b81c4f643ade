package delivery

import "testing"

func TestURL_HasExpiringToken(t *testing.T) {
	for address, want := range map[string]bool{
		"matrix://:mat_a@matrix.test":                     true,
		"MATRIX://:mat%5Fa@matrix.test?rooms=a:b,c:d":     true,
		"matrix://:syt_mat_a@matrix.test":                 false,
		"matrix://me:mat_a@matrix.test":                   false, // a password
		"matrix://mat_a:b@matrix.test?rooms=mat_c:d.test": false,
		"matrix://matrix.test":                            false,
		"ntfy://:mat_a@push.test/a":                       false,
	} {
		for _, u := range mustParse(t, address).Each() {
			if got := u.HasExpiringToken(); got != want {
				t.Errorf("HasExpiringToken of %s = %v, want %v", address, got, want)
			}
		}
	}
}
