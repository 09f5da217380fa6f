package osfile

import "golang.org/x/sys/windows"

// Space returns the bytes available to this process on dir's file system, and the total size.
func Space(dir string) (free, all int64) {
	var available, total uint64
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil || windows.GetDiskFreeSpaceEx(name, &available, &total, nil) != nil {
		return 0, 0
	}
	return int64(available), int64(total)
}
