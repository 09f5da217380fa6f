// Package chart tests the Helm chart in helm/weft without a cluster. It runs the program helm,
// which `make chart-test` provides.
//
// matrix_test.go renders the chart over a matrix of values, and rules_test.go checks every
// rendering against the chart's rules. decode, a separate module, decodes every object strictly
// into the API types of the newest and the oldest supported Kubernetes. refuse_test.go lists
// rejected values and their error messages. values_test.go checks
// that every value has a comment and a schema.
package chart
