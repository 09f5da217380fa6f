package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/weftsync/weft/integration/local"
)

const (
	concurrentUploads = 50
	uploadBytes       = 10_000_000
	filesMemoryLimit  = 256 << 20
)

func filesFlags(flags *flag.FlagSet, o *options) func() error {
	flags.StringVar(&o.weft, "weft", "../bin/weft", "the weft program")
	flags.IntVar(&o.rounds, "rounds", 3, "how often the uploads are measured")
	flags.DurationVar(&o.duration, "duration", 15*time.Second, "how long edits are measured before the uploads, and again after them")
	flags.StringVar(&o.archiveURL, "archive-url", "", "an archive to use instead of a data folder; each round leaves 500 MB in it")
	return func() error {
		return errors.Join(inRange("rounds", o.rounds, 1, 100), inRange("duration", o.duration, time.Second, time.Hour))
	}
}

// uploadsRun is one round. The latencies are the p99 of acks in other rooms.
type uploadsRun struct {
	took    time.Duration
	peak    float64 // resident bytes
	without time.Duration
	during  time.Duration
}

func (r uploadsRun) ratio() float64 { return float64(r.during) / float64(r.without) }

// runFiles measures what many large uploads cost one node, and the people who edit in its other rooms.
func runFiles(t *trial) {
	fmt.Printf("%d uploads of %d MB at once, at the speed of loopback, beside %d rooms × %d clients × %d patches/s. %s\n\n",
		concurrentUploads, uploadBytes/1_000_000, sharedRooms, sharedClients, time.Second/sharedEvery, describeMachine())
	fmt.Println("| round | all stored after | peak memory | ack p99 without uploads | during them | ratio |\n|---|--:|--:|--:|--:|--:|")
	var runs []uploadsRun
	var peak float64
	for round := range t.rounds {
		t.run("uploads", func(t *trial) {
			r := measureUploads(t)
			runs = append(runs, r)
			peak = max(peak, r.peak)
			printRow(fmt.Sprint(round+1), fmt.Sprintf("%.1f s", r.took.Seconds()), fmt.Sprintf("%.0f MiB", r.peak/(1<<20)),
				fmt.Sprintf("%.2f ms", millis(r.without)), fmt.Sprintf("%.2f ms", millis(r.during)), fmt.Sprintf("%.2f ×", r.ratio()))
		})
	}
	fmt.Printf("\nThe highest peak is %.0f MiB (target: at most %d). The median ratio is %.2f (target: at most 2).\n",
		peak/(1<<20), filesMemoryLimit>>20, medianOf(runs, uploadsRun.ratio))
}

func measureUploads(t *trial) (r uploadsRun) {
	args := []string{"--dev", "--memory-limit", fmt.Sprint(filesMemoryLimit)}
	if t.archiveURL != "" {
		args = append(args, "--archive-url", t.archiveURL)
	}
	node, err := local.NewSingle(t.weft, t.tempDir(), args...)
	t.check(err)
	t.start(node)
	var at []placement
	for n := range sharedRooms * sharedClients {
		at = append(at, placement{fmt.Sprint("room-", n%sharedRooms), node})
	}
	editors := t.connect(at)
	photo := make([]byte, uploadBytes)
	_, _ = rand.Read(photo) // rand.Read never fails

	t.sendDuring(traffic{editors, documentPatch, sharedEvery}, func() {
		t.sleep(2 * time.Second)
		editors.take() // the warm-up
		t.sleep(t.duration)
		before := editors.take().acks
		began := time.Now()
		t.parallel(concurrentUploads, concurrentUploads, func(n int) { upload(t, node, fmt.Sprint("photos-", n), photo) })
		r.took = time.Since(began)
		during := editors.take().acks
		t.sleep(t.duration)
		r.without = percentile(append(before, editors.take().acks...), 99)
		r.during = percentile(during, 99)
	})
	r.peak = peakResidentMemory(node.PID())
	return r
}

// uploader has small send buffers. Real senders fill theirs on their own machines, not with the server's processors.
var uploader = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetWriteBuffer(128 << 10)
}}}

func upload(t *trial, node *local.Node, room string, content []byte) {
	url := fmt.Sprintf("http://%s/?roomId=%s&clientId=c&file=%s", node.Addr, room, rand.Text())
	request, err := http.NewRequestWithContext(t.ctx, http.MethodPut, url, bytes.NewReader(content))
	t.check(err)
	request.Header.Set("Authorization", "Bearer "+token(room))
	response, err := uploader.Do(request)
	t.check(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		t.failf("an upload got %s (%s)", response.Status, response.Header.Get("Weft-Reason"))
	}
}
