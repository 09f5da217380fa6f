// Package jsonvalue says when two JSON values, or two ids in JSON, are the same.
package jsonvalue
