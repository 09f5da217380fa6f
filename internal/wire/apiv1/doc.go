// Package apiv1 has the request and response bodies of the HTTP API, for its handler and for the commands that call it. A
// type's name and tags become its schema in the API's description, and so a type of the npm package.
package apiv1
