"""Coverage-guided fuzzing of the parsers of parkingd. See docs/internals/testing.md."""
