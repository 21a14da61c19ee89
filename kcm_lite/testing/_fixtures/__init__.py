"""Tie served clusters, their isolation and notes to the lifecycle of a pytest test."""
