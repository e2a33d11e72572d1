"""What cars, cameras and operators do."""
