"""The rules of the built-in kinds, with one module for each API group.

A kind with a class has a `Rules` constant here, which `kcm_lite.api.scheme` refers to by name. Any
other kind has an entry in its group's ``KINDS``, which `untyped` looks up. Either way, a module is
imported only when an object of one of its kinds is written.
"""
