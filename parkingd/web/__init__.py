"""The HTTP ports: the API, the office, and health with metrics."""
