package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster"
)

func TestOnlyAMigrationExtendsTheStartTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, reports := errors.New("late"), 0
		ctx, onWait, cancel := joinTimeout(t.Context(), time.Minute, func(error) { reports++ }, late)
		defer cancel()
		report := func(why error) {
			for range 100 {
				time.Sleep(time.Second)
				onWait(why)
			}
		}
		if report(cluster.ErrMigrating); ctx.Err() != nil {
			t.Error("the timeout has cut the migration short")
		}
		if report(errors.New("redis is loading")); !errors.Is(context.Cause(ctx), late) || reports != 200 {
			t.Errorf("cause %v after %d reports", context.Cause(ctx), reports)
		}
	})
}
