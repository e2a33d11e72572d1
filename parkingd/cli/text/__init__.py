"""Text input and output: flag parsing, messages, tables and logs."""
