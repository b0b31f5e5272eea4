package usage

// Self returns the zero Usage: a browser does not tell.
func Self() Usage { return Usage{} }

// Children returns the zero Usage: a browser has no child processes.
func Children() Usage { return Usage{} }
