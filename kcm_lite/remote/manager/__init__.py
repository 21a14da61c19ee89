"""The parts of the controller manager that only a real API server needs."""
