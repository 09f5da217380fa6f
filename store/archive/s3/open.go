package s3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/internal/bucket"
)

// idleConnections lets this many parallel calls reuse their connections.
const idleConnections = 64

// Open returns the backend for a location. Credentials come from where the AWS SDK usually looks: the
// environment, the shared files, or a role. Open sends no request to the bucket.
func Open(ctx context.Context, l Location) (*Backend, error) {
	if err := l.unsupported(); err != nil {
		return nil, err
	}
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion(l.Region), config.WithLogger(logging.Nop{}),
		config.WithHTTPClient(awshttp.NewBuildableClient()))
	if err != nil {
		return nil, fmt.Errorf("%w: check the AWS_ variables and the files in ~/.aws: %w", archive.ErrUnfit, err)
	}
	transport := cfg.HTTPClient.(*awshttp.BuildableClient).GetTransport() // has AWS_CA_BUNDLE by now
	transport.MaxIdleConnsPerHost = idleConnections
	transport.ResponseHeaderTimeout = time.Minute
	b := &Backend{bucket: &l.Bucket, http: &http.Client{
		Transport:     bucket.RetryTransport{Transport: transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if l.Prefix != "" {
		b.prefix = l.Prefix + "/"
	}
	b.client = sdk.NewFromConfig(cfg, func(o *sdk.Options) {
		o.HTTPClient, o.UsePathStyle, o.Retryer = b.http, l.PathStyle, retryer()
		o.Credentials = credentials{o.Credentials}
		// Many stores refuse the checksums that the SDK sends by default, so a write has Content-MD5 instead.
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		if l.Endpoint != "" {
			o.BaseEndpoint = &l.Endpoint
		}
		if o.Region == "" && o.BaseEndpoint != nil {
			o.Region = "us-east-1" // what stores without regions expect
		}
	})
	if b.client.Options().Region == "" {
		return nil, fmt.Errorf("%w: the bucket's region is not known: add ?region=NAME to the URL, or set AWS_REGION", archive.ErrUnfit)
	}
	return b, nil
}

// unsupported refuses the stores that speak S3 but cannot hold an archive.
func (l Location) unsupported() error {
	switch {
	case strings.HasSuffix(l.Bucket, "--x-s3") || strings.HasSuffix(l.Bucket, "--xa-s3"): // AWS reserves these endings
		return fmt.Errorf("%w: %s is an S3 directory bucket, which lists keys in no order: use a general purpose bucket", archive.ErrUnfit, l.Bucket)
	case strings.HasSuffix(strings.ToLower(l.Endpoint), "storage.googleapis.com"):
		return fmt.Errorf("%w: Google's S3 interface ignores conditional writes: use gs://%s/%s with Google's own credentials",
			archive.ErrUnfit, l.Bucket, l.Prefix)
	}
	return nil
}

// retryer waits less than the SDK's own, because someone may be waiting for a room to open.
func retryer() aws.Retryer {
	return retry.AddWithErrorCodes(retry.NewStandard(func(o *retry.StandardOptions) {
		o.RateLimiter = ratelimit.None // its error would hide the cause of an outage
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) {
			return rand.N(100 * time.Millisecond << min(attempt, 5)), nil
		})
	}), concurrentWrite)
}

// credentials adds advice to the SDK's error.
type credentials struct{ aws.CredentialsProvider }

func (c credentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	found, err := c.CredentialsProvider.Retrieve(ctx)
	if err != nil {
		err = fmt.Errorf("no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a role: %w", err)
	}
	return found, err
}

// InvalidateCredentials lets the SDK drop cached credentials that the bucket has rejected as expired, before it retries.
func (c credentials) InvalidateCredentials(rejected aws.Credentials) {
	if cache, ok := c.CredentialsProvider.(*aws.CredentialsCache); ok {
		cache.InvalidateCredentials(rejected)
	}
}
