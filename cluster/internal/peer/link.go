package peer

import (
	"bufio"
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/transport/rawtcp"
)

const (
	// MaxEntry is the maximum size of a record's data, in bytes.
	MaxEntry = 256 << 10
	// HandshakeTimeout is how long each end waits for the other during the handshake.
	HandshakeTimeout = time.Second

	linkHello  = "weft-link "
	nonceBytes = 16
	maxRecord  = MaxEntry + 64
	// maxFirstRecord limits the size of each end's first record, which holds only a number and whose
	// sender is not yet authenticated.
	maxFirstRecord = 64
	// maxRetainedBuffer is the largest buffer that a link keeps between records. A busy node writes several full entries at once.
	maxRetainedBuffer = 256 << 10
	readBuffer        = 64 << 10
)

// Record is one message on a link.
type Record struct {
	Kind   byte
	Number uint64
	Data   []byte
}

// The kinds of records. The first two have a number and an entry, the last only a number.
const (
	Entry   = 1 // an entry of the edge's stream
	Urgent  = 2 // like Entry, but a caller is waiting for its delivery
	Confirm = 3 // how far the edge has delivered
)

// ErrBroken is wrapped by errors about protocol violations.
var ErrBroken = errors.New("a link between nodes is broken")

// Link is a connection from an owner's node to an edge's peer port. It carries the entries that
// would otherwise go to the edge's stream. After the listener's greeting, the owner's node sends
// "weft-link <incarnation> <nonce>\n" and the listener replies with its own nonce. Both then send
// records sealed with keys derived from the two nonces and a secret stored in Redis. Without read
// access to Redis, records can be neither read nor forged.
//
// The owner's node sends entries, numbered as in the stream. The edge confirms the number up to
// which it has delivered them, whichever way they arrived. One goroutine may receive while others
// send.
type Link struct {
	conn   *rawtcp.Conn
	r      *bufio.Reader
	open   cipher.AEAD
	read   nonce // of the next record
	in     []byte
	length [4]byte // of the record being read

	mu      sync.Mutex
	seal    cipher.AEAD
	written nonce  // of the next record
	out     []byte // the buffer for sealed records
}

// newLink derives the keys of one end. The dialer's nonce comes first.
func newLink(conn *rawtcp.Conn, r *bufio.Reader, secret, nonces []byte, dialer bool) (*Link, error) {
	var ends [2]cipher.AEAD
	for n, info := range []string{"weft link, dialer", "weft link, listener"} {
		key, err := hkdf.Key(sha256.New, secret, nonces, info, 16)
		if err != nil {
			return nil, err
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, err
		}
		if ends[n], err = cipher.NewGCM(block); err != nil {
			return nil, err
		}
	}
	l := &Link{conn: conn, r: r, seal: ends[0], open: ends[1]}
	if !dialer {
		l.seal, l.open = l.open, l.seal
	}
	return l, nil
}

// nonce is a record's nonce: the number of records before it.
type nonce [12]byte

func (n *nonce) count() uint64 { return binary.BigEndian.Uint64(n[4:]) }
func (n *nonce) advance()      { binary.BigEndian.PutUint64(n[4:], n.count()+1) }

// appendRecord seals r and appends it to b. Records must be written in the order they were sealed.
func (l *Link) appendRecord(b []byte, r Record) []byte {
	at := len(b)
	b = append(b, 0, 0, 0, 0, r.Kind)
	b = binary.AppendUvarint(b, r.Number)
	b = append(b, r.Data...)
	b = l.seal.Seal(b[:at+4], l.written[:], b[at+4:], nil)
	l.written.advance()
	binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// Send writes records in one write with a timeout. After an error the link is unusable.
func (l *Link) Send(within time.Duration, records ...Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := l.out[:0]
	for _, r := range records {
		out = l.appendRecord(out, r)
	}
	if cap(out) <= maxRetainedBuffer {
		l.out = out
	}
	if out = out[l.conn.WriteNow(out):]; len(out) == 0 { // the usual case needs no timer
		return nil
	}
	_ = l.conn.SetWriteDeadline(time.Now().Add(within))
	_, err := l.conn.Write(out)
	_ = l.conn.SetWriteDeadline(time.Time{}) // an expired deadline would stop WriteNow
	return err
}

// Receive reads a record. Its data is valid until the next call.
func (l *Link) Receive() (Record, error) {
	if _, err := io.ReadFull(l.r, l.length[:]); err != nil {
		return Record{}, err
	}
	n := int(binary.BigEndian.Uint32(l.length[:]))
	if n > maxRecord || n > maxFirstRecord && l.read.count() == 0 {
		return Record{}, ErrBroken
	}
	if cap(l.in) < n || cap(l.in) > maxRetainedBuffer && n < maxRetainedBuffer {
		l.in = make([]byte, max(n, 4<<10))
	}
	sealed := l.in[:n]
	if _, err := io.ReadFull(l.r, sealed); err != nil {
		return Record{}, err
	}
	text, err := l.open.Open(sealed[:0], l.read[:], sealed, nil)
	if err != nil {
		return Record{}, fmt.Errorf("%w: %w", ErrBroken, err)
	}
	l.read.advance()
	if len(text) == 0 {
		return Record{}, ErrBroken
	}
	number, n := binary.Uvarint(text[1:])
	if n <= 0 {
		return Record{}, ErrBroken
	}
	return Record{text[0], number, text[1+n:]}, nil
}

// Close closes the link and unblocks pending calls.
func (l *Link) Close() { _ = l.conn.Close() }

// Dial connects to an edge's peer port. It returns the link and the number of the last entry that
// the edge has received from this node.
func Dial(ctx context.Context, addr, self, edge string, secret func(context.Context) ([]byte, error)) (_ *Link, received uint64, err error) {
	d := net.Dialer{Timeout: HandshakeTimeout, KeepAliveConfig: keepAlive}
	tcp, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, 0, err
	}
	conn := rawtcp.New(tcp)
	defer func() {
		if err != nil {
			_ = conn.Close()
		}
	}()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(HandshakeTimeout))
	nonces := make([]byte, nonceBytes, 2*nonceBytes)
	_, _ = rand.Read(nonces)
	if _, err := fmt.Fprintf(&conn, "%s%s %x\n", linkHello, self, nonces); err != nil {
		return nil, 0, err
	}
	r := bufio.NewReaderSize(&conn, readBuffer)
	greeting, err := r.ReadSlice('\n')
	if err != nil {
		return nil, 0, err
	}
	if string(greeting) != hello+edge+"\n" {
		return nil, 0, fmt.Errorf("%w: a different node answered", ErrBroken)
	}
	nonces = nonces[:2*nonceBytes]
	if _, err := io.ReadFull(r, nonces[nonceBytes:]); err != nil {
		return nil, 0, err
	}
	key, err := secret(ctx)
	if err != nil {
		return nil, 0, err
	}
	l, err := newLink(&conn, r, key, nonces, true)
	if err != nil {
		return nil, 0, err
	}
	if err := l.Send(HandshakeTimeout, Record{Kind: Confirm}); err != nil { // proves knowledge of the secret
		return nil, 0, err
	}
	has, err := l.Receive()
	if err == nil && has.Kind != Confirm {
		err = ErrBroken
	}
	if err != nil {
		return nil, 0, err
	}
	return l, has.Number, conn.SetDeadline(time.Time{})
}

// Accept is the counterpart of [Dial], called after the greeting has been written and a line read.
// It returns the link and the node that dialed. The edge must then confirm the last entry it has.
func Accept(ctx context.Context, conn *rawtcp.Conn, r *bufio.Reader, line []byte, secret func(context.Context) ([]byte, error)) (_ *Link, owner string, err error) {
	_ = conn.SetDeadline(time.Now().Add(HandshakeTimeout))
	text, ok := strings.CutPrefix(string(bytes.TrimSuffix(line, []byte("\n"))), linkHello)
	owner, nonce, _ := strings.Cut(text, " ")
	nonces, err := hex.DecodeString(nonce)
	if !ok || err != nil || len(nonces) != nonceBytes || owner == "" {
		return nil, "", ErrBroken
	}
	nonces = append(nonces, make([]byte, nonceBytes)...)
	_, _ = rand.Read(nonces[nonceBytes:])
	if _, err := conn.Write(nonces[nonceBytes:]); err != nil {
		return nil, "", err
	}
	key, err := secret(ctx)
	if err != nil {
		return nil, "", err
	}
	l, err := newLink(conn, r, key, nonces, false)
	if err != nil {
		return nil, "", err
	}
	if r, err := l.Receive(); err != nil || r.Kind != Confirm {
		return nil, "", errors.Join(ErrBroken, err)
	}
	l.r = bufio.NewReaderSize(r, readBuffer) // allocated only after authentication
	return l, owner, conn.SetDeadline(time.Time{})
}
