package server

import (
	"bytes"
	"context"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// reloadInterval is how often files are polled. Their content is compared, because Kubernetes
// replaces a file by swapping a symlink to its folder, which neither modification times nor change
// notifications detect reliably.
const reloadInterval = 3 * time.Second

// loginTimeout bounds one attempt to log in with a file's new content.
const loginTimeout = 10 * time.Second

// rotation reloads secrets and rules when their files change.
type rotation struct {
	log   *slog.Logger
	files []*watchedFile
}

type watchedFile struct {
	*settings.File
	use     func(ctx context.Context, content []byte) error
	refusal atomic.Pointer[error] // why the file's present content is not in use; nil if it is

	// named, if set, reads another file that the content names. A change of that counts too.
	named     func(content []byte) []byte
	namedText []byte
	rules     bool // it holds rules, not secrets
}

// add registers use to be called with the file's content whenever it changes. It ignores a nil
// file, and content that is in the settings themselves.
func (r *rotation) add(file *settings.File, use func(content []byte) error) {
	r.addLogin(file, func(_ context.Context, content []byte) error { return use(content) })
}

// addLogin is add for content that use tries on a server. Refused content is offered again at every poll, because the
// server may get the new password later than the file.
func (r *rotation) addLogin(file *settings.File, use func(ctx context.Context, content []byte) error) {
	if file != nil && file.Path != "" {
		r.files = append(r.files, &watchedFile{File: file, use: use})
	}
}

// start begins polling the files. stop ends the loop and waits for it.
func (r *rotation) start(interval time.Duration) (stop func()) {
	if len(r.files) == 0 {
		return func() {}
	}
	return assembly.Background(func(ctx context.Context) {
		for flow.Sleep(ctx, interval, nil) {
			for _, f := range r.files {
				f.reload(ctx, r.log)
			}
		}
	})
}

// refusals is a health check. It lists the secrets whose files cannot be used. Call it only after the last add.
func (r *rotation) refusals() (lines []string) {
	for _, f := range r.files {
		if err := f.refusal.Load(); err != nil && !f.rules {
			lines = append(lines, assembly.SecretsCheck+": "+f.Setting.Name+" "+shorttext.OneLine(*err))
		}
	}
	return lines
}

// reload rereads the file. If it is unusable, reload logs that once and the previous content stays in
// use.
func (f *watchedFile) reload(ctx context.Context, log *slog.Logger) {
	// A pipe, as from <(command), has already been consumed and could block the next read forever.
	if info, err := os.Stat(f.Path); err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeDevice|fs.ModeSocket) != 0 {
		return
	}
	content, err := f.Read()
	var named []byte
	if err == nil {
		if f.named != nil {
			named = f.named(content)
		}
		if bytes.Equal(content, f.Content) && bytes.Equal(named, f.namedText) {
			f.refusal.Store(nil)
			return
		}
		attempt, cancel := context.WithTimeout(ctx, loginTimeout)
		defer cancel()
		err = f.use(attempt, content)
	}
	if err == nil {
		f.Content, f.namedText = content, named
		f.refusal.Store(nil)
		if f.rules {
			log.Info("the rules have changed: the new ones are now in force", "setting", f.Setting.Name)
		} else {
			log.Info("a secrets file has changed: its new content is now in use", "setting", f.Setting.Name)
		}
		for _, text := range f.Setting.Warnings() {
			log.Warn(text)
		}
		return
	}
	if ctx.Err() != nil {
		return
	}
	if last := f.refusal.Swap(&err); last != nil && (*last).Error() == err.Error() {
		return
	}
	if f.rules {
		log.Warn("the rules have changed and cannot be used: the previous ones stay in force", "setting", f.Setting.Name, "error", f.Refuse(err))
	} else {
		log.Warn("a secrets file has changed and cannot be used: its previous content stays in use", "setting", f.Setting.Name, "error", f.Refuse(err))
	}
}
