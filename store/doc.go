// Package store provides two implementations of [room.Storage]:
//
//   - [Memory] keeps rooms for the life of the process, at no cost.
//   - [File] keeps each room as a JSON file in a folder. It uses the published server's format, so
//     that server's folder can be opened as is.
//
// Any type with Load and Save methods can be a storage. Package storetest has the conformance
// suite; run it on yours.
package store
