package server

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

var errDevTakeover = errors.New("is in use by a running node, and --dev never takes an archive over: unset it, stop that node, or use a copy from `weft archive copy`")

// takeArchive acquires the archive when this node may. A node requests a handover from a running holder immediately, or
// with --one-port when the platform routes to it. A node that was replaced never requests one, nor does a node without
// keys or with --dev.
func (s *server) takeArchive(ctx context.Context, a *archive.Archive, c archive.SingleConfig) (single *archive.Single, err error) {
	if err := s.dryRunStartup(ctx, a); err != nil {
		return nil, err
	}
	take := func(ask bool) (done bool) {
		c.Yield = !ask
		if ask && s.isSuccessor {
			defer s.node.WantWebhookFolder()()
		}
		err = s.node.WithinStart(ctx, func(ctx context.Context) (err error) {
			if single, err = a.Single(ctx, c); errors.Is(err, archive.ErrHeld) {
				return nil
			}
			return err
		})
		return single != nil || err != nil
	}
	if s.replaced {
		failure := s.takeBack(ctx, a, take)
		return single, errors.Join(failure, err)
	}
	if s.settings.Dev {
		if !take(false) {
			err = s.settings.Archive.Invalid(errDevTakeover)
		}
		return single, err
	}
	if s.isSuccessor {
		if err := s.node.AwaitKeys(ctx, a); err != nil {
			return nil, err
		}
	}
	if take(!s.settings.OnePort) {
		return single, err
	}
	s.log.Info("another node has the archive; this node takes it at the first authorized request, or when that node stops")
	uncalled, err := s.standBy(ctx, a)
	for done := err != nil; !done; done = take(uncalled.Err() != nil) {
		stop := s.files.start(reloadInterval)
		_ = a.AwaitVacancy(uncalled) // it fails only because of a request or a shutdown, which take handles
		stop()
	}
	return single, err
}

// takeBack calls take whenever a replaced node may be needed, until take is done. A holder that is silent may only be
// cut off from the archive, and still serve its rooms. So only a request that reaches this node displaces that holder.
func (s *server) takeBack(ctx context.Context, a *archive.Archive, take func(ask bool) (done bool)) error {
	for {
		if _, held, err := a.Holder(ctx); held || err != nil {
			s.log.Warn("the node that has the archive does not answer; unless it does, this node takes the archive back at the first authorized request")
			uncalled, err := s.standBy(ctx, a)
			if err != nil {
				return err
			}
			s.whileAbandoned(uncalled, a)
		}
		if take(false) {
			return nil
		}
		s.node.Health.Wait(archive.ErrHeld)
		s.node.Health.Set(assembly.Starting)
		s.standby.withdraw()
		s.log.Info("this node serves no rooms for as long as another has the archive")
		if err := a.AwaitVacancy(ctx); err != nil {
			return err
		}
	}
}

// whileAbandoned returns when the archive's holder answers or releases it, or ctx ends.
func (s *server) whileAbandoned(ctx context.Context, a *archive.Archive) {
	defer s.files.start(reloadInterval)()
	for {
		if abandoned, err := a.Abandoned(ctx); !abandoned && err == nil || !flow.Sleep(ctx, time.Second, nil) {
			return
		}
	}
}

// standBy makes the node ready without its rooms. uncalled ends with ctx, or at the first authorized request.
func (s *server) standBy(ctx context.Context, a *archive.Archive) (uncalled context.Context, err error) {
	s.node.UseRevocations(ctx, revoke.New(dryRun{a}))
	uncalled = s.standby.offer(ctx)
	if err := s.openPort(s.standby); err != nil {
		return nil, err
	}
	s.node.Health.Set(assembly.StandingBy)
	s.logReady()
	return uncalled, nil
}

// dryRunStartup tries the steps that follow a handover, so that a node that cannot start displaces no running node.
func (s *server) dryRunStartup(ctx context.Context, a *archive.Archive) error {
	if err := s.node.WithinStart(ctx, func(ctx context.Context) (err error) {
		_, s.isSuccessor, err = a.Holder(ctx)
		return err
	}); err != nil || !s.isSuccessor {
		return err
	}
	if _, err := s.copyFolder(ctx, dryRun{a}, dryRun{a}); err != nil {
		return err
	}
	return s.node.PreflightWebhooks()
}

// dryRun reads an archive that another node holds, and drops all writes.
type dryRun struct{ archive *archive.Archive }

func (d dryRun) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	return d.archive.Load(ctx, id)
}

func (d dryRun) Memos(ctx context.Context, _ string) (map[string]string, string, error) {
	memos, err := d.archive.Memos(ctx)
	return memos, "unversioned", err
}

func (dryRun) Save(context.Context, string, *room.Snapshot) error { return nil }
func (dryRun) SetMemo(context.Context, string, string) error      { return nil }
