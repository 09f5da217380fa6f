package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"
)

// Parser reads client messages. It keeps its buffers from one message to the
// next. It is not safe for concurrent use.
type Parser struct {
	// SkipsConditions makes the conditions of an edit unknown members, as they are in the log entries of old editions.
	SkipsConditions bool

	limits Limits
	data   []byte
	rd     bytes.Buffer
	dec    jsontext.Decoder
	msg    Message
	kept   int // total capacity of all lists in msg, in elements

	deltas  []Delta // that the fields of msg point to
	scratch []Field // see exactComponent

	violation *Violation // the first violation in the current member
	member    string
	index     int // of the patch within the list
	key       []byte
}

// maxRetained is how many list elements a parser may retain for the next message. Without a limit,
// messages that are each large in a different place would make it grow indefinitely.
const maxRetained = 1 << 14

// NewParser returns a parser that enforces the limits.
func NewParser(limits Limits) *Parser {
	return &Parser{limits: limits.WithDefaults()}
}

// lenient accepts duplicate names (the last wins) and lone surrogates, as JavaScript does. UTF-8
// validation is left to the socket.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// forget drops the lists that were kept for the next message.
func (p *Parser) forget() { p.msg, p.deltas, p.scratch, p.kept = Message{}, nil, nil, 0 }

// Parse reads one message. The message and everything it points to are valid until the next call,
// as long as data is not modified. Any error is a [*Violation]. Input that the protocol ignores is
// not an error and yields a message of kind [Ignored].
func (p *Parser) Parse(data []byte) (*Message, error) {
	p.data = data
	p.rd = *bytes.NewBuffer(data)
	p.dec.Reset(&p.rd, lenient...)
	if p.kept > maxRetained {
		p.forget()
	}
	p.deltas = p.deltas[:0]
	m := &p.msg
	m.Kind, m.ID, m.Token = Ignored, nil, ""
	m.LastTimestamp, m.ProtocolVersion = math.NaN(), math.NaN()
	m.Document.reset()
	m.Presence.reset()
	m.Correct.reset()
	m.Expect.reset()
	m.CorrectAll, m.Module, m.Refused, m.After, m.First = false, false, nil, nil, 0
	p.violation = nil
	p.member, p.key = "", nil

	err := p.message(m)
	if err == nil {
		if _, err = p.dec.ReadToken(); errors.Is(err, io.EOF) {
			err = nil
		} else if err == nil {
			err = errTrailing
		}
	}
	switch violation, invalid := errors.AsType[*Violation](err); {
	case err == nil:
		return m, nil
	case invalid:
		return nil, violation
	case isTooDeep(err):
		return nil, &Violation{"message", "message", "is nested too deeply"}
	default:
		m.Kind = Ignored
		return m, nil
	}
}

// isTooDeep checks only the underlying error, because the full error quotes the input, which may
// contain anything.
func isTooDeep(err error) bool {
	var syntax *jsontext.SyntacticError
	return errors.As(err, &syntax) && syntax.Err != nil && syntax.Err.Error() == "exceeded max depth"
}

var errTrailing = errors.New("text after the message")

// memberOf describes a known message member, looked up by its quoted name.
type memberOf struct {
	name string
	read func(*Parser, *Message) error
	of   [AuthRefresh + 1]bool // the kinds it applies to
}

var members = map[string]*memberOf{
	`"type"`:             {"type", (*Parser).readType, [...]bool{AuthRefresh: false}},
	`"messageId"`:        {"messageId", (*Parser).readID, [...]bool{Patch: true, AuthRefresh: false}},
	`"documentPatches"`:  {"documentPatches", (*Parser).readDocument, [...]bool{Patch: true, Reconnect: true, AuthRefresh: false}},
	`"ephemeralPatches"`: {"ephemeralPatches", (*Parser).readPresence, [...]bool{Patch: true, Reconnect: true, AuthRefresh: false}},
	`"expect"`:           {"expect", (*Parser).readExpect, [...]bool{Patch: true, AuthRefresh: false}},
	`"after"`:            {"after", (*Parser).readAfter, [...]bool{Patch: true, AuthRefresh: false}},
	`"first"`:            {"first", (*Parser).readFirst, [...]bool{Patch: true, AuthRefresh: false}},
	`"weft:tell"`:        {"weft:tell", (*Parser).readCorrect, [...]bool{Patch: true, Reconnect: true, AuthRefresh: false}},
	`"weft:tellAll"`:     {"weft:tellAll", (*Parser).readCorrectAll, [...]bool{Patch: true, Reconnect: true, AuthRefresh: false}},
	`"weft:refused"`:     {"weft:refused", (*Parser).readRefused, [...]bool{Patch: true, AuthRefresh: false}},
	`"weft"`:             {"weft", (*Parser).readModule, [...]bool{Reconnect: true, AuthRefresh: false}},
	`"lastTimestamp"`:    {"lastTimestamp", (*Parser).readLastTimestamp, [...]bool{Reconnect: true, AuthRefresh: false}},
	`"protocolVersion"`:  {versionMember, (*Parser).readProtocolVersion, [...]bool{Reconnect: true, AuthRefresh: false}},
	`"token"`:            {"token", (*Parser).readToken, [...]bool{AuthRefresh: true}},
}

const versionMember = "protocolVersion"

// memberViolations holds what is wrong with each member, as of its last appearance.
type memberViolations struct {
	n    int
	list [10]struct {
		member    *memberOf
		violation *Violation
	}
}

func (f *memberViolations) set(member *memberOf, v *Violation) {
	at := 0
	for at < f.n && f.list[at].member != member {
		at++
	}
	if at == f.n {
		if v == nil {
			return
		}
		f.n++
	}
	f.list[at].member, f.list[at].violation = member, v
}

// firstRelevant returns the first fault that is relevant to the message's kind.
func (f *memberViolations) firstRelevant(m *Message) error {
	otherVersion := m.Kind == Reconnect && m.ProtocolVersion != Version
	for _, fault := range f.list[:f.n] {
		if fault.violation == nil || !fault.member.of[m.Kind] {
			continue
		}
		// In another protocol version, the other members may mean anything.
		if otherVersion && fault.member.name != versionMember {
			continue
		}
		return fault.violation
	}
	return nil
}

// message reads the whole object before reporting a violation: the type may come last, a member may
// be repeated, and text that turns out not to be JSON is ignored regardless of earlier faults.
func (p *Parser) message(m *Message) error {
	switch p.dec.PeekKind() {
	case '{':
	case 'n':
		// Non-object JSON is ignored, but null has a history of crashing servers, so the sender
		// should learn that it is invalid.
		if err := p.dec.SkipValue(); err != nil {
			return err
		}
		if _, err := p.dec.ReadToken(); !errors.Is(err, io.EOF) {
			return errTrailing
		}
		return &Violation{"message", "message", "must be an object, not null"}
	default:
		return p.dec.SkipValue()
	}
	var f memberViolations
	err := p.each(func(name []byte) error {
		member := members[string(name)]
		if member == nil || p.SkipsConditions && isCondition(name) {
			return p.dec.SkipValue()
		}
		p.violation, p.member, p.index, p.key = nil, member.name, -1, nil
		err := member.read(p, m)
		f.set(member, p.violation)
		return err
	})
	if err != nil {
		return err
	}
	if _, err := p.dec.ReadToken(); !errors.Is(err, io.EOF) {
		return errTrailing
	}
	return f.firstRelevant(m)
}

// each reads an object, calling f with each name in canonical form. f reads the value.
func (p *Parser) each(f func(name []byte) error) error {
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	for p.dec.PeekKind() != '}' {
		name, err := p.value()
		if err == nil {
			err = f(Canonical(name))
		}
		if err != nil {
			return err
		}
	}
	_, err := p.dec.ReadToken()
	return err
}

// addViolation records the first violation in the current member. The rest of the member is still read,
// because violations count only if the text is valid JSON.
func (p *Parser) addViolation(place, problem string) {
	if p.violation != nil {
		return
	}
	member := p.member
	if p.index >= 0 {
		member += "[" + strconv.Itoa(p.index) + "]"
	}
	full := member
	if p.key != nil {
		full += "[" + shorten(p.key) + "]"
	}
	p.violation = &Violation{Member: member, Place: full + place, Problem: problem}
}

// shorten keeps a quoted key or name short enough that a close reason has room
// for what is wrong with it.
func shorten(quoted []byte) string {
	const maxLength = 40
	if len(quoted) <= maxLength {
		return string(quoted)
	}
	return CutReason(strings.ToValidUTF8(string(quoted[:maxLength]), "")) + `…"`
}

// skipInvalid records a violation and skips the mistyped value.
func (p *Parser) skipInvalid(place, problem string) error {
	p.addViolation(place, problem)
	return p.dec.SkipValue()
}

// value reads the next value and returns it as a subslice of the input.
func (p *Parser) value() ([]byte, error) {
	v, err := p.dec.ReadValue()
	if err != nil {
		return nil, err
	}
	end := int(p.dec.InputOffset())
	return p.data[end-len(v) : end : end], nil
}

func (p *Parser) readType(m *Message) error {
	raw, err := p.value()
	if err != nil {
		return err
	}
	m.Kind = Ignored
	if raw[0] != '"' {
		return nil
	}
	switch string(Canonical(raw)) {
	case `"patch"`:
		m.Kind = Patch
	case `"reconnect"`:
		m.Kind = Reconnect
	case `"auth-refresh"`:
		m.Kind = AuthRefresh
	}
	return nil
}

func (p *Parser) readID(m *Message) (err error) {
	if p.dec.PeekKind() != '"' {
		return p.skipInvalid("", "must be a string")
	}
	m.ID, err = p.value()
	return err
}

func (p *Parser) readModule(m *Message) error {
	raw, err := p.value()
	m.Module = string(raw) == "1"
	return err
}

func (p *Parser) readRefused(m *Message) (err error) {
	m.Refused, err = p.value()
	return err
}

func (p *Parser) readToken(m *Message) error {
	if p.dec.PeekKind() != '"' {
		return p.skipInvalid("", "must be a string")
	}
	raw, err := p.value()
	if err != nil {
		return err
	}
	text, err := jsontext.AppendUnquote(nil, raw)
	if err != nil {
		p.addViolation("", "must be Unicode text")
		return nil
	}
	m.Token = string(text)
	return nil
}

func (p *Parser) readLastTimestamp(m *Message) (err error) {
	m.LastTimestamp, err = p.number()
	return err
}

func (p *Parser) readProtocolVersion(m *Message) (err error) {
	m.ProtocolVersion, err = p.number()
	return err
}

// number reads a number the way JavaScript does: as a double, infinite on overflow. Any other value
// is recorded as a violation and read as NaN.
func (p *Parser) number() (float64, error) {
	if p.dec.PeekKind() != '0' {
		return math.NaN(), p.skipInvalid("", "must be a number")
	}
	raw, err := p.value()
	if err != nil {
		return 0, err
	}
	f, _ := strconv.ParseFloat(string(raw), 64) // out of range: ±Inf, as in JavaScript
	return f, nil
}
