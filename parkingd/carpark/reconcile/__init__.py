"""Changes of cars that no request asks for: restamping, disputes and derived events."""
