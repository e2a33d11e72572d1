"""Real daemons beside a real Mosquitto."""
