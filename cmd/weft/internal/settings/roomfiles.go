package settings

import "github.com/weftsync/weft/internal/storage/filestore"

// RoomFiles holds the settings for the files of rooms.
type RoomFiles struct {
	On                   bool
	MaxFileBytes         int64
	MaxRoomBytes         int64
	MaxUploadsPerMinute  int
	UploadBytesPerSecond int
}

func (f *RoomFiles) settings() []*Setting {
	return []*Setting{
		{Name: "files", Kind: Switch(&f.On), Default: "true",
			Usage: "let clients and backends store files, such as images, in rooms. They are kept in the data folder or the archive, so in a cluster without archive-url the default is false"},
		{Name: "max-file-bytes", Kind: storedSize(&f.MaxFileBytes, 1<<10, filestore.MaxSize), Default: "64MiB",
			Usage: "maximum size of a file; a larger one gets 413"},
		{Name: "max-room-file-bytes", Kind: storedSize(&f.MaxRoomBytes, 1<<10, 1<<50), Default: "2GiB",
			Usage: "maximum size of all files of a room, including those that only its history needs; further uploads get 413"},
		{Name: "max-uploads-per-minute", Kind: Count(&f.MaxUploadsPerMinute, 1), Default: "600",
			Usage: "maximum uploads per minute on each node, per token subject or, without a subject, per address and room; further ones get 429"},
		{Name: "upload-bytes-per-second", Kind: Size(&f.UploadBytesPerSecond, 1<<20), Default: "16MiB",
			Usage: "combined speed limit for all uploads to a node, so that they do not delay edits"},
	}
}

// chooseFiles decides whether files are on. hasPlace is false in a cluster without an archive.
func (o *Server) chooseFiles(t Table, hasPlace bool) error {
	files := t.find("files")
	if !files.IsSet() && !hasPlace {
		o.Files.On = false
		files.text = "false"
	}
	if o.Files.On && !hasPlace {
		return files.Invalid("needs archive-url in a cluster, because files are not kept in Redis: set it to a bucket or a Postgres database")
	}
	return nil
}
