// Command app is a small whiteboard app that embeds Weft: a chi router, a login cookie, and a Postgres table of boards.
// It runs alone, or with REDIS_URL as a node of a cluster. README.md lists its variables.
package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft"
)

//go:embed schema.sql
var schema string

type app struct {
	db     *pgxpool.Pool
	rooms  weft.Rooms
	origin string
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	// Weft saves many boards at once, and a locked table makes each of those wait. With a pool of their own, they leave
	// the connections of logins alone. The app's own queries give up on a lock after a second, for the same reason.
	db, err := connect(ctx, "1s")
	if err != nil {
		return err
	}
	defer db.Close()
	storageDB, err := connect(ctx, "0")
	if err != nil {
		return err
	}
	defer storageDB.Close()
	if _, err := storageDB.Exec(ctx, schema); err != nil {
		return fmt.Errorf("create the tables in DATABASE_URL: %w", err)
	}

	address := cmp.Or(os.Getenv("LISTEN"), "localhost:3000")
	a := &app{db: db, origin: cmp.Or(os.Getenv("ORIGIN"), "http://"+address)}
	config := weft.Config{
		Authorize:      a.authorize,
		AllowedOrigins: []string{a.origin},
		Storage:        documents{storageDB},
		Redis:          os.Getenv("REDIS_URL"),
		Join:           []string{os.Getenv("JOIN")},
		GossipListen:   os.Getenv("GOSSIP_LISTEN"),
		GossipKey:      os.Getenv("GOSSIP_KEY"),
	}
	if config.Redis == "" { // a cluster has its log in Redis, and gives each board one owner
		config.DataDir = cmp.Or(os.Getenv("DATA_DIR"), "./data")
		locked, err := lockDocuments(ctx, storageDB)
		if err != nil {
			return err
		}
		config.Storage = locked
		holding, release := context.WithCancel(context.Background()) // outlasts the saves of server.Close
		var keeping sync.WaitGroup
		defer keeping.Wait()
		defer release()
		keeping.Go(func() {
			if err := locked.keep(holding); err != nil {
				log.Fatal(err) // a clean stop would go on acknowledging edits that it cannot save
			}
		})
	}
	server, err := weft.Open(ctx, config)
	if err != nil {
		return err
	}
	a.rooms = server.Rooms()

	public := &http.Server{Addr: address, Handler: a.routes(server), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute}
	private := &http.Server{Addr: cmp.Or(os.Getenv("ADMIN_LISTEN"), "localhost:9090"), Handler: server.Admin(), ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 2)
	for _, s := range []*http.Server{public, private} {
		go func() { failed <- s.ListenAndServe() }()
	}
	log.Println("open", a.origin)
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	stop() // a second signal ends the process at once

	// Weft closes first, while the listeners and the database still serve it.
	err = errors.Join(err, server.Close(ctx))
	ending, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return errors.Join(err, public.Shutdown(ending), private.Close())
}

// connect returns a pool whose queries wait at most lockTimeout for a lock. "0" means no limit.
func connect(ctx context.Context, lockTimeout string) (*pgxpool.Pool, error) {
	url := os.Getenv("DATABASE_URL")
	if url == "" {
		return nil, errors.New("set DATABASE_URL, such as postgres://user:password@localhost/boards")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	config.MaxConns = 8
	config.ConnConfig.RuntimeParams["lock_timeout"] = lockTimeout
	return pgxpool.NewWithConfig(ctx, config)
}
