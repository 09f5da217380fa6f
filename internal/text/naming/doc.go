// Package naming says what the name of a role, and the prefix of a customer's rooms, may be.
package naming
