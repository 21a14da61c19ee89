"""Tie served clusters and their isolation to the lifecycle of a pytest test."""
