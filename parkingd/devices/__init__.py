"""The connections to relays, signs and the MQTT broker."""
