"""How a request about a car becomes an event: plate keys, idempotency, event creation."""
