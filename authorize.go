package weft

import (
	"context"
	"errors"
	"fmt"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/transient"
)

// errorsAsRefusals turns the errors of an application's authorizer into refusals, unless they mean that it could not
// decide.
func errorsAsRefusals(authorize authz.AuthorizerFunc) authz.AuthorizerFunc {
	return func(ctx context.Context, r Request) (Grant, error) {
		grant, err := authorize(ctx, r)
		if err == nil && !grant.Permission.Valid() {
			err = errors.New("the grant's Permission is neither weft.ReadOnly nor weft.ReadWrite")
		}
		_, denied := errors.AsType[*authz.Denied](err)
		undecided := errors.Is(err, ErrUndecided) || driver.IsAuthorizerOutage(err) || transient.Is(err) || ctx.Err() != nil
		if err == nil || denied || undecided {
			return grant, err
		}
		return Grant{}, fmt.Errorf("%w: %w", authz.Deny(driver.ClientReason(err)), err)
	}
}
