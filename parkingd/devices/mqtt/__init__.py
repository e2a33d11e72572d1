"""MQTT: plates from cameras, and the state of the lot for other programs."""
