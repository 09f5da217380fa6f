package s3

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/weftsync/weft/store/archive"
)

// concurrentWrite is the code of the 409 with which S3 asks for a write to be repeated.
const concurrentWrite = "ConditionalRequestConflict"

// code returns the S3 error code in err, if any.
func code(err error) string {
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return e.ErrorCode()
	}
	return ""
}

// status returns the HTTP status in err, if any.
func status(err error) int {
	if e, ok := errors.AsType[*smithyhttp.ResponseError](err); ok && e.Response != nil && e.Response.Response != nil {
		return e.HTTPStatusCode()
	}
	return 0
}

// refused reports whether a write failed on its condition. If-Match on a missing key gives NoSuchKey.
func refused(err error) bool {
	return status(err) == http.StatusPreconditionFailed || code(err) == concurrentWrite || code(err) == "NoSuchKey"
}

// isFull reports whether the store lacks space. S3 has no code for that, so each other store has its own.
func isFull(err error) bool {
	e, ok := errors.AsType[smithy.APIError](err)
	return status(err) == http.StatusInsufficientStorage ||
		ok && (strings.HasSuffix(e.ErrorCode(), "QuotaExceeded") || // Ceph, MinIO and others
			strings.Contains(e.ErrorMessage(), "storage cap exceeded")) // Backblaze B2
}

// conflict is [archive.ErrConflict] with the reply that caused it.
type conflict struct{ reply error }

func (c conflict) Error() string   { return archive.ErrConflict.Error() }
func (c conflict) Unwrap() []error { return []error{archive.ErrConflict, c.reply} }

// explain says what to do about an error.
func (b *Backend) explain(err error) error {
	dns, _ := errors.AsType[*net.DNSError](err)
	dial, _ := errors.AsType[*net.OpError](err)
	switch code, status := code(err), status(err); {
	case code == "NoSuchBucket":
		return fmt.Errorf("%w: the bucket %s does not exist: check its name and the endpoint, or create it and run `weft archive init`",
			archive.ErrUnfit, *b.bucket)
	case code == "InvalidAccessKeyId" || code == "SignatureDoesNotMatch":
		return fmt.Errorf("%w: the store refuses the credentials (%s): check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", archive.ErrUnfit, code)
	case code == "RequestTimeTooSkewed":
		return fmt.Errorf("correct this machine's clock: %w", err)
	case isFull(err):
		return fmt.Errorf("%w: %w", archive.ErrFull, err)
	case status == http.StatusForbidden:
		return fmt.Errorf("access to the bucket %s is denied: the credentials need s3:GetObject, s3:PutObject and s3:DeleteObject "+
			"under the prefix, and s3:ListBucket, without which a missing object is denied too: %w", *b.bucket, err)
	case code == "AuthorizationHeaderMalformed" || status == http.StatusMovedPermanently:
		return fmt.Errorf("%w: check the region in the URL: %w", archive.ErrUnfit, err)
	case status == http.StatusNotFound || dns != nil && dns.IsNotFound:
		return fmt.Errorf("check the endpoint in the URL, and whether the store needs path-style=true: %w", err)
	case dial != nil && dial.Op == "dial": // the SDK's wrapping text adds nothing
		return fmt.Errorf("the store cannot be reached: %w", dial)
	}
	return err
}
