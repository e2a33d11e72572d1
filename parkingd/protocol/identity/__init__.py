"""Keeps names and replica ids unique when disks are cloned or rolled back."""
