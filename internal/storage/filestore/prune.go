package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Texts calls see with every text that may refer to a room's files.
type Texts func(see func(text []byte)) error

// Unnamed returns the ids that occur in none of the texts. An id counts wherever it appears, such as in a URL, so that
// no application has to say which of its fields name files.
func Unnamed(ids []string, texts Texts) ([]string, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	unseen := map[string]bool{}
	var lengths []int
	for _, id := range ids {
		unseen[id] = true
		lengths = append(lengths, len(id))
	}
	slices.Sort(lengths)
	lengths = slices.Compact(lengths)
	err := texts(func(text []byte) {
		for word := range bytes.FieldsFuncSeq(text, notInID) {
			for _, n := range lengths {
				for rest := word; len(rest) >= n; rest = rest[1:] {
					if unseen[string(rest[:n])] {
						delete(unseen, string(rest[:n]))
					}
				}
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !unseen[id] }), nil
}

// Pruning says which files [Room.RemoveUnused] removes: those that were uploaded before a time, and that no text names.
type Pruning struct {
	Before time.Time
	Texts  Texts
	// LastChange is set if the texts do not cover the time since Before. It is called after Texts, and returns when the
	// document last changed. If that is after Before, a file goes only if an earlier call has marked it as unused before then.
	LastChange func() (time.Time, error)
	DryRun     bool
}

// RemoveUnused removes unused files, and what abandoned uploads have left.
func (r Room) RemoveUnused(ctx context.Context, p Pruning) (removed []Info, kept int, err error) {
	ids, err := r.IDs(ctx)
	if err != nil {
		return nil, 0, err
	}
	all, err := r.records(ctx, ids)
	if err != nil {
		return nil, 0, err
	}
	var old []string
	for _, rec := range all {
		if rec.Created.Before(p.Before) {
			old = append(old, rec.ID)
		}
	}
	unnamed, err := Unnamed(old, p.Texts)
	if err == nil && p.LastChange != nil && len(old) > 0 {
		unnamed, err = r.longUnused(ctx, p, all, unnamed)
	}
	if err != nil {
		return nil, 0, err
	}
	for _, rec := range all {
		if _, isUnnamed := slices.BinarySearch(unnamed, rec.ID); !isUnnamed {
			continue
		}
		if !p.DryRun {
			if err := r.Remove(ctx, rec.ID); err != nil && !errors.Is(err, ErrNoFile) {
				return removed, len(all) - len(removed), err
			}
		}
		removed = append(removed, rec.Info)
	}
	if !p.DryRun {
		err = r.removeAbandoned(ctx, all)
	}
	return removed, len(all) - len(removed), err
}

// longUnused returns those of the unnamed files that have not been in the document since p.Before. It marks the others with
// the time, unless they have a mark, and removes the marks of files that are named again.
func (r Room) longUnused(ctx context.Context, p Pruning, all []record, unnamed []string) (long []string, err error) {
	changed, err := p.LastChange()
	if err != nil {
		return nil, err
	}
	keys, err := r.objects.all(ctx, r.prefix()+unused)
	if err != nil {
		return nil, err
	}
	marks := map[string]time.Time{}
	for _, key := range keys {
		upload, since := splitNumber(key)
		marks[upload] = time.UnixMilli(since)
	}
	stay := map[string]bool{}
	for _, rec := range all {
		if _, is := slices.BinarySearch(unnamed, rec.ID); !is {
			continue
		}
		stay[rec.Upload] = true
		since, marked := marks[rec.Upload]
		switch {
		case changed.Before(p.Before), marked && since.Before(p.Before), rec.Upload == "": // a damaged record is of no use to an undo
			long = append(long, rec.ID)
		case !marked && !p.DryRun:
			key := fmt.Sprintf("%s%s%s-%d", r.prefix(), unused, rec.Upload, changed.UnixMilli())
			if err := r.objects.Create(ctx, key, []byte("{}")); err != nil && !errors.Is(err, fs.ErrExist) {
				return nil, err
			}
		}
	}
	if p.DryRun {
		return long, nil
	}
	return long, r.objects.remove(ctx, slices.DeleteFunc(keys, func(key string) bool {
		upload, _ := splitNumber(key)
		return stay[upload]
	}))
}

// removeAbandoned removes the uploads that have no record, and can no longer get one.
func (r Room) removeAbandoned(ctx context.Context, all []record) error {
	uploads, err := r.reservedAfter(ctx, "")
	if err != nil {
		return err
	}
	for _, rec := range all {
		if rec.Upload == "" { // any upload may be that of this damaged record
			return nil
		}
		delete(uploads, rec.Upload)
	}
	for name := range uploads {
		number, _, _ := strings.Cut(name, ".")
		began, err := strconv.ParseInt(number, 10, 64)
		if err != nil || time.Since(time.Unix(began, 0)) < 2*maxUploadDuration { // clocks differ
			continue
		}
		if err := r.removeUpload(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
