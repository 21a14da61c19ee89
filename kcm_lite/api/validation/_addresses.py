"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._codec.addresses import parse_ip as parse_address

__all__ = ["parse_address"]
