// Package web has what the pages' port and the API share of HTTP.
package web
