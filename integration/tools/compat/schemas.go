package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// schema is the part of a JSON Schema that programs depend on.
type schema struct {
	Ref                 string `json:"$ref"`
	Type                any    // a name or a list of names
	Enum                []json.RawMessage
	Properties          map[string]*schema
	Required            []string
	Items               *schema
	Additional          *schema `json:"additionalProperties"`
	AnyOf, OneOf, AllOf []*schema
}

// UnmarshalJSON also takes the schemas true and false.
func (s *schema) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return nil
	}
	type plain schema
	return json.Unmarshal(text, (*plain)(s))
}

// schemaWalk turns schemas into facts.
type schemaWalk struct {
	facts
	named  map[string]*schema
	within []string // the references being followed
}

// walk describes the value at path. input says that programs write it; otherwise they read it.
func (w *schemaWalk) walk(path string, s *schema, input bool) {
	w.add(path)
	if s == nil || slices.Contains(w.within, s.Ref) {
		return
	}
	if s.Ref != "" {
		w.within = append(w.within, s.Ref)
		w.walk(path, w.named[s.Ref[strings.LastIndex(s.Ref, "/")+1:]], input)
		w.within = w.within[:len(w.within)-1]
	}
	kinds, _ := s.Type.([]any)
	if kind, ok := s.Type.(string); ok {
		kinds = []any{kind}
	}
	for _, kind := range kinds {
		if input || kind != "null" {
			w.add(path, ": ", fmt.Sprint(kind))
		}
	}
	for _, value := range s.Enum {
		w.add(path, " = ", string(value))
	}
	for name, member := range s.Properties {
		w.walk(path+"."+name, member, input)
	}
	for _, name := range s.Required {
		if input {
			w.add(path, requires, name)
		} else {
			w.add(path, ".", name, " is always there")
		}
	}
	if s.Items != nil {
		w.walk(path+"[]", s.Items, input)
	}
	if a := s.Additional; a != nil && (a.Ref != "" || a.Type != nil) {
		w.walk(path+".*", a, input)
	}
	for _, alternative := range slices.Concat(s.AnyOf, s.OneOf, s.AllOf) {
		w.walk(path, alternative, input)
	}
}

// chartFacts lists the values in a chart's schema, which refuses all others.
func chartFacts(text []byte) (facts, error) {
	var s schema
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("the chart's schema: %w", err)
	}
	var w schemaWalk
	w.walk("values", &s, true)
	// Helm fills in what is required from values.yaml.
	return slices.DeleteFunc(w.facts, func(fact string) bool { return strings.Contains(fact, requires) }), nil
}

type operation struct {
	OperationID string
	Parameters  []struct {
		Name, In string
		Required bool
		Schema   *schema
	}
	RequestBody message
	Responses   map[string]message
}

type message struct {
	Headers map[string]json.RawMessage
	Content map[string]struct{ Schema *schema }
}

// httpFacts lists the routes and members in an OpenAPI description.
func httpFacts(text []byte) (facts, error) {
	var api struct {
		Paths, Webhooks map[string]map[string]operation
		Components      struct{ Schemas map[string]*schema }
	}
	if err := json.Unmarshal(text, &api); err != nil {
		return nil, fmt.Errorf("the OpenAPI description: %w", err)
	}
	w := schemaWalk{named: api.Components.Schemas}
	for name := range w.named { // generated clients name their types after these
		w.add("schema ", name)
	}
	for path, methods := range api.Paths {
		for method, op := range methods {
			w.operation(strings.ToUpper(method)+" "+path, op)
		}
	}
	for event, methods := range api.Webhooks {
		for _, op := range methods {
			w.message("webhook "+event, op.RequestBody, false)
		}
	}
	return w.facts, nil
}

func (w *schemaWalk) operation(route string, op operation) {
	w.add(route)
	w.add(route, " is called ", op.OperationID)
	for _, p := range op.Parameters {
		w.walk(route+" "+p.In+" "+p.Name, p.Schema, true)
		if p.Required {
			w.add(route, requires, p.In, " ", p.Name)
		}
	}
	w.message(route+" takes", op.RequestBody, true)
	for status, response := range op.Responses {
		if status >= "400" { // all routes share the form of errors
			w.message("error", response, false)
		} else {
			w.message(route+" "+status, response, false)
		}
	}
}

func (w *schemaWalk) message(subject string, m message, input bool) {
	if !input {
		w.add(subject)
	}
	for name := range m.Headers {
		w.add(subject, " header ", name)
	}
	for mediaType, content := range m.Content {
		w.walk(subject+" "+mediaType+" $", content.Schema, input)
	}
}

var adminAddress = regexp.MustCompile(`admin\W+(?:http://)?(127\.0\.0\.1:\d+)`)

// fetchOpenAPI starts a server and returns its OpenAPI description.
func fetchOpenAPI(weft string) ([]byte, error) {
	server := command("", weft, "serve", "--dev", "--store=memory", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0")
	log, err := server.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := server.Start(); err != nil {
		return nil, err
	}
	kill := func() { _ = server.Process.Kill() }
	defer func() { kill(); _ = server.Wait() }()
	defer time.AfterFunc(time.Minute, kill).Stop()
	var logged []string
	for scanner := bufio.NewScanner(log); scanner.Scan(); {
		if address := adminAddress.FindStringSubmatch(scanner.Text()); address != nil {
			return get("http://" + address[1] + "/v1/openapi.json")
		}
		logged = append(logged, scanner.Text())
	}
	return nil, errors.New("weft serve did not log its admin address:\n" + strings.Join(logged, "\n"))
}

func get(url string) ([]byte, error) {
	response, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}
