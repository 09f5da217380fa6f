package writebehind

import (
	"fmt"
	"time"
)

// This file builds the warning that an archive was rolled back, so that the API, /readyz, the doctor and the
// admin page all say the same, for equally long.

// RollbackHeading begins every warning. The archive is its subject.
const RollbackHeading = "went back in time"

// shownFor is also how long the chart's alert WeftArchiveWentBack fires.
const shownFor = 24 * time.Hour

// RollbackWarning says what has happened and, after ": ", the steps to take, with "; " between them. The API's
// finding relies on that form. It returns "" if found is zero or at least a day ago.
func RollbackWarning(found time.Time) string {
	if time.Since(found) >= shownFor {
		return ""
	}
	return fmt.Sprintf("%s (found at %s): pages resend the edits that they have; "+
		"repeat the erasures, deletions and bans made since the moment that it went back to; "+
		"see docs/recovery.md#the-archive-went-back-in-time", RollbackHeading, found.UTC().Format(time.RFC3339))
}
