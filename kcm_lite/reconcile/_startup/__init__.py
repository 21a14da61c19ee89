"""Helpers for building controllers and starting their informers."""
