"""Coverage-guided fuzzing of the parsers of parkingd. See docs/testing.md."""
