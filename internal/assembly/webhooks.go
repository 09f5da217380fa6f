package assembly

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

// webhooks sends room events to endpoints.
type webhooks struct {
	sender  *webhook.Sender
	queues  func() []webhook.Queue
	refused func(wsconn.Refusals) // called for clients that were refused entry to a room
}

// desk returns the operator's interface to the webhooks.
func (w *webhooks) desk() *webhook.Desk { return &webhook.Desk{Sender: w.sender, Queues: w.queues} }

// localWebhooks are the webhooks of a single-node server.
type localWebhooks struct {
	webhooks
	queue     *webhook.File
	temporary string      // folder to remove on exit; empty if the queue is persistent
	folder    *store.File // holds the data folder for the queue if the rooms are in an archive
	stop      func()      // ends delivery
	wanted    string      // the path of wantedFile
	deposit   func()      // leaves the undelivered events in the archive, if there is one

	mu     sync.Mutex
	closed bool
}

// WebhookFolder is inside the data folder, where no room file starts with a dot.
const WebhookFolder = ".weft.webhooks"

// openWebhooks starts delivery. The queue is in the data folder, which this process must hold exclusively, or else in a
// temporary folder. An archive carries the undelivered events from a node that stops to the next.
func (n *Node) openWebhooks(ctx context.Context, f *fence) (*localWebhooks, error) {
	sender, err := n.newSender()
	if err != nil {
		return nil, err
	}
	w, err := n.openQueue(n.Logger, sender.Dropped)
	if err != nil {
		return nil, err
	}
	deliver := func(ctx context.Context) { sender.Deliver(ctx, w.queue, w.queue.Woken()) }
	work := deliver
	if n.archived() {
		spool := n.archive.Spool()
		if err := n.WithinStart(ctx, func(ctx context.Context) error { return w.queue.Collect(ctx, spool) }); err != nil {
			return nil, errors.Join(err, w.closeNow())
		}
		w.deposit = func() { n.deposit(w.queue, spool) }
		work = func(ctx context.Context) { collectLate(ctx, w.queue, spool, f, deliver) }
	}
	w.webhooks = webhooks{
		sender: sender,
		queues: func() (queues []webhook.Queue) {
			w.whileOpen(func() { queues = []webhook.Queue{w.queue} })
			return queues
		},
		refused: func(r wsconn.Refusals) { w.whileOpen(func() { w.queue.Refused(r.Room, refusalsOf(r)) }) },
	}
	w.stop = Background(work)
	return w, nil
}

// TemporaryQueueWarning says when a single node without a data folder loses webhooks.
func (c *Config) TemporaryQueueWarning() string {
	if c.archived() {
		return "webhook events wait in a temporary folder, and the undelivered ones are lost in a crash"
	}
	return "webhook events wait in a temporary folder, and are lost if they are not delivered before the process ends"
}

// openQueue opens the queue, without delivering its events.
func (n *Node) openQueue(log *slog.Logger, dropped func(int64)) (_ *localWebhooks, err error) {
	dir := n.DataDir
	w := &localWebhooks{stop: func() {}, deposit: func() {}, wanted: filepath.Join(dir, wantedFile)}
	if n.archived() && dir != "" {
		if w.folder, err = store.NewFile(dir); err != nil {
			log.Warn(n.TemporaryQueueWarning(), "error", err)
		}
	}
	if unusable := err; dir == "" || unusable != nil {
		if dir, err = os.MkdirTemp("", "weft-webhooks-"); err != nil {
			return nil, errors.Join(unusable, err)
		}
		w.temporary = dir
	}
	if w.queue, err = webhook.OpenFile(filepath.Join(dir, WebhookFolder), log, dropped); err != nil {
		return nil, errors.Join(err, w.release())
	}
	return w, nil
}

// PreflightWebhooks fails if the queue could not be opened after a handover.
func (n *Node) PreflightWebhooks() error {
	if n.Webhooks == nil || n.DataDir == "" {
		return nil
	}
	if folder, err := store.OpenFolder(n.DataDir); errors.Is(err, store.ErrInUse) {
		return nil // the archive's holder has the queue open
	} else if err == nil {
		_ = folder.Close() // it was only read
	}
	w, err := n.openQueue(n.Logger, func(int64) {})
	if err != nil {
		return err
	}
	return w.closeNow()
}

// wantedFile is in the data folder while a node asks for the archive. It tells the holder that both have the same folder.
const wantedFile = ".weft.wanted"

// WantWebhookFolder asks the archive's holder to hand over the queue as well.
func (n *Node) WantWebhookFolder() (done func()) {
	if n.Webhooks == nil || n.DataDir == "" {
		return func() {}
	}
	path := filepath.Join(n.DataDir, wantedFile)
	_ = osfile.WriteFile(path, nil, 0o600) // a folder that is missing or read-only has no queue to take
	return func() { _ = os.Remove(path) }
}

// handOver leaves the undelivered events to the successor, which sends them before its own. A successor that has neither
// asked for the archive nor wants the folder has already started, so this node delivers until it stops. w may be nil.
func (w *localWebhooks) handOver(asked bool) error {
	if w == nil {
		return nil
	}
	if _, err := os.Stat(w.wanted); err == nil && w.folder != nil {
		return w.closeNow()
	}
	if asked {
		return w.closeWithin(handoverDeliveryTimeout)
	}
	return nil
}

// whileOpen calls use unless the queue is closed.
func (w *localWebhooks) whileOpen(use func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.closed {
		use()
	}
}

// newSender returns a sender for the configured endpoints.
func (n *Node) newSender() (*webhook.Sender, error) {
	sender, err := webhook.NewSender(webhook.Config{AllowPrivate: n.Webhooks.AllowPrivate, Timeout: n.Webhooks.Timeout, Logger: n.Logger, Registerer: n.Metrics})
	if err != nil {
		return nil, err
	}
	sender.SetEndpoints(n.Webhooks.Endpoints)
	return sender, nil
}

// sharedWebhooks returns the webhooks of a cluster node, which delivers them itself.
func sharedWebhooks(sender *webhook.Sender, node *cluster.Node) (w *webhooks, end func()) {
	refusals := make(chan wsconn.Refusals, 100)
	end = Background(func(ctx context.Context) {
		for {
			select {
			case <-ctx.Done():
				return
			case r := <-refusals:
				if node.Refused(ctx, r.Room, refusalsOf(r)) != nil {
					sender.Dropped(1)
				}
			}
		}
	})
	refused := func(r wsconn.Refusals) {
		select {
		case refusals <- r:
		default: // Redis is slow or unavailable
			sender.Dropped(1)
		}
	}
	return &webhooks{sender: sender, queues: node.WebhookQueues, refused: refused}, end
}

func refusalsOf(r wsconn.Refusals) webhook.Refusals {
	return webhook.Refusals{Count: r.Count, Reason: r.Reason, Client: r.Client, Subject: r.Subject}
}

// How long a shutdown and a handover wait to deliver their final events. During a handover, pages wait too.
const (
	finalDeliveryTimeout    = 2 * time.Second
	handoverDeliveryTimeout = 500 * time.Millisecond
)

// close stops delivery. Call it after closing the rooms.
func (w *localWebhooks) close() error { return w.closeWithin(finalDeliveryTimeout) }

func (w *localWebhooks) closeWithin(timeout time.Duration) error {
	for late := time.Now().Add(timeout); len(w.queues()) > 0 && !w.queue.Empty() && time.Now().Before(late); {
		time.Sleep(10 * time.Millisecond)
	}
	return w.closeNow()
}

// closeNow is close without a wait for the final events. It may be called again.
func (w *localWebhooks) closeNow() (err error) {
	w.whileOpen(func() {
		w.closed = true
		w.stop()
		w.deposit()
		err = errors.Join(w.queue.Close(), w.release())
	})
	return err
}

// release gives up the queue's folder.
func (w *localWebhooks) release() error {
	if w.folder != nil {
		return w.folder.Close()
	}
	return os.RemoveAll(w.temporary) // no error if it is empty
}
