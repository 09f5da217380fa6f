package call

import (
	"errors"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
)

// AsOutage marks any error other than a refusal as an outage of a built-in authorizer. An outage closes no session.
func AsOutage(err error) error {
	if _, refused := errors.AsType[*authz.Denied](err); refused || err == nil {
		return err
	}
	return driver.AuthorizerOutage(err)
}
