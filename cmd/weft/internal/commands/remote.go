package commands

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// remote holds the options of a command that calls a running server.
type remote struct {
	target
	asJSON bool
}

// remote builds a command that calls a running server and takes the arguments named in args.
func (p program) remote(name, args, usage string, own []*settings.Setting, r *remote, do func(ctx context.Context, args []string) error) cli.Command {
	table := settings.Table{{Settings: append(own, jsonSwitch(&r.asJSON, "print the API's response"))}, r.group()}
	return cli.Command{Name: name, Args: args, Usage: usage, Table: table, InFile: inServerFile(), Locate: p.locate(&r.target), Run: func(ctx context.Context, from settings.Sources) error {
		given, problems := table.Read(from)
		if err := cmp.Or(problems...); err != nil {
			return err
		}
		if err := checkArgs(name, args, given); err != nil {
			return err
		}
		return p.withProblem(r, do(ctx, given))
	}}
}

// withProblem returns err. With --json it first prints the response that caused it.
func (p program) withProblem(r *remote, err error) error {
	if refused, ok := errors.AsType[*client.Problem](err); ok && r.asJSON && refused.JSON != nil {
		err = errors.Join(err, p.writeBody(refused.JSON))
	}
	return err
}

var endOfMoment = regexp.MustCompile(`^(ago|\d+:[\d:]+)$`)

// checkArgs checks that a command has the right number of arguments and that none is empty.
func checkArgs(name, want string, given []string) error {
	if n := len(strings.Fields(want)); len(given) != n {
		usage := strings.TrimSpace(name + " " + want)
		if len(given) > n && slices.ContainsFunc(given, endOfMoment.MatchString) {
			usage += `; put quotes around a moment that has spaces, as in "1h ago"`
		}
		return settings.UsageError("usage: weft %s", usage)
	}
	for i, one := range given {
		if one == "" {
			return settings.UsageError("%s is empty", strings.Fields(want)[i])
		}
	}
	return nil
}

// call sends a request and decodes the response. With --json it also prints the response.
func (p program) call(ctx context.Context, r *remote, request client.Request, into any) (printed bool, err error) {
	text, err := r.JSON(ctx, request, into)
	if err != nil || !r.asJSON || len(text) == 0 {
		return r.asJSON, err
	}
	return true, p.writeBody(text)
}

func get(path string) client.Request {
	return client.Request{Method: http.MethodGet, Path: path, Retry: true}
}

// writeBody prints an API response, followed by a newline.
func (p program) writeBody(text []byte) error {
	_, err := fmt.Fprintf(p.Stdout, "%s\n", bytes.TrimSpace(text))
	return err
}

func (p program) writeJSON(v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return p.writeBody(text)
}

// listing holds one or more parts of an API list.
type listing[T any] struct {
	Items []T     `json:"items"`
	Next  *string `json:"next"`
}

// listAll pages through a list and returns at most limit items, or all if limit is 0.
func listAll[T any](ctx context.Context, r *remote, path string, query url.Values, limit int) (all listing[T], err error) {
	all.Items = []T{}
	for {
		query.Set("limit", strconv.Itoa(listingLength(limit, len(all.Items))))
		var one listing[T]
		if _, err := r.JSON(ctx, client.Request{Method: http.MethodGet, Path: path, Query: query, Retry: true}, &one); err != nil {
			return all, err
		}
		all.Items, all.Next = append(all.Items, one.Items...), one.Next
		if one.Next == nil || len(all.Items) == limit {
			return all, nil
		}
		query.Set("after", *one.Next)
	}
}

// listingLength returns how many items to ask for next.
func listingLength(limit, have int) int {
	const maxLength = 1000
	if limit == 0 {
		return maxLength
	}
	return min(maxLength, limit-have)
}

// printList prints a list as JSON, or as a table with a row for each item.
func printList[T any](p program, r *remote, items listing[json.RawMessage], head []string, row func(T) []cell) error {
	if r.asJSON {
		return p.writeJSON(items)
	}
	rows := [][]cell{}
	for _, text := range items.Items {
		var item T
		if json.Unmarshal(text, &item) != nil {
			return errors.New("cannot understand the response: the server runs another version")
		}
		rows = append(rows, row(item))
	}
	if err := p.style(p.Stdout).table(p.Stdout, head, rows); err != nil || items.Next == nil {
		return err
	}
	_, err := fmt.Fprintf(p.Stdout, "More results: --after %s\n", printable(*items.Next))
	return err
}

// printAll fetches a whole list, and prints it with [printList].
func printAll[T any](ctx context.Context, p program, r *remote, path string, query url.Values, head []string, row func(T) []cell) error {
	items, err := listAll[json.RawMessage](ctx, r, path, query, 0)
	if err != nil {
		return err
	}
	return printList(p, r, items, head, row)
}

func number[N int | int64](n N) cell { return cell{text: humanize.Comma(int64(n)), right: true} }

func size(n int) cell { return cell{text: humanize.IBytes(uint64(max(0, n))), right: true} }

// ago says how long ago something was.
func ago(at *time.Time) string {
	if at == nil || at.IsZero() {
		return "unknown"
	}
	return humanize.Time(*at)
}

// follow prints an event stream until the stream or ctx ends. Each event is printed raw with
// --json, and formatted by line otherwise.
func (p program) follow(ctx context.Context, r *remote, path string, line func(data []byte) string) error {
	response, err := r.Do(ctx, client.Request{Method: http.MethodGet, Path: path, Header: http.Header{"Accept": {"text/event-stream"}}})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	lines := bufio.NewReader(response.Body)
	for {
		text, err := lines.ReadString('\n')
		text = strings.TrimRight(text, "\r\n")
		switch name, value, _ := strings.Cut(text, ":"); {
		case err != nil && ctx.Err() != nil:
			return nil // interrupted by the user
		case err != nil:
			return errors.New("the server has ended the stream: run the command again to continue")
		case name == "data":
			data := []byte(strings.TrimPrefix(value, " "))
			out := string(data)
			if !r.asJSON {
				out = line(data)
			}
			if _, err := fmt.Fprintln(p.Stdout, out); err != nil {
				return err
			}
		}
	}
}
