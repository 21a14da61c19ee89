"""Calls to admission webhooks and conversion webhooks on this machine.

A request that needs a webhook is suspended before it stores anything, and runs again with the
webhook's answer.
"""
