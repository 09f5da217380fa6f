package roomhttp

import (
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) archiveOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/archive", id: "getArchive", scope: Nodes,
			summary: "Says how far the rooms of the node that answers are archived.",
			status:  http.StatusOK, responseBody: asJSON(apiv1.Archive{}), errors: []int{http.StatusNotImplemented},
			do: a.getArchive,
		},
		{
			method: "POST", path: "/v1/archive/warm", id: "warmArchive", scope: Nodes,
			summary: "Stops rooms from going cold, and brings a page of the archive's rooms back to Redis. Repeat it until `next` is null. " +
				"The cluster can then do without the archive.",
			params: []*huma.Param{query("after", "string", "Only rooms after this one: `next` from the previous page.")},
			status: http.StatusOK, responseBody: asJSON(apiv1.Warmed{}), errors: []int{http.StatusNotImplemented, http.StatusInsufficientStorage},
			do: a.warmArchive,
		},
		{
			method: "DELETE", path: "/v1/archive/warm", id: "coolArchive", scope: Nodes,
			summary: "Lets unused rooms go cold again.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotImplemented},
			do: a.coolArchive,
		},
	}
}

func (a *api) getArchive(x *exchange) error {
	s, ok := a.config.Host.ArchiveStatus()
	if !ok {
		return problem(http.StatusNotImplemented, "this node has no archive; %s", a.spell(setting.StartItWithArchive))
	}
	shown := apiv1.Archive{
		LagSeconds: s.Lag.Seconds(), Pending: s.Pending, Copying: s.Copying,
		Writes: s.Writes, Failures: s.Failures, Cooled: s.Cooled, Fetched: s.Fetched, Checks: s.Checks, Mismatches: s.Mismatches,
		Rollbacks: s.Rollbacks,
	}
	if !s.WentBack.IsZero() {
		shown.WentBack = new(s.WentBack.UTC())
	}
	if warning := writebehind.RollbackWarning(s.WentBack); warning != "" {
		shown.Warning = new("the archive " + warning)
	}
	if s.Err != nil {
		shown.Error = new(s.Err.Error())
	}
	return x.send(http.StatusOK, shown)
}

// archiveUnread tells an operator what to do if err is from a cluster's archive. It returns any other error as it is.
func (a *api) archiveUnread(err error, what string) error {
	if !errors.Is(err, driver.ErrArchiveUnread) {
		return err
	}
	a.config.Logger.Warn("a request needs the archive", "error", err)
	return problem(http.StatusServiceUnavailable, "%s (see the node's log): try again, or %s", what, driver.IfArchiveLost)
}

// withColdRooms calls do, unless the host has no cold rooms.
func (a *api) withColdRooms(do func(driver.Cluster) error) error {
	if a.driven.Cluster != nil {
		if err := do(a.driven.Cluster); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return problem(http.StatusNotImplemented, "no room is cold here: that needs a cluster whose nodes have %s", a.spell(setting.ArchiveURL))
}

func (a *api) warmArchive(x *exchange) error {
	return a.withColdRooms(func(host driver.Cluster) error {
		rooms, next, err := host.Warm(x.r.Context(), x.text("after"))
		if err != nil {
			return a.archiveUnread(err, "the archive cannot be read")
		}
		return x.send(http.StatusOK, apiv1.Warmed{Rooms: rooms, Next: unlessEmpty(next)})
	})
}

func (a *api) coolArchive(x *exchange) error {
	return a.withColdRooms(func(host driver.Cluster) error { return host.Cool(x.r.Context()) })
}
