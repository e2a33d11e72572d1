"""Admission control: anti-passback and capacity checks for a car at a gate."""
