"""Simulated nodes: their resources, heartbeats and load, and how pods behave on them."""
