package wire_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// sweptAt is the time around which the random statuses lie.
const sweptAt = 1_800_000_000

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// fill gives random values to v and everything in it, so that it also covers fields that are added later. The values
// come from small sets, so that names and ids refer to each other.
func fill(r *rand.Rand, v reflect.Value) {
	switch to := v.Addr().Interface().(type) {
	case *time.Time:
		*to = time.Unix(sweptAt-r.Int64N(1000), 0)
	case *awa.History:
		*to = awa.History{Epoch: 1 + r.Uint64N(2), ID: "ab"}
	case *awa.Verdict:
		*to = pick(r, awa.Online, awa.Online, awa.Online, awa.Offline, awa.Unreachable, awa.Mismatch, awa.Unjudged)
	case *awa.Stage:
		*to = pick(r, awa.StageNone, awa.StageResolve, awa.StageConnect, awa.StageTLS, awa.StageReply)
	case *awa.HealthCode:
		*to = pick(r, awa.HealthCodes()...)
	case *awa.CheckState:
		*to = pick(r, awa.CheckOK, awa.CheckWarning, awa.CheckCritical, awa.CheckPending)
	case *awa.Cause, *map[string]json.RawMessage: // not every value can be encoded
	default:
		fillByKind(r, v)
	}
}

func fillByKind(r *rand.Rand, v reflect.Value) {
	isLeftZero := r.IntN(3) == 0 && v.Kind() != reflect.Struct && v.Kind() != reflect.Uint16 // 0 is not a port
	switch kind := v.Kind(); {
	case isLeftZero:
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(r, field)
			}
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(r, v.Elem())
	case kind == reflect.Slice, kind == reflect.Array:
		if kind == reflect.Slice {
			n := r.IntN(3)
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			fill(r, v.Index(i))
		}
	case kind == reflect.String:
		v.SetString(pick(r, "n1", "n2", "n3", "n4", awa.VersionOriginal))
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.Int64:
		v.SetInt(sweptAt - r.Int64N(1000))
	case v.CanInt():
		v.SetInt(r.Int64N(5))
	case v.CanUint():
		v.SetUint(1 + r.Uint64N(5))
	case v.CanFloat():
		v.SetFloat(100 * r.Float64())
	}
}

func randomStatus(r *rand.Rand) (st awa.ClusterStatus) {
	fill(r, reflect.ValueOf(&st).Elem())
	st.Nodes = make([]awa.NodeStatus, 1+r.IntN(5))
	for i := range st.Nodes {
		n := &st.Nodes[i]
		fill(r, reflect.ValueOf(n).Elem())
		n.Node.ID = uint64(i + 1)
		n.Node.Name = fmt.Sprint("n", i+1)
		n.Node.Maintenance = pick(r, "", "", "", "2100-01-01T00:00:00Z")
	}
	return st
}

// received returns the status as a client gets it, if the agent sends each node as convert returns it.
func received[T any](t *testing.T, st awa.ClusterStatus, convert func(awa.NodeStatus) T) awa.ClusterStatus {
	body := wire.NewStatusBody(st)
	for i, n := range st.Nodes {
		text, err := wire.Encode(convert(n))
		testaid.NoError(t, err)
		body.Nodes[i] = wire.NodeStatus{}
		testaid.NoError(t, json.Unmarshal(text, &body.Nodes[i]))
	}
	return body.Status()
}

// allOutputs returns every format of a status with its exit code, both plain and with all optional parts.
func allOutputs(t *testing.T, st awa.ClusterStatus, selection report.Selection, rules report.Rules) string {
	result := report.Evaluate(st, selection, rules, time.Unix(sweptAt, 0))
	var out bytes.Buffer
	for _, name := range report.FormatNames() {
		format, err := report.ParseFormat(name)
		testaid.NoError(t, err)
		for _, options := range []report.Options{{}, {Verbose: 2, NodePerfdata: true, Mesh: true}} {
			result.ShowMesh = options.Mesh
			err := format.Write(&out, result, options)
			fmt.Fprintln(&out, format.ExitCode(result), err)
		}
	}
	return out.String()
}

// If this test fails, package report or diagnosis reads a field of awa.Self that BriefSelf needs too.
func TestBrief_changesNoOutput(t *testing.T) {
	above, err := report.ParseThreshold("1")
	testaid.NoError(t, err)
	limits := report.Limits{Warning: above}
	strict := report.Rules{
		Dead: limits, Unreachable: limits, Behind: limits, Skew: limits, RTT: limits, Loss: limits,
		NoMajority: report.Warning, Stopped: new(report.Warning), Checks: report.Critical,
		Health: map[awa.HealthCode]report.State{},
	}
	for _, code := range awa.HealthCodes() {
		strict.Health[code] = report.Warning
	}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		st := randomStatus(r)
		selection := report.Selection{Names: pick(r, nil, nil, []string{"n1"})}
		rules := pick(r, strict, strict, report.Rules{})
		full := allOutputs(t, received(t, st, wire.NewNodeStatus), selection, rules)
		brief := allOutputs(t, received(t, st, wire.NewBriefNodeStatus), selection, rules)
		if brief != full {
			t.Fatalf("seed %d: the full status gives\n%s\nand the brief one\n%s", seed, full, brief)
		}
	}
}
