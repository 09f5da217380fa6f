package webhook_test

import (
	"testing"

	"github.com/weftsync/weft/internal/testutil/queuetest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

func TestFileImplementsQueue(t *testing.T) {
	queuetest.Run(t, func(t *testing.T) queuetest.Queue {
		q, err := webhook.OpenFile(t.TempDir(), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := q.Close(); err != nil {
				t.Error(err)
			}
		})
		return queuetest.Queue{Queue: q, Append: func(_ *testing.T, e webhook.Event) {
			q.Append(e.Room, room.NoticeMark{Last: e.Sequence}, []room.Notice{e.Notice})
		}}
	})
}
