package roomhttp

import (
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) versionOperations() []operation {
	return []operation{
		{
			method: "POST", path: "/v1/rooms/{room}/versions", id: "saveVersion", scope: RoomsWrite,
			summary:     "Gives a moment a name. Its document is kept until the version is deleted or the room is erased.",
			requestBody: asJSON(apiv1.NewVersion{}),
			status:      http.StatusCreated, responseBody: asJSON(apiv1.Version{}), errors: historyErrors,
			do: a.saveVersion,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/versions", id: "listVersions", scope: RoomsRead,
			summary: "Lists a room's named versions, beginning with the one saved last.",
			status:  http.StatusOK, responseBody: asJSON(apiv1.Versions{}), errors: []int{http.StatusNotFound, http.StatusNotImplemented},
			do: a.listVersions,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/versions/{id}", id: "deleteVersion", scope: RoomsWrite,
			summary: "Deletes a named version. The room does not change.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound, http.StatusNotImplemented},
			do: a.deleteVersion,
		},
	}
}

func (a *api) saveVersion(x *exchange) error {
	var body apiv1.NewVersion
	if err := a.bodies.decode(x, &body); err != nil {
		return err
	}
	at, err := atOrVersion(body.At, body.Version)
	if err != nil {
		return err
	}
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	v, err := h.SaveVersion(x.r.Context(), x.room, body.Name, at)
	if err != nil {
		return err
	}
	return x.send(http.StatusCreated, apiv1.Version(v))
}

func (a *api) listVersions(x *exchange) error {
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	versions, err := h.Versions(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	shown := apiv1.Versions{Versions: []apiv1.Version{}}
	for _, v := range slices.Backward(versions) {
		shown.Versions = append(shown.Versions, apiv1.Version(v))
	}
	return x.send(http.StatusOK, shown)
}

func (a *api) deleteVersion(x *exchange) error {
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	return h.DeleteVersion(x.r.Context(), x.room, x.r.PathValue("id"))
}
