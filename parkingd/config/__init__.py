"""The configuration of one daemon: defaults < TOML file < environment < flags."""

from parkingd.config.loading import Config, load_config

__all__ = ["Config", "load_config"]
