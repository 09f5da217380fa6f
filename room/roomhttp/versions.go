package roomhttp

import (
	"net/http"
	"slices"
	"time"
)

func (a *api) versionOperations() []operation {
	return []operation{
		{
			method: "POST", path: "/v1/rooms/{room}/versions", id: "saveVersion", scope: RoomsWrite,
			summary:     "Gives a moment a name. Its document is kept until the version is deleted or the room is erased.",
			requestBody: asJSON(NewVersion{}),
			status:      http.StatusCreated, responseBody: asJSON(Version{}), errors: historyErrors,
			do: a.saveVersion,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/versions", id: "listVersions", scope: RoomsRead,
			summary: "Lists a room's named versions, beginning with the one saved last.",
			status:  http.StatusOK, responseBody: asJSON(Versions{}), errors: []int{http.StatusNotFound, http.StatusNotImplemented},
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

// NewVersion says which moment to name.
type NewVersion struct {
	Name    string  `json:"name" doc:"Up to 200 characters. A name that several versions have means the one saved last."`
	At      Moment  `json:"at,omitempty" doc:"A timestamp of the room, or an RFC 3339 time. Default: now."`
	Version *string `json:"version,omitempty" doc:"Instead of at: the id or the name of another version."`
}

// Version is a named state of a room.
type Version struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Timestamp int64     `json:"timestamp"`
	Time      time.Time `json:"time" doc:"When the change that led to it was made."`
}

// Versions lists a room's versions.
type Versions struct {
	Versions []Version `json:"versions" nullable:"false"`
}

func (a *api) saveVersion(x *exchange) error {
	var body NewVersion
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
	return x.send(http.StatusCreated, Version(v))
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
	shown := Versions{[]Version{}}
	for _, v := range slices.Backward(versions) {
		shown.Versions = append(shown.Versions, Version(v))
	}
	return x.send(http.StatusOK, shown)
}

func (a *api) deleteVersion(x *exchange) error {
	h, err := a.config.Host.History()
	if err == nil {
		err = h.DeleteVersion(x.r.Context(), x.room, x.r.PathValue("id"))
	}
	if err == nil {
		x.w.WriteHeader(http.StatusNoContent)
	}
	return err
}
