// Package images builds container images without a daemon or a registry. An image is one layer of
// host files and a command to run. `ctr images import` and `docker load` accept the output.
package images

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
)

// Image is one layer and its configuration.
type Image struct {
	Name   string // with its tag, such as "weft:latest"
	Config Config

	layer bytes.Buffer
	tar   *tar.Writer
	dirs  []string // in the layer already
}

// Config describes what a container runs. Field names follow the image formats.
type Config struct {
	User         string              `json:",omitempty"`
	Env          []string            `json:",omitempty"`
	Entrypoint   []string            `json:",omitempty"`
	Cmd          []string            `json:",omitempty"`
	WorkingDir   string              `json:",omitempty"`
	Volumes      map[string]struct{} `json:",omitempty"`
	ExposedPorts map[string]struct{} `json:",omitempty"`
	Labels       map[string]string   `json:",omitempty"`
}

// New returns an image without files.
func New(name string, config Config) *Image {
	i := &Image{Name: name, Config: config}
	i.tar = tar.NewWriter(&i.layer)
	return i
}

// Add copies a host file or directory tree to target in the image, following symlinks. The copies
// are owned by uid and gid.
func (i *Image) Add(source, target string, uid, gid int) error {
	info, err := os.Stat(source)
	if err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	if !info.IsDir() {
		return i.addFile(source, target, info, uid, gid)
	}
	if err := i.Dir(target, info.Mode().Perm(), uid, gid); err != nil {
		return err
	}
	entries, err := os.ReadDir(source)
	if err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	for _, e := range entries {
		if err := i.Add(filepath.Join(source, e.Name()), path.Join(target, e.Name()), uid, gid); err != nil {
			return err
		}
	}
	return nil
}

func (i *Image) addFile(source, target string, info fs.FileInfo, uid, gid int) error {
	target = path.Clean("/" + target)
	if err := i.Dir(path.Dir(target), 0o755, 0, 0); err != nil {
		return err
	}
	text, err := os.ReadFile(source)
	if err == nil {
		err = i.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: target[1:], Size: int64(len(text)), Mode: int64(info.Mode().Perm()), Uid: uid, Gid: gid})
	}
	if err == nil {
		_, err = i.tar.Write(text)
	}
	if err != nil {
		return fmt.Errorf("image %s: adding %s: %w", i.Name, source, err)
	}
	return nil
}

// Dir creates a directory in the image unless it exists. Missing parents are created and owned by
// root.
func (i *Image) Dir(target string, mode fs.FileMode, uid, gid int) error {
	target = path.Clean("/" + target)
	if target == "/" || slices.Contains(i.dirs, target) {
		return nil
	}
	if err := i.Dir(path.Dir(target), 0o755, 0, 0); err != nil {
		return err
	}
	i.dirs = append(i.dirs, target)
	// fs.FileMode keeps non-permission bits, such as /tmp's sticky bit, in different positions than
	// tar.
	bits := int64(mode.Perm())
	if mode&fs.ModeSticky != 0 {
		bits |= 0o1000
	}
	if err := i.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: target[1:] + "/", Mode: bits, Uid: uid, Gid: gid}); err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	return nil
}

// Write writes the image as `docker save` does. Nothing can be added after.
func (i *Image) Write(w io.Writer) error {
	if err := i.tar.Close(); err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	config, err := json.Marshal(map[string]any{
		"architecture": runtime.GOARCH,
		"os":           "linux",
		"config":       i.Config,
		"rootfs":       map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(i.layer.Bytes()))}},
	})
	if err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	configName := fmt.Sprintf("%x.json", sha256.Sum256(config))
	manifest, err := json.Marshal([]map[string]any{{"Config": configName, "RepoTags": []string{i.Name}, "Layers": []string{"layer.tar"}}})
	if err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	archive := tar.NewWriter(w)
	for _, part := range []struct {
		name string
		data []byte
	}{{configName, config}, {"layer.tar", i.layer.Bytes()}, {"manifest.json", manifest}} {
		err := archive.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: part.name, Size: int64(len(part.data)), Mode: 0o644})
		if err == nil {
			_, err = archive.Write(part.data)
		}
		if err != nil {
			return fmt.Errorf("image %s: %w", i.Name, err)
		}
	}
	if err := archive.Close(); err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	return nil
}
