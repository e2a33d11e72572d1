"""The requests and responses of the client API, as values."""
