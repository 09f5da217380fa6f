package weft

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// Config configures a [Server]. Only Authorize is required.
type Config struct {
	// Authorize decides what a page may do: when it connects, at each new token, and for each file. It is called
	// concurrently, and should return when ctx ends. ctx has the values of the page's HTTP request, also at a refresh.
	//
	// An error refuses the page, and closes its socket, unless it is a network error or a time-out, or wraps [ErrUndecided].
	// An error from [authz.Deny] always refuses. The error is logged. The page learns only that it was refused, or the
	// reason that was given to Deny.
	Authorize func(ctx context.Context, r Request) (Grant, error)
	// AllowedOrigins lists the origins of the pages that may connect, such as https://app.example.com or
	// https://*.example.com. Empty allows any, but Authorize then gets no cookies from another origin.
	AllowedOrigins []string

	// Storage keeps the rooms: the application's own type, or an [*archive.Archive], which also keeps their history and
	// files. Close it, if it needs that, after [Server.Close]. If it is nil, one node keeps its rooms in DataDir, and a
	// cluster only in Redis.
	Storage Storage
	// DataDir is a folder that only this node uses, and that outlasts its process. Without a Storage it has the rooms, and
	// the default is ./data. With one it has the write-ahead log, the undelivered webhooks, and the revocations that the
	// Storage cannot keep. There is no default then, and a single node needs DataDir or NoLog, unless its archive is in a
	// folder or in Postgres, and keeps the log itself. A cluster has all these in Redis.
	DataDir string
	// NoLog runs a single node without a write-ahead log. A crash then loses the last seconds, until pages resend them.
	NoLog bool
	// Files, if set, lets pages store files, such as images. Its limits may be zero, and Open fills in the rest.
	Files *files.Config
	// FileBackend keeps the files if Storage is the application's own, and switches them on. It is a backend of package
	// archive, such as a bucket, at a location that holds no archive. All nodes must reach the same one.
	FileBackend archive.Backend

	// Rules says what documents may hold; see package rulesfile.
	Rules *room.Rules
	// Webhooks lists the endpoints that receive room events.
	Webhooks []webhook.Endpoint
	// FilterPatch vets each edit of a page, before the rules do.
	FilterPatch room.PatchFilter
	// A room's callbacks are called one at a time, in order, and may use [Server.Rooms]. In a cluster they run on the
	// room's owner, and the last calls may be repeated after a node has died.
	OnSessionJoined  func(room.SessionAdded)
	OnSessionRemoved func(room.SessionRemoved)
	OnDocumentPatch  func(room.DocumentPatch)

	// Redis is a URL such as redis://user:password@host:6379/0; see [cluster.ParseRedisURL]. If it is set, the server is a
	// node of a cluster.
	Redis string
	// RedisVolatile allows a new cluster without a Storage in a Redis that has neither an append-only file nor a replica. A
	// power cut then loses the rooms.
	RedisVolatile bool
	// Join lists the gossip addresses of other nodes, as host:port. A DNS name stands for all its addresses. The node's own
	// address and empty entries do no harm.
	Join []string
	// GossipListen is where other nodes find this one, over TCP and UDP. Default ":7946". A node is named after its host,
	// and after this port if that is another.
	GossipListen string
	// GossipKey encrypts the gossip, and is the same on all nodes: 32 bytes in base64, as from `openssl rand -base64 32`.
	// Without it, anyone who can reach the port can take part.
	GossipKey string

	// Logger gets the messages for the operator. Default [slog.Default].
	Logger *slog.Logger
	// Registerer, if set, also gets the weft_… metrics of [Server.Admin], until the server is closed.
	Registerer prometheus.Registerer
	// Tune, if set, may change any other setting. It is called once, with the defaults and the fields above filled in.
	Tune func(*Settings)
}

// Settings are the configs of the building blocks, for [Config.Tune]. [Open] connects the blocks afterwards, so it ignores
// their storage, host, authorizer, logger and registerer.
type Settings struct {
	// Rooms is for one node. Its Limits, IdleTimeout, NoticeInterval and SavesAtOnce also hold where Cluster leaves
	// them zero. With an archive or an application's storage, one node's SavesAtOnce defaults to 32. If it is set, it also
	// limits the saves of Flush and Close.
	Rooms    room.Config
	Cluster  cluster.Config
	Sockets  wsconn.Config
	Webhooks webhook.Config
	// API is for [Server.Admin]. Its Access admits only direct requests from this machine; package apikeys has another.
	API roomhttp.Config
}

// Request describes a page to [Config.Authorize]. Its fields are:
//
//	RoomID, Token string        // as the page sent them
//	ClientID      string        // chosen by the page, so it proves nothing
//	SessionID     string
//	Refresh       bool          // an open socket has sent a new token
//	Handshake     *http.Request // the page's request, without body and token; at a refresh, that of the connect
//	Request       *http.Request // nil at a refresh, so prefer Handshake. Its URL or headers have the token: do not log it
//	Address       netip.Addr    // the page's, or zero
type Request = authz.Info

// Grant is what a page may do, and for how long. [room.Grant] explains all its fields. The usual ones are:
//
//	Permission room.Permission // ReadOnly or ReadWrite
//	Subject    string          // the user, for bans, revocations and the history
//	Role       string          // one of the rules' roles
//	Metadata   json.RawMessage // whatever the application wants to know about the session
//	Expires    time.Time       // the socket closes soon after, unless the page sends a new token; zero means never
type Grant = room.Grant

// The permissions of a [Grant].
const (
	ReadOnly  = room.ReadOnly
	ReadWrite = room.ReadWrite
)

// ErrUndecided is wrapped by an error of [Config.Authorize] that means "cannot decide now", as when a database is down. A
// new page is told to come back later. An open socket keeps its grant while Weft asks again: until that expires, or for 25
// seconds if it never does. A network error or a time-out counts as ErrUndecided even if it is not wrapped.
var ErrUndecided = room.ErrUndecided

// ErrGone is wrapped by an error of [Storage]'s Save that means "the application has removed this room", as when its row
// no longer exists. Weft then closes the room's sockets as for a deleted room, and drops its content from memory, the
// write-ahead log and Redis. From Load, it means the same as no snapshot.
var ErrGone = room.ErrGone

// Storage keeps each room as one document. Calls for different rooms are concurrent. Package storetest checks a storage.
//
//	// Load returns nil and no error for a room that was never saved.
//	Load(ctx context.Context, room string) (*Snapshot, error)
//	// Save is called again after an error, unless that wraps ErrGone.
//	Save(ctx context.Context, room string, s *Snapshot) error
//
// To list its rooms in the HTTP API, it must also be a [room.Lister].
type Storage = room.Storage

// Snapshot is a room's document at one moment. It is immutable. With pgx and database/sql, a *Snapshot is an argument of a
// query and a target of Scan. Any other [Storage] uses MarshalJSON and UnmarshalJSON; [room.Snapshot] lists the other methods.
type Snapshot = room.Snapshot
