"""The ops port: health checks, status and metrics over HTTP, served on the daemon's event loop."""
