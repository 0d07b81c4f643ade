package trust_test

import (
	"fmt"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// A cluster has one key. The check key derived from it gives only read access, and does not reveal the cluster
// key.
func ExampleKey() {
	key := trust.NewKey()
	check := key.Check()
	fmt.Println(key.Role(), check.Role())
	fmt.Println(key.ID() == check.ID(), key.Equal(check))
	fmt.Println(check.Role().May(awa.RoleMember))
	// Output:
	// member check
	// true false
	// false
}

// Printing a key never shows the secret.
func ExampleKey_Format() {
	key := trust.NewKey()
	accessCase := fmt.Sprintf("%v %+v %#v", key, key, key)
	fmt.Println(len(accessCase) < len(key.Line())*3, key.Line() != fmt.Sprint(key))
	// Output: true true
}

// A key file has one key per line. The first is used, and all are accepted.
func ExampleParseKeys() {
	old, next := trust.NewKey(), trust.NewKey()
	keys, err := trust.ParseKeys("cluster.key", []byte(old.FileText(next)))
	fmt.Println(len(keys), keys[0].Equal(old), err)
	// Output: 2 true <nil>
}
