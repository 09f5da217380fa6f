package room

// ConfigError describes an invalid config field. The packages in this module return it before they
// use the config. Some return several, joined.
type ConfigError struct {
	// Field names the field, such as "cluster.Config.LeaseTTL".
	Field string
	// Problem completes a sentence that begins with the field or its value, such
	// as "is negative". It does not quote the value, which may be a secret.
	Problem error
	// Temporary indicates that the same value may work later, such as an address that another
	// process is listening on.
	Temporary bool
}

func (e *ConfigError) Error() string { return e.Field + " " + e.Problem.Error() }
func (e *ConfigError) Unwrap() error { return e.Problem }
