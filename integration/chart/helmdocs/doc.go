// Package helmdocs is empty. Its module pins helm-docs, which generates the chart's README and
// needs different library versions than Helm does.
package helmdocs
