package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/poll"
	"github.com/weftsync/weft/internal/program"
	"github.com/weftsync/weft/internal/s3test"
	"github.com/weftsync/weft/store/archive/archivetest"
)

const partitions = 271

// site is a cluster under measurement.
type site struct {
	options
	dir     string
	bucket  bucket
	s3      *s3test.Server // nil without the archive
	cluster *local.Cluster
	redis   *redis.Client
}

// start starts the cluster, and waits until every node has its share of the partitions.
func (s *site) start(ctx context.Context, archived, cools bool) (err error) {
	if s.dir, err = os.MkdirTemp("", "weft-bench-archive-"); err != nil {
		return err
	}
	c := local.Config{Weft: s.weft, Dir: s.dir, Args: []string{"--dev", "--room-idle-timeout", "1s"}}
	if s.verbose {
		c.Log = os.Stderr
	}
	if archived {
		if s.s3, err = s3test.Start(archivetest.Intercepted{Backend: &s.bucket.objects, Around: s.bucket.around}); err != nil {
			return err
		}
		create := exec.CommandContext(ctx, s.weft, "archive", "init", "--archive-url", s.s3.ArchiveURL())
		create.Env = program.Environment()
		if out, err := create.CombinedOutput(); err != nil {
			return fmt.Errorf("weft archive init: %w: %s", err, out)
		}
		c.Args = append(c.Args, "--archive-url", s.s3.ArchiveURL(), "--archive-interval", s.interval.String())
		if cools { // every partition then looks for unused rooms each second, instead of each minute
			c.Args = append(c.Args, "--cold-after", "2s")
		}
	}
	if s.cluster, err = local.Start(ctx, c); err != nil {
		return err
	}
	s.redis = redis.NewClient(&redis.Options{Addr: s.cluster.Redis.Addr, ReadTimeout: time.Minute})
	return await(ctx, "the nodes to share the partitions", 2*time.Second, func() bool {
		sum := 0.0
		for _, n := range s.cluster.Nodes {
			owned, err := program.Metric(ctx, n.Admin, "weft_cluster_owned_partitions")
			if sum += owned; err != nil || owned < partitions/6 {
				return false
			}
		}
		return sum == partitions
	})
}

func (s *site) close() {
	if s.cluster != nil {
		_ = s.redis.Close()
		s.cluster.Close()
	}
	if s.s3 != nil {
		s.s3.Close()
	}
	_ = os.RemoveAll(s.dir) // the system cleans up what is left
}

// await waits until a condition has held for a while.
func await(ctx context.Context, what string, while time.Duration, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	failed := time.Now()
	err := poll.Wait(ctx, func() bool {
		if !holds() {
			failed = time.Now()
			return false
		}
		return time.Since(failed) >= while
	})
	if err != nil {
		return fmt.Errorf("waiting for %s: %w", what, err)
	}
	return nil
}

func (s *site) node(n int) *local.Node { return s.cluster.Nodes[n%len(s.cluster.Nodes)] }

// call makes a request as a backend does: again after a 503.
func (s *site) call(ctx context.Context, node int, method, path string, body []byte) ([]byte, error) {
	for tries := 0; ; tries++ {
		request, err := http.NewRequestWithContext(ctx, method, "http://"+s.node(node).Admin+path, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.Header.Set("Content-Type", "application/json")
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if err != nil || answer.StatusCode < http.StatusMultipleChoices {
			return text, err
		}
		if answer.StatusCode != http.StatusServiceUnavailable || tries == 30 {
			return nil, fmt.Errorf("%s %s: %s: %s", method, path, answer.Status, text)
		}
		time.Sleep(time.Second)
	}
}

// join returns a client that has received a room.
func (s *site) join(ctx context.Context, node int, room, client string) (conn *canvas.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	// A busy node refuses, and a client then tries again.
	_ = poll.Wait(ctx, func() bool { // err says why it failed
		conn, err = canvas.Dial(ctx, canvas.URL("ws://"+s.node(node).Addr, room, client, "any"))
		return err == nil
	})
	if err != nil {
		return nil, fmt.Errorf("joining %s: %w", room, err)
	}
	if err = conn.Send(ctx, canvas.Hello); err == nil {
		_, err = conn.DiscardUntil(ctx, "synced")
	}
	if err != nil {
		_ = conn.CloseNow()
		return nil, fmt.Errorf("joining %s: %w", room, err)
	}
	return conn, nil
}

// sum adds up a Redis command's results for one key of every partition. It returns -1 after an error.
func (s *site) sum(ctx context.Context, command, key string) (sum int64) {
	pipe := s.redis.Pipeline()
	var results []*redis.Cmd
	for n := range partitions {
		results = append(results, pipe.Do(ctx, command, fmt.Sprintf("weft:{p%d}:%s", n, key)))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return -1
	}
	for _, r := range results {
		n, _ := r.Int64() // both commands return integers
		sum += n
	}
	return sum
}

// memory returns the bytes that Redis uses, without the buffers of its connections.
func (s *site) memory(ctx context.Context) (float64, error) {
	info := s.redis.InfoMap(ctx, "memory")
	if err := info.Err(); err != nil {
		return 0, err
	}
	used, err := strconv.ParseFloat(info.Item("Memory", "used_memory"), 64)
	if err != nil {
		return 0, err
	}
	buffers, err := strconv.ParseFloat(info.Item("Memory", "mem_clients_normal"), 64)
	return used - buffers, err
}
