//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/test/support/testaid"
)

// This file reads what arrives at a site, and reduces it to news: a node and its state, such as "web1 alarm". So the
// words of a message can change.

// chatURL is the site's chat channel. It speaks ntfy's protocol, which has the severity in a header.
const chatURL = "ntfy://" + hubAddress + "/ops?disabletls=yes"

const chatServer = `import http.server, json
class Chat(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with open("/srv/chat", "a") as chat:
            print(json.dumps({"From": self.client_address[0], "Priority": self.headers["Priority"],
                "Title": self.headers["Title"], "Body": body}), file=chat)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"id": "a", "event": "message"}')
class Server(http.server.ThreadingHTTPServer):
    def server_bind(self):  # without a lookup of its own name
        self.socket.bind(self.server_address)
Server(("", 80), Chat).serve_forever()
`

// chatMessage is a line that chatServer writes.
type chatMessage struct {
	From, Priority, Title, Body string
}

// inbox has the news of one step.
type inbox struct {
	chat, mails, script []string
	chatText            string // the titles and bodies of all chat messages
}

// collect adds everything new to the step's inbox, and to the transcript.
func (s *site) collect() {
	for _, line := range s.unread(s.hub, "/srv/chat") {
		var m chatMessage
		testaid.NoError(s.t, json.Unmarshal([]byte(line), &m))
		news := s.chatNews(m)
		s.log("chat from %s, read as %q:\n%s\n%s", s.nameAt(m.From), news, m.Title, m.Body)
		s.got.chat = append(s.got.chat, news...)
		s.got.chatText += m.Title + "\n" + m.Body + "\n"
	}
	for _, m := range s.agents {
		for _, line := range s.unread(m, "/srv/nagios") {
			s.log("script on %s: %s", m.name, line)
			s.got.script = append(s.got.script, s.scriptNews(line)...)
		}
		for _, line := range s.unread(m, "/srv/mails") {
			subject, info, _ := strings.Cut(line, "\t")
			news := mailNews(shortSubject(s.t, subject))
			s.log("mail, read as %q:\n%s", news, info)
			s.mailTexts[news] = info
			if !slices.Contains(s.allowedMails, news) {
				s.got.mails = append(s.got.mails, news)
			}
		}
	}
}

// unread returns the lines that a file has gained since the last call.
func (s *site) unread(m *server, name string) []string {
	all := m.lines(name)
	from := s.linesRead[m.path(name)]
	s.linesRead[m.path(name)] = len(all)
	return all[from:]
}

// chatNews returns "NODE alarm", "NODE warning" or "NODE ok" for each node that a message is about.
func (s *site) chatNews(m chatMessage) (news []string) {
	state := map[string]string{"4": "alarm", "3": "warning", "2": "ok"}[m.Priority]
	body, _, _ := strings.Cut(m.Body, "Still open")
	body = advice.ReplaceAllString(body, "")
	nodes := s.nodesIn(m.Title + strings.Join(furtherHeadline.FindAllString(body, -1), ""))
	if strings.Contains(m.Title, "rebooted") { // replaces the end of an alarm
		state = "ok"
	}
	if state == "ok" { // one message can end several alarms
		nodes = s.nodesIn(m.Title + "\n" + body)
	}
	for _, node := range nodes {
		news = append(news, node+" "+state)
	}
	if news == nil {
		return []string{m.Title}
	}
	return news
}

// advice matches a line such as "On web1, run journalctl".
var advice = regexp.MustCompile(`(?m)^On .*`)

// furtherHeadline matches the start of a further problem in an alarm, such as "Disk on web1 is full: ".
var furtherHeadline = regexp.MustCompile(`\n[^:\n]+: `)

// scriptNews returns "NODE DOWN" or "NODE UP" if a line of Nagios's command file changes the state of a host.
func (s *site) scriptNews(line string) []string {
	fields := strings.Split(line, ";")
	if len(fields) < 4 || !strings.HasSuffix(fields[0], "PROCESS_HOST_CHECK_RESULT") {
		return []string{line}
	}
	node := fields[1]
	down := fields[2] != "0"
	if s.downInNagios[node] == down {
		return nil
	}
	s.downInNagios[node] = down
	if down {
		return []string{node + " DOWN"}
	}
	return []string{node + " UP"}
}

// mailNews returns "HOST DOWN" or "HOST/SERVICE WARNING" for the short form of a subject.
func mailNews(subject string) string {
	words := strings.Fields(strings.ReplaceAll(subject, "."+domain, ""))
	return strings.Join(words[max(0, len(words)-2):], " ")
}

// countQueries returns how many queries the name servers have got since the last call. Icinga's server doesn't count,
// because each of its checks is a new process.
func (s *site) countQueries() (count int) {
	for _, m := range s.nameServers {
		for _, line := range s.unread(m, "/srv/queries") {
			_, from, _ := strings.Cut(line, " from ")
			if strings.Contains(line, " query[") && s.nameAt(from) != icingaServer {
				count++
			}
		}
	}
	return count
}

// icingaServer is the name of the server that runs Icinga, if the site has one.
const icingaServer = "mon"

// nodesIn returns the sorted names of the site's servers and devices in a text.
func (s *site) nodesIn(text string) (nodes []string) {
	for name := range s.addresses {
		if regexp.MustCompile(fmt.Sprintf(`\b%s\b`, name)).MatchString(text) {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// nameAt returns the name of the server that has an address, or else the address.
func (s *site) nameAt(address string) string {
	for name, own := range s.addresses {
		if own == address {
			return name
		}
	}
	return address
}

// without returns a list without one occurrence of each given item.
func without(list []string, items ...string) []string {
	list = slices.Clone(list)
	for _, item := range items {
		if i := slices.Index(list, item); i >= 0 {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}
