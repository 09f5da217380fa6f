package filestore

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Texts passes every text that may name a room's files to see.
type Texts func(see func(text []byte)) error

// Unnamed returns the ids that occur in none of the texts. An id counts wherever it stands, such as in a URL, so that no
// application has to say which of its fields name files.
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

// Prune removes the files that were uploaded before a time and that no text names, and what abandoned uploads have left.
func (r Room) Prune(ctx context.Context, before time.Time, texts Texts, dryRun bool) (removed []Info, kept int, err error) {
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
		if rec.Created.Before(before) {
			old = append(old, rec.ID)
		}
	}
	unnamed, err := Unnamed(old, texts)
	if err != nil {
		return nil, 0, err
	}
	for _, rec := range all {
		if _, goes := slices.BinarySearch(unnamed, rec.ID); !goes {
			continue
		}
		if !dryRun {
			if err := r.Remove(ctx, rec.ID); err != nil && !errors.Is(err, ErrNoFile) {
				return removed, len(all) - len(removed), err
			}
		}
		removed = append(removed, rec.Info)
	}
	if !dryRun {
		err = r.removeAbandoned(ctx, all)
	}
	return removed, len(all) - len(removed), err
}

// removeAbandoned removes the uploads that have no record, and can no longer get one.
func (r Room) removeAbandoned(ctx context.Context, all []record) error {
	uploads, err := r.reserved(ctx)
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
		if err != nil || time.Since(time.Unix(began, 0)) < 2*longestUpload { // clocks differ
			continue
		}
		if err := r.removeUpload(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
