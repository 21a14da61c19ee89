"""Calls to admission webhooks and conversion webhooks on this machine."""
