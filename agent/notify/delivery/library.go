package delivery

// The library shoutrrr defines the URL formats and reads them into its Config types. It sends nothing, because in v0.13.2
// most services can't be given an HTTP client or a context, and several report success after a failure.
//
// A later version must keep the meaning of stored URLs, and v0.27.0 doesn't. It refuses a whole URL for one bad value, as
// in pagerduty://…?severity=high, and a Zulip host with an underscore. It uses ntfy.sh if an ntfy URL has no host. It
// also reads keys that the builders would silently ignore, such as Pushover's encryptionkey.
//
// With v0.22.0 or later, these parts could go:
//
//   - Every HTTP service has SetHTTPClient, and Telegram reports its failures. The library can then build the
//     requests of chat.go, push.go and generic.go, with network.send as its client's transport.
//   - teams:// takes a Power Automate webhook in host=. teams.go accepts that form already.
//
// These parts must stay, also with v0.22.0:
//
//   - transport.go and answer.go: they detect ErrUnconfirmed and BusyError, and refuse redirects.
//   - incident.go: the library refuses PagerDuty keys that aren't hexadecimal, and can't close an Opsgenie alert.
//   - pushoverRequests: the library doesn't send retry and expire.
//   - mergeKeys and ignoreUnusedParts: the library refuses unknown keys, and doesn't name the parts that it ignores.

import (
	"errors"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"are-we-alive/pkg/words"

	"github.com/nicholas-fedor/shoutrrr/pkg/format"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"
)

// config is a pointer to one of the library's Config types.
type config[C any] interface {
	*C
	types.ServiceConfig
}

// configured returns a builder that has the library read the URL, and passes the result to build. The keys in own are
// accepted besides the library's.
func configured[C any, P config[C]](build func(P, message) ([]request, error), own ...string) builder {
	return func(m message) ([]request, error) {
		c := P(new(C))
		if err := m.read(c, own); err != nil {
			return nil, err
		}
		return build(c, m)
	}
}

// read fills c from the URL. Afterwards m.query has each key under its first name, in lower case.
func (m *message) read(c types.ServiceConfig, own []string) error {
	resolver := format.NewPropKeyResolver(c)
	keys := map[string]queryKey{}
	for _, name := range own {
		keys[name] = queryKey{name: name}
	}
	for _, item := range format.GetConfigFormat(c).Items {
		field := item.Field()
		if len(field.Keys) == 0 {
			continue
		}
		key := queryKey{name: strings.ToLower(field.Keys[0])}
		if field.Type.Kind() == reflect.Slice {
			key.separator = string(field.ItemSeparator)
		}
		for _, name := range field.Keys {
			keys[strings.ToLower(name)] = key
		}
		if field.DefaultValue == "" {
			continue
		}
		if err := resolver.Set(key.name, field.DefaultValue); err != nil {
			return err
		}
	}
	m.query = mergeKeys(m.query, keys, m.ignored)
	trial := resolver.Bind(reflect.New(reflect.TypeOf(c).Elem()).Interface().(types.ServiceConfig))
	for _, name := range slices.Sorted(maps.Keys(m.query)) {
		if !slices.Contains(own, name) && trial.Set(name, m.query.Get(name)) != nil {
			m.drop(name, "correct its value")
		}
	}
	query := maps.Clone(m.query)
	maps.DeleteFunc(query, func(name string, _ []string) bool { return slices.Contains(own, name) })
	address := *m.url
	address.RawQuery = query.Encode()
	if m.secret.service() == "discord" || m.secret.service() == "ntfy" { // the others ignore a trailing slash
		address.Path = strings.TrimSuffix(address.Path, "/")
	}
	if err := c.SetURL(&address); err != nil {
		return errors.New(m.secret.causeOf(err))
	}
	return nil
}

// queryKey describes a key of a URL's query.
type queryKey struct {
	name      string // the first of its names
	separator string // between the items of a list, or "" if it takes one value
}

// mergeKeys returns a query with one value for each key. It joins the values of a list, and ignores an unknown key or
// a second value for any other key.
func mergeKeys(query url.Values, keys map[string]queryKey, ignored *ignoredParts) url.Values {
	merged := url.Values{}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		key, known := keys[strings.ToLower(name)]
		if !known {
			valid := append(slices.Collect(maps.Keys(keys)), "title")
			slices.Sort(valid)
			ignored.addPair(name, query.Get(name), "use "+words.Series(slices.Compact(valid), "or"))
			continue
		}
		values := slices.Concat(merged[key.name], query[name])
		if key.separator == "" {
			merged.Set(key.name, ignored.first(key.name, values))
		} else if all := items(values, key.separator); len(all) > 0 {
			merged.Set(key.name, strings.Join(all, key.separator))
		}
	}
	return merged
}

// items returns the items of lists, without spaces around them and without empty ones.
func items(lists []string, separator string) (all []string) {
	for item := range strings.SplitSeq(strings.Join(lists, separator), separator) {
		item = strings.TrimSpace(item)
		if item != "" {
			all = append(all, item)
		}
	}
	return all
}

// parseYes reads a yes or no in the library's spellings.
func parseYes(text string) (yes, ok bool) { return format.ParseBool(text, false) }
