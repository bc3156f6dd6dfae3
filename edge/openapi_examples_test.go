package edge_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	v3 "github.com/pb33f/libopenapi/datamodel/high/v3"

	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/regions"
)

const examplesFile = "openapi_examples.json"

func readExamples(t *testing.T) (all []*edge.CallExample) {
	text, err := os.ReadFile(examplesFile)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestExamples sends every example to a node, which must accept it. With SHORTLINE_TEST_UPDATE=1 it records the answers
// that are missing.
func TestExamples(t *testing.T) {
	var p planet
	p.usual()
	n := newTestNode(t, inUSEast(&p), func(s *nodeSetup) { s.operator = healthyRegions(t) })
	dialLive(t, n.api).Close() // waits for the hub
	doc, examples := readDocument(t, n), readExamples(t)
	secret, keyID := regexp.MustCompile(`sl_(\w{16})_\w{32}`), regexp.MustCompile(`keys/\w+`)
	var newestKey string
	for i, e := range examples {
		req, _ := doc.request(t, n, e)
		req.URL.Path = keyID.ReplaceAllString(req.URL.Path, "keys/"+newestKey)
		answer := n.firstMessage(t, req)
		if made := secret.FindSubmatch(answer); made != nil {
			newestKey = string(made[1])
		}
		if e.Answer == nil && len(answer) > 0 {
			e.Answer = shortened(secret.ReplaceAll(answer, []byte("sl_${1}_SECRET")))
		}
		if i == 0 { // the store is there; give it a past, until Monday at 09:00 in New York
			for hour := range 7*24 + 5 {
				if hour%24 >= 3 && hour%24 < 9 {
					n.report(t, "example-cafe", fmt.Sprintf(`{"length":%d}`, 2+hour%5))
				}
				n.clock.advance(time.Hour)
			}
		}
	}
	if os.Getenv("SHORTLINE_TEST_UPDATE") == "1" {
		text, err := json.MarshalIndent(examples, "", " ")
		if err == nil {
			err = os.WriteFile(examplesFile, append(text, '\n'), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// request makes the request of an example, without a key.
func (d *apiDocument) request(t *testing.T, n *testNode, e *edge.CallExample) (*http.Request, *v3.Operation) {
	method, path, op := d.named(t, e.Operation)
	query := url.Values{}
	for name, value := range e.Parameters {
		if text := strings.Trim(fmt.Sprint(value), "[]"); strings.Contains(path, "{"+name+"}") {
			path = strings.Replace(path, "{"+name+"}", text, 1)
		} else {
			query.Set(name, text)
		}
	}
	req, err := http.NewRequest(method, n.api+path+"?"+query.Encode(), strings.NewReader(string(e.Body)+e.CSV))
	if err != nil {
		t.Fatal(err)
	}
	if e.Body != nil {
		req.Header.Set("Content-Type", "application/json")
	} else if e.CSV != "" {
		req.Header.Set("Content-Type", "text/csv")
	}
	return req, op
}

func (d *apiDocument) named(t *testing.T, id string) (method, path string, op *v3.Operation) {
	for path, item := range d.model.Paths.PathItems.FromOldest() {
		for method, op := range item.GetOperations().FromOldest() {
			if op.OperationId == id {
				return strings.ToUpper(method), path, op
			}
		}
	}
	t.Fatalf("there is no operation %s", id)
	return "", "", nil
}

// firstMessage sends a request with the admin key. It returns the answer, or the first event of a stream.
func (n *testNode) firstMessage(t *testing.T, req *http.Request) (message []byte) {
	req.Header.Set("Authorization", "Bearer "+n.key)
	client := n.client
	if req.URL.Path == "/v1/live/sse" {
		client = n.plain // the other reads to the end
	}
	res, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	for lines := bufio.NewScanner(res.Body); !json.Valid(message) && lines.Scan(); {
		message = bytes.TrimPrefix(lines.Bytes(), []byte("data: "))
	}
	if res.StatusCode >= 300 {
		t.Fatalf("%s %s answered %s: %s", req.Method, req.URL, res.Status, message)
	}
	return message
}

// shortened cuts the lists of objects in a valid answer to two entries, and keeps the order of its members.
func shortened(answer []byte) []byte {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(answer, &members)
	for _, member := range members {
		var list []json.RawMessage
		if json.Unmarshal(member, &list) == nil && len(list) > 2 && list[0][0] == '{' {
			answer = bytes.Replace(answer, member, fmt.Appendf(nil, "[%s,%s]", list[0], list[1]), 1)
		}
	}
	return answer
}

// healthyRegions are us-east, the primary, and two standbys that have all of its log.
func healthyRegions(t *testing.T) *operators {
	const position = 1 << 26
	state, why := regions.Apply(regions.State{}, regions.Command{At: morning, By: "us-east/1",
		Bootstrap: &regions.Bootstrap{Cluster: "shops", ClusterID: "5f2c9a", Primary: "us-east", Epoch: 1, Position: 5,
			Regions: []regions.Region{{ID: "us-east"}, {ID: "eu-west"}, {ID: "ap-northeast"}}}})
	if why != nil {
		t.Fatal(why)
	}
	state.Sync = []regions.ID{"ap-northeast", "eu-west"}
	state.Names, state.Durability = state.Sync, regions.Durability{Mode: regions.Quorum, Since: morning}
	sights := map[regions.ID]regions.Sight{}
	for id := range state.Regions {
		db := regions.DatabaseStatus{Region: id, System: "7440", Epoch: 1, Timeline: 1, Position: position, At: morning}
		if id == state.Primary {
			db.Role, db.Sync = regions.RolePrimary, state.Sync
			db.Standbys = map[regions.ID]regions.LSN{"ap-northeast": position, "eu-west": position}
		} else {
			db.Role, db.Upstream, db.Streaming = regions.RoleStandby, state.Primary, true
		}
		sights[id] = regions.Sight{Known: true, Steady: time.Hour, Status: db}
	}
	return &operators{
		situation: regions.Situation{State: state, Term: 1, Led: time.Hour, Renewed: time.Second, Sights: sights}}
}
