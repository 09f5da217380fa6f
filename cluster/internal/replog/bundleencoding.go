package replog

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Flags for the fields that are set in an output.
const (
	outTo uint64 = 1 << iota
	outExcept
	outFrame
	outSoft
	outClose
	outGrant
	outJoined
	outReply
	outDiffPending
	outLate
	outSkipped
	outEdit
)

// EncodeBundle encodes a bundle in the given format version. Diffs must already have been converted
// to frames.
func EncodeBundle(x *Bundle, version int) []byte {
	size := numbersSize + len(x.Owner)
	for i := range x.Outputs {
		o := &x.Outputs[i]
		size += numbersSize + len(o.Room) + len(o.To) + len(o.Except) + o.Frame.Len()
	}
	b := format.Append(make([]byte, 0, size), version)
	b = AppendText(b, x.Owner)
	b = binary.AppendUvarint(b, uint64(x.Partition))
	b = binary.AppendUvarint(b, x.Epoch)
	b = appendID(b, x.Upto)
	b = binary.AppendUvarint(b, x.Confirmed)
	b = binary.AppendUvarint(b, x.Expected)
	b = binary.AppendUvarint(b, uint64(len(x.Outputs)))
	for i := range x.Outputs {
		b = appendOutput(b, &x.Outputs[i])
	}
	return b
}

func appendOutput(b []byte, o *Output) []byte {
	b = binary.AppendUvarint(b, o.flags())
	b = appendID(b, o.ID)
	b = AppendText(b, o.Room)
	b = binary.AppendUvarint(b, uint64(o.timestamp))
	if o.To != "" {
		b = AppendText(b, o.To)
	}
	if o.Except != "" {
		b = AppendText(b, o.Except)
	}
	if !o.Frame.IsZero() {
		b = AppendText(b, o.Frame.Text())
	}
	if o.Close != nil {
		b = appendClose(b, *o.Close)
	}
	if o.Grant != nil {
		b = appendGrant(b, *o.Grant)
	}
	if o.Reply != nil {
		b = appendReply(b, o.Reply)
	}
	if o.skipped {
		b = binary.AppendUvarint(b, uint64(o.skippedFrom))
	}
	return b
}

// flags says which of the output's fields are set.
func (o *Output) flags() (bits uint64) {
	set := func(bit uint64, is bool) {
		if is {
			bits |= bit
		}
	}
	set(outTo, o.To != "")
	set(outExcept, o.Except != "")
	set(outFrame, !o.Frame.IsZero())
	set(outSoft, o.Frame.Soft())
	set(outClose, o.Close != nil)
	set(outGrant, o.Grant != nil)
	set(outJoined, o.Joined)
	set(outReply, o.Reply != nil)
	set(outDiffPending, o.DiffPending)
	set(outLate, o.Late)
	set(outSkipped, o.skipped)
	set(outEdit, o.Edit)
	return bits
}

func appendReply(b []byte, r *Reply) []byte {
	b = binary.AppendUvarint(b, r.QueryID)
	found := byte(0)
	if r.Found {
		found = 1
	}
	b = append(b, found)
	b = binary.AppendUvarint(b, uint64(len(r.Sessions)))
	for _, s := range r.Sessions {
		b = AppendText(b, s.ID)
		b = AppendText(b, s.Client)
		b = appendGrant(b, room.Grant{Subject: s.Subject, Permission: s.Permission, Role: s.Role, Metadata: s.Metadata})
	}
	return AppendText(b, r.Answer)
}

// ParseBundle decodes the result of EncodeBundle. The bundle does not retain data.
func ParseBundle(data []byte) (*Bundle, error) {
	r, version, err := newVersionedReader(data)
	if err != nil {
		return nil, err
	}
	x := bundlePool.Get().(*Bundle)
	x.Owner = string(r.Text())
	partition := r.Uint()
	if partition >= Partitions {
		r.Fail("there is no such partition")
	}
	x.Partition = int(partition)
	x.Epoch = r.Uint()
	x.Upto = r.id()
	x.Confirmed = r.Uint()
	x.Expected = r.Uint()
	n := r.Uint()
	x.Outputs = slices.Grow(x.Outputs, int(min(n, 16))) // n may be wrong
	for i := uint64(0); i < n && r.Err == nil; i++ {
		x.Outputs = append(x.Outputs, r.output(version))
	}
	r.ExpectEnd()
	return x, r.Err
}

// BundleOrigin says which ownership of which partition a bundle comes from.
type BundleOrigin struct {
	Partition int
	Epoch     uint64
}

// OriginOf reads the start of an encoded bundle. It reports false if that is invalid.
func OriginOf(data []byte) (BundleOrigin, bool) {
	r, _, err := newVersionedReader(data)
	if err != nil {
		return BundleOrigin{}, false
	}
	r.Text() // the owner
	partition := r.Uint()
	epoch := r.Uint()
	if r.Err != nil || partition >= Partitions {
		return BundleOrigin{}, false
	}
	return BundleOrigin{Partition: int(partition), Epoch: epoch}, true
}

func (r *Reader) output(version int) (o Output) {
	has := r.Uint()
	o.ID = r.id()
	o.Room = string(r.Text())
	o.timestamp = int64(r.Uint())
	if has&outTo != 0 {
		o.To = string(r.Text())
	}
	if has&outExcept != 0 {
		o.Except = string(r.Text())
	}
	if has&outFrame != 0 {
		o.Frame = wire.NewFrame(r.Text())
		if has&outSoft != 0 {
			o.Frame = o.Frame.AsSoft()
		}
	}
	if has&outClose != 0 {
		c := r.close()
		o.Close = &c
	}
	if has&outGrant != 0 {
		o.Grant = new(r.grant(version))
	}
	o.Joined = has&outJoined != 0
	o.DiffPending = has&outDiffPending != 0
	o.Late = has&outLate != 0
	o.Edit = has&outEdit != 0
	if has&outReply != 0 {
		o.Reply = r.reply(version)
	}
	if has&outSkipped != 0 {
		o.skipped = true
		o.skippedFrom = int64(r.Uint())
	}
	return o
}

func (r *Reader) reply(version int) *Reply {
	x := &Reply{QueryID: r.Uint(), Found: r.Byte() == 1}
	n := r.Uint()
	for i := uint64(0); i < n && r.Err == nil; i++ {
		s := room.SessionInfo{ID: string(r.Text()), Client: string(r.Text())}
		g := r.grant(version)
		s.Subject = g.Subject
		s.Permission = g.Permission
		s.Role = g.Role
		s.Metadata = g.Metadata
		x.Sessions = append(x.Sessions, s)
	}
	if text := r.Text(); len(text) > 0 {
		x.Answer = bytes.Clone(text)
	}
	return x
}
