package osfile

import (
	"errors"
	"runtime"
	"syscall"
)

// IsRefusedName reports whether an error may mean that the file system rejects a name. APFS refuses characters that its
// version of Unicode lacks, and an encrypting file system has a lower limit on the length.
func IsRefusedName(err error) bool {
	const invalidName, nameTooLong = syscall.Errno(123), syscall.Errno(206) // on Windows
	return errors.Is(err, syscall.EILSEQ) || errors.Is(err, syscall.ENAMETOOLONG) || errors.Is(err, syscall.EINVAL) ||
		runtime.GOOS == "windows" && (errors.Is(err, invalidName) || errors.Is(err, nameTooLong))
}
