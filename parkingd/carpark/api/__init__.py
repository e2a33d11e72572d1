"""The commands of the car park and their outcomes, as values that every interface shares."""
