package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	edits "github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// telemetry exports edit spans and all of /metrics to OpenTelemetry. The destination and volume
// come from OpenTelemetry's environment variables, most of which its library reads itself. Nothing
// blocks on the collector; data that does not fit is dropped.
type telemetry struct {
	spans     edits.Recorder // nil if tracing is off
	shutdowns []func(context.Context) error
	log       *slog.Logger
}

// telemetryFlushTimeout is how long shutdown waits for the final export. Only tests change it.
var telemetryFlushTimeout = 3 * time.Second

// startTelemetry starts the configured exporters. Errors are only logged, since rooms work without
// telemetry.
func startTelemetry(ctx context.Context, node, version string, metrics prometheus.Gatherer, log *slog.Logger) *telemetry {
	t := &telemetry{log: log}
	traces, numbers := wantsTelemetry("TRACES", log), wantsTelemetry("METRICS", log)
	if !traces && !numbers {
		return t
	}
	onError := telemetryErrorHandler(log)
	otel.SetErrorHandler(onError) // process-wide
	otel.SetLogger(logr.FromSlogHandler(log.Handler()))
	from, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", "weft"),
		attribute.String("service.version", version),
		attribute.String("service.instance.id", node),
	), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		onError(err) // the partial resource is still usable
	}
	if traces {
		if exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEncoding(traceEncoding())); err != nil {
			onError(err)
		} else {
			provider := sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(from), sdk.WithIDGenerator(spanIDs{}))
			t.spans = tracer{provider.Tracer("github.com/weftsync/weft")}
			t.shutdowns = append(t.shutdowns, func(ctx context.Context) error {
				err := provider.Shutdown(ctx)
				_ = exporter.Shutdown(ctx) // already shut down, or still retrying
				return err
			})
		}
	}
	if numbers {
		if exporter, err := otlpmetrichttp.New(ctx); err != nil {
			onError(err)
		} else {
			reader := metric.NewPeriodicReader(exporter, metric.WithProducer(bridge.NewMetricProducer(bridge.WithGatherer(metrics))))
			t.shutdowns = append(t.shutdowns, metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(from)).Shutdown)
		}
	}
	return t
}

// wantsTelemetry reports whether to export traces or metrics. Left unconfigured, OpenTelemetry
// would send them to localhost.
func wantsTelemetry(signal string, log *slog.Logger) bool {
	if otlpSetting(signal, "ENDPOINT") == "" || otelValue("OTEL_SDK_DISABLED") == "true" {
		return false
	}
	name := "OTEL_" + signal + "_EXPORTER"
	exporters := strings.FieldsFunc(otelValue(name), func(r rune) bool { return r == ',' || r == ' ' })
	if slices.ContainsFunc(exporters, func(e string) bool { return e != "otlp" && e != "none" }) {
		log.Warn("an OpenTelemetry exporter is ignored: the only one is otlp", "name", name)
	}
	switch {
	case slices.Contains(exporters, "none"), len(exporters) > 0 && !slices.Contains(exporters, "otlp"):
		return false
	case otlpSetting(signal, "PROTOCOL") == "grpc":
		log.Warn("nothing is sent to OpenTelemetry: grpc is not supported; set OTEL_EXPORTER_OTLP_PROTOCOL to http/protobuf and use the collector's HTTP port, usually 4318", "of", strings.ToLower(signal))
		return false
	}
	return true
}

// otelValue returns a variable's value for comparing: OpenTelemetry's keywords have no letter case.
func otelValue(name string) string { return strings.ToLower(strings.TrimSpace(os.Getenv(name))) }

// otlpSetting is [otelValue] for a setting of the exporter. The signal's own variable wins.
func otlpSetting(signal, name string) string {
	return cmp.Or(otelValue("OTEL_EXPORTER_OTLP_"+signal+"_"+name), otelValue("OTEL_EXPORTER_OTLP_"+name))
}

// traceEncoding reads the protocol, which the exporter itself recognizes only in lower case.
func traceEncoding() otlptracehttp.Encoding {
	if otlpSetting("TRACES", "PROTOCOL") == "http/json" {
		return otlptracehttp.EncodingJSON
	}
	return otlptracehttp.EncodingProtobuf
}

// telemetryErrorHandler logs errors at a limited rate, since an unreachable collector causes one every
// few seconds.
func telemetryErrorHandler(log *slog.Logger) otel.ErrorHandlerFunc {
	some := rate.Sometimes{First: 3, Interval: time.Minute}
	return func(err error) {
		some.Do(func() { log.Warn("OpenTelemetry error", "error", err) })
	}
}

// end flushes the remaining data, waiting at most telemetryFlushTimeout.
func (t *telemetry) end() {
	ctx, cancel := context.WithTimeout(context.Background(), telemetryFlushTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, end := range t.shutdowns {
		all.Go(func() {
			if err := end(ctx); err != nil {
				t.log.Warn("the final flush to OpenTelemetry failed", "error", err)
			}
		})
	}
	all.Wait()
}

// tracer forwards spans to OpenTelemetry.
type tracer struct{ to trace.Tracer }

// Record samples the trace as a whole by starting its root span, which is exported only if s is the
// root. Nodes with the same settings therefore pick the same traces.
func (t tracer) Record(s edits.Span) {
	began := trace.WithTimestamp(s.Began)
	ctx, one := t.to.Start(context.WithValue(context.Background(), spanIDs{}, s.Trace), string(edits.Edit), began, trace.WithSpanKind(trace.SpanKindServer))
	if !one.IsRecording() {
		return
	}
	if s.Name != edits.Edit {
		_, one = t.to.Start(ctx, string(s.Name), began)
	}
	one.SetAttributes(attribute.String("room", shorttext.Truncate(s.Room, maxLogged)), attribute.String("session", s.Session))
	one.End(trace.WithTimestamp(s.Ended))
}

// spanIDs generates span ids. A root span's id is derived from the trace id, because nodes refer to
// it without having seen it.
type spanIDs struct{}

func (spanIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	id, _ := ctx.Value(spanIDs{}).(edits.ID)
	return trace.TraceID(id), trace.SpanID(id[8:])
}

func (spanIDs) NewSpanID(context.Context, trace.TraceID) (id trace.SpanID) {
	binary.NativeEndian.PutUint64(id[:], max(1, rand.Uint64())) // 0 is invalid
	return id
}
