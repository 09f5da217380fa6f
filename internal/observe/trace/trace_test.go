package trace

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestNothingIsRecordedWithoutWatchers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var x Tracer
		text := []byte(`{"type":"auth-refresh"}`)
		x.Note("r", "s", In, text)
		x.Look("r")
		x.Note("r", "s", In, text)
		x.Note("other", "s", In, text)
		frames, next := x.Frames("r", 0)
		if len(frames) != 1 || next != 1 || frames[0].Kind != "auth-refresh" || frames[0].Size != len(text) {
			t.Errorf("%+v, %d", frames, next)
		}
		time.Sleep(watchDuration + time.Second)
		x.Note("r", "s", In, text)
		if frames, _ := x.Frames("r", 0); len(frames) != 0 || x.on.Load() {
			t.Errorf("afterwards: %+v", frames)
		}
	})
}

// A reader that returns to a room after a while gets the current frames.
func TestReturningWatcherMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var x Tracer
		x.Look("r")
		for range 5 {
			x.Note("r", "s", In, nil)
		}
		_, next := x.Frames("r", 0)
		time.Sleep(watchDuration + time.Second)
		x.Look("r")
		x.Note("r", "s", Out, nil)
		if frames, _ := x.Frames("r", next); len(frames) != 1 || frames[0].Way != Out || frames[0].LeftOut != 0 {
			t.Errorf("%+v", frames)
		}
	})
}

func TestWatchingIsBounded(t *testing.T) {
	var x Tracer
	for n := range MaxRooms + 1 {
		if ok := x.Look(string(rune('a' + n))); ok != (n < MaxRooms) {
			t.Errorf("room %d: %v", n, ok)
		}
	}
	for range 5 * maxFrames {
		x.Note("a", "s", Out, nil)
	}
	frames, next := x.Frames("a", 7)
	if next != 5*maxFrames || len(frames) > maxFrames || frames[0].LeftOut+len(frames) != next-7 {
		t.Errorf("%d frames after %d left out, next %d", len(frames), frames[0].LeftOut, next)
	}
}
