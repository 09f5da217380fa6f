package main

// workload is one row group of the table: a load and the figures to report for it.
type workload struct {
	name, title string
	args        []string // for `weft load`
	snapshot    int      // components in the room stored before the run
	descriptors uint64   // needed by the server and by the load generator
	longer      int      // multiple of the usual duration; 0 means 1
	metrics     []metric
}

// metric is one figure of a Report. Smaller is better, except for shares.
type metric struct {
	name, unit string
	value      func(Report) float64
}

var (
	cpuPerDelivery = metric{"server CPU per delivery", "µs", func(r Report) float64 { return r.Server.CPUMicrosPerDelivery }}
	deliveredShare = metric{"delivered", "%", func(r Report) float64 { return 100 * r.DeliveredShare }}
	deliveryRate   = metric{"deliveries per second", "", func(r Report) float64 { return r.DeliveriesPerSecond }}
	serverCores    = metric{"server CPU", "cores", func(r Report) float64 { return r.Server.CPUSeconds / r.Seconds }}
	deliveryP50    = metric{"delivery p50", "ms", func(r Report) float64 { return r.Delivery.P50 }}
	deliveryP99    = metric{"delivery p99", "ms", func(r Report) float64 { return r.Delivery.P99 }}
	joinP50        = metric{"join p50", "ms", func(r Report) float64 { return r.Join.P50 }}
	perConnection  = metric{"memory per connection", "KiB", func(r Report) float64 { return float64(r.Server.RSSPerConnection) / 1024 }}
	peakMemory     = metric{"memory, peak", "MiB", func(r Report) float64 { return float64(r.Server.RSSPeak) / (1 << 20) }}
)

var workloads = []workload{
	traceWorkload,
	{
		name: "document", title: "1 room, 50 clients × 30 patches/s",
		args:    []string{"--workload", "document", "--rooms", "1", "--clients", "50", "--rate", "30"},
		metrics: []metric{cpuPerDelivery, deliveredShare, deliveryP50, deliveryP99},
	},
	{
		name: "light", title: "1 room, 50 clients × 5 patches/s",
		args:    []string{"--workload", "document", "--rooms", "1", "--clients", "50", "--rate", "5"},
		metrics: []metric{cpuPerDelivery, deliveredShare, deliveryP50, deliveryP99},
	},
	{
		name: "rooms", title: "200 rooms × 10 clients × 5 patches/s",
		args:        []string{"--workload", "document", "--rooms", "200", "--clients", "10", "--rate", "5"},
		descriptors: 3_000,
		metrics:     []metric{deliveredShare, deliveryRate, serverCores, deliveryP50, deliveryP99},
	},
	{
		name: "presence", title: "1 room, 100 clients × 10 cursors/s",
		args:    []string{"--workload", "presence", "--rooms", "1", "--clients", "100", "--rate", "10"},
		metrics: []metric{cpuPerDelivery, deliveredShare, deliveryP50, deliveryP99},
	},
	{
		name: "idle", title: "10 000 idle connections, 10 to a room",
		args:        []string{"--workload", "idle", "--rooms", "1000", "--clients", "10"},
		descriptors: 12_500,
		metrics:     []metric{perConnection},
	},
	{
		name: "large", title: "a room of 100 000 components (35 MB), 10 writers × 10/s, a join every 2 s, saves on",
		args: []string{"--workload", "large", "--rooms", "1", "--clients", "10", "--rate", "10",
			"--components", "100000", "--no-seed", "--join-interval", "2s"},
		snapshot: 100_000,
		longer:   2,
		metrics:  []metric{deliveredShare, deliveryP50, deliveryP99, joinP50, serverCores, peakMemory},
	},
}
