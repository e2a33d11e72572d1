"""The commands of an operator: settings, known plates, erasure and queries."""
