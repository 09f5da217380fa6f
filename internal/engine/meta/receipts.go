package meta

import "slices"

// maxReceipts bounds [Record.Receipts]. The tab that has been idle longest is evicted first.
const maxReceipts = 256

// Receipt names the last edit that a room has applied from one tab of the browser module.
type Receipt struct {
	Tab       int64 `json:"t"` // a hash of the subject and the tab's id, small enough for JavaScript
	Number    int64 `json:"n"`
	Timestamp int64 `json:"at"`
}

// Covers reports whether the edit of r, or a later edit of its tab, has been applied.
func Covers(list []Receipt, r Receipt) bool {
	return slices.ContainsFunc(list, func(old Receipt) bool { return old.Tab == r.Tab && old.Number >= r.Number })
}

// LastNumber returns the number of the last edit that has been applied from a tab, or 0 if the list has none.
func LastNumber(list []Receipt, tab int64) int64 {
	if at := slices.IndexFunc(list, func(r Receipt) bool { return r.Tab == tab }); at >= 0 {
		return list[at].Number
	}
	return 0
}

// WithReceipt returns a new list that ends with r.
func WithReceipt(list []Receipt, r Receipt) []Receipt {
	at := slices.IndexFunc(list, func(old Receipt) bool { return old.Tab == r.Tab })
	if at < 0 {
		return slices.Concat(list[max(0, len(list)+1-maxReceipts):], []Receipt{r})
	}
	return slices.Concat(list[:at], list[at+1:], []Receipt{r})
}

// ReceiptsFrom returns the timestamp from which on no receipt can have been evicted.
func ReceiptsFrom(list []Receipt) int64 {
	if len(list) < maxReceipts {
		return 0
	}
	return list[0].Timestamp
}

// ImportedReceipts returns the receipts of an export, within the bounds of a room's record.
func ImportedReceipts(list []Receipt) []Receipt {
	return slices.Clone(list[max(0, len(list)-maxReceipts):])
}
