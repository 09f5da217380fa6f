package roomhttp

import (
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// huma generates the OpenAPI spec from Go types. Requests do not go through it: documents are too
// large to decode and encode by reflection, and we want our own error messages.

func newSpec() *huma.OpenAPI {
	return &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{
			Title: "Weft", Version: "1",
			Description: "Rooms, their documents, and who is in them. Any node answers for every room. " +
				"A room id is any string; in a URL, write a slash in it as %2F.",
		},
		Components: &huma.Components{
			Schemas:         huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer),
			SecuritySchemes: map[string]*huma.SecurityScheme{"key": {Type: "http", Scheme: "bearer", Description: "An API key, if the server has any."}},
		},
		Security: []map[string][]string{{"key": {}}, {}},
	}
}

// inPath matches the parameters in an operation's path.
var inPath = regexp.MustCompile(`{(\w+)}`)

// describe adds an operation to the spec.
func (a *api) describe(o *operation) *huma.Operation {
	d := &huma.Operation{
		OperationID: o.id, Method: o.method, Path: o.path, Summary: o.summary, Responses: map[string]*huma.Response{},
		Tags: []string{strings.Split(o.path, "/")[2]}, Description: "Needs the scope `" + o.scope + "`.",
	}
	switch o.scope {
	case anyScope:
		d.Description = "Needs no scope."
	case RoomsEdit:
		d.Description = "Needs the scope `" + RoomsWrite + "` or `" + RoomsEdit + "`."
	}
	for _, name := range inPath.FindAllStringSubmatch(o.path, -1) {
		d.Parameters = append(d.Parameters, &huma.Param{Name: name[1], In: "path", Required: true, Schema: &huma.Schema{Type: "string"}})
	}
	d.Parameters = append(d.Parameters, o.params...)
	if o.requestBody != nil {
		d.RequestBody = &huma.RequestBody{Content: a.content(o.requestBody, o.id+"Body")}
	}
	d.Responses[strconv.Itoa(o.status)] = &huma.Response{Description: http.StatusText(o.status), Content: a.content(o.responseBody, o.id+"Answer")}
	errors := slices.Concat(commonStatuses, o.errors)
	if o.method != http.MethodGet {
		errors = append(errors, http.StatusInternalServerError, http.StatusGatewayTimeout)
	}
	for _, status := range errors {
		r := &huma.Response{Description: http.StatusText(status)}
		switch {
		case status == http.StatusOK:
			r.Content = a.content(o.responseBody, o.id+"Answer")
		case status == http.StatusGone:
			r.Content = a.content(types{"application/problem+json": gone{}}, "")
		case status == http.StatusUnprocessableEntity:
			r.Content = a.content(types{"application/problem+json": unprocessable{}}, "")
		case status >= http.StatusBadRequest:
			r.Content = a.content(types{"application/problem+json": Problem{}}, "")
		}
		d.Responses[strconv.Itoa(status)] = r
	}
	a.spec.AddOperation(d)
	return d
}

// commonStatuses lists the statuses that any operation may return.
var commonStatuses = []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusServiceUnavailable}

func (a *api) content(t types, name string) map[string]*huma.MediaType {
	if t == nil {
		return nil
	}
	content := map[string]*huma.MediaType{}
	for kind, value := range t {
		content[kind] = &huma.MediaType{Schema: a.spec.Components.Schemas.Schema(reflect.TypeOf(value), true, name)}
	}
	return content
}

// query describes a query parameter. kind is a JSON type.
func query(name, kind, doc string) *huma.Param {
	return &huma.Param{Name: name, In: "query", Description: doc, Schema: &huma.Schema{Type: kind}}
}

// listQuery describes a query parameter that may be repeated.
func listQuery(name, doc string) *huma.Param {
	p := query(name, "array", doc)
	p.Schema.Items = &huma.Schema{Type: "string"}
	return p
}

// header describes a header that an operation reads.
func header(name, doc string) *huma.Param {
	return &huma.Param{Name: name, In: "header", Description: doc, Schema: &huma.Schema{Type: "string"}}
}

// serveSpec serves the spec as JSON and as HTML. Neither needs a key: the spec holds no secrets,
// and a browser could not send one. The spec is built and rendered when it is first requested, since that costs
// far more than the rest of [New].
func (a *api) serveSpec(operations []*operation) {
	described := sync.OnceValue(func() (list []*huma.Operation) {
		for _, o := range operations {
			list = append(list, a.describe(o))
		}
		a.describeWebhooks()
		for _, s := range a.spec.Components.Schemas.Map() {
			s.AdditionalProperties = nil // huma forbids extra properties, but a later version may add some
		}
		return list
	})
	serve := func(path string, header http.Header, render func() ([]byte, error)) {
		render = sync.OnceValues(render)
		a.mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			body, err := render()
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			maps.Copy(w.Header(), header.Clone())
			_, _ = w.Write(body)
		})
	}
	serve("/v1/openapi.json", http.Header{"Content-Type": {"application/json"}}, func() ([]byte, error) {
		described()
		return json.Marshal(a.spec)
	})
	serve("/v1/docs", http.Header{
		"Content-Type":            {"text/html; charset=utf-8"},
		"Content-Security-Policy": {"default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"},
	}, func() ([]byte, error) { return renderDocs(a.spec, described()), nil })
}
