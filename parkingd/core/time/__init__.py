"""Logical time: dots, the causal context, and the hybrid logical clock."""
