"""The rules of the six chapters, with a module for each, in the order of its sections."""
