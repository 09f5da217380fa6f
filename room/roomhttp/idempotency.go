package roomhttp

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/weftsync/weft/room"
)

const idempotencyKey = "Idempotency-Key"

var idempotencyHeader = header(idempotencyKey, "Any string. For a day, repeating the same request with the same key changes nothing and gets the same response.")

// keyStore says where the Idempotency-Keys of an operation that writes are stored.
type keyStore int

const (
	// storedByAPI means that the API stores a receipt, without the operation's help; see [api.runIdempotent].
	storedByAPI keyStore = iota
	// storedByRoom means that the room stores the key with the change; see [exchange.idempotency].
	storedByRoom
	// notStored is for an operation that does no harm when it is repeated.
	notStored
)

func fingerprint(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// fingerprint identifies a request by the given text and by its user, if it has one.
func (x *exchange) fingerprint(text []byte) string {
	if x.user == "" {
		return fingerprint(text)
	}
	return fingerprint([]byte(fingerprint(text) + x.user))
}

// idempotency returns the Key and Body of a [room.Write] or a [room.Guard]. what is everything that distinguishes two
// requests of the operation to one room. Each caller and each operation has keys of its own.
func (x *exchange) idempotency(what []byte) (key, body string) {
	if key = x.header(idempotencyKey); key == "" {
		return "", ""
	}
	key = strconv.Quote(x.caller.ID()) + key
	if x.op.id != "patchDocument" { // whose keys are in rooms that earlier releases stored
		key = x.op.id + key
	}
	return key, x.fingerprint(what)
}

// receipt is what the API remembers of a request that had a key.
type receipt struct {
	Request string `json:"q"`           // a fingerprint
	Attempt string `json:"a,omitempty"` // random, so that an attempt can tell its own claim
	Until   int64  `json:"u"`           // Unix time
	Status  int    `json:"s,omitempty"` // 0 while the request is being carried out
	Body    string `json:"b,omitempty"` // JSON
}

func (r receipt) String() string {
	text, _ := json.Marshal(r) // strings and numbers cannot fail
	return string(text)
}

const (
	// receiptTTL is how long a response is remembered.
	receiptTTL = 24 * time.Hour
	// claimTTL is how long a request whose node has died keeps its retries waiting.
	claimTTL = operationTimeout + receiptStoreTimeout
	// receiptStoreTimeout is how long storing a response may take.
	receiptStoreTimeout = 5 * time.Second
)

// runIdempotent carries out an operation, unless there is a receipt for its key: then it sends that response.
func (a *api) runIdempotent(x *exchange) error {
	if x.op.requestBody != nil {
		text, free, err := a.bodies.read(x, smallBody)
		defer free()
		if err != nil {
			return err
		}
		x.body = append([]byte{}, text...)
	}
	name := fingerprint(fmt.Appendf(nil, "%s %q %q %s", x.op.id, x.caller.ID(), x.r.URL.RawPath, x.header(idempotencyKey)))
	mine := receipt{
		Request: x.fingerprint(fmt.Appendf(nil, "%s %s", x.values.Encode(), x.body)), Attempt: rand.Text(), Until: time.Now().Add(claimTTL).Unix(),
	}
	switch first, err := a.claim(x.r.Context(), name, mine); {
	case err != nil:
		return &room.NotAsked{Why: err}
	case first == mine:
		return a.runClaimed(x, name, mine)
	case first.Request != mine.Request:
		return room.ErrKeyReused
	case first.Status == 0:
		x.w.Header().Set("Retry-After", "1")
		return problem(http.StatusConflict, "the first request with this Idempotency-Key is still being carried out; send this again in a moment")
	case first.Body == "":
		x.w.WriteHeader(first.Status)
		return nil
	default:
		return x.send(first.Status, json.RawMessage(first.Body))
	}
}

// claim stores mine unless there is a receipt that has not expired. It returns the one that is stored.
func (a *api) claim(ctx context.Context, name string, mine receipt) (receipt, error) {
	for expected := ""; ctx.Err() == nil; {
		found, err := a.receipts.SwapReceipt(ctx, name, expected, mine.String())
		if err != nil || found == expected {
			return mine, err
		}
		var first receipt
		if json.Unmarshal([]byte(found), &first) == nil && first.Until > time.Now().Unix() {
			return first, nil
		}
		expected = found
	}
	return mine, ctx.Err()
}

// runClaimed carries out an operation whose key it has claimed. It stores a success before the caller
// learns of it, and gives the key up after a failure.
func (a *api) runClaimed(x *exchange, name string, claim receipt) error {
	// A caller that goes away will retry, so the outcome must become known.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), operationTimeout)
	defer cancel()
	held, inner := &bufferedResponse{ResponseWriter: x.w}, *x
	inner.w, inner.r = held, x.r.WithContext(ctx)
	failure := inner.run()
	outcome := ""
	if failure == nil {
		outcome = receipt{Request: claim.Request, Until: time.Now().Add(receiptTTL).Unix(), Status: held.status, Body: string(held.body)}.String()
	}
	settling, cancel := context.WithTimeout(context.WithoutCancel(ctx), receiptStoreTimeout)
	defer cancel()
	if _, err := a.receipts.SwapReceipt(settling, name, claim.String(), outcome); err != nil {
		a.config.Logger.Warn("the response to a request with an Idempotency-Key cannot be stored", "operation", x.op.id, "error", err)
	}
	if failure == nil {
		x.w.WriteHeader(held.status)
		_, _ = x.w.Write(held.body) // the caller may be gone
	}
	return failure
}

// bufferedResponse buffers a response's status and body.
type bufferedResponse struct {
	http.ResponseWriter
	status int
	body   []byte
}

func (h *bufferedResponse) WriteHeader(status int) { h.status = status }

func (h *bufferedResponse) Write(b []byte) (int, error) {
	h.body = append(h.body, b...)
	return len(b), nil
}
